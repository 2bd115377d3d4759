// Proves that the cluster simulation detects faults: injects each fault in turn, and some seed must
// report a violation.
//
// A few faults show only if a leader is deposed and returns, or refuses a command, within
// milliseconds. Random runs hit that too rarely, so the scripted tests of the store cover these
// faults.
#include "lib/raft/injected_fault.h"
#include "pd/injected_fault.h"
#include "raftstore/store/runtime/injected_fault.h"
#include "tests/simulation/cluster/cluster_simulation.h"
#include "tests/simulation/cluster/seeds.h"
#include "tests/support/child.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <cstdlib>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::simulation {
namespace {

constexpr uint64_t kSeeds = 1000;  // Seeds for one fault.
constexpr uint64_t kSeconds = 30;  // Simulated seconds of each seed.
constexpr uint64_t kSecondsOfTurnover = 90;

struct FaultCase {
  std::string_view name;
  std::function<void()> plant;
  Harm harm;
  Leases leases = Leases::kNone;
};

FaultCase Of(store::Fault fault, std::string_view name, const Harm& harm) {
  return {name, [fault] { store::injected_fault = fault; }, harm};
}

FaultCase Of(raft::Fault fault, std::string_view name, const Harm& harm) {
  return {name, [fault] { raft::injected_fault = fault; }, harm};
}

FaultCase Of(pd::Fault fault, std::string_view name, const Harm& harm) {
  return {name, [fault] { pd::injected_fault = fault; }, harm};
}

FaultCase With(Leases leases, FaultCase tested) {
  tested.leases = leases;
  return tested;
}

// The faults of shortcuts for reads. Each lets a deposed leader read.
std::vector<FaultCase> StaleReadCases() {
  const Harm harm = {.deposals = true, .interval_max = absl::Seconds(4)};
  return {
      Of(store::Fault::kMarkOutlivesTerm, "stale read: a mark outlives its term", harm),
      Of(store::Fault::kConfirmedByEarlierQuestion, "stale read: an earlier question", harm),
      With(Leases::kSome,
           Of(store::Fault::kLeaseWithoutPromise, "stale read: a lease without a promise", harm)),
      With(Leases::kAll,
           Of(raft::Fault::kLeaseKeptInTransfer, "stale read: a lease outlives a transfer", harm)),
  };
}

std::vector<FaultCase> OtherCases() {
  static const absl::Duration kOften = absl::Milliseconds(1500);
  static const Harm kDeaths = {.kills = true,
                               .power_cuts = true,
                               .within_changes = true,
                               .partitions = true,
                               .stalls = true,
                               .interval_max = kOften};
  static const Harm kElections = {.kills = true,
                                  .partitions = true,
                                  .streams = true,
                                  .calls = true,
                                  .pauses = true,
                                  .stalls = true,
                                  .interval_max = kOften};
  static const Harm kDriver = {.kills = true,
                               .power_cuts = true,
                               .pd = true,
                               .calls = true,
                               .clocks = true,
                               .interval_max = kOften};
  static const Harm kTurnover = {.kills = true,
                                 .power_cuts = true,
                                 .pd = true,
                                 .partitions = true,
                                 .calls = true,
                                 .stalls = true,
                                 .disks = true,
                                 .stores = true,
                                 .copies = true,
                                 .orders = true,
                                 .interval_max = kOften};
  static const Harm kMerges = {.partitions = true,
                               .streams = true,
                               .calls = true,
                               .pauses = true,
                               .stalls = true,
                               .splits = true,
                               .merges = true,
                               .interval_max = kOften};
  static const Harm kSleep = {
      .kills = true, .partitions = true, .sleep = true, .interval_max = absl::Seconds(8)};
  static const Harm kLate = {.late_writes = true, .interval_max = absl::Seconds(8)};
  return {
      Of(store::Fault::kDeadlineIgnored, "a write lands after its unknown outcome", kLate),
      Of(store::Fault::kReadWithoutReadIndex, "a read is answered without read-index", kElections),
      Of(store::Fault::kEvaluateBeforeOwnTerm, "evaluation before an entry of the own term",
         kElections),
      Of(store::Fault::kUnknownIsRefused, "an unknown outcome is refused", kElections),
      Of(store::Fault::kAnswerBeforeApply, "a write is answered when it was proposed", kElections),
      Of(store::Fault::kMarkWithoutData, "the mark runs ahead of the data", kDeaths),
      Of(store::Fault::kReadIgnoresLatches, "a snapshot read ignores latches", kElections),
      Of(store::Fault::kWritesShareKeys, "two writes of a key side by side", kElections),
      Of(store::Fault::kSendBeforeSync, "promises leave before their sync", kDeaths),
      Of(store::Fault::kVoteWithoutAskingPd, "a vote from a restored directory", kTurnover),
      Of(store::Fault::kCopyKeepsOldRows, "a copy keeps rows that the region has deleted",
         kTurnover),
      Of(store::Fault::kSealedAcceptsWrites, "a merge while the source accepts writes", kMerges),
      Of(store::Fault::kSleepsWithoutLeader, "a sleeping region that never elects a new leader",
         kSleep),
      Of(raft::Fault::kVoteBeforeSync, "a vote leaves before its sync", kDeaths),
      Of(raft::Fault::kAckBeforeSync, "an acknowledgement leaves before its sync", kDeaths),
      Of(pd::Fault::kTimestampWindowNotSaved, "timestamps without a saved window", kDriver),
      Of(pd::Fault::kClockFollowedBackwards, "a clock that goes back is followed", kDriver),
      Of(pd::Fault::kRestartTrustsClock, "a restarted driver trusts its clock", kDriver),
  };
}

std::vector<FaultCase> FaultCases() {
  std::vector<FaultCase> all = OtherCases();
  for (FaultCase& tested : StaleReadCases()) all.push_back(std::move(tested));
  return all;
}

// A stale read needs one client that writes at the new leader while another still asks the old one.
ClusterOptions DrawManyClients(uint64_t seed) {
  ClusterOptions options = DrawCluster(seed);
  options.stores = 3;
  options.pds = 1;
  options.regions = 1;
  options.clients = 12;
  options.registers = 1;
  options.counters = 1;
  options.workload.workers = 1;
  options.workload.think_max = absl::Milliseconds(200);
  options.workload.attempt_timeout = absl::Milliseconds(100);
  options.disk_delay_max = absl::Milliseconds(1);
  options.store.tick = absl::Milliseconds(100);
  options.store.commands_max = 1024;
  return options;
}

SimulationResult Run(uint64_t seed, const FaultCase& tested) {
  const Harm& harm = tested.harm;
  return Simulate({.seed = seed,
                   .seconds = harm.disks ? kSecondsOfTurnover : kSeconds,
                   .cluster = harm.deposals ? DrawManyClients(seed) : DrawCluster(seed),
                   .harm = harm,
                   .has_turnover = harm.disks,
                   .leases = tested.leases});
}

bool Hunt(const FaultCase& tested) {
  tested.plant();
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const SimulationResult result = Run(seed, tested);
    if (result.violation.empty()) continue;
    fmt::print("{}: found by seed {}: {}\n", tested.name, seed, result.violation.substr(0, 160));
    return !tested.harm.deposals || result.violation.starts_with("not linearizable");
  }
  return false;
}

}  // namespace

// NOKV_CLUSTER_FAULT selects the faults whose name contains it.
TEST_CASE("every injected fault of a cluster is found", "[simulation][cluster][faults]") {
  const char* const wanted = std::getenv("NOKV_CLUSTER_FAULT");
  for (const FaultCase& tested : FaultCases()) {
    if (wanted != nullptr && tested.name.find(wanted) == std::string_view::npos) continue;
    INFO(tested.name);
    CHECK(tests::IsFoundInChild(tested.name, [&tested] { return Hunt(tested); }));
  }
}

TEST_CASE("the same cluster without an injected fault is clean", "[simulation][cluster][faults]") {
  for (const FaultCase& tested : FaultCases()) {
    const SimulationResult result = Run(1, tested);
    INFO(tested.name << ": " << result.violation);
    REQUIRE(result.violation.empty());
  }
}

TEST_CASE("without an injected fault no deposed leader reads old data", "[simulation][cluster]") {
  const Seeds seeds = ChooseSeeds(8, 200);
  FaultCase tested = StaleReadCases().front();
  for (const Leases leases : {Leases::kNone, Leases::kSome, Leases::kAll}) {
    tested.leases = leases;
    for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count; ++seed) {
      const SimulationResult result = Run(seed, tested);
      INFO("seed " << seed << ": " << result.violation << "\n" << result.setting);
      REQUIRE(result.violation.empty());
    }
  }
}

}  // namespace nokv::simulation
