// Simulates groups of PDs from seeds; README.md says what happens in a run.
#include "tests/simulation/pd/group_simulation.h"

#include "tests/simulation/cluster/seeds.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <algorithm>

namespace nokv::simulation {

TEST_CASE("a group of PDs keeps its promises under harm and recovers", "[simulation][pd]") {
  const Seeds seeds = ChooseSeeds(150, 5'000);
  Tally total;
  uint64_t lead_ms = 0;
  for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count; ++seed) {
    const GroupResult result = SimulateGroup({.seed = seed});
    INFO("seed " << seed << ": " << result.violation << "\n"
                 << result.setting << "; " << Describe(result.tally));
    CHECK(result.violation.empty());
    for (const auto& [what, count] : result.tally) total[what] += count;
    lead_ms = std::max(lead_ms, result.lead_ms);
  }
  fmt::print("{} seeds of 30 s: {}; at most {} ms ahead\n", seeds.count, Describe(total), lead_ms);
  if (seeds.count < 100) return;
  CHECK(total["timestamps"] > 500 * seeds.count);
  for (const char* const what :
       {"IDs", "heartbeats", "rates written", "rates read", "borders", "holds written",
        "holds read", "holds released", "later pages", "users written"}) {
    INFO(what);
    CHECK(total[what] > 10 * seeds.count);
  }
  CHECK(total["terms"] > 3 * seeds.count);
  for (const char* const what :
       {"kills", "power cuts", "deaths within a write", "gentle restarts", "pauses", "partitions",
        "refusals", "stalls", "writes to a full disk", "clock jumps", "transfers", "copies hit",
        "new leaders hit", "disks lost", "emptied members refused", "running members removed",
        "members replaced", "paused machines"}) {
    INFO(what);
    CHECK(total[what] > seeds.count / 10);
  }
}

TEST_CASE("the same seed gives the same history of a group of PDs", "[simulation][pd]") {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    const uint64_t trace = SimulateGroup({.seed = seed, .seconds = 15}).trace;
    REQUIRE(trace == SimulateGroup({.seed = seed, .seconds = 15}).trace);
    REQUIRE(trace != SimulateGroup({.seed = seed + 1000, .seconds = 15}).trace);
  }
}

}  // namespace nokv::simulation
