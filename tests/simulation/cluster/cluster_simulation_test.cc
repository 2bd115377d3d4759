// Simulates whole clusters from seeds; cluster_simulation.h says what happens in a run.
#include "tests/simulation/cluster/cluster_simulation.h"

#include "tests/simulation/cluster/seeds.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <map>

namespace nokv::simulation {

TEST_CASE("a cluster that nobody harms serves everybody", "[simulation][cluster]") {
  ClusterOptions cluster = DrawCluster(1);
  cluster.stores = 3;
  cluster.regions = 1;
  cluster.store.commands_max = 1024;
  const SimulationResult result =
      Simulate({.seed = 1, .seconds = 20, .cluster = cluster, .harm = Harm{}});
  INFO(result.violation << "; " << ToString(result));
  REQUIRE(result.violation.empty());
  REQUIRE(result.operations > 100);
  REQUIRE(result.unknown == 0);
  REQUIRE(result.terms == 1);
  REQUIRE(result.replicas_compared > 0);
}

TEST_CASE("splits alone leave no operation without an outcome", "[simulation][cluster]") {
  ClusterOptions cluster = DrawCluster(1);
  cluster.disk_delay_max = absl::Milliseconds(2);
  cluster.workload.attempt_timeout = absl::Seconds(3);
  cluster.store.commands_max = 1024;
  const SimulationResult result =
      Simulate({.seed = 1, .seconds = 30, .cluster = cluster, .harm = Harm{.splits = true}});
  INFO(result.violation << "; " << ToString(result));
  REQUIRE(result.violation.empty());
  REQUIRE(result.splits > 0);
  REQUIRE(result.unknown == 0);
  REQUIRE(result.copies_done == 0);
}

TEST_CASE("merges alone leave no operation without an outcome", "[simulation][cluster]") {
  ClusterOptions cluster = DrawCluster(1);
  cluster.stores = 3;
  cluster.regions = 3;
  cluster.disk_delay_max = absl::Milliseconds(2);
  cluster.workload.attempt_timeout = absl::Seconds(3);
  cluster.store.commands_max = 1024;
  const SimulationResult result = Simulate(
      {.seed = 1, .seconds = 30, .cluster = cluster, .harm = Harm{.splits = true, .merges = true}});
  INFO(result.violation << "; " << ToString(result));
  REQUIRE(result.violation.empty());
  REQUIRE(result.merges > 0);
  REQUIRE(result.unknown == 0);
  REQUIRE(result.copies_done == 0);
}

TEST_CASE("sleep alone causes no election", "[simulation][cluster]") {
  ClusterOptions cluster = DrawCluster(1);
  cluster.stores = 3;
  cluster.regions = 1;
  cluster.store.commands_max = 1024;
  const SimulationResult result =
      Simulate({.seed = 1, .seconds = 40, .cluster = cluster, .harm = Harm{.sleep = true}});
  INFO(result.violation << "; " << ToString(result));
  REQUIRE(result.violation.empty());
  REQUIRE(result.sleeps >= 3);
  REQUIRE(result.unknown == 0);
  REQUIRE(result.terms == 1);
}

TEST_CASE("clusters stay correct under harm and recover when it ends", "[simulation][cluster]") {
  const Seeds seeds = ChooseSeeds(100, 2'000);
  SimulationResult total;
  std::map<Leases, ReadPaths> reads;
  for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count; ++seed) {
    const SimulationResult result = Simulate({.seed = seed,
                                              .has_small_logs = seed % 2 == 0,
                                              .has_splits = seed % 4 >= 2,
                                              .has_sleep = seed % 3 == 0,
                                              .leases = LeasesOfSeed(seed)});
    INFO("seed " << seed << ": " << result.violation << "\n"
                 << result.setting << "; " << ToString(result));
    REQUIRE(result.violation.empty());
    total.Add(result);
    reads[LeasesOfSeed(seed)].Add(result.reads);
  }
  fmt::print("{} seeds of 60 s: {}\n", seeds.count, ToString(total));
  CHECK(total.operations > 100 * seeds.count);
  CHECK(total.terms > 2 * seeds.count);
  CHECK(total.replicas_compared > 10 * seeds.count);
  CHECK(total.comparisons > 5 * seeds.count);
  // With NOKV_TEST_SCALE=long, these are at least 500 of each.
  CHECK(total.merges >= seeds.count / 4);
  CHECK(total.splits >= seeds.count / 2);
  CHECK(total.moves >= seeds.count / 4);  // Only one seed in four moves replicas.
  CHECK(total.sleeps >= seeds.count / 2);
  CHECK(total.pd_elections >= seeds.count / 20);
  for (const auto& [leases, paths] : reads) {
    fmt::print("with {}: {}\n", NameOf(leases), ToString(paths));
    CHECK((paths.leased > 0) == (leases != Leases::kNone));
    if (leases == Leases::kAll) continue;
    CHECK(paths.questions > seeds.count);
    CHECK(paths.fallbacks >= seeds.count / 10);
  }
}

TEST_CASE("the same seed gives the same history of a cluster", "[simulation][cluster]") {
  for (uint64_t seed = 3; seed <= 7; ++seed) {  // The last one has three PDs.
    const SimulationResult once = Simulate({.seed = seed, .seconds = 15, .has_splits = true});
    const SimulationResult again = Simulate({.seed = seed, .seconds = 15, .has_splits = true});
    INFO("seed " << seed);
    REQUIRE(once.events == again.events);
    REQUIRE(once.trace == again.trace);
    REQUIRE(once.trace != Simulate({.seed = seed + 1000, .seconds = 15}).trace);
  }
}

}  // namespace nokv::simulation
