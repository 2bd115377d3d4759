// A model checker: visits every state that a small group can reach, within bounds.
//
// The network is a set of messages. Any of them may be delivered next, again, later or never, which
// covers loss, repetition, delay and reordering. A write may complete at any time. A peer may crash
// at any time, with any number of its pending writes durable. Peers campaign, propose and change
// the group as often as the bounds allow. There is no clock: an election timeout is always
// possible.
//
// The explorer is fast because the core is a pure function of state and input. Each distinct state
// of a single peer is stored once, together with the result of each input. So a step of the group
// is mostly two look-ups. A state of the group is a few numbers, and is visited once.
//
// Checked in each state: election safety, one vote per term, log matching, leader completeness,
// state machine safety, durability on a quorum, and one configuration change at a time.
//
// Thread-safety: none.
#pragma once

#include "lib/raft/config_change.h"

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::raft::testing {

struct ExplorerOptions {
  std::vector<PeerId> voters = {1, 2, 3};
  PeerId newcomer = kNobody;               // A peer with an empty log that a change can add.
  std::vector<ConfigChange> changes = {};  // The changes to propose, one after the other.
  uint32_t elections_max = 2;
  uint32_t proposals_max = 1;
  uint32_t crashes_max = 0;
  bool has_slow_disks = false;    // If false, every write completes at once.
  bool has_late_notices = false;  // Every second proposal has CommitNotice::kLater.
  bool pre_vote = false;
  uint64_t message_bytes_max = 1 << 20;
  uint64_t states_max = 200'000;
  uint64_t seed = 0;              // 0: breadth first. Otherwise random paths.
  uint32_t path_length_max = 60;  // Steps of a random path.
};

struct ExplorerResult {
  std::string violation = {};     // Empty if no violation was found.
  std::vector<std::string> path;  // The inputs that led to the violation.
  uint64_t states = 0;            // Distinct states of the group.
  uint64_t transitions = 0;
  uint64_t paths = 0;  // Number of random paths.
  uint64_t peer_states = 0;
  uint64_t messages = 0;     // Number of distinct messages.
  bool is_complete = false;  // All states were visited before `states_max` was reached.
};

ExplorerResult Explore(const ExplorerOptions& options);

std::string ToString(const ExplorerResult& result);

}  // namespace nokv::raft::testing
