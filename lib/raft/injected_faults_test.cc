// Checks that the explorer and the simulation detect faults: injects the faults of injected_fault.h
// one by one, and requires a violation for each.
#include "lib/raft/injected_fault.h"
#include "lib/raft/testing/explorer.h"
#include "lib/raft/testing/node.h"
#include "lib/raft/testing/simulation.h"
#include "tests/support/child.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::raft::testing {
namespace {

constexpr uint64_t kStates = 250'000;         // States of one run of the explorer.
constexpr uint64_t kExplorerSeeds = 8;        // Runs of the explorer for one fault.
constexpr uint64_t kSimulationSeeds = 3'000;  // Runs of the simulation for one fault.

enum class Hunter : uint8_t { kExplorer, kSimulation, kScenario };

struct FaultCase {
  Fault fault;
  std::string_view name;
  Hunter hunter;
  ExplorerOptions bounds = {};
};

using Op = ConfigChange::Op;

const std::vector<FaultCase>& FaultCases() {
  const ExplorerOptions crashes = {.elections_max = 3,
                                   .proposals_max = 2,
                                   .crashes_max = 2,
                                   .has_slow_disks = true,
                                   .states_max = kStates,
                                   .seed = 1};
  const ExplorerOptions elections = {.elections_max = 4,
                                     .proposals_max = 2,
                                     .message_bytes_max = 1,
                                     .states_max = kStates,
                                     .seed = 1,
                                     .path_length_max = 100};
  const ExplorerOptions changes = {
      .newcomer = 4,
      .changes = {{.steps = {{Op::kRemove, 1}, {Op::kAddVoter, 4}}}, {.steps = {{Op::kRemove, 2}}}},
      .elections_max = 3,
      .states_max = kStates,
      .seed = 1,
      .path_length_max = 100};
  ExplorerOptions joint = changes;
  joint.newcomer = kNobody;
  joint.changes = {{.steps = {{Op::kRemove, 2}, {Op::kRemove, 3}}}};
  static const std::vector<FaultCase> all = {
      {Fault::kVoteBeforeSync, "VoteBeforeSync", Hunter::kExplorer, crashes},
      {Fault::kVoteBeforeSync, "VoteBeforeSync", Hunter::kSimulation},
      {Fault::kVoteRequestBeforeSync, "VoteRequestBeforeSync", Hunter::kScenario},
      {Fault::kAckBeforeSync, "AckBeforeSync", Hunter::kExplorer, crashes},
      {Fault::kAckBeforeSync, "AckBeforeSync", Hunter::kSimulation},
      {Fault::kOwnAckBeforeSync, "OwnAckBeforeSync", Hunter::kExplorer, crashes},
      {Fault::kOwnAckBeforeSync, "OwnAckBeforeSync", Hunter::kSimulation},
      {Fault::kHardStateAfterEntries, "HardStateAfterEntries", Hunter::kExplorer, crashes},
      {Fault::kReplacedWriteCounts, "ReplacedWriteCounts", Hunter::kSimulation},
      {Fault::kStaleProposalAccepted, "StaleProposalAccepted", Hunter::kSimulation},
      {Fault::kCommitOlderTerm, "CommitOlderTerm", Hunter::kExplorer, elections},
      {Fault::kSecondVote, "SecondVote", Hunter::kExplorer, elections},
      {Fault::kSecondVote, "SecondVote", Hunter::kSimulation},
      {Fault::kVoteIgnoresLog, "VoteIgnoresLog", Hunter::kExplorer, elections},
      {Fault::kVoteIgnoresLog, "VoteIgnoresLog", Hunter::kSimulation},
      {Fault::kCommitPastMatch, "CommitPastMatch", Hunter::kSimulation},
      {Fault::kReadWithoutConfirmation, "ReadWithoutConfirmation", Hunter::kSimulation},
      {Fault::kReadBeforeOwnTerm, "ReadBeforeOwnTerm", Hunter::kSimulation},
      {Fault::kLeaseWithoutCheckQuorum, "LeaseWithoutCheckQuorum", Hunter::kSimulation},
      {Fault::kLeaseKeptInTransfer, "LeaseKeptInTransfer", Hunter::kSimulation},
      {Fault::kLeaseForgottenByRestart, "LeaseForgottenByRestart", Hunter::kSimulation},
      {Fault::kLeaseEndedByLostConnection, "LeaseEndedByLostConnection", Hunter::kSimulation},
      {Fault::kTwoChangesAtOnce, "TwoChangesAtOnce", Hunter::kExplorer, changes},
      {Fault::kTwoChangesAtOnce, "TwoChangesAtOnce", Hunter::kSimulation},
      {Fault::kJointIsUnion, "JointIsUnion", Hunter::kExplorer, joint},
      {Fault::kJointIsUnion, "JointIsUnion", Hunter::kSimulation},
  };
  return all;
}

bool HuntByExplorer(const FaultCase& tested) {
  for (uint64_t seed = 1; seed <= kExplorerSeeds; ++seed) {
    ExplorerOptions bounds = tested.bounds;
    bounds.seed = seed;
    bounds.states_max = kStates;
    const ExplorerResult result = Explore(bounds);
    if (result.violation.empty()) continue;
    fmt::print("{}: found after {} states (seed {}): {}\n", tested.name, result.states, seed,
               result.violation);
    return true;
  }
  return false;
}

bool HuntBySimulation(const FaultCase& tested) {
  for (uint64_t seed = 1; seed <= kSimulationSeeds; ++seed) {
    const bool is_about_leases = tested.name.starts_with("Lease");
    const SimulationResult result =
        Simulate({.seed = seed,
                  .with_leases = is_about_leases,
                  .with_late_notices = tested.fault == Fault::kCommitPastMatch});
    if (result.violation.empty()) continue;
    fmt::print("{}: found by seed {}: {}\n", tested.name, seed, result.violation);
    return true;
  }
  return false;
}

// A candidate asks for votes with an entry that is not durable, and loses it in a crash. After its
// restart it receives a vote that was granted for the longer log. Random paths hardly ever contain
// this sequence, so it is written out here.
bool HuntByScenario(const FaultCase& tested) {
  RaftOptions options;
  options.pre_vote = options.check_quorum = false;
  std::vector<std::unique_ptr<Node>> nodes(1);
  for (options.id = 1; options.id <= 3; ++options.id) {
    nodes.push_back(std::make_unique<Node>(options, MemoryDisk(MakeConfiguration({1, 2, 3}))));
  }
  std::vector<Message> sent;
  const auto settle = [&](PeerId id, bool is_durable) {
    Effects effects;
    nodes[id]->Drain(effects);
    while (is_durable && nodes[id]->pending_writes() > 0) nodes[id]->CompleteWrite(effects);
    sent.insert(sent.end(), effects.messages.begin(), effects.messages.end());
  };
  const auto deliver = [&](MessageType type, PeerId from, PeerId to, bool is_durable) {
    for (size_t i = sent.size(); i-- > 0;) {
      if (sent[i].type != type || sent[i].from != from || sent[i].to != to) continue;
      static_cast<void>(nodes[to]->raft().Step(sent[i]));
      return settle(to, is_durable);
    }
  };
  static_cast<void>(nodes[1]->raft().Campaign());
  settle(1, true);
  deliver(MessageType::kVote, 1, 2, true);
  deliver(MessageType::kVoteReply, 2, 1, true);
  deliver(MessageType::kAppend, 1, 3, true);
  deliver(MessageType::kAppendReply, 3, 1, true);
  const Index committed = nodes[1]->raft().committed();
  deliver(MessageType::kAppend, 1, 2, false);
  static_cast<void>(nodes[2]->raft().Campaign());
  settle(2, false);
  deliver(MessageType::kVote, 2, 3, true);
  options.id = 2;
  nodes[2] = std::make_unique<Node>(options, nodes[2]->DiskAfterCrash(0));
  static_cast<void>(nodes[2]->raft().Campaign());
  settle(2, true);
  deliver(MessageType::kVoteReply, 3, 2, true);
  const Raft& elected = nodes[2]->raft();
  if (!elected.is_leader() || elected.log().Matches(committed, 2)) return false;
  fmt::print("{}: found: 2 leads in term {} without entry {}\n", tested.name, elected.term(),
             committed);
  return true;
}

bool Hunt(const FaultCase& tested) {
  injected_fault = tested.fault;
  switch (tested.hunter) {
    case Hunter::kExplorer:
      return HuntByExplorer(tested);
    case Hunter::kSimulation:
      return HuntBySimulation(tested);
    case Hunter::kScenario:
      return HuntByScenario(tested);
  }
  return false;
}

TEST_CASE("every injected fault is found", "[raft][faults]") {
  const char* const only = std::getenv("NOKV_RAFT_BUG");  // If set, test only this fault.
  std::vector<bool> is_hunted(static_cast<size_t>(Fault::kCount));
  for (const FaultCase& tested : FaultCases()) {
    is_hunted[static_cast<size_t>(tested.fault)] = true;
    if (only != nullptr && tested.name != only) continue;
    INFO(tested.name << " by hunter " << static_cast<int>(tested.hunter));
    CHECK(tests::IsFoundInChild(tested.name, [&tested] { return Hunt(tested); }));
  }
  for (size_t fault = 1; fault < is_hunted.size(); ++fault) {
    INFO("bug " << fault);
    CHECK(is_hunted[fault]);
  }
}

TEST_CASE("the same core without an injected fault is clean", "[raft][faults]") {
  injected_fault = Fault::kNone;
  for (const FaultCase& tested : FaultCases()) {
    if (tested.hunter == Hunter::kScenario) CHECK_FALSE(HuntByScenario(tested));
    if (tested.hunter != Hunter::kExplorer) continue;
    ExplorerOptions bounds = tested.bounds;
    bounds.states_max = 20'000;
    CHECK(Explore(bounds).violation == "");
  }
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CHECK(Simulate({.seed = seed, .with_leases = true}).violation == "");
  }
}

}  // namespace
}  // namespace nokv::raft::testing
