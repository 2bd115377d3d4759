// Proves that the simulation of PD's group detects faults: injects each fault in turn, and the
// oracle must report a violation for some seed. A crash doesn't count.
#include "pd/injected_fault.h"
#include "tests/simulation/pd/group_simulation.h"
#include "tests/simulation/pd/sim_group.h"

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

// A successor's timestamps follow its clock. So a lost window shows only if most clocks go back,
// which the nemesis never does. Here all disks hang, the power fails, and all clocks go back.
bool RepeatsTimeAfterPowerCut(pd::Fault fault) {
  SimGroup group({});
  for (HostId id = 1; id <= 3; ++id) group.host(id).Start({.join = group.Addresses()});
  group.host(1).Init();
  REQUIRE(group.RunUntil(absl::Seconds(10), [&] { return group.IsComplete(); }));
  pd::v1::TsoRequest request;
  request.set_cluster_id(group.host(1).View().cluster_id());
  const auto ask = [&] {
    const auto answer = group.Await(1, &pd::Service::Tso, request);
    return answer.ok() ? answer->first_timestamp() : 0;
  };
  REQUIRE(ask() != 0);
  for (HostId id = 1; id <= 3; ++id) group.host(id).StallDisk(absl::InfiniteDuration());
  group.world().queue.RunFor(absl::Milliseconds(700));
  pd::injected_fault = fault;
  const uint64_t before = ask();
  pd::injected_fault = pd::Fault::kNone;

  for (HostId id = 1; id <= 3; ++id) group.host(id).TurnOff(Ending::kPowerCut);
  for (HostId id = 1; id <= 3; ++id) {
    group.host(id).SetClockError(-60'000);
    group.host(id).Start({.join = group.Addresses()});
  }
  for (int attempt = 0; attempt < 200; ++attempt) {
    if (const uint64_t after = ask(); after != 0) return after <= before;
    group.world().queue.RunFor(absl::Milliseconds(50));
  }
  FAIL("the group gives no timestamps");
  return false;
}

}  // namespace

TEST_CASE("a deposed leader that answers", "[simulation][pd][faults]") {
  RequireFound(pd::Fault::kDeposedLeaderAnswers, {.kinds = {Trouble::kPausedMachines}});
}

TEST_CASE("a leader that trusts its lease on a paused machine", "[simulation][pd][faults]") {
  RequireFound(pd::Fault::kLeaderTrustsLease, {.kinds = {Trouble::kPausedMachines}});
}

TEST_CASE("a timestamp window that was not replicated", "[simulation][pd][faults]") {
  CHECK(RepeatsTimeAfterPowerCut(pd::Fault::kWindowNotReplicated));
  CHECK_FALSE(RepeatsTimeAfterPowerCut(pd::Fault::kNone));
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
