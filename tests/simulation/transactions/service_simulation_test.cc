#include "tests/simulation/transactions/service_simulation.h"

#include "tests/simulation/cluster/seeds.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

namespace nokv::simulation {

TEST_CASE("all calls of the service stay isolated under harm", "[simulation][service]") {
  constexpr uint64_t kSeeds = 60;
  const Seeds seeds = ChooseSeeds(kSeeds, 2000);
  Coverage total;
  for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count; ++seed) {
    const bool has_turnover = seed % 10 == 0;
    const ServiceSimulationResult result =
        SimulateService({.seed = seed,
                         .seconds = has_turnover ? 60U : 20U,
                         .user = {.repeats_commits = seed % 13 == 0},  // Stores limit hot keys.
                         .has_turnover = has_turnover,
                         .has_splits = seed % 4 != 0,
                         .has_sleep = seed % 7 < 2,
                         .leases = LeasesOfSeed(seed % 11)});
    INFO("seed " << seed << ": " << result.violation << "\n" << result.setting);
    CHECK(result.violation.empty());
    for (const auto& [name, count] : result.coverage) total[name] += count;
  }
  for (const auto& [name, count] : total) fmt::print("{:>9} {}\n", count, name);
  if (seeds.count < kSeeds) return;
  for (const char* name : {"put",
                           "put with ID",
                           "expiring put",
                           "expiring put with ID",
                           "delete",
                           "delete with ID",
                           "add",
                           "add with ID",
                           "check of a version",
                           "check of no value",
                           "commit with new snapshot",
                           "batch get with new snapshot",
                           "count with new snapshot",
                           "count",
                           "turn",
                           "keep alive",
                           "abandon",
                           "atomic delete range",
                           "resumable delete range",
                           "put with ttl",
                           "insert with ttl",
                           "one phase with read keys",
                           "one phase with read ranges",
                           "short deadline",
                           "repeat after an answer",
                           "repeat without an answer",
                           "unknown outcome",
                           "ERROR_REASON_CHECK_FAILED",
                           "ERROR_REASON_CANNOT_ADD",
                           "ERROR_REASON_OUTCOME_UNKNOWN",
                           "splits",
                           "merges",
                           "deleted versions"}) {
    INFO(name);
    CHECK(total[name] >= seeds.count / 4);
  }
}

TEST_CASE("the same seed gives the same calls of the service", "[simulation][service]") {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    const TransactionSimulationOptions options{.seed = seed, .seconds = 5};
    REQUIRE(SimulateService(options).trace == SimulateService(options).trace);
  }
}

}  // namespace nokv::simulation
