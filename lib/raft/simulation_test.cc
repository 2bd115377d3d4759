// Simulates whole groups from seeds; testing/simulation.h says what happens in a run.
#include "lib/raft/testing/simulation.h"

#include "lib/raft/testing/world.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::raft::testing {
namespace {

uint64_t FromEnvironment(const char* name, uint64_t otherwise) {
  const char* const text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

// NOKV_RAFT_SEEDS sets the number of seeds. NOKV_RAFT_FIRST_SEED sets the first seed, for
// example to repeat a failure.
uint64_t Seeds() {
  const char* const scale = std::getenv("NOKV_TEST_SCALE");
  const bool is_long = scale != nullptr && std::string_view(scale) == "long";
#ifdef __SANITIZE_ADDRESS__
  return FromEnvironment("NOKV_RAFT_SEEDS", is_long ? 1'000 : 60);
#else
  return FromEnvironment("NOKV_RAFT_SEEDS", is_long ? 20'000 : 1'500);
#endif
}

TEST_CASE("groups stay correct under faults and recover when faults stop", "[raft][simulation]") {
  const uint64_t first = FromEnvironment("NOKV_RAFT_FIRST_SEED", 1);
  const uint64_t seeds = Seeds();
  SimulationResult total;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    const SimulationResult result = Simulate({.seed = seed, .with_late_notices = seed % 2 == 0});
    INFO("seed " << seed << ": " << result.violation << "; " << ToString(result));
    REQUIRE(result.violation.empty());
    total.Add(result);
  }
  fmt::print("{} seeds of 300 s: {}\n", seeds, ToString(total));
  CHECK(total.elections > seeds);
  CHECK(total.writes > 100 * seeds);
  CHECK(total.reads > 100 * seeds);
}

TEST_CASE("the same seed gives the same trace", "[raft][simulation]") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    const SimulationResult once = Simulate({.seed = seed, .seconds = 60});
    const SimulationResult again = Simulate({.seed = seed, .seconds = 60});
    INFO("seed " << seed);
    REQUIRE(once.events == again.events);
    REQUIRE(once.trace == again.trace);
    REQUIRE(once.trace != Simulate({.seed = seed + 1000, .seconds = 60}).trace);
  }
}

struct Failover {
  uint64_t pause_us = 0;
  uint64_t terms = 0;
};

// Kills the leader of a group with short ticks and a lease. The others notice it within 5 ms of its
// last messages.
Failover KillLeader(uint64_t seed, std::vector<PeerId> voters, uint64_t sync_us_max) {
  World world(seed, {.latency_us_max = 2'000});
  const Configuration group = MakeConfiguration(std::move(voters));
  for (const PeerId id : group.voters) {
    Host& host = world.AddHost({.id = id,
                                .election_ticks = 80,
                                .heartbeat_ticks = 5,
                                .lease_reads = true,
                                .lease_ticks = 15},
                               group);
    host.tick_us = 9'900 + world.random().Uniform(200);
    host.sync_us_max = sync_us_max;
    host.wake_us = 0;
    world.Do(host, [](Raft&) { return 0; });  // Schedules its timeout with the new ticks.
  }
  world.RunUntil(20'000'000 + world.random().Uniform(50'000));
  Host* const leader = world.Leader();
  REQUIRE(leader != nullptr);
  const Term term = leader->raft().term();
  const uint64_t killed_us = world.now_us();
  world.Crash(*leader, 0);
  for (const PeerId id : group.voters) {
    if (id == leader->options.id) continue;
    world.After(2'001 + world.random().Uniform(5'000), [&world, id, lost = leader->options.id] {
      world.Do(*world.Find(id), [lost](Raft& raft) {
        raft.NoteConnectionLost(lost);
        return 0;
      });
    });
  }
  for (int i = 0; i < 10'000 && world.Leader() == nullptr; ++i)
    world.RunUntil(world.now_us() + 1'000);
  REQUIRE(world.violation() == "");
  REQUIRE(world.Leader() != nullptr);
  return {.pause_us = world.now_us() - killed_us, .terms = world.Leader()->raft().term() - term};
}

TEST_CASE("a killed leader has a successor soon after its lease, also with slow syncs",
          "[raft][simulation]") {
  const std::vector<PeerId> voters =
      GENERATE(std::vector<PeerId>{1, 2, 3}, std::vector<PeerId>{1, 2, 3, 4, 5});
  const uint64_t sync_us_max = GENERATE(3'000, 200'000);
  Failover worst;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    const Failover failover = KillLeader(seed, voters, sync_us_max);
    worst = {std::max(worst.pause_us, failover.pause_us), std::max(worst.terms, failover.terms)};
  }
  fmt::print("{} voters, syncs of up to {} us: at most {} us and {} terms\n", voters.size(),
             sync_us_max, worst.pause_us, worst.terms);
  // Only a larger group can split its votes.
  REQUIRE(worst.terms <= (voters.size() == 3 ? 1 : 3));
  REQUIRE(worst.pause_us < 250'000 + worst.terms * 3 * sync_us_max);
}

}  // namespace
}  // namespace nokv::raft::testing
