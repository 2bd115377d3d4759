// The members of a Raft group, and how a configuration change transforms them.
//
// A change that adds or removes at most one voter applies directly, unless it asks for a joint
// configuration. This is safe, because the majorities before and after it overlap. Any other change
// of voters first enters a joint configuration. There, every decision needs two majorities: one of
// the incoming voters and one of the outgoing voters (Raft thesis, section 4.3). A second change,
// without steps, leaves the joint configuration. A change takes effect when its entry is applied.
// Until then, no other change may be proposed.
//
// Invariants of a configuration:
// - Voters and learners are in ascending order and have no peer in common.
// - Only a joint configuration has outgoing voters.
// - A voter that a joint change demotes to learner still votes as an outgoing voter. So it stays in
//   `learners_next` until the joint configuration is left.
//
// Peer IDs are never reused: the ID of a new peer must be greater than every ID that the group ever
// had. So a new peer is never mistaken for a removed peer that has voted or acknowledged entries.
//
// Thread-safety: plain value types and pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/raft/entry.h"

#include <string>
#include <string_view>
#include <vector>

namespace nokv::raft {

inline constexpr size_t kPeersMax = 31;

struct Configuration {
  std::vector<PeerId> voters = {};
  std::vector<PeerId> voters_outgoing = {};  // Empty unless the configuration is joint.
  std::vector<PeerId> learners = {};
  std::vector<PeerId> learners_next = {};  // Become learners when the joint configuration is left.
  PeerId highest_id = kNobody;             // The highest ID that the group ever had.
  bool auto_leave = false;                 // The leader proposes to leave the joint configuration.

  bool is_joint() const { return !voters_outgoing.empty(); }

  bool IsVoter(PeerId peer) const;  // True for incoming and outgoing voters.
  bool Contains(PeerId peer) const;

  friend bool operator==(const Configuration&, const Configuration&) = default;
};

// Returns the configuration of a new group. The peers may be in any order.
Configuration MakeConfiguration(std::vector<PeerId> voters, std::vector<PeerId> learners = {});

// Returns InvalidArgument with the broken invariant in its message. An empty configuration is
// valid: a new peer has one until it receives its first snapshot.
absl::Status Validate(const Configuration& configuration);

struct ConfigChange {
  enum class Op : uint8_t {
    kAddVoter = 0,    // Adds a peer, or promotes a learner.
    kAddLearner = 1,  // Adds a peer, or demotes a voter.
    kRemove = 2,
  };
  enum class Transition : uint8_t {
    kAuto = 0,           // Applies directly if that is safe, otherwise like kJoint.
    kJoint = 1,          // Enters a joint configuration. The leader proposes kLeave.
    kJointExplicit = 2,  // Enters a joint configuration. The caller proposes kLeave.
    kLeave = 3,          // Leaves the joint configuration; has no steps.
  };

  struct Step {
    Op op = Op::kAddVoter;
    PeerId peer = kNobody;

    friend bool operator==(const Step&, const Step&) = default;
  };

  Transition transition = Transition::kAuto;
  std::vector<Step> steps = {};
  std::string context = {};  // Opaque data of the proposer. At most kContextBytesMax.

  friend bool operator==(const ConfigChange&, const ConfigChange&) = default;
};

inline constexpr size_t kContextBytesMax = 64 << 10;

// Returns the configuration after the change. InvalidArgument if a step is impossible.
// FailedPrecondition for kLeave if `before` is not joint, and for any other change if it is.
absl::StatusOr<Configuration> Apply(const Configuration& before, const ConfigChange& change);

// Encodes and decodes the payload of a kConfigChange entry. DataLoss if the bytes can't be decoded,
// Unimplemented for an unknown format version.
//   change := version u8 (1) | transition u8 | count varint | (op u8 | peer varint)* | context
std::string Encode(const ConfigChange& change);
absl::StatusOr<ConfigChange> DecodeConfigChange(std::string_view bytes);

// Example: "voters=(1 2 3) outgoing=(1 5) learners=(4) next=(5) auto-leave". Omits empty sets.
std::string ToString(const Configuration& configuration);

}  // namespace nokv::raft
