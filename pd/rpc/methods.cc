// Maps each method of proto/pd.proto to a call of `Service`.
#include "pd/rpc/stream_call.h"
#include "proto/net/unary_call.h"

namespace nokv::pd {
namespace {

template <typename Request, typename Response>
void AcceptUnary(const std::shared_ptr<Core>& core,
                 decltype(net::UnaryCall<Core, Request, Response>::Method::accept) accept,
                 void (Service::*handle)(Request, Reply<Response>)) {
  using Call = net::UnaryCall<Core, Request, Response>;
  Call::AcceptNext(core, {.accept = accept, .handle = [handle](const std::shared_ptr<Call>& call) {
                            (call->core()->service.*handle)(
                                std::move(call->request()),
                                [call](const auto& answer) { call->Answer(answer); });
                          }});
}

// Accepts a stream on which each message is a separate call.
template <typename Request, typename Response>
void AcceptStream(const std::shared_ptr<Core>& core,
                  decltype(StreamCall<Request, Response>::Method::accept) accept,
                  void (Service::*handle)(Request, Reply<Response>)) {
  StreamCall<Request, Response>::AcceptNext(
      core, {.accept = accept, .open = [handle](Service& service) {
               return [&service, handle](Request request, Reply<Response> reply) {
                 (service.*handle)(std::move(request), std::move(reply));
               };
             }});
}

void AcceptHeartbeats(const std::shared_ptr<Core>& core) {
  using Call = StreamCall<v1::HeartbeatRequest, v1::HeartbeatResponse>;
  const auto open = [](Service& service) -> Call::Handler {
    return [session = std::make_shared<HeartbeatSession>(service)](
               v1::HeartbeatRequest request, Reply<v1::HeartbeatResponse> reply) {
      session->Handle(std::move(request), std::move(reply));
    };
  };
  Call::AcceptNext(core, {.accept = &PdAsyncService::RequestHeartbeats, .open = open});
}

}  // namespace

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
  AcceptStream<v1::TsoRequest, v1::TsoResponse>(core, &Calls::RequestTsoStream, &Service::Tso);
  AcceptStream<v1::RoutesRequest, v1::RoutesResponse>(core, &Calls::RequestRouteStream,
                                                      &Service::Routes);
  AcceptHeartbeats(core);
}

}  // namespace nokv::pd
