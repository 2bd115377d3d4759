#include "pd/client/grpc/grpc_pd_client.h"

#include "pd/client/grpc/pd_connection.h"

#include <utility>

namespace nokv::pd {
namespace {

// Returns the response to a store heartbeat from the heartbeat stream. Internal if the response is
// for regions.
absl::StatusOr<v1::StoreHeartbeatResponse> StorePart(
    absl::StatusOr<v1::HeartbeatResponse> response) {
  RETURN_IF_ERROR(response.status());
  if (!response->has_store())
    return InternalError("the answer to a store heartbeat has no part for the store");
  return std::move(*response->mutable_store());
}

absl::StatusOr<v1::RegionHeartbeatResponse> RegionPart(
    absl::StatusOr<v1::HeartbeatResponse> response) {
  RETURN_IF_ERROR(response.status());
  if (!response->has_regions())
    return InternalError("the answer to region heartbeats has no part for the regions");
  return std::move(*response->mutable_regions());
}

// Makes a unary call. Its request needs the cluster ID, so this waits until the ID is known.
template <typename Request, typename Response>
void CallNamed(const std::shared_ptr<PdConnection>& connection, Request request,
               PdConnection::PrepareCall<v1::Pd::Stub, Request, Response> prepare,
               Done<Response> done, Repeat repeat = Repeat::kElsewhere) {
  const uint64_t wanted = request.cluster_id();
  connection->WithCluster(
      wanted, [connection, request = std::move(request), prepare, repeat,
               done = std::move(done)](absl::StatusOr<uint64_t> cluster_id) mutable {
        if (!cluster_id.ok()) return connection->Post<Response>(done, cluster_id.status());
        request.set_cluster_id(*cluster_id);
        connection->Call(std::move(request), prepare, connection->Posting(std::move(done)), repeat);
      });
}

}  // namespace

GrpcPdClient::GrpcPdClient(const GrpcPdOptions& options, Executor& executor, Clock& clock,
                           std::shared_ptr<net::Poller> poller)
    : connection_(std::make_shared<PdConnection>(options, executor, clock, std::move(poller))) {
  connection_->Start();
}

GrpcPdClient::~GrpcPdClient() { connection_->Close(); }

uint64_t GrpcPdClient::cluster_id() const { return connection_->cluster_id(); }

std::string GrpcPdClient::address() const { return connection_->dispatcher().address(); }

uint64_t GrpcPdClient::LeaderTerm() { return connection_->dispatcher().leader_term(); }

void GrpcPdClient::Tso(v1::TsoRequest request, Done<v1::TsoResponse> done) {
  connection_->WithCluster(request.cluster_id(),
                           [connection = connection_, count = request.count(),
                            done = std::move(done)](const absl::StatusOr<uint64_t>& cluster_id) {
                             if (!cluster_id.ok())
                               return connection->Post<v1::TsoResponse>(done, cluster_id.status());
                             connection->GetTimestamps(count, done);
                           });
}

void GrpcPdClient::StoreHeartbeat(v1::StoreHeartbeatRequest request,
                                  Done<v1::StoreHeartbeatResponse> done) {
  // A new store doesn't know the cluster ID yet. PD itself refuses a wrong ID.
  if (request.cluster_id() == 0) request.set_cluster_id(connection_->cluster_id());
  connection_->dispatcher().SetStore(request.cluster_id(), request.store_id());
  v1::HeartbeatRequest message;
  *message.mutable_store() = request;
  connection_->SendHeartbeat(
      std::move(message), [connection = connection_, request = std::move(request),
                           done = std::move(done)](absl::StatusOr<v1::HeartbeatResponse> response) {
        absl::StatusOr<v1::StoreHeartbeatResponse> answer = StorePart(std::move(response));
        if (answer.ok() && !answer->has_refusal()) {
          const absl::Status status = connection->Adopt(answer->cluster_id());
          if (status.ok()) {
            connection->RememberStore(request);
          } else {
            answer = status;
          }
        }
        connection->Post<v1::StoreHeartbeatResponse>(done, std::move(answer));
      });
}

void GrpcPdClient::RegionHeartbeat(v1::RegionHeartbeatRequest request,
                                   Done<v1::RegionHeartbeatResponse> done) {
  if (!connection_->KnowsStore(request.store_id())) {
    return CallNamed<v1::RegionHeartbeatRequest, v1::RegionHeartbeatResponse>(
        connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncRegionHeartbeat,
        std::move(done));
  }
  const uint64_t wanted = request.cluster_id();
  connection_->WithCluster(
      wanted, [connection = connection_, request = std::move(request),
               done = std::move(done)](absl::StatusOr<uint64_t> cluster_id) mutable {
        if (!cluster_id.ok()) {
          return connection->Post<v1::RegionHeartbeatResponse>(done, cluster_id.status());
        }
        request.set_cluster_id(*cluster_id);
        v1::HeartbeatRequest message;
        *message.mutable_regions() = std::move(request);
        connection->SendHeartbeat(
            std::move(message), [connection, done](absl::StatusOr<v1::HeartbeatResponse> response) {
              connection->Post<v1::RegionHeartbeatResponse>(done, RegionPart(std::move(response)));
            });
      });
}

void GrpcPdClient::GetRegionByKey(v1::GetRegionByKeyRequest request,
                                  Done<v1::GetRegionByKeyResponse> done) {
  // A new client doesn't know the cluster ID yet.
  if (request.cluster_id() == 0) request.set_cluster_id(connection_->cluster_id());
  connection_->Call<v1::Pd::Stub, v1::GetRegionByKeyRequest, v1::GetRegionByKeyResponse>(
      std::move(request), &v1::Pd::Stub::PrepareAsyncGetRegionByKey,
      [connection = connection_,
       done = std::move(done)](absl::StatusOr<v1::GetRegionByKeyResponse> response) {
        if (response.ok()) {
          const absl::Status status = connection->Adopt(response->cluster_id());
          if (!status.ok()) response = status;
        }
        connection->Post<v1::GetRegionByKeyResponse>(done, std::move(response));
      });
}

void GrpcPdClient::ScanRegions(v1::ScanRegionsRequest request, Done<v1::ScanRegionsResponse> done) {
  CallNamed<v1::ScanRegionsRequest, v1::ScanRegionsResponse>(
      connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncScanRegions, std::move(done));
}

void GrpcPdClient::AllocId(v1::AllocIdRequest request, Done<v1::AllocIdResponse> done) {
  CallNamed<v1::AllocIdRequest, v1::AllocIdResponse>(
      connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncAllocID, std::move(done));
}

void GrpcPdClient::HoldGc(v1::HoldGcRequest request, Done<v1::HoldGcResponse> done) {
  CallNamed<v1::HoldGcRequest, v1::HoldGcResponse>(
      connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncHoldGc, std::move(done));
}

void GrpcPdClient::SetStoreIntent(v1::SetStoreIntentRequest request,
                                  Done<v1::SetStoreIntentResponse> done) {
  CallNamed<v1::SetStoreIntentRequest, v1::SetStoreIntentResponse>(
      connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncSetStoreIntent, std::move(done));
}

void GrpcPdClient::ChangeRegion(v1::ChangeRegionRequest request,
                                Done<v1::ChangeRegionResponse> done) {
  CallNamed<v1::ChangeRegionRequest, v1::ChangeRegionResponse>(
      connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncChangeRegion, std::move(done),
      Repeat::kNever);
}

void GrpcPdClient::Diagnose(v1::DiagnoseRequest request, Done<v1::DiagnoseResponse> done) {
  CallNamed<v1::DiagnoseRequest, v1::DiagnoseResponse>(
      connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncDiagnose, std::move(done));
}

void GrpcPdClient::JoinStore(v1::JoinStoreRequest request, Done<v1::JoinStoreResponse> done) {
  CallNamed<v1::JoinStoreRequest, v1::JoinStoreResponse>(
      connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncJoinStore, std::move(done));
}

void GrpcPdClient::SetBorder(v1::SetBorderRequest request, Done<v1::SetBorderResponse> done) {
  CallNamed<v1::SetBorderRequest, v1::SetBorderResponse>(connection_, std::move(request),
                                                         &v1::Pd::Stub::PrepareAsyncSetBorder,
                                                         std::move(done), Repeat::kNever);
}

void GrpcPdClient::RecoverRegions(v1::RecoverRegionsRequest request,
                                  Done<v1::RecoverRegionsResponse> done) {
  CallNamed<v1::RecoverRegionsRequest, v1::RecoverRegionsResponse>(
      connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncRecoverRegions, std::move(done));
}

void GrpcPdClient::GiveUpRegion(v1::GiveUpRegionRequest request,
                                Done<v1::GiveUpRegionResponse> done) {
  CallNamed<v1::GiveUpRegionRequest, v1::GiveUpRegionResponse>(
      connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncGiveUpRegion, std::move(done),
      Repeat::kNever);
}

void GrpcPdClient::SetScheduling(v1::SetSchedulingRequest request, Done<v1::Scheduling> done) {
  CallNamed<v1::SetSchedulingRequest, v1::Scheduling>(
      connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncSetScheduling, std::move(done));
}

void GrpcPdClient::GetHot(v1::HotRequest request, Done<v1::HotResponse> done) {
  CallNamed<v1::HotRequest, v1::HotResponse>(connection_, std::move(request),
                                             &v1::Pd::Stub::PrepareAsyncGetHot, std::move(done));
}

void GrpcPdClient::SetRestore(v1::SetRestoreRequest request, Done<v1::SetRestoreResponse> done) {
  CallNamed<v1::SetRestoreRequest, v1::SetRestoreResponse>(
      connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncSetRestore, std::move(done));
}

void GrpcPdClient::NoteBackup(v1::NoteBackupRequest request, Done<v1::NoteBackupResponse> done) {
  CallNamed<v1::NoteBackupRequest, v1::NoteBackupResponse>(
      connection_, std::move(request), &v1::Pd::Stub::PrepareAsyncNoteBackup, std::move(done));
}

// The following calls don't wait for the cluster ID, so that they work even when others fail.

void GrpcPdClient::GetStatus(v1::StatusRequest request, Done<v1::StatusResponse> done) {
  connection_->Call(std::move(request), &v1::Pd::Stub::PrepareAsyncGetStatus,
                    connection_->Posting(std::move(done)));
}

void GrpcPdClient::CheckStoreStop(v1::StoreStopRequest request, Done<v1::StoreStopResponse> done) {
  if (request.cluster_id() == 0) request.set_cluster_id(connection_->cluster_id());
  connection_->Call(std::move(request), &v1::Pd::Stub::PrepareAsyncCheckStoreStop,
                    connection_->Posting(std::move(done)));
}

void GrpcPdClient::GatewayHeartbeat(v1::GatewayHeartbeatRequest request,
                                    Done<v1::GatewayHeartbeatResponse> done) {
  if (request.cluster_id() == 0) request.set_cluster_id(connection_->cluster_id());
  connection_->Call(std::move(request), &v1::Pd::Stub::PrepareAsyncGatewayHeartbeat,
                    connection_->Posting(std::move(done)));
}

void GrpcPdClient::GetUsers(v1::GetUsersRequest request, Done<v1::GetUsersResponse> done) {
  if (request.cluster_id() == 0) request.set_cluster_id(connection_->cluster_id());
  connection_->Call(std::move(request), &v1::Pd::Stub::PrepareAsyncGetUsers,
                    connection_->Posting(std::move(done)));
}

// A repeated change would be Aborted, and its caller would then apply it again.
void GrpcPdClient::ChangeUsers(v1::ChangeUsersRequest request, Done<v1::ChangeUsersResponse> done) {
  if (request.cluster_id() == 0) request.set_cluster_id(connection_->cluster_id());
  connection_->Call(std::move(request), &v1::Pd::Stub::PrepareAsyncChangeUsers,
                    connection_->Posting(std::move(done)), Repeat::kNever);
}

void GrpcPdClient::GetMembers(v1::MembersRequest request, Done<v1::MembersResponse> done) {
  if (request.cluster_id() == 0) request.set_cluster_id(connection_->cluster_id());
  connection_->Call(std::move(request), &v1::PdGroup::Stub::PrepareAsyncGetMembers,
                    connection_->Posting(std::move(done)));
}

void GrpcPdClient::RemoveMember(v1::RemoveMemberRequest request,
                                Done<v1::RemoveMemberResponse> done) {
  if (request.cluster_id() == 0) request.set_cluster_id(connection_->cluster_id());
  connection_->Call(std::move(request), &v1::PdGroup::Stub::PrepareAsyncRemoveMember,
                    connection_->Posting(std::move(done)));
}

void GrpcPdClient::MoveLeader(v1::MoveLeaderRequest request, Done<v1::MoveLeaderResponse> done) {
  if (request.cluster_id() == 0) request.set_cluster_id(connection_->cluster_id());
  connection_->Call(std::move(request), &v1::PdGroup::Stub::PrepareAsyncMoveLeader,
                    connection_->Posting(std::move(done)));
}

}  // namespace nokv::pd
