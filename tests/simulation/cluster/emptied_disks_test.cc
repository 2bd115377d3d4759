// Simulates a supervisor that empties one disk after the other, while other faults happen.
#include "tests/simulation/cluster/cluster_simulation.h"
#include "tests/simulation/cluster/seeds.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

namespace nokv::simulation {

TEST_CASE("nothing is lost if each disk is emptied when the last new store is ready",
          "[simulation][cluster][emptied]") {
  const Seeds seeds = ChooseSeeds(40, 1'000);
  SimulationResult total;
  for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count; ++seed) {
    Random random(seed);
    Harm harm = DrawHarm(random);
    harm.emptied_disks = true;
    harm.copies = random.OneIn(2);
    harm.orders = random.OneIn(2);
    harm.splits = seed % 2 == 0;
    harm.merges = seed % 4 == 0;
    harm.sleep = seed % 3 == 0;
    const SimulationResult result =
        Simulate({.seed = seed, .seconds = 90, .harm = harm, .leases = LeasesOfSeed(seed)});
    INFO("seed " << seed << ": " << result.violation << "\n"
                 << result.setting << "; " << ToString(result));
    CHECK(result.violation.empty());
    total.Add(result);
  }
  fmt::print("{} seeds of 90 s with {} emptied and {} returned disks: {}\n", seeds.count,
             total.disks_emptied, total.disks_returned, ToString(total));
  CHECK(total.operations > 100 * seeds.count);
  CHECK(total.disks_emptied > 2 * seeds.count);
  CHECK(total.disks_returned >= seeds.count / 2);
}

}  // namespace nokv::simulation
