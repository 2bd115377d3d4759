// Simulates clusters whose stores change: disks are lost or restored from old copies, and stores
// are added and removed, while clients work and other faults happen.
#include "tests/simulation/cluster/cluster_simulation.h"
#include "tests/simulation/cluster/seeds.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

namespace nokv::simulation {

TEST_CASE("clusters stay correct while stores lose their disks, come and go",
          "[simulation][cluster]") {
  const Seeds seeds = ChooseSeeds(60, 2'000);
  SimulationResult total;
  for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count; ++seed) {
    const SimulationResult result = Simulate({.seed = seed,
                                              .seconds = 90,
                                              .has_turnover = true,
                                              .has_splits = seed % 2 == 0,
                                              .has_sleep = seed % 3 == 0,
                                              .leases = LeasesOfSeed(seed)});
    INFO("seed " << seed << ": " << result.violation << "\n"
                 << result.setting << "; " << ToString(result));
    REQUIRE(result.violation.empty());
    total.Add(result);
  }
  fmt::print("{} seeds of 90 s with a turnover of stores: {}\n", seeds.count, ToString(total));
  CHECK(total.operations > 100 * seeds.count);
  CHECK(total.copies_done > seeds.count);
  CHECK(total.splits >= seeds.count / 2);
  CHECK(total.merges >= seeds.count / 8);
  CHECK(total.sleeps >= seeds.count / 2);
  CHECK(total.turnover.twins > seeds.count / 2);
  CHECK(total.turnover.stores_removed > seeds.count);
  CHECK(total.turnover.disks_lost + total.turnover.disks_restored > seeds.count / 2);
}

TEST_CASE("a copy that is too young for PD loses nothing", "[simulation][cluster]") {
  const Seeds seeds = ChooseSeeds(30, 600);
  Turnover total;
  for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count; ++seed) {
    const Harm harm{.young_copy = true, .interval_max = absl::Seconds(6)};
    const SimulationResult result =
        Simulate({.seed = seed, .seconds = 50, .harm = harm, .has_turnover = true});
    INFO("seed " << seed << ": " << result.setting << "; " << ToString(result));
    REQUIRE(result.violation == "");
    total.Add(result.turnover);
  }
  fmt::print("{} seeds with a young copy: {}\n", seeds.count, ToString(total));
  CHECK(total.twins + total.disks_restored == seeds.count);
  CHECK(total.stores_removed >= seeds.count / 30);
}

TEST_CASE("the same seed gives the same turnover of stores", "[simulation][cluster]") {
  uint64_t copies = 0;
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    const SimulationOptions options{.seed = seed, .seconds = 30, .has_turnover = true};
    const SimulationResult result = Simulate(options);
    REQUIRE(result.trace == Simulate(options).trace);
    copies += result.copies_done;
  }
  REQUIRE(copies > 0);
}

}  // namespace nokv::simulation
