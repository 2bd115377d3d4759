#include "engine/base/task_group.h"

#include <catch2/catch.hpp>

#include <atomic>
#include <memory>

namespace nokv::task_group_test {
namespace {

TEST_CASE("a task that was not started before its group closed never runs", "[base]") {
  ManualExecutor executor;
  int run = 0;
  {
    TaskGroup tasks(executor);
    tasks.Submit(Priority::kLow, [&run] { ++run; });
    REQUIRE(executor.RunOne());
    tasks.Submit(Priority::kLow, [&run] { ++run; });
  }
  executor.RunUntilIdle();
  REQUIRE(run == 1);
}

TEST_CASE("closing a group waits for the tasks that are running", "[base]") {
  const std::unique_ptr<Executor> pool = NewThreadPool(2);
  for (int round = 0; round < 200; ++round) {
    auto used = std::make_unique<std::atomic<int>>(0);
    {
      TaskGroup tasks(*pool);
      for (int i = 0; i < 4; ++i) {
        tasks.Submit(Priority::kHigh, [counter = used.get()] { ++*counter; });
      }
    }
    REQUIRE(used->load() <= 4);
    used.reset();  // A sanitizer would detect a task that still runs.
  }
}

TEST_CASE("Wait() also waits for the tasks that tasks submit", "[base]") {
  const std::unique_ptr<Executor> executor =
      GENERATE(true, false) ? NewThreadPool(2) : std::make_unique<ManualExecutor>();
  bool has_run = false;
  TaskGroup tasks(*executor);
  tasks.Submit(Priority::kLow, [&] { tasks.Submit(Priority::kLow, [&] { has_run = true; }); });
  tasks.Wait();
  REQUIRE(has_run);
}

}  // namespace
}  // namespace nokv::task_group_test
