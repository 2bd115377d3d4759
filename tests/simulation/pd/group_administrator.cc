#include "tests/simulation/pd/group_administrator.h"

#include <utility>

namespace nokv::simulation {
namespace {

// After its restart, a single PD is up to 3 s ahead. The group continues there.
constexpr uint64_t kLeadOfSingleMs = 3'500;

}  // namespace

void GroupAdministrator::Begin() {
  const bool is_common = world_.options.has_common_list;
  group_.host(1).Init();
  if (!is_common) group_.host(1).Start({});
  for (HostId id = is_common ? 1 : 2; id <= group_.size(); ++id) {
    world_.Within(absl::Seconds(is_common ? 1 : 4),
                  [this, id] { group_.host(id).Start(JoinFlags(id)); });
  }
  Watch();
}

MemberFlags GroupAdministrator::JoinFlags(HostId host) {
  if (world_.options.has_common_list) return {.join = group_.Addresses()};
  if (!has_formed_) return {.join = {MemberAddress(1)}};
  return {.join = {MemberAddress(1 + host % group_.size())}};
}

void GroupAdministrator::Watch() {
  world_.Within(absl::Milliseconds(200), [this] { Watch(); });
  if (!has_formed_ && group_.IsComplete()) {
    has_formed_ = true;
    world_.oracle.LimitLeadFrom(world_.NowMs() + kLeadOfSingleMs);
  }
  if (const HostId leader = group_.Leader(); leader != 0) {
    if (terms_.insert(group_.host(leader).View().term()).second) world_.Count("terms");
  }
  for (HostId id = 1; id <= group_.size(); ++id) {
    const bool is_replaced = step_ != Step::kNone && id == replaced_host_;
    if (!is_replaced && !group_.host(id).failure().ok()) HandleFailure(group_.host(id));
  }
  ContinueReplacement();
}

// A process that dies while it joins leaves a learner behind. The next process at its address may
// be refused, or be replaced because of a late request of the first.
void GroupAdministrator::HandleFailure(MemberHost& host) {
  const absl::StatusOr<MemberDirectory> directory = ReadDirectory(host);
  const bool is_refused =
      absl::IsFailedPrecondition(host.failure()) && directory.ok() && directory->records.empty();
  if (!is_refused && !absl::IsNotFound(host.failure())) {
    return world_.oracle.Violate(host.address() + " has failed: " + host.failure().ToString());
  }
  world_.Count(is_refused ? "joins refused" : "learners replaced");
  host.LoseDisk();
  host.Start(JoinFlags(host.id()));
}

void GroupAdministrator::Transfer() {
  pd::v1::MoveLeaderRequest request;
  request.set_member_id(group_.host(group_.AnyHost()).View().member_id());
  group_.Ask(group_.AnyHost(), &pd::Membership::MoveLeader, request, [this](const auto& reply) {
    if (reply.ok()) return world_.Count("transfers");
    if (!absl::IsFailedPrecondition(reply.status())) world_.oracle.SawError(reply.status());
  });
}

bool GroupAdministrator::BeginReplacement(HostId host) {
  if (!is_idle() || !group_.IsComplete()) return false;
  replaced_host_ = host;
  replaced_id_ = group_.host(host).View().member_id();
  step_ = Step::kRemove;
  return true;
}

void GroupAdministrator::RemoveMember(HostId host) {
  if (BeginReplacement(host)) world_.Count("running members removed");
}

void GroupAdministrator::LoseDisk(HostId id) {
  if (!BeginReplacement(id)) return;
  world_.Count("disks lost");
  MemberHost& host = group_.host(id);
  host.TurnOff(world_.random().OneIn(2) ? Ending::kKill : Ending::kPowerCut);
  host.LoseDisk();
  if (world_.random().OneIn(3)) return;
  step_ = Step::kAwaitRefusal;
  host.Start(world_.random().OneIn(2) ? JoinFlags(id) : MemberFlags());
}

void GroupAdministrator::ContinueReplacement() {
  if (step_ == Step::kNone) return;
  if (step_ == Step::kRemove) return AskForRemoval();
  MemberHost& host = group_.host(replaced_host_);
  if (host.is_on()) return;
  if (step_ == Step::kAwaitRefusal) {
    const absl::StatusOr<MemberDirectory> directory = ReadDirectory(host);
    if (!absl::IsFailedPrecondition(host.failure()) || !directory.ok() ||
        !directory->records.empty()) {
      world_.oracle.Violate("an emptied member was not refused: " + host.failure().ToString());
    }
    world_.Count("emptied members refused");
    step_ = Step::kRemove;
    return;
  }
  step_ = Step::kNone;
  host.LoseDisk();
  host.Start(JoinFlags(replaced_host_));
  world_.Count("members replaced");
}

void GroupAdministrator::AskForRemoval() {
  if (std::exchange(is_asking_, true)) return;
  pd::v1::RemoveMemberRequest request;
  request.set_member_id(replaced_id_);
  group_.Ask(group_.AnyHost(), &pd::Membership::RemoveMember, request, [this](const auto& reply) {
    is_asking_ = false;
    if (reply.ok()) {
      step_ = Step::kAwaitEnd;
    } else if (!absl::IsFailedPrecondition(reply.status())) {
      world_.oracle.SawError(reply.status());
    }
  });
}

}  // namespace nokv::simulation
