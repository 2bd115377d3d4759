#include "cmd/serve/store_threads.h"

#include "cmd/serve/round_executor.h"
#include "cmd/serve/settings.h"
#include "lib/net/grpc/completion_loop.h"

#include <catch2/catch.hpp>

#include <algorithm>

namespace nokv::serve {

TEST_CASE("the flag and the CPUs decide on the workers", "[serve][threads]") {
  CHECK(DefaultThreads(6, {}) == 6);
  CHECK(DefaultThreads(96, {}) == 16);
  CHECK(WorkersOf(2) == 0);
  CHECK(WorkersOf(3) == 1);
  CHECK(WorkersOf(8) == 5);
  const auto with = [](uint32_t threads) {
    return Interpret({.workdir = "w", .pd_addr = "127.0.0.1:2379", .threads = threads}, nullptr);
  };
  CHECK(with(2)->store.loop_reads_max == SIZE_MAX);
  CHECK(with(8)->store.loop_reads_max < SIZE_MAX);
  CHECK(absl::IsInvalidArgument(with(33).status()));
}

TEST_CASE("messages keep their order, and leave the loop only with workers", "[serve][threads]") {
  const uint32_t count = GENERATE(2U, 3U, 8U);
  StoreThreads threads(count, SystemClock());
  std::vector<int> sent;
  bool is_on_sender = false;
  for (int i = 0; i < 100; ++i) {
    threads.Send([&, i] {
      sent.push_back(i);
      is_on_sender = threads.sender->IsThisThread();
    });
  }
  WaitFor(*threads.edge);
  CHECK(sent.size() == 100);
  CHECK(std::is_sorted(sent.begin(), sent.end()));
  CHECK(is_on_sender == (count > 2));
}

TEST_CASE("a worker's loop runs tasks on its own thread until it stops", "[serve][threads]") {
  const StoreThreads threads(8, SystemClock());
  const std::shared_ptr<net::Poller> worker = threads.ClientPollers().back();
  const auto loop = std::make_shared<net::CompletionLoop>(worker);
  int runs = 0;
  loop->Run([&] { runs += worker->IsThisThread() ? 1 : 0; });
  loop->Stop();
  loop->Run([&] { ++runs; });
  CHECK(runs == 1);
}

}  // namespace nokv::serve
