// Simulates clusters with bad disks, while clients work and other faults happen.
#include "tests/simulation/cluster/cluster_simulation.h"
#include "tests/simulation/cluster/seeds.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

namespace nokv::simulation::bit_flips_test {
namespace {

void SimulateBadDisks(uint64_t bad_disks, const Seeds& seeds) {
  SimulationResult total;
  for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count; ++seed) {
    const SimulationResult result = Simulate({.seed = seed,
                                              .has_splits = seed % 2 == 0,
                                              .has_sleep = seed % 3 == 0,
                                              .bad_disks = bad_disks});
    INFO("seed " << seed << ": " << result.violation << "\n"
                 << result.setting << "; " << ToString(result));
    CHECK(result.violation.empty());
    total.Add(result);
  }
  fmt::print("{} seeds with {} flipped bits: {}\n", seeds.count, total.flips, ToString(total));
  CHECK(total.operations > 100 * seeds.count);
  CHECK(total.flips > seeds.count);
}

}  // namespace

TEST_CASE("a store with a bad disk is repaired or replaced", "[simulation][cluster][flips]") {
  SimulateBadDisks(1, ChooseSeeds(30, 1'000));
}

TEST_CASE("two bad disks give no client a wrong value", "[simulation][cluster][flips]") {
  SimulateBadDisks(2, ChooseSeeds(15, 500));
}

}  // namespace nokv::simulation::bit_flips_test
