#include "pd/group/router.h"

#include "pd/group/wire.h"

#include <vector>

namespace nokv::pd {
namespace {

// Clients give up after 2 s, and should learn the cause before that.
constexpr uint64_t kWaitNanos = 1'500'000'000;
constexpr size_t kPendingCallsMax = 32'768;

// Returns null unless `method` takes the type of `call`.
template <typename Part, typename Request, typename Response>
std::shared_ptr<RoutedCall> DecodeFor(void (Part::*method)(Request, Reply<Response>),
                                      const v1::ForwardedCall& call,
                                      const Reply<std::string>& reply) {
  if (call.type() != Request::descriptor()->full_name()) return nullptr;
  Request request;
  if (!request.ParseFromString(call.request())) return nullptr;
  return std::make_shared<TypedCall<Part, Request, Response>>(
      method, std::move(request), [reply](const absl::StatusOr<Response>& response) {
        if (!response.ok()) return reply(response.status());
        reply(response->SerializeAsString());
      });
}

template <typename... Methods>
std::shared_ptr<RoutedCall> DecodeAny(const v1::ForwardedCall& call,
                                      const Reply<std::string>& reply, Methods... methods) {
  std::shared_ptr<RoutedCall> decoded;
  static_cast<void>((((decoded = DecodeFor(methods, call, reply)) != nullptr) || ...));
  return decoded;
}

}  // namespace

void Router::ServeForwarded(const v1::ForwardedCall& call, Reply<std::string> reply) {
  std::shared_ptr<RoutedCall> decoded = DecodeAny(
      call, reply, &Service::Tso, &Service::StoreHeartbeat, &Service::RegionHeartbeat,
      &Service::Routes, &Service::GetRegionByKey, &Service::ScanRegions, &Service::RemoveRegion,
      &Service::AllocId, &Service::SetStoreIntent, &Service::ChangeRegion, &Service::HoldGc,
      &Service::Diagnose, &Service::GetStatus, &Service::JoinStore, &Service::SetBorder,
      &Service::RecoverRegions, &Service::GiveUpRegion, &Service::SetScheduling, &Service::GetHot,
      &Service::SetRestore, &Service::NoteBackup, &Service::GetUsers, &Service::ChangeUsers,
      &Service::GetOverview, &Service::CheckStoreStop, &Service::GatewayHeartbeat,
      &Membership::Join, &Membership::RemoveMember, &Membership::MoveLeader);
  if (decoded != nullptr) return Add(std::move(decoded), Origin::kMember);
  reply(UnimplementedError("PD's leader can't decode this call; upgrade all members"));
}

void Router::SetTarget(Target target) {
  MutexLock lock(mutex_);
  if (target.leader_state != target_.leader_state ||
      target.leader_address != target_.leader_address) {
    for (auto& [id, pending] : pending_) pending.place = Place::kWaiting;
  }
  target_ = std::move(target);
}

void Router::Add(std::shared_ptr<RoutedCall> call, Origin origin) {
  uint64_t id = 0;
  {
    MutexLock lock(mutex_);
    if (pending_.size() < kPendingCallsMax) {
      id = ++last_id_;
      pending_[id] = {
          .call = call, .origin = origin, .deadline_nanos = clock_.MonotonicNanos() + kWaitNanos};
    }
  }
  if (id != 0) return Attempt(id);
  call->Answer(UnavailableError("{} calls already wait for PD's leader", kPendingCallsMax));
}

void Router::Attempt(uint64_t id) {
  Target target;
  std::shared_ptr<RoutedCall> call;
  RoutedCall::EndAttempt end;
  {
    MutexLock lock(mutex_);
    const auto at = pending_.find(id);
    if (at == pending_.end()) return;
    Pending& pending = at->second;
    target = target_;
    if (target.leader_state == nullptr && pending.origin == Origin::kMember) {
      target = {.refusal = absl::CancelledError("the new leader is not ready yet")};
    }
    pending.place = target.leader_state != nullptr   ? Place::kHere
                    : !target.leader_address.empty() ? Place::kElsewhere
                                                     : Place::kWaiting;
    if (pending.place == Place::kWaiting && target.refusal.ok()) return;
    call = pending.call;
    end = std::bind_front(&Router::End, this, id, ++pending.attempt);
  }
  if (target.leader_state != nullptr) return call->Serve(*target.leader_state, std::move(end));
  if (!target.leader_address.empty()) return Forward(target.leader_address, call, std::move(end));
  if (end(target.refusal)) call->Answer(target.refusal);
}

bool Router::End(uint64_t id, uint64_t attempt, const absl::Status& status) {
  MutexLock lock(mutex_);
  const auto at = pending_.find(id);
  if (at == pending_.end()) return false;
  Pending& pending = at->second;
  if (!absl::IsCancelled(status) || pending.origin == Origin::kMember) {
    pending_.erase(at);
    return true;
  }
  if (attempt == pending.attempt) {
    pending.place = Place::kWaiting;
    pending.delay = status;
  }
  return false;
}

void Router::Forward(const std::string& address, const std::shared_ptr<RoutedCall>& call,
                     RoutedCall::EndAttempt end) {
  v1::MemberRequest request;
  *request.mutable_forward() = call->Encode();
  network_.Call(
      address, std::move(request), absl::Nanoseconds(kWaitNanos),
      [call, address, end = std::move(end)](const absl::StatusOr<v1::MemberResponse>& response) {
        const absl::Status status =
            response.ok() ? ErrorOf(*response)
                          : absl::CancelledError(fmt::format("{} doesn't answer", address));
        if (!end(status)) return;
        if (!status.ok()) return call->Answer(status);
        call->Answer(response->forward());
      });
}

void Router::Tick() {
  std::vector<uint64_t> waiting;
  std::vector<Pending> expired;
  {
    MutexLock lock(mutex_);
    const uint64_t now_nanos = clock_.MonotonicNanos();
    for (auto at = pending_.begin(); at != pending_.end();) {
      Pending& pending = at->second;
      // The leader answers its calls, however long the disk takes.
      if (pending.place != Place::kHere && now_nanos >= pending.deadline_nanos) {
        expired.push_back(std::move(pending));
        at = pending_.erase(at);
        continue;
      }
      if (pending.place == Place::kWaiting) waiting.push_back(at->first);
      ++at;
    }
  }
  for (const uint64_t id : waiting) Attempt(id);
  for (const Pending& pending : expired) {
    const std::string_view cause = pending.place == Place::kElsewhere ? "its leader doesn't answer"
                                   : pending.delay.ok() ? "its members have no leader yet"
                                                        : StdView(pending.delay.message());
    pending.call->Answer(UnavailableError("PD can't serve the call now: {}", cause));
  }
}

}  // namespace nokv::pd
