// The PD client over gRPC. Timestamps and heartbeats use streams, and all other calls are unary. A
// client reports at most one store. See README.md for details.
//
// Thread-safety: safe. After the client is destroyed, waiting calls are never answered.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "pd/client/pd_client.h"
#include "proto/net/poller.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace nokv::pd {

struct GrpcPdOptions {
  std::string address = {};  // HOST:PORT of PD.
  uint64_t cluster_id = 0;   // The cluster that PD must serve. 0 for any.
  absl::Duration timeout = absl::Seconds(2);
  size_t calls_max = 65'536;  // Maximum number of waiting calls. Further calls get Unavailable.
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
  void SetScheduling(v1::SetSchedulingRequest request, Done<v1::Scheduling> done) override;
  void GetHot(v1::HotRequest request, Done<v1::HotResponse> done) override;

 private:
  const std::shared_ptr<PdConnection> connection_;
};

}  // namespace nokv::pd
