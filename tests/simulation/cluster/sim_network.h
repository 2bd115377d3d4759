// The network, PD and timer interfaces of client library and stores, implemented on the simulated
// network.
//
// Each object belongs to one process on one host.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "pd/client/pd_client.h"
#include "pd/service/service.h"
#include "percolator/client/routing/kv_network.h"
#include "percolator/client/routing/timer.h"
#include "proto/raft.pb.h"
#include "tests/simulation/cluster/call_network.h"
#include "tests/simulation/cluster/sim_member_network.h"
#include "tests/simulation/event_queue.h"

#include <absl/time/time.h>

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace nokv::simulation {

inline constexpr char kPdAddress[] = "pd1";

// The services that currently run at the addresses of the cluster.
struct Services {
  using Submit = std::function<void(kv::v1::Command, client::KvNetwork::Done)>;

  using CopyDone = std::function<void(absl::StatusOr<raft::v1::CopyResponse>)>;
  using Copy = std::function<void(raft::v1::CopyRequest, CopyDone)>;

  std::map<std::string, Submit> stores;
  std::map<std::string, Copy> copies;  // Of regions, for other stores.
  // By the start of a transaction: the answer that its prewrites get instead of the store's, and
  // optionally a second one for its rollbacks. Commands that are on their way are not affected.
  std::map<uint64_t, std::vector<kv::v1::CommandResult>> refusals = {};
  RunningMembers pds;
  std::vector<std::string> pd_addresses = {kPdAddress};  // Also of those that are down.

  // Called when a member of PD gets a call for timestamps. The result gets the response.
  std::function<std::function<void(const pd::v1::TsoResponse&)>()> watch_timestamps = {};
};

class SimKvNetwork final : public client::KvNetwork {
 public:
  SimKvNetwork(CallNetwork& calls, const Services& services, HostId host)
      : calls_(calls), services_(services), host_(host) {}

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            Done done) override;

 private:
  CallNetwork& calls_;
  const Services& services_;
  const HostId host_;
  uint64_t next_id_ = 0;
};

// Calls one member of PD until a call fails, and then the next one.
class SimPdClient : public pd::PdClient {
 public:
  SimPdClient(CallNetwork& calls, const Services& services, HostId host)
      : calls_(calls), services_(services), host_(host) {}

  void Tso(pd::v1::TsoRequest request, pd::Done<pd::v1::TsoResponse> done) override;
  void StoreHeartbeat(pd::v1::StoreHeartbeatRequest request,
                      pd::Done<pd::v1::StoreHeartbeatResponse> done) override;
  void RegionHeartbeat(pd::v1::RegionHeartbeatRequest request,
                       pd::Done<pd::v1::RegionHeartbeatResponse> done) override;
  void GetRegionByKey(pd::v1::GetRegionByKeyRequest request,
                      pd::Done<pd::v1::GetRegionByKeyResponse> done) override;
  void ScanRegions(pd::v1::ScanRegionsRequest request,
                   pd::Done<pd::v1::ScanRegionsResponse> done) override;
  void AllocId(pd::v1::AllocIdRequest request, pd::Done<pd::v1::AllocIdResponse> done) override;
  void HoldGc(pd::v1::HoldGcRequest request, pd::Done<pd::v1::HoldGcResponse> done) override;
  void SetStoreIntent(pd::v1::SetStoreIntentRequest request,
                      pd::Done<pd::v1::SetStoreIntentResponse> done) override;
  void ChangeRegion(pd::v1::ChangeRegionRequest request,
                    pd::Done<pd::v1::ChangeRegionResponse> done) override;
  void SetBorder(pd::v1::SetBorderRequest request,
                 pd::Done<pd::v1::SetBorderResponse> done) override;
  void SetRestore(pd::v1::SetRestoreRequest request,
                  pd::Done<pd::v1::SetRestoreResponse> done) override;
  void NoteBackup(pd::v1::NoteBackupRequest request,
                  pd::Done<pd::v1::NoteBackupResponse> done) override;

 private:
  // Calls `method` of PD.
  template <typename Request, typename Response>
  void Ask(void (pd::Service::*method)(Request, pd::Reply<Response>), Request request,
           pd::Done<Response> done);

  CallNetwork& calls_;
  const Services& services_;
  const HostId host_;
  size_t changes_ = 0;  // Of the member that is called.
};

// Asks other stores for copies of regions.
class SimCopyClient {
 public:
  SimCopyClient(CallNetwork& calls, const Services& services, HostId host)
      : calls_(calls), services_(services), host_(host) {}

  void Ask(const std::string& address, raft::v1::CopyRequest request, Services::CopyDone done);

 private:
  CallNetwork& calls_;
  const Services& services_;
  const HostId host_;
};

class SimTimer final : public client::Timer {
 public:
  SimTimer(EventQueue& queue, HostId host) : queue_(queue), host_(host) {}

  void After(absl::Duration delay, Task task) override {
    queue_.After(host_, delay, std::move(task));
  }

 private:
  EventQueue& queue_;
  const HostId host_;
};

}  // namespace nokv::simulation
