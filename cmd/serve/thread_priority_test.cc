#include "cmd/serve/thread_priority.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <sys/resource.h>
#include <thread>

namespace nokv::serve {

TEST_CASE("a thread lowers only its own priority", "[serve]") {
  const int before = ::getpriority(PRIO_PROCESS, 0);
  int lowered = before;
  std::thread([&lowered] {
    LowerPriorityOfThread();
    lowered = ::getpriority(PRIO_PROCESS, 0);
  }).join();
  constexpr int kLowest = 19;  // The test may already run with this priority.
  REQUIRE(lowered >= std::min(before + 1, kLowest));
  REQUIRE(::getpriority(PRIO_PROCESS, 0) == before);
}

}  // namespace nokv::serve
