// Maps each method of proto/pd.proto and proto/pd_group.proto to a call of `Member`.
#include "lib/net/grpc/access_rules.h"
#include "lib/net/grpc/unary_call.h"
#include "pd/group/membership.h"
#include "pd/rpc/actions.h"
#include "pd/rpc/stream_call.h"
#include "pd/rpc/user_calls.h"
#include "pd/service/heartbeat_session.h"

#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace nokv::pd {
namespace {

template <typename Request>
std::string ActionToLog(const Member& member, const Request& request) {
  if constexpr (std::is_same_v<Request, v1::ChangeUsersRequest>) {
    return ActionOf(request, *member.user_directory().Current());
  } else if constexpr (requires { ActionOf(request); }) {
    return ActionOf(request);
  } else {
    return {};
  }
}

// Takes a request to the leader. The caller must have passed Readmit().
// `reply` must keep `core` alive.
template <typename AnyCore, typename Part, typename Request, typename Response>
void Dispatch(AnyCore& core, const net::Pass& pass, void (Part::*handle)(Request, Reply<Response>),
              Request request, std::type_identity_t<Reply<Response>> reply) {
  Member& member = core.member;
  const users::Caller& caller = pass.caller();
  if (caller.is_restricted()) {
    if constexpr (requires { CallAsUser(member, caller, request, reply); }) {
      absl::StatusOr<UserQuota::Place> place = core.user_quota.Take(request);
      if (!place.ok()) return reply(place.status());
      // A pair destroys the place before the reply. The captures of a lambda have no such order.
      auto both = std::make_shared<std::pair<Reply<Response>, UserQuota::Place>>(std::move(reply),
                                                                                 *std::move(place));
      return CallAsUser(
          member, caller, std::move(request),
          [both](absl::StatusOr<Response> answer) { both->first(std::move(answer)); });
    } else {
      return reply(caller.Check(users::Access::kAdministratorsAndNodes));
    }
  }
  if (std::string action = ActionToLog(member, request); !action.empty()) {
    reply = [pass, action = std::move(action),
             reply = std::move(reply)](absl::StatusOr<Response> answer) {
      const absl::StatusCode code = answer.status().code();
      pass.Audit(answer.ok() ? action
                 : code == absl::StatusCode::kUnavailable
                     ? action + ": the outcome is unknown"
                     : action + ": refused with " + absl::StatusCodeToString(code));
      reply(std::move(answer));
    };
  }
  member.Call(handle, std::move(request), std::move(reply));
}

// The reports of nodes never wait behind the requests of clients.
template <typename AnyCore>
net::RequestQueue* QueueFor(AnyCore& core, std::string_view method) {
  return net::AccessOf(method) == users::Access::kNodes ? nullptr : &*core.requests;
}

template <typename Call, typename Handle>
void DispatchUnary(const std::shared_ptr<Call>& call, Handle handle) {
  Member& member = call->core()->member;
  if (const absl::Status status = Readmit(member, call->pass()); !status.ok()) {
    return call->Answer(status);
  }
  Dispatch(*call->core(), call->pass(), handle, std::move(call->request()),
           [call](const auto& answer) { call->Answer(answer); });
}

template <typename Request, typename Response>
void AcceptUnary(const std::shared_ptr<Core>& core, std::string_view name,
                 void (Service::*handle)(Request, Reply<Response>)) {
  using Call = net::UnaryCall<Core, Request, Response>;
  const auto dispatch = [handle](const std::shared_ptr<Call>& call) {
    DispatchUnary(call, handle);
  };
  Call::AcceptNext(core, {.name = name, .requests = QueueFor(*core, name), .handle = dispatch});
}

// Accepts a stream on which each message is a separate call.
template <typename Request, typename Response>
void AcceptStream(const std::shared_ptr<Core>& core, std::string_view name,
                  void (Service::*handle)(Request, Reply<Response>)) {
  const auto open = [handle](Core& shared) {
    return [&shared, handle](const net::Pass& pass, Request request, Reply<Response> reply) {
      Dispatch(shared, pass, handle, std::move(request), std::move(reply));
    };
  };
  StreamCall<Request, Response>::AcceptNext(core, {.name = name, .open = open});
}

void AcceptHeartbeats(const std::shared_ptr<Core>& core) {
  using Call = StreamCall<v1::HeartbeatRequest, v1::HeartbeatResponse>;
  const auto open = [](Core& shared) -> Call::Handler {
    return [session = std::make_shared<HeartbeatSession>(shared.member.heartbeat_calls())](
               const net::Pass&, v1::HeartbeatRequest request, Reply<v1::HeartbeatResponse> reply) {
      session->Handle(std::move(request), std::move(reply));
    };
  };
  Call::AcceptNext(core, {.name = "nokv.pd.v1.Pd/Heartbeats", .open = open});
}

// The present call has been counted already.
absl::Status CheckGroupRoom(const GroupCore& core) {
  if (core.calls_under_way <= core.limits.calls_max) return absl::OkStatus();
  return UnavailableError("{} calls are in progress, and no more are accepted",
                          core.limits.calls_max);
}

template <typename Request, typename Response>
void AcceptChange(const std::shared_ptr<GroupCore>& core, std::string_view name,
                  void (Membership::*change)(Request, Reply<Response>)) {
  using Call = net::UnaryCall<GroupCore, Request, Response>;
  const auto handle = [change](const std::shared_ptr<Call>& call) {
    if (const absl::Status room = CheckGroupRoom(*call->core()); !room.ok()) {
      return call->Answer(room);
    }
    DispatchUnary(call, change);
  };
  Call::AcceptNext(core, {.name = name, .requests = QueueFor(*core, name), .handle = handle});
}

using MemberCall = net::UnaryCall<GroupCore, v1::MemberRequest, v1::MemberResponse>;

void HandleMemberCall(const std::shared_ptr<MemberCall>& call) {
  // Only these calls wait for a leader, and so can pile up.
  const bool may_wait = call->request().has_forward() || call->request().has_join();
  if (const absl::Status room = CheckGroupRoom(*call->core()); may_wait && !room.ok()) {
    v1::MemberResponse refusal;  // An error of the call itself would look like a lost connection.
    refusal.set_error_code(static_cast<uint32_t>(room.code()));
    refusal.set_error_message(std::string(StdView(room.message())));
    return call->Answer(refusal);
  }
  call->core()->member.Handle(std::move(call->request()),
                              [call](const auto& answer) { call->Answer(answer); });
}

}  // namespace

void AcceptEverything(const std::shared_ptr<GroupCore>& core) {
  core->requests.emplace(core->limits.requests, SystemClock(), core->loop);
  using MembersCall = net::UnaryCall<GroupCore, v1::MembersRequest, v1::MembersResponse>;
  const auto get_members = [](const std::shared_ptr<MembersCall>& call) {
    // Stores can hold back `nokv init` with this field. Ordinary users must not.
    if (call->pass().caller().is_restricted()) call->request().clear_store_cluster_id();
    absl::StatusOr<v1::MembersResponse> view = call->core()->member.GetMembers(call->request());
    if (view.ok() && call->pass().caller().is_restricted()) {
      for (v1::MemberStatus& row : *view->mutable_members()) {
        row.clear_security();
        row.clear_scrub();
      }
    }
    call->Answer(view);
  };
  MembersCall::AcceptNext(core, {.name = "nokv.pd.v1.PdGroup/GetMembers",
                                 .requests = &*core->requests,
                                 .handle = get_members});
  MemberCall::AcceptNext(core,
                         {.name = "nokv.pd.v1.PdGroup/CallMember", .handle = HandleMemberCall});
  AcceptChange(core, "nokv.pd.v1.PdGroup/RemoveMember", &Membership::RemoveMember);
  AcceptChange(core, "nokv.pd.v1.PdGroup/MoveLeader", &Membership::MoveLeader);
}

void AcceptEverything(const std::shared_ptr<Core>& core) {
  core->requests.emplace(core->limits.requests, SystemClock(), core->loop);
  AcceptUnary(core, "nokv.pd.v1.Pd/StoreHeartbeat", &Service::StoreHeartbeat);
  AcceptUnary(core, "nokv.pd.v1.Pd/RegionHeartbeat", &Service::RegionHeartbeat);
  AcceptUnary(core, "nokv.pd.v1.Pd/RemoveRegion", &Service::RemoveRegion);
  AcceptUnary(core, "nokv.pd.v1.Pd/GetRegionByKey", &Service::GetRegionByKey);
  AcceptUnary(core, "nokv.pd.v1.Pd/ScanRegions", &Service::ScanRegions);
  AcceptUnary(core, "nokv.pd.v1.Pd/AllocID", &Service::AllocId);
  AcceptUnary(core, "nokv.pd.v1.Pd/Tso", &Service::Tso);
  AcceptUnary(core, "nokv.pd.v1.Pd/SetStoreIntent", &Service::SetStoreIntent);
  AcceptUnary(core, "nokv.pd.v1.Pd/ChangeRegion", &Service::ChangeRegion);
  AcceptUnary(core, "nokv.pd.v1.Pd/HoldGc", &Service::HoldGc);
  AcceptUnary(core, "nokv.pd.v1.Pd/Diagnose", &Service::Diagnose);
  AcceptUnary(core, "nokv.pd.v1.Pd/GetStatus", &Service::GetStatus);
  AcceptUnary(core, "nokv.pd.v1.Pd/JoinStore", &Service::JoinStore);
  AcceptUnary(core, "nokv.pd.v1.Pd/RecoverRegions", &Service::RecoverRegions);
  AcceptUnary(core, "nokv.pd.v1.Pd/GiveUpRegion", &Service::GiveUpRegion);
  AcceptUnary(core, "nokv.pd.v1.Pd/SetBorder", &Service::SetBorder);
  AcceptUnary(core, "nokv.pd.v1.Pd/SetScheduling", &Service::SetScheduling);
  AcceptUnary(core, "nokv.pd.v1.Pd/GetHot", &Service::GetHot);
  AcceptUnary(core, "nokv.pd.v1.Pd/SetRestore", &Service::SetRestore);
  AcceptUnary(core, "nokv.pd.v1.Pd/NoteBackup", &Service::NoteBackup);
  AcceptUnary(core, "nokv.pd.v1.Pd/GetUsers", &Service::GetUsers);
  AcceptUnary(core, "nokv.pd.v1.Pd/ChangeUsers", &Service::ChangeUsers);
  AcceptUnary(core, "nokv.pd.v1.Pd/GetOverview", &Service::GetOverview);
  AcceptUnary(core, "nokv.pd.v1.Pd/CheckStoreStop", &Service::CheckStoreStop);
  AcceptUnary(core, "nokv.pd.v1.Pd/GatewayHeartbeat", &Service::GatewayHeartbeat);
  AcceptStream(core, "nokv.pd.v1.Pd/TsoStream", &Service::Tso);
  AcceptStream(core, "nokv.pd.v1.Pd/RouteStream", &Service::Routes);
  AcceptHeartbeats(core);
}

}  // namespace nokv::pd
