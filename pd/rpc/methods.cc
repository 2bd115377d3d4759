// Maps each method of proto/pd.proto and proto/pd_group.proto to a call of `Member`.
#include "pd/group/membership.h"
#include "pd/rpc/stream_call.h"
#include "pd/service/heartbeat_session.h"
#include "proto/net/unary_call.h"

namespace nokv::pd {
namespace {

template <typename Request, typename Response>
void AcceptUnary(const std::shared_ptr<Core>& core,
                 decltype(net::UnaryCall<Core, Request, Response>::Method::accept) accept,
                 void (Service::*handle)(Request, Reply<Response>)) {
  using Call = net::UnaryCall<Core, Request, Response>;
  Call::AcceptNext(core, {.accept = accept, .handle = [handle](const std::shared_ptr<Call>& call) {
                            call->core()->member.Call(
                                handle, std::move(call->request()),
                                [call](const auto& answer) { call->Answer(answer); });
                          }});
}

// Accepts a stream on which each message is a separate call.
template <typename Request, typename Response>
void AcceptStream(const std::shared_ptr<Core>& core,
                  decltype(StreamCall<Request, Response>::Method::accept) accept,
                  void (Service::*handle)(Request, Reply<Response>)) {
  StreamCall<Request, Response>::AcceptNext(
      core, {.accept = accept, .open = [handle](Member& member) {
               return [&member, handle](Request request, Reply<Response> reply) {
                 member.Call(handle, std::move(request), std::move(reply));
               };
             }});
}

void AcceptHeartbeats(const std::shared_ptr<Core>& core) {
  using Call = StreamCall<v1::HeartbeatRequest, v1::HeartbeatResponse>;
  const auto open = [](Member& member) -> Call::Handler {
    return [session = std::make_shared<HeartbeatSession>(member.heartbeat_calls())](
               v1::HeartbeatRequest request, Reply<v1::HeartbeatResponse> reply) {
      session->Handle(std::move(request), std::move(reply));
    };
  };
  Call::AcceptNext(core, {.accept = &PdAsyncService::RequestHeartbeats, .open = open});
}

// The present call has been counted already.
absl::Status CheckGroupRoom(const GroupCore& core) {
  if (core.calls_under_way <= core.limits.calls_max) return absl::OkStatus();
  return UnavailableError("{} calls are in progress, and no more are accepted",
                          core.limits.calls_max);
}

template <typename Request, typename Response>
void AcceptChange(const std::shared_ptr<GroupCore>& core,
                  decltype(net::UnaryCall<GroupCore, Request, Response>::Method::accept) accept,
                  void (Membership::*change)(Request, Reply<Response>)) {
  using Call = net::UnaryCall<GroupCore, Request, Response>;
  const auto handle = [change](const std::shared_ptr<Call>& call) {
    if (const absl::Status room = CheckGroupRoom(*call->core()); !room.ok()) {
      return call->Answer(room);
    }
    call->core()->member.Call(change, std::move(call->request()),
                              [call](const auto& answer) { call->Answer(answer); });
  };
  Call::AcceptNext(core, {.accept = accept, .handle = handle});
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
  using Calls = v1::PdGroup::AsyncService;
  using MembersCall = net::UnaryCall<GroupCore, v1::MembersRequest, v1::MembersResponse>;
  const auto get_members = [](const std::shared_ptr<MembersCall>& call) {
    call->Answer(call->core()->member.GetMembers(call->request()));
  };
  MembersCall::AcceptNext(core, {.accept = &Calls::RequestGetMembers, .handle = get_members});
  MemberCall::AcceptNext(core, {.accept = &Calls::RequestCallMember, .handle = HandleMemberCall});
  AcceptChange<v1::RemoveMemberRequest, v1::RemoveMemberResponse>(core, &Calls::RequestRemoveMember,
                                                                  &Membership::RemoveMember);
  AcceptChange<v1::MoveLeaderRequest, v1::MoveLeaderResponse>(core, &Calls::RequestMoveLeader,
                                                              &Membership::MoveLeader);
}

void AcceptEverything(const std::shared_ptr<Core>& core) {
  using Calls = PdAsyncService;
  AcceptUnary<v1::StoreHeartbeatRequest, v1::StoreHeartbeatResponse>(
      core, &Calls::RequestStoreHeartbeat, &Service::StoreHeartbeat);
  AcceptUnary<v1::RegionHeartbeatRequest, v1::RegionHeartbeatResponse>(
      core, &Calls::RequestRegionHeartbeat, &Service::RegionHeartbeat);
  AcceptUnary<v1::RemoveRegionRequest, v1::RemoveRegionResponse>(core, &Calls::RequestRemoveRegion,
                                                                 &Service::RemoveRegion);
  AcceptUnary<v1::GetRegionByKeyRequest, v1::GetRegionByKeyResponse>(
      core, &Calls::RequestGetRegionByKey, &Service::GetRegionByKey);
  AcceptUnary<v1::ScanRegionsRequest, v1::ScanRegionsResponse>(core, &Calls::RequestScanRegions,
                                                               &Service::ScanRegions);
  AcceptUnary<v1::AllocIdRequest, v1::AllocIdResponse>(core, &Calls::RequestAllocID,
                                                       &Service::AllocId);
  AcceptUnary<v1::TsoRequest, v1::TsoResponse>(core, &Calls::RequestTso, &Service::Tso);
  AcceptUnary<v1::SetStoreIntentRequest, v1::SetStoreIntentResponse>(
      core, &Calls::RequestSetStoreIntent, &Service::SetStoreIntent);
  AcceptUnary<v1::ChangeRegionRequest, v1::ChangeRegionResponse>(core, &Calls::RequestChangeRegion,
                                                                 &Service::ChangeRegion);
  AcceptUnary<v1::HoldGcRequest, v1::HoldGcResponse>(core, &Calls::RequestHoldGc, &Service::HoldGc);
  AcceptUnary<v1::DiagnoseRequest, v1::DiagnoseResponse>(core, &Calls::RequestDiagnose,
                                                         &Service::Diagnose);
  AcceptUnary<v1::StatusRequest, v1::StatusResponse>(core, &Calls::RequestGetStatus,
                                                     &Service::GetStatus);
  AcceptUnary<v1::JoinStoreRequest, v1::JoinStoreResponse>(core, &Calls::RequestJoinStore,
                                                           &Service::JoinStore);
  AcceptUnary<v1::SetBorderRequest, v1::SetBorderResponse>(core, &Calls::RequestSetBorder,
                                                           &Service::SetBorder);
  AcceptUnary<v1::SetSchedulingRequest, v1::Scheduling>(core, &Calls::RequestSetScheduling,
                                                        &Service::SetScheduling);
  AcceptUnary<v1::HotRequest, v1::HotResponse>(core, &Calls::RequestGetHot, &Service::GetHot);
  AcceptUnary<v1::SetRestoreRequest, v1::SetRestoreResponse>(core, &Calls::RequestSetRestore,
                                                             &Service::SetRestore);
  AcceptUnary<v1::NoteBackupRequest, v1::NoteBackupResponse>(core, &Calls::RequestNoteBackup,
                                                             &Service::NoteBackup);
  AcceptStream<v1::TsoRequest, v1::TsoResponse>(core, &Calls::RequestTsoStream, &Service::Tso);
  AcceptStream<v1::RoutesRequest, v1::RoutesResponse>(core, &Calls::RequestRouteStream,
                                                      &Service::Routes);
  AcceptHeartbeats(core);
}

}  // namespace nokv::pd
