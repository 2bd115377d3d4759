#include "raftstore/store/lease_file.h"

#include "engine/vfs/directories.h"
#include "engine/vfs/mem_file_system.h"

#include <catch2/catch.hpp>

namespace nokv::serve {
namespace {

TEST_CASE("a start waits only if the last process has promised more", "[serve]") {
  vfs::MemFileSystem files;
  REQUIRE(vfs::CreateDirectories(files, "store").ok());
  ManualClock clock;
  const auto millis_waited = [&](int promise_millis) {
    const uint64_t before = clock.MonotonicNanos();
    REQUIRE(OutlastPromises(files, "store", absl::Milliseconds(promise_millis), clock).ok());
    return (clock.MonotonicNanos() - before) / 1'000'000;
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
    CHECK(absl::IsDataLoss(OutlastPromises(files, "store", absl::ZeroDuration(), clock)));
  }
}

}  // namespace
}  // namespace nokv::serve
