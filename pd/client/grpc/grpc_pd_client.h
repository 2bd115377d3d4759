// The PD client over gRPC. Timestamps and heartbeats use streams, and all other calls are unary. A
// client reports at most one store. It finds PD's members and follows their leader. See README.md
// for details.
//
// Thread-safety: safe. After the client is destroyed, waiting calls are never answered.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "lib/net/grpc/credentials.h"
#include "lib/net/grpc/poller.h"
#include "pd/client/pd_client.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace nokv::pd {

struct GrpcPdOptions {
  std::string address = {};  // HOST:PORT of one or more members of PD, separated by commas.
  uint64_t cluster_id = 0;   // The cluster that PD must serve. 0 for any.
  absl::Duration timeout = absl::Seconds(2);
  size_t calls_max = 65'536;  // Maximum number of waiting calls. Further calls get Unavailable.

  // Runs on the executor with the addresses of PD's members, whenever they change. A later client
  // can be given them as `remembered_members`. Unlike `address`, it drops those that were removed.
  std::function<void(const std::vector<std::string>&)> on_members = nullptr;
  std::vector<std::string> remembered_members = {};

  net::Credentials credentials = {};
};

class PdConnection;

class GrpcPdClient final : public PdClient {
 public:
  // `executor` runs the callbacks. `executor` and `clock` must outlive the client. `poller` is
  // created by net::Poller::OfCalls(), or is the poller of the process's own server.
  GrpcPdClient(const GrpcPdOptions& options, Executor& executor, Clock& clock,
               std::shared_ptr<net::Poller> poller);
  ~GrpcPdClient() override;

  // 0 until PD has returned the ID.
  uint64_t cluster_id() const;

  // The member that gets the calls at present.
  std::string address() const;

  void Tso(v1::TsoRequest request, Done<v1::TsoResponse> done) override;
  void StoreHeartbeat(v1::StoreHeartbeatRequest request,
                      Done<v1::StoreHeartbeatResponse> done) override;
  void RegionHeartbeat(v1::RegionHeartbeatRequest request,
                       Done<v1::RegionHeartbeatResponse> done) override;
  void GetRegionByKey(v1::GetRegionByKeyRequest request,
                      Done<v1::GetRegionByKeyResponse> done) override;
  void ScanRegions(v1::ScanRegionsRequest request, Done<v1::ScanRegionsResponse> done) override;
  void AllocId(v1::AllocIdRequest request, Done<v1::AllocIdResponse> done) override;
  void HoldGc(v1::HoldGcRequest request, Done<v1::HoldGcResponse> done) override;
  void GetStatus(v1::StatusRequest request, Done<v1::StatusResponse> done) override;
  void SetStoreIntent(v1::SetStoreIntentRequest request,
                      Done<v1::SetStoreIntentResponse> done) override;
  void ChangeRegion(v1::ChangeRegionRequest request, Done<v1::ChangeRegionResponse> done) override;
  void Diagnose(v1::DiagnoseRequest request, Done<v1::DiagnoseResponse> done) override;
  void JoinStore(v1::JoinStoreRequest request, Done<v1::JoinStoreResponse> done) override;
  void SetBorder(v1::SetBorderRequest request, Done<v1::SetBorderResponse> done) override;
  void RecoverRegions(v1::RecoverRegionsRequest request,
                      Done<v1::RecoverRegionsResponse> done) override;
  void GiveUpRegion(v1::GiveUpRegionRequest request, Done<v1::GiveUpRegionResponse> done) override;
  void SetScheduling(v1::SetSchedulingRequest request, Done<v1::Scheduling> done) override;
  void GetHot(v1::HotRequest request, Done<v1::HotResponse> done) override;
  void SetRestore(v1::SetRestoreRequest request, Done<v1::SetRestoreResponse> done) override;
  void NoteBackup(v1::NoteBackupRequest request, Done<v1::NoteBackupResponse> done) override;
  void CheckStoreStop(v1::StoreStopRequest request, Done<v1::StoreStopResponse> done) override;
  void GatewayHeartbeat(v1::GatewayHeartbeatRequest request,
                        Done<v1::GatewayHeartbeatResponse> done) override;
  void GetUsers(v1::GetUsersRequest request, Done<v1::GetUsersResponse> done) override;
  void ChangeUsers(v1::ChangeUsersRequest request, Done<v1::ChangeUsersResponse> done) override;
  void GetMembers(v1::MembersRequest request, Done<v1::MembersResponse> done) override;
  void RemoveMember(v1::RemoveMemberRequest request, Done<v1::RemoveMemberResponse> done) override;
  void MoveLeader(v1::MoveLeaderRequest request, Done<v1::MoveLeaderResponse> done) override;
  uint64_t LeaderTerm() override;

 private:
  const std::shared_ptr<PdConnection> connection_;
};

}  // namespace nokv::pd
