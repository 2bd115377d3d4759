// Decides how the members of PD's group change. Each change concerns one member.
//
// A new member is a learner. Learners get their votes when that makes the number of voters odd, so
// that a joining member never makes the group less available.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/raft/config_change.h"
#include "proto/pd_group.pb.h"

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>

namespace nokv::pd {

inline constexpr size_t kVotersMax = 5;
inline constexpr size_t kMembersMax = 7;
inline constexpr size_t kMemberAddressBytesMax = 256;

// Orders members by how badly they would lead.
struct Handicap {
  enum Level : uint8_t { kNone, kImpaired, kStuck };

  Level level = kNone;
  size_t broken_links = 0;  // The voters that it can't call, or that can't call it.

  bool operator<(const Handicap& other) const {
    return level != other.level ? level < other.level : broken_links < other.broken_links;
  }
};

// The group as its leader sees it.
struct GroupView {
  v1::Roster roster = {};
  raft::PeerId leader = raft::kNobody;
  std::set<raft::PeerId> running = {};  // Includes the leader.
  std::set<raft::PeerId> caught_up =
      {};  // Those that it can call, and that have nearly all of the log.
  std::map<raft::PeerId, Handicap> handicaps = {};
};

struct NothingToDo {};

struct ChangeMembers {
  raft::ConfigChange::Step step;
  v1::Roster roster;  // After the step.
};

struct PassLeadership {
  raft::PeerId to = raft::kNobody;
};

// The next step towards a goal. Errors are FailedPrecondition or InvalidArgument, with the cause
// and what to do, or Unavailable if the caller should ask again. Cancelled means that the
// group is about to make the goal possible.
using NextStep = std::variant<NothingToDo, ChangeMembers, PassLeadership>;
using Plan = std::function<absl::StatusOr<NextStep>(const GroupView&)>;

absl::StatusOr<NextStep> PlanJoin(const GroupView& view, const v1::JoinGroupRequest& request);
absl::StatusOr<NextStep> PlanRemoval(const GroupView& view, raft::PeerId id);
absl::StatusOr<NextStep> PlanTransfer(const GroupView& view, raft::PeerId id);
std::optional<ChangeMembers> PlanPromotion(const GroupView& view);

// Unavailable if the member of `view` is a learner, and the group has lost a voter that is not
// replaced yet. An operator who waits for this can replace the next machine safely.
absl::Status CheckRedundancy(const v1::MembersResponse& view);

// The fittest voter other than the leader that could lead now, or kNobody.
raft::PeerId ChooseSuccessor(const GroupView& view);

// True if most voters are in `running`.
bool HasMajority(const v1::Roster& roster, const std::set<raft::PeerId>& running);

// Null if there is none.
const v1::Member* FindMember(const v1::Roster& roster, raft::PeerId id);
const v1::Member* FindMemberAt(const v1::Roster& roster, const std::string& address);

inline bool WasRemoved(const v1::Roster& roster, raft::PeerId id) {
  return id <= roster.highest_id() && FindMember(roster, id) == nullptr;
}

raft::Configuration ConfigurationOf(const v1::Roster& roster);

}  // namespace nokv::pd
