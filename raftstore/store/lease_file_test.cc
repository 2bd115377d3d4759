#include "raftstore/store/lease_file.h"

#include "engine/vfs/directories.h"
#include "engine/vfs/mem_file_system.h"

#include <catch2/catch.hpp>

namespace nokv::store {
namespace {

TEST_CASE("a start waits only if the last process has promised more", "[store]") {
  vfs::MemFileSystem files;
  REQUIRE(vfs::CreateDirectories(files, "store").ok());
  absl::Duration waited;
  const auto wait = [&](absl::Duration time) { waited += time; };
  const auto millis_waited = [&](int promise_millis) {
    waited = absl::ZeroDuration();
    REQUIRE(OutlastPromises(files, "store", absl::Milliseconds(promise_millis), wait).ok());
    return absl::ToInt64Milliseconds(waited);
  };
  CHECK(millis_waited(0) == 0);
  CHECK_FALSE(files.Exists("store/LEASES"));
  CHECK(millis_waited(1000) == 0);
  CHECK(millis_waited(1000) == 0);
  CHECK(millis_waited(500) == 1000);
  CHECK(millis_waited(0) == 500);
  CHECK(millis_waited(0) == 0);

  for (const char* const damaged : {"soon", "4000000000", "99999999999999999999"}) {
    REQUIRE(vfs::ReplaceFile(files, "store/LEASES", damaged).ok());
    CHECK(absl::IsDataLoss(OutlastPromises(files, "store", absl::ZeroDuration(), wait)));
  }
}

}  // namespace
}  // namespace nokv::store
