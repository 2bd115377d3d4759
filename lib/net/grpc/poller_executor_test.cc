#include "lib/net/grpc/poller_executor.h"

#include <catch2/catch.hpp>

#include <functional>
#include <future>
#include <thread>
#include <vector>

namespace nokv::net {
namespace {

TEST_CASE("tasks of many threads run on the poller, in order, before the executor ends", "[net]") {
  constexpr size_t kSubmitters = 4;
  constexpr int kTasksEach = 2'000;
  const std::shared_ptr<Poller> poller = Poller::OfCalls();
  std::vector<int> next(kSubmitters);
  int misplaced = 0;
  std::unique_ptr<Executor> executor = NewPollerExecutor(poller);
  std::vector<std::thread> threads;
  threads.reserve(kSubmitters);
  for (int& expected : next) {
    threads.emplace_back([&] {
      for (int i = 0; i < kTasksEach; ++i) {
        executor->Submit(Priority::kHigh, [&, i] {
          if (expected++ != i || !poller->IsThisThread()) ++misplaced;
        });
        if (i % 16 == 0) std::this_thread::yield();  // Lets the poller fall asleep.
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  executor.reset();
  CHECK(misplaced == 0);
  CHECK(next == std::vector<int>(kSubmitters, kTasksEach));
}

TEST_CASE("a task that submits itself again keeps no other executor waiting", "[net]") {
  const std::shared_ptr<Poller> poller = Poller::OfCalls();
  std::promise<void> ended;
  const std::future<void> end = ended.get_future();
  const std::unique_ptr<Executor> busy = NewPollerExecutor(poller);
  const std::unique_ptr<Executor> other = NewPollerExecutor(poller);
  bool has_other_run = false;
  std::function<void()> repeat = [&] {
    has_other_run ? ended.set_value() : busy->Submit(Priority::kHigh, repeat);
  };
  busy->Submit(Priority::kHigh, repeat);
  other->Submit(Priority::kLow, [&] { has_other_run = true; });
  end.wait();
  CHECK(has_other_run);
}

}  // namespace
}  // namespace nokv::net
