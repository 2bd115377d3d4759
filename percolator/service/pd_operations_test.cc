#include "percolator/service/test_calls.h"

#include <catch2/catch.hpp>

namespace nokv::txn {
namespace {

TEST_CASE("a snapshot is kept at PD, or the error says why not", "[txn]") {
  Calls calls;
  const uint64_t read_ts = calls.Start();
  const std::string request = fmt::format("read_ts: {} ", read_ts);
  for (int i = 0; i < 2; ++i) CHECK(calls.Try(&KeepAlive, request) == "OK");
  REQUIRE(calls.world.gc_holds.size() == 1);
  CHECK(calls.world.gc_holds.begin()->second == read_ts);
  CHECK(calls.Try(&Abandon, request) == "OK");
  CHECK(calls.Try(&KeepAlive, request + "snapshot_ttl_ms: 600001") == "INVALID_REQUEST");
  CHECK(calls.Try(&KeepAlive, fmt::format("read_ts: {}", 2 * read_ts)) == "FROM_FUTURE");
  SECTION("GC has passed it") { calls.world.gc_limit_at_pd = read_ts + 1; }
  SECTION("a day has passed") { calls.world.time.RunFor(absl::Hours(25)); }
  CHECK(calls.Try(&KeepAlive, request) == "SNAPSHOT_TOO_OLD");
  CHECK(calls.world.gc_holds.empty());
}

TEST_CASE("the lease of a scan holds beside a lost snapshot, and ends", "[txn]") {
  Calls calls;
  const auto lost = calls.client.LeaseSnapshot(calls.Now(), absl::Hours(1));
  const mvcc::Timestamp at = calls.Now();
  calls.world.gc_limit_at_pd = at.bits();
  auto lease = calls.client.LeaseSnapshot(at, absl::Minutes(1));
  calls.world.time.RunFor(absl::Seconds(2));
  REQUIRE(calls.world.gc_holds.size() == 1);
  CHECK(calls.world.gc_holds.begin()->second == at.bits());
  SECTION("with its owner") { lease.reset(); }
  SECTION("with its time") { calls.world.time.RunFor(absl::Minutes(1)); }
  calls.world.time.RunFor(absl::Seconds(1));
  CHECK(calls.world.gc_holds.empty());
}

}  // namespace
}  // namespace nokv::txn
