#include "raftstore/store/requests/request.h"

#include <catch2/catch.hpp>

namespace nokv::store {
namespace {

TEST_CASE("a scan may end outside its region, unless it asks for the whole range", "[store]") {
  const Region region{.id = 1, .start_key = "h", .end_key = "p"};
  const bool wants_whole = GENERATE(false, true);
  const auto is_served = [&](const char* start, const char* end, bool is_reverse) {
    kv::v1::Command command;
    kv::v1::ScanRequest& scan = *command.mutable_scan();
    scan.set_start_key(start);
    scan.set_end_key(end);
    scan.set_reverse(is_reverse);
    scan.set_read_ts(5);
    scan.set_needs_whole_range(wants_whole);
    return !CheckRead(command, region, StoreOptions()).has_value();
  };
  CHECK(is_served("h", "p", false));
  CHECK(is_served("h", "p", true));
  CHECK(is_served("h", "q", false) == !wants_whole);
  CHECK(is_served("h", "", false) == !wants_whole);
  CHECK(is_served("g", "p", true) == !wants_whole);
}

TEST_CASE("a read may ignore 1,024 transactions with their tags, and no more", "[store]") {
  kv::v1::Command command;
  kv::v1::CheckReadsRequest& request = *command.mutable_check_reads();
  for (uint64_t i = 1; i <= 1024; ++i) {
    request.add_ignored_start_ts(i);
    request.add_ignored_tags(i);
  }
  CHECK_FALSE(CheckIgnored(command).has_value());
  request.add_ignored_start_ts(1025);
  CHECK(CheckIgnored(command).has_value());
}

}  // namespace
}  // namespace nokv::store
