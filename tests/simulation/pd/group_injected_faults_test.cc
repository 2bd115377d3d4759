// Proves that the simulation of PD's group detects faults: injects each fault in turn, and the
// oracle must report a violation for some seed. A crash doesn't count.
#include "pd/injected_fault.h"
#include "tests/simulation/pd/group_simulation.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <cstdint>

namespace nokv::simulation {
namespace {

constexpr uint64_t kSeedsMax = 500;
constexpr uint64_t kSeconds = 20;

// The same seed must be clean without the fault.
void RequireFound(pd::Fault fault, const GroupHarm& harm) {
  for (uint64_t seed = 1; seed <= kSeedsMax; ++seed) {
    const GroupRun run{.seed = seed, .seconds = kSeconds, .harm = harm};
    pd::injected_fault = fault;
    const GroupResult result = SimulateGroup(run);
    pd::injected_fault = pd::Fault::kNone;
    if (result.violation.empty()) continue;
    fmt::print("{}: found by seed {}: {}\n", Catch::getResultCapture().getCurrentTestName(), seed,
               result.violation.substr(0, 160));
    REQUIRE(SimulateGroup(run).violation == "");
    return;
  }
  FAIL("no seed has found the fault");
}

}  // namespace

TEST_CASE("a deposed leader that answers", "[simulation][pd][faults]") {
  RequireFound(pd::Fault::kDeposedLeaderAnswers, {.kinds = {Trouble::kRefusals}});
}

TEST_CASE("a timestamp window that was not replicated", "[simulation][pd][faults]") {
  RequireFound(pd::Fault::kWindowNotReplicated, {.kinds = {Trouble::kNewLeaders}});
}

TEST_CASE("a new leader that uses its old memory", "[simulation][pd][faults]") {
  RequireFound(pd::Fault::kOldMemoryUsed, {.kinds = {Trouble::kTransfers, Trouble::kPartitions}});
}

TEST_CASE("a save from an earlier term", "[simulation][pd][faults]") {
  RequireFound(pd::Fault::kSaveFromEarlierTerm,
               {.kinds = {Trouble::kTransfers}, .interval_max = absl::Milliseconds(500)});
}

TEST_CASE("a joiner that invents a cluster ID", "[simulation][pd][faults]") {
  RequireFound(pd::Fault::kJoinerInventsCluster,
               {.kinds = {Trouble::kKills, Trouble::kPartitions, Trouble::kLostDisks}});
}

}  // namespace nokv::simulation
