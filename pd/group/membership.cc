#include "pd/group/membership.h"

#include <utility>

namespace nokv::pd {

v1::Roster RosterOfOne(const std::string& address) {
  v1::Roster roster;
  roster.set_highest_id(kFirstMemberId);
  v1::Member& member = *roster.add_members();
  member.set_id(kFirstMemberId);
  member.set_address(address);
  return roster;
}

absl::Status Membership::Change(uint64_t cluster_id, const Plan& plan) {
  if (cluster_id != 0) RETURN_IF_ERROR(parts_.driver.CheckClusterId(cluster_id));
  if (parts_.group != nullptr) {
    absl::Status status;
    parts_.group->Drive([&](Replica& replica) { status = replica.Change(plan); });
    return status;
  }
  ASSIGN_OR_RETURN(const NextStep next, plan({.roster = RosterOfOne(parts_.address),
                                              .leader = kFirstMemberId,
                                              .running = {kFirstMemberId}}));
  if (std::holds_alternative<NothingToDo>(next)) return absl::OkStatus();
  parts_.wants_group = true;
  return absl::CancelledError("the single PD is becoming a group");
}

void Membership::Join(v1::JoinGroupRequest request, Reply<v1::JoinGroupResponse> reply) {
  v1::JoinGroupResponse response;
  const absl::Status status = Change(request.cluster_id(), [&](const GroupView& view) {
    *response.mutable_roster() = view.roster;
    return PlanJoin(view, request);
  });
  if (!status.ok()) return reply(status);
  response.set_cluster_id(parts_.driver.cluster_id());
  response.set_member_id(FindMemberAt(response.roster(), request.address())->id());
  reply(std::move(response));
}

void Membership::RemoveMember(v1::RemoveMemberRequest request,
                              Reply<v1::RemoveMemberResponse> reply) {
  const absl::Status status = Change(request.cluster_id(), [&](const GroupView& view) {
    return PlanRemoval(view, request.member_id());
  });
  if (!status.ok()) return reply(status);
  reply(v1::RemoveMemberResponse());
}

void Membership::MoveLeader(v1::MoveLeaderRequest request, Reply<v1::MoveLeaderResponse> reply) {
  const absl::Status status = Change(request.cluster_id(), [&](const GroupView& view) {
    return PlanTransfer(view, request.member_id());
  });
  if (!status.ok()) return reply(status);
  reply(v1::MoveLeaderResponse());
}

}  // namespace nokv::pd
