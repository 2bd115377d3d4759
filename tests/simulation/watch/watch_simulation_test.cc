#include "tests/simulation/watch/watch_simulation.h"

#include "tests/simulation/cluster/seeds.h"

#include <catch2/catch.hpp>

#include <array>

namespace nokv::simulation {
namespace {

TransactionSimulationOptions WatchOptionsOf(uint64_t seed) {
  constexpr std::array kLeases = {Leases::kNone, Leases::kNone, Leases::kSome, Leases::kAll};
  Random random(seed * 13);
  const bool has_turnover = random.OneIn(5);
  return {.seed = seed,
          .seconds = has_turnover ? 40U : 25U,
          .has_turnover = has_turnover,
          .has_splits = !random.OneIn(3),
          .has_sleep = random.OneIn(2),
          .leases = kLeases[random.Uniform(kLeases.size())]};
}

}  // namespace

TEST_CASE("watches deliver the committed history under all faults", "[simulation][random]") {
  constexpr uint64_t kSeeds = 16;
  const Seeds seeds = ChooseSeeds(kSeeds, 1000);
  std::map<std::string, uint64_t> totals;
  for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count; ++seed) {
    INFO("NOKV_CLUSTER_FIRST_SEED=" << seed << " NOKV_CLUSTER_SEEDS=1");
    const WatchSimulationResult result = SimulateWatches(WatchOptionsOf(seed));
    INFO(result.violation << "\n" << result.setting);
    CHECK(result.violation.empty());
    for (const auto& [name, count] : result.counts) totals[name] += count;
  }
  for (const auto& total : totals) {
    fmt::print("{} {}\n", total.second, total.first);
    if (seeds.count >= kSeeds) CHECK(total.second > 0);
  }
}

TEST_CASE("a seed repeats the same watches", "[simulation]") {
  CHECK(SimulateWatches(WatchOptionsOf(3)).trace == SimulateWatches(WatchOptionsOf(3)).trace);
}

}  // namespace nokv::simulation
