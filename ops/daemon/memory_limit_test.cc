#include "ops/daemon/memory_limit.h"

#include <catch2/catch.hpp>

namespace nokv::daemon::memory_limit_test {
namespace {

constexpr uint64_t kMachine = 8ull << 30;

TEST_CASE("--memory is what there is at most, and half of it unless it is given", "[daemon]") {
  MemoryFlag flag{.text = "", .default_bytes = 512 << 20, .min_bytes = 64 << 10};
  CHECK(*MemoryOf(flag, kMachine) == 512 << 20);
  CHECK(*MemoryOf(flag, 256 << 20) == 128 << 20);
  flag.text = "256MiB";
  CHECK(*MemoryOf(flag, 256 << 20) == 256 << 20);
  for (const char* text : {"257MiB", "0", "lots"}) {
    flag.text = text;
    const absl::Status status = MemoryOf(flag, 256 << 20).status();
    CHECK(absl::IsInvalidArgument(status));
    CHECK_THAT(std::string(StdView(status.message())), Catch::StartsWith("--memory "));
  }
}

}  // namespace
}  // namespace nokv::daemon::memory_limit_test
