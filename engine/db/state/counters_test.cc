#include "engine/db/state/counters.h"

#include <catch2/catch.hpp>

#include <latch>
#include <thread>
#include <vector>

namespace nokv::counters_test {

TEST_CASE("no addition is lost with more threads than shards, or when threads end", "[stats]") {
  constexpr int kRounds = 3;  // Later threads take over the shards of earlier ones.
  constexpr int kThreads = 80;
  constexpr int kAdditions = 5000;

  // Its destructor runs after the thread has given up its shard.
  struct AddsAtExit {
    ~AddsAtExit() { counters.Add(Counter::kWrites); }

    Counters& counters;
  };

  Counters counters;
  for (int round = 0; round < kRounds; ++round) {
    std::latch have_shards(kThreads);
    std::vector<std::jthread> threads;
    threads.reserve(kThreads);
    for (int i = 0; i < kThreads; ++i) {
      threads.emplace_back([&] {
        thread_local const AddsAtExit at_exit{counters};
        counters.Add(Counter::kWrites);
        have_shards.arrive_and_wait();
        for (int n = 0; n < kAdditions; ++n) counters.Add(Counter::kReads, 2);
      });
    }
  }
  REQUIRE(counters.Sum(Counter::kReads) == uint64_t{2} * kRounds * kThreads * kAdditions);
  REQUIRE(counters.Sum(Counter::kWrites) == uint64_t{2} * kRounds * kThreads);
}

}  // namespace nokv::counters_test
