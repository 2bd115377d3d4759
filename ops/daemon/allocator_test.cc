#include "ops/daemon/allocator.h"

#include <catch2/catch.hpp>

#include <fstream>
#include <thread>
#include <unistd.h>
#include <vector>

namespace nokv::daemon::allocator_test {
namespace {

int64_t ResidentBytes() {
  int64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> pages;
  return pages * sysconf(_SC_PAGESIZE);
}

// Uses and frees 64 MiB. Returns how much of it the process keeps.
int64_t KeptBytes() {
  const int64_t before = ResidentBytes();
  std::vector<std::string> pieces(1024, std::string(64 << 10, 'x'));
  pieces.clear();
  return ResidentBytes() - before;
}

TEST_CASE("with a small limit, other threads return freed memory at once", "[daemon]") {
  REQUIRE(AllocatorReport().find("jemalloc") != std::string::npos);
  FitAllocatorTo(uint64_t{4} << 30);
  CHECK(KeptBytes() > 32 << 20);
  const uint64_t before = OwnMemoryBytes();
  RetainedMemory(64 << 20).Check();
  CHECK(OwnMemoryBytes() + (16 << 20) < before);

  FitAllocatorTo(128 << 20);
  int64_t kept_by_thread = 0;
  std::thread([&] { kept_by_thread = KeptBytes(); }).join();
  CHECK(kept_by_thread < 8 << 20);
}

}  // namespace
}  // namespace nokv::daemon::allocator_test
