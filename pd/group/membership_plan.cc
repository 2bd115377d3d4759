#include "pd/group/membership_plan.h"

#include <utility>
#include <vector>

namespace nokv::pd {
namespace {

using Op = raft::ConfigChange::Op;

ChangeMembers Without(const v1::Roster& roster, raft::PeerId id) {
  ChangeMembers change{.step = {Op::kRemove, id}, .roster = {}};
  change.roster.set_highest_id(roster.highest_id());
  for (const v1::Member& member : roster.members()) {
    if (member.id() != id) *change.roster.add_members() = member;
  }
  return change;
}

absl::Status NoSuchMember(raft::PeerId id) {
  return FailedPreconditionError("PD has no member {}; `nokv pd-member list` shows the members",
                                 id);
}

// True if learners get their votes as soon as those that run have caught up.
bool IsPromotionNear(GroupView view) {
  view.caught_up = view.running;
  return PlanPromotion(view).has_value();
}

absl::Status AwaitsPromotion() { return absl::CancelledError("new members are still catching up"); }

}  // namespace

const v1::Member* FindMember(const v1::Roster& roster, raft::PeerId id) {
  for (const v1::Member& member : roster.members()) {
    if (member.id() == id) return &member;
  }
  return nullptr;
}

const v1::Member* FindMemberAt(const v1::Roster& roster, const std::string& address) {
  for (const v1::Member& member : roster.members()) {
    if (member.address() == address) return &member;
  }
  return nullptr;
}

raft::Configuration ConfigurationOf(const v1::Roster& roster) {
  raft::Configuration configuration{.highest_id = roster.highest_id()};
  for (const v1::Member& member : roster.members()) {
    (member.is_learner() ? configuration.learners : configuration.voters).push_back(member.id());
  }
  return configuration;
}

bool HasMajority(const v1::Roster& roster, const std::set<raft::PeerId>& running) {
  int balance = 0;
  for (const v1::Member& member : roster.members()) {
    if (!member.is_learner()) balance += running.contains(member.id()) ? 1 : -1;
  }
  return balance > 0;
}

absl::Status CheckRedundancy(const v1::MembersResponse& view) {
  size_t voters = 0;
  raft::PeerId first_learner = raft::kNobody;
  for (const v1::MemberStatus& row : view.members()) {
    if (row.member().is_learner()) {
      if (first_learner == raft::kNobody) first_learner = row.member().id();
      continue;
    }
    if (row.member().id() == view.member_id()) return absl::OkStatus();
    ++voters;
  }
  for (const v1::MemberStatus& row : view.members()) {
    if (row.member().is_learner() || !row.is_silent()) continue;
    return UnavailableError(
        "this PD has no vote yet, and member {0} is unreachable; start it, or if this PD replaces "
        "it, run `nokv pd-member remove {0}`",
        row.member().id());
  }
  // The only learner beside a single voter can't get a vote. The next one waits for both.
  if (voters % 2 == 1 && (voters > 1 || view.member_id() == first_learner)) return absl::OkStatus();
  return UnavailableError(
      "this PD has no vote yet; it gets one when three or five members run and have caught up");
}

raft::PeerId ChooseSuccessor(const GroupView& view) {
  const auto handicap = [&view](raft::PeerId id) {
    return view.handicaps.contains(id) ? view.handicaps.at(id) : Handicap();
  };
  raft::PeerId best = raft::kNobody;
  for (const v1::Member& member : view.roster.members()) {
    const raft::PeerId id = member.id();
    if (member.is_learner() || id == view.leader || !view.caught_up.contains(id)) continue;
    if (best == raft::kNobody || handicap(id) < handicap(best)) best = id;
  }
  return best;
}

absl::StatusOr<NextStep> PlanJoin(const GroupView& view, const v1::JoinGroupRequest& request) {
  if (request.identity() == 0 || request.address().empty() ||
      request.address().size() > kMemberAddressBytesMax) {
    return InvalidArgumentError("a new member needs an identity, and an address of 1 to {} bytes",
                                kMemberAddressBytesMax);
  }
  if (const v1::Member* const known = FindMemberAt(view.roster, request.address())) {
    if (known->identity() == request.identity()) return NextStep(NothingToDo{});
    // A learner has promised nothing. It may have ended before it could save its ID.
    if (known->is_learner() && !view.running.contains(known->id())) {
      return NextStep(Without(view.roster, known->id()));
    }
    // It counts as running for a second after it was added.
    if (known->is_learner() && !view.caught_up.contains(known->id())) {
      return UnavailableError("{} is the address of PD member {}, which is still joining",
                              request.address(), known->id());
    }
    return FailedPreconditionError(
        "{0} is the address of PD member {1}, which has another directory. If that directory is "
        "lost, run `nokv pd-member remove {1}`, and then join again",
        request.address(), known->id());
  }
  if (static_cast<size_t>(view.roster.members_size()) >= kMembersMax) {
    return FailedPreconditionError(
        "PD has {} members, and no more are allowed; remove one with `nokv pd-member remove`",
        kMembersMax);
  }
  const raft::PeerId id = view.roster.highest_id() + 1;
  ChangeMembers change{.step = {Op::kAddLearner, id}, .roster = view.roster};
  change.roster.set_highest_id(id);
  v1::Member& member = *change.roster.add_members();
  member.set_id(id);
  member.set_address(request.address());
  member.set_identity(request.identity());
  member.set_is_learner(true);
  return NextStep(std::move(change));
}

absl::StatusOr<NextStep> PlanRemoval(const GroupView& view, raft::PeerId id) {
  if (id == raft::kNobody || id > view.roster.highest_id()) return NoSuchMember(id);
  if (WasRemoved(view.roster, id)) return NextStep(NothingToDo{});
  ChangeMembers change = Without(view.roster, id);
  if (ConfigurationOf(change.roster).voters.empty()) {
    if (IsPromotionNear(view)) return AwaitsPromotion();
    return FailedPreconditionError(
        "member {} is PD's only voter; start two more with `nokv pd --join` first", id);
  }
  if (!HasMajority(change.roster, view.running)) {
    return FailedPreconditionError(
        "PD's majority needs member {}, because other voters are unreachable; start or remove "
        "those first",
        id);
  }
  if (id != view.leader) return NextStep(std::move(change));
  // A leader that removes itself may end before the others know that the change is committed.
  const raft::PeerId successor = ChooseSuccessor(view);
  if (successor != raft::kNobody) return NextStep(PassLeadership{successor});
  return FailedPreconditionError(
      "member {} leads PD, and no other voter has caught up yet; try again in a moment", id);
}

absl::StatusOr<NextStep> PlanTransfer(const GroupView& view, raft::PeerId id) {
  const v1::Member* const member = FindMember(view.roster, id);
  if (member == nullptr) return NoSuchMember(id);
  if (id == view.leader) return NextStep(NothingToDo{});
  if (member->is_learner()) {
    if (view.running.contains(id) && IsPromotionNear(view)) return AwaitsPromotion();
    return FailedPreconditionError("PD member {} is a learner, and can't lead; choose a voter", id);
  }
  if (!view.running.contains(id)) {
    return FailedPreconditionError(
        "PD member {} at {} is unreachable; start it, or choose another one", id,
        member->address());
  }
  return NextStep(PassLeadership{id});
}

std::optional<ChangeMembers> PlanPromotion(const GroupView& view) {
  raft::Configuration configuration = ConfigurationOf(view.roster);
  std::erase_if(configuration.learners,
                [&view](raft::PeerId id) { return !view.caught_up.contains(id); });
  const size_t voters = configuration.voters.size();
  const size_t needed = voters % 2 == 0 ? 1 : 2;
  if (voters >= kVotersMax || configuration.learners.size() < needed) return std::nullopt;
  ChangeMembers change{.step = {Op::kAddVoter, configuration.learners.front()},
                       .roster = view.roster};
  for (v1::Member& member : *change.roster.mutable_members()) {
    if (member.id() == change.step.peer) member.set_is_learner(false);
  }
  return change;
}

}  // namespace nokv::pd
