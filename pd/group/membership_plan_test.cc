#include "pd/group/membership_plan.h"

#include <catch2/catch.hpp>

namespace nokv::pd {
namespace {

// Member 1 leads. `roles` has a letter for each member: v for a voter, l for a learner. A capital
// letter means that the member is silent.
GroupView ViewOf(std::string_view roles) {
  GroupView view{.leader = 1};
  for (const char role : roles) {
    const raft::PeerId id = view.roster.highest_id() + 1;
    view.roster.set_highest_id(id);
    v1::Member& member = *view.roster.add_members();
    member.set_id(id);
    member.set_identity(100 + id);
    member.set_address(fmt::format("pd{}:2379", id));
    member.set_is_learner(role == 'l' || role == 'L');
    if (role == 'v' || role == 'l') view.running.insert(id);
  }
  view.caught_up = view.running;
  return view;
}

v1::JoinGroupRequest JoinOf(const std::string& address, uint64_t identity) {
  v1::JoinGroupRequest request;
  request.set_address(address);
  request.set_identity(identity);
  return request;
}

// Also checks that Raft makes the same change.
ChangeMembers ChangeIn(const GroupView& view, const absl::StatusOr<NextStep>& next) {
  REQUIRE(next.ok());
  const ChangeMembers change = std::get<ChangeMembers>(*next);
  const auto after = raft::Apply(ConfigurationOf(view.roster), {.steps = {change.step}});
  REQUIRE(after.ok());
  CHECK(*after == ConfigurationOf(change.roster));
  return change;
}

TEST_CASE("a new member is a learner, and a repeated join finds it", "[pd][roster]") {
  GroupView view = ViewOf("v");
  view.roster = ChangeIn(view, PlanJoin(view, JoinOf("new:1", 7))).roster;
  CHECK(FindMemberAt(view.roster, "new:1")->is_learner());
  CHECK(std::holds_alternative<NothingToDo>(*PlanJoin(view, JoinOf("new:1", 7))));
}

TEST_CASE("commands wait for a promotion that is under way", "[pd][roster]") {
  GroupView view = ViewOf("vll");
  view.caught_up = {1};
  CHECK(absl::IsCancelled(PlanTransfer(view, 2).status()));
  CHECK(absl::IsCancelled(PlanRemoval(view, 1).status()));
  CHECK(absl::IsFailedPrecondition(PlanTransfer(ViewOf("vlL"), 2).status()));
}

TEST_CASE("an empty directory can't take the place of a voter", "[pd][roster]") {
  const absl::Status refusal = PlanJoin(ViewOf("vVv"), JoinOf("pd2:2379", 7)).status();
  CHECK(absl::IsFailedPrecondition(refusal));
  CHECK_THAT(refusal.ToString(), Catch::Contains("nokv pd-member remove 2"));
}

TEST_CASE("an empty directory replaces a learner only if that is silent", "[pd][roster]") {
  CHECK_FALSE(PlanJoin(ViewOf("vl"), JoinOf("pd2:2379", 7)).ok());
  const GroupView view = ViewOf("vL");
  CHECK(WasRemoved(ChangeIn(view, PlanJoin(view, JoinOf("pd2:2379", 7))).roster, 2));
}

TEST_CASE("a joiner that restarts at once waits for its old learner to fall silent",
          "[pd][roster]") {
  GroupView view = ViewOf("vl");
  view.caught_up.erase(2);
  CHECK(absl::IsUnavailable(PlanJoin(view, JoinOf("pd2:2379", 7)).status()));
}

TEST_CASE("joins are refused without an address, and in a full group", "[pd][roster]") {
  CHECK(absl::IsInvalidArgument(PlanJoin(ViewOf("v"), JoinOf("", 7)).status()));
  CHECK(absl::IsFailedPrecondition(PlanJoin(ViewOf("vvvvvll"), JoinOf("new:1", 7)).status()));
}

TEST_CASE("learners get votes only on the way to an odd number of voters", "[pd][roster]") {
  for (const char* roles : {"vl", "vlL", "vvL", "vvvl", "vvvvvll"}) {
    CHECK_FALSE(PlanPromotion(ViewOf(roles)).has_value());
  }
  for (const char* roles : {"vll", "vvl", "vvvll", "vvvvl"}) {
    const GroupView view = ViewOf(roles);
    const std::optional<ChangeMembers> change = PlanPromotion(view);
    REQUIRE(change.has_value());
    ChangeIn(view, NextStep(*change));
  }
}

TEST_CASE("a member that the majority needs is not removed", "[pd][roster]") {
  for (const auto& [roles, id] : {std::pair{"v", 1u}, {"vl", 1u}, {"vvV", 2u}, {"vvvVV", 3u}}) {
    CHECK(absl::IsFailedPrecondition(PlanRemoval(ViewOf(roles), id).status()));
  }
  CHECK_FALSE(PlanRemoval(ViewOf("vvv"), 4).ok());
  GroupView view = ViewOf("vvV");
  view.roster = ChangeIn(view, PlanRemoval(view, 3)).roster;
  CHECK(std::holds_alternative<NothingToDo>(*PlanRemoval(view, 3)));
}

TEST_CASE("a leader passes its role on before it is removed", "[pd][roster]") {
  CHECK(std::get<PassLeadership>(*PlanRemoval(ViewOf("vlvv"), 1)).to == 3);
}

TEST_CASE("only a running voter can be made the leader", "[pd][roster]") {
  const GroupView view = ViewOf("vvVl");
  CHECK(std::holds_alternative<NothingToDo>(*PlanTransfer(view, 1)));
  CHECK(std::get<PassLeadership>(*PlanTransfer(view, 2)).to == 2);
  for (const raft::PeerId id : {3u, 4u, 5u}) CHECK_FALSE(PlanTransfer(view, id).ok());
}

TEST_CASE("the first learner beside a single voter is ready, whatever its ID", "[pd][group]") {
  const auto is_last_ready = [](std::string_view roles) {
    const GroupView group = ViewOf(roles);
    v1::MembersResponse view;
    for (const v1::Member& member : group.roster.members()) {
      v1::MemberStatus& row = *view.add_members();
      *row.mutable_member() = member;
      row.mutable_member()->set_id(100 + member.id());
      row.set_is_silent(!group.running.contains(member.id()));
      view.set_member_id(row.member().id());
    }
    return CheckRedundancy(view).ok();
  };
  CHECK(is_last_ready("vl"));
  for (const char* const roles : {"Vl", "vll", "vvl", "vvVl"}) CHECK_FALSE(is_last_ready(roles));
}

}  // namespace
}  // namespace nokv::pd
