// Implements the calls of proto/pd.proto: each request gets one response or error.
//
// The service checks each request, calls `PlacementDriver`, and translates the result. It doesn't
// use the network. The gRPC server or a simulation calls it.
//
// Every call is answered exactly once, unless the service is destroyed first. A short call that
// needs no disk is answered before it returns. All other calls run on the executor. If
// `waiting_calls_max` of them are already waiting, a new one gets Unavailable. Clients may repeat a
// call after Unavailable. Any other error means that the request is wrong, or not possible at
// present.
//
// Thread-safety: safe, except that the destructor must run alone.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/task_group.h"
#include "pd/server/placement_driver.h"
#include "proto/pd.pb.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace nokv::pd {

inline constexpr size_t kKeysPerCallMax = 1024;      // Maximum number of keys in one RoutesRequest.
inline constexpr size_t kRegionsBytesMax = 4 << 20;  // Approximate limit for one response.

struct ServiceOptions {
  size_t waiting_calls_max = 1024;  // Maximum number of calls that wait for the disk.
  // Names the members of PD that don't require TLS. It is called on the executor.
  std::function<std::vector<std::string>()> members_without_tls = {};
};

template <typename Response>
using Reply = std::function<void(absl::StatusOr<Response>)>;

class Service {
 public:
  // `driver` and `executor` must outlive the service. Tasks of `executor` must be allowed to wait
  // for the disk.
  Service(PlacementDriver& driver, Executor& executor, const ServiceOptions& options = {});

  // Calls that are still waiting are never answered.
  ~Service() = default;

  void StoreHeartbeat(v1::StoreHeartbeatRequest request, Reply<v1::StoreHeartbeatResponse> reply);
  void RegionHeartbeat(v1::RegionHeartbeatRequest request,
                       Reply<v1::RegionHeartbeatResponse> reply);
  void RemoveRegion(v1::RemoveRegionRequest request, Reply<v1::RemoveRegionResponse> reply);
  void GetRegionByKey(v1::GetRegionByKeyRequest request, Reply<v1::GetRegionByKeyResponse> reply);
  void ScanRegions(v1::ScanRegionsRequest request, Reply<v1::ScanRegionsResponse> reply);
  void AllocId(v1::AllocIdRequest request, Reply<v1::AllocIdResponse> reply);
  void Tso(v1::TsoRequest request, Reply<v1::TsoResponse> reply);
  void SetStoreIntent(v1::SetStoreIntentRequest request, Reply<v1::SetStoreIntentResponse> reply);
  void ChangeRegion(v1::ChangeRegionRequest request, Reply<v1::ChangeRegionResponse> reply);
  void HoldGc(v1::HoldGcRequest request, Reply<v1::HoldGcResponse> reply);
  void Diagnose(v1::DiagnoseRequest request, Reply<v1::DiagnoseResponse> reply);
  void GetStatus(v1::StatusRequest request, Reply<v1::StatusResponse> reply);
  void GetOverview(v1::OverviewRequest request, Reply<v1::OverviewResponse> reply);
  void CheckStoreStop(v1::StoreStopRequest request, Reply<v1::StoreStopResponse> reply);
  void GatewayHeartbeat(v1::GatewayHeartbeatRequest request,
                        Reply<v1::GatewayHeartbeatResponse> reply);
  void JoinStore(v1::JoinStoreRequest request, Reply<v1::JoinStoreResponse> reply);
  void SetBorder(v1::SetBorderRequest request, Reply<v1::SetBorderResponse> reply);
  void RecoverRegions(v1::RecoverRegionsRequest request, Reply<v1::RecoverRegionsResponse> reply);
  void GiveUpRegion(v1::GiveUpRegionRequest request, Reply<v1::GiveUpRegionResponse> reply);
  void SetScheduling(v1::SetSchedulingRequest request, Reply<v1::Scheduling> reply);
  void GetHot(v1::HotRequest request, Reply<v1::HotResponse> reply);
  void SetRestore(v1::SetRestoreRequest request, Reply<v1::SetRestoreResponse> reply);
  void NoteBackup(v1::NoteBackupRequest request, Reply<v1::NoteBackupResponse> reply);
  void GetUsers(v1::GetUsersRequest request, Reply<v1::GetUsersResponse> reply);
  void ChangeUsers(v1::ChangeUsersRequest request, Reply<v1::ChangeUsersResponse> reply);

  // Handles one message of a RouteStream.
  void Routes(v1::RoutesRequest request, Reply<v1::RoutesResponse> reply);

 private:
  // Runs `work` on the executor, and replies with its result.
  template <typename Response>
  void OnExecutor(Reply<Response> reply, std::function<absl::StatusOr<Response>()> work);

  PlacementDriver& driver_;
  const ServiceOptions options_;
  std::atomic<size_t> waiting_calls_{0};

  TaskGroup tasks_;  // Destroyed first, because its tasks use the other members.
};

}  // namespace nokv::pd
