// The interface through which stores and clients call PD, with the messages of proto/pd.proto.
//
// Processes use gRPC for it, and simulations a simulated network. Calls never block. Each call is
// answered once, with a response or an error. After Unavailable and DeadlineExceeded the call may
// be repeated, after other errors it may not. Only ChangeRegion may also be repeated after Aborted
// and ResourceExhausted. `done` runs on the implementation's executor, never inside the call. After
// the client is destroyed, waiting calls are never answered.
//
// Thread-safety: implementations are safe.
#pragma once

#include "engine/base/status.h"
#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <cstdint>
#include <functional>

namespace nokv::pd {

template <typename Response>
using Done = std::function<void(absl::StatusOr<Response>)>;

class PdClient {
 public:
  virtual ~PdClient() = default;

  // If a request is in flight, the next request serves the calls that were made in the meantime, up
  // to kSmallCallMax timestamps.
  virtual void Tso(v1::TsoRequest request, Done<v1::TsoResponse> done) = 0;

  virtual void StoreHeartbeat(v1::StoreHeartbeatRequest request,
                              Done<v1::StoreHeartbeatResponse> done) = 0;
  virtual void RegionHeartbeat(v1::RegionHeartbeatRequest request,
                               Done<v1::RegionHeartbeatResponse> done) = 0;
  virtual void GetRegionByKey(v1::GetRegionByKeyRequest request,
                              Done<v1::GetRegionByKeyResponse> done) = 0;
  virtual void ScanRegions(v1::ScanRegionsRequest request, Done<v1::ScanRegionsResponse> done) = 0;
  virtual void AllocId(v1::AllocIdRequest request, Done<v1::AllocIdResponse> done) = 0;

  // The default is for fake clients without garbage collection. It answers Unimplemented inside the
  // call.
  virtual void HoldGc(v1::HoldGcRequest /*request*/, Done<v1::HoldGcResponse> done) {
    done(UnimplementedError("this client does not support GC holds"));
  }

  // Returns the problems of the cluster: where they are, and since when. An older PD answers
  // Unimplemented, and so does this default for fake clients.
  virtual void GetStatus(v1::StatusRequest /*request*/, Done<v1::StatusResponse> done) {
    done(UnimplementedError("this client does not support the cluster's status"));
  }

  // Gives a new store its ID. An older PD answers Unimplemented, and so does this default for fake
  // clients.
  virtual void JoinStore(v1::JoinStoreRequest /*request*/, Done<v1::JoinStoreResponse> done) {
    done(UnimplementedError("this client does not add stores"));
  }

  // --- Administration. The defaults are for fake clients.
  virtual void SetStoreIntent(v1::SetStoreIntentRequest /*request*/,
                              Done<v1::SetStoreIntentResponse> done) {
    done(UnimplementedError("this client does not change stores"));
  }

  virtual void ChangeRegion(v1::ChangeRegionRequest /*request*/,
                            Done<v1::ChangeRegionResponse> done) {
    done(UnimplementedError("this client does not change regions"));
  }

  virtual void Diagnose(v1::DiagnoseRequest /*request*/, Done<v1::DiagnoseResponse> done) {
    done(UnimplementedError("this client does not support diagnoses"));
  }

  virtual void SetBorder(v1::SetBorderRequest /*request*/, Done<v1::SetBorderResponse> done) {
    done(UnimplementedError("this client does not change boundaries"));
  }

  virtual void RecoverRegions(v1::RecoverRegionsRequest /*request*/,
                              Done<v1::RecoverRegionsResponse> done) {
    done(UnimplementedError("this client does not recover regions"));
  }

  virtual void GiveUpRegion(v1::GiveUpRegionRequest /*request*/,
                            Done<v1::GiveUpRegionResponse> done) {
    done(UnimplementedError("this client does not give up regions"));
  }

  virtual void SetScheduling(v1::SetSchedulingRequest /*request*/, Done<v1::Scheduling> done) {
    done(UnimplementedError("this client does not change the scheduling"));
  }

  virtual void GetHot(v1::HotRequest /*request*/, Done<v1::HotResponse> done) {
    done(UnimplementedError("this client does not support hot keys"));
  }

  virtual void SetRestore(v1::SetRestoreRequest /*request*/, Done<v1::SetRestoreResponse> done) {
    done(UnimplementedError("this client does not support restores"));
  }

  virtual void NoteBackup(v1::NoteBackupRequest /*request*/, Done<v1::NoteBackupResponse> done) {
    done(UnimplementedError("this client does not report backups"));
  }

  // --- Monitoring. An older PD answers Unimplemented, and so do the defaults for fake clients.
  virtual void CheckStoreStop(v1::StoreStopRequest /*request*/, Done<v1::StoreStopResponse> done) {
    done(UnimplementedError("this client does not check stores"));
  }

  virtual void GatewayHeartbeat(v1::GatewayHeartbeatRequest /*request*/,
                                Done<v1::GatewayHeartbeatResponse> done) {
    done(UnimplementedError("this client does not report gateways"));
  }

  // --- Users. An older PD answers Unimplemented, and so do the defaults for fake clients.
  virtual void GetUsers(v1::GetUsersRequest /*request*/, Done<v1::GetUsersResponse> done) {
    done(UnimplementedError("this client does not know users"));
  }

  virtual void ChangeUsers(v1::ChangeUsersRequest /*request*/, Done<v1::ChangeUsersResponse> done) {
    done(UnimplementedError("this client does not change users"));
  }

  // --- PD's members. An older PD answers Unimplemented, and so do the defaults for fake clients.
  virtual void GetMembers(v1::MembersRequest /*request*/, Done<v1::MembersResponse> done) {
    done(UnimplementedError("this client does not know PD's members"));
  }

  virtual void RemoveMember(v1::RemoveMemberRequest /*request*/,
                            Done<v1::RemoveMemberResponse> done) {
    done(UnimplementedError("this client does not change PD's members"));
  }

  virtual void MoveLeader(v1::MoveLeaderRequest /*request*/, Done<v1::MoveLeaderResponse> done) {
    done(UnimplementedError("this client does not change PD's leader"));
  }

  // Changes when the client notices that PD has a new leader. It is only a hint.
  virtual uint64_t LeaderTerm() { return 0; }
};

}  // namespace nokv::pd
