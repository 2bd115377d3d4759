#include "tests/simulation/cluster/sim_network.h"

#include <type_traits>

namespace nokv::simulation {
namespace {

constexpr absl::Duration kPdTimeout = absl::Seconds(3);
constexpr absl::Duration kCopyTimeout = absl::Seconds(13);  // Then keep-alive finds a lost call.

pd::Done<pd::v1::TsoResponse> Watched(const Services& services,
                                      pd::Done<pd::v1::TsoResponse> answer) {
  return [watch = services.watch_timestamps(),
          answer = std::move(answer)](absl::StatusOr<pd::v1::TsoResponse> response) {
    if (response.ok()) watch(*response);
    answer(std::move(response));
  };
}

}  // namespace

void SimKvNetwork::Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
                        Done done) {
  command.set_id(++next_id_);
  calls_.Call<kv::v1::CommandResult>(
      host_, address, timeout,
      [&services = services_, address, command = std::move(command)](Done answer) {
        const auto store = services.stores.find(address);
        if (store != services.stores.end()) store->second(command, std::move(answer));
      },
      std::move(done));
}

void SimCopyClient::Ask(const std::string& address, raft::v1::CopyRequest request,
                        Services::CopyDone done) {
  calls_.Call<raft::v1::CopyResponse>(
      host_, address, kCopyTimeout,
      [&services = services_, address, request = std::move(request)](Services::CopyDone answer) {
        const auto store = services.copies.find(address);
        if (store != services.copies.end()) store->second(request, std::move(answer));
      },
      std::move(done));
}

template <typename Request, typename Response>
void SimPdClient::Ask(void (pd::Service::*method)(Request, pd::Reply<Response>), Request request,
                      pd::Done<Response> done) {
  const std::string& address =
      services_.pd_addresses[(host_ + changes_) % services_.pd_addresses.size()];
  calls_.Call<Response>(
      host_, address, kPdTimeout,
      [&services = services_, address, method,
       request = std::move(request)](pd::Done<Response> answer) {
        const auto member = services.pds.find(address);
        if (member == services.pds.end()) return;
        if constexpr (std::is_same_v<Response, pd::v1::TsoResponse>) {
          if (services.watch_timestamps) answer = Watched(services, std::move(answer));
        }
        member->second->Call(method, request, std::move(answer));
      },
      [this, changes = changes_, done = std::move(done)](absl::StatusOr<Response> response) {
        const absl::Status& status = response.status();
        const bool has_failed = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
        if (has_failed && changes == changes_) ++changes_;
        done(std::move(response));
      });
}

void SimPdClient::Tso(pd::v1::TsoRequest request, pd::Done<pd::v1::TsoResponse> done) {
  Ask(&pd::Service::Tso, std::move(request), std::move(done));
}

void SimPdClient::StoreHeartbeat(pd::v1::StoreHeartbeatRequest request,
                                 pd::Done<pd::v1::StoreHeartbeatResponse> done) {
  Ask(&pd::Service::StoreHeartbeat, std::move(request), std::move(done));
}

void SimPdClient::RegionHeartbeat(pd::v1::RegionHeartbeatRequest request,
                                  pd::Done<pd::v1::RegionHeartbeatResponse> done) {
  Ask(&pd::Service::RegionHeartbeat, std::move(request), std::move(done));
}

void SimPdClient::GetRegionByKey(pd::v1::GetRegionByKeyRequest request,
                                 pd::Done<pd::v1::GetRegionByKeyResponse> done) {
  Ask(&pd::Service::GetRegionByKey, std::move(request), std::move(done));
}

void SimPdClient::ScanRegions(pd::v1::ScanRegionsRequest request,
                              pd::Done<pd::v1::ScanRegionsResponse> done) {
  Ask(&pd::Service::ScanRegions, std::move(request), std::move(done));
}

void SimPdClient::AllocId(pd::v1::AllocIdRequest request, pd::Done<pd::v1::AllocIdResponse> done) {
  Ask(&pd::Service::AllocId, std::move(request), std::move(done));
}

void SimPdClient::HoldGc(pd::v1::HoldGcRequest request, pd::Done<pd::v1::HoldGcResponse> done) {
  Ask(&pd::Service::HoldGc, std::move(request), std::move(done));
}

void SimPdClient::SetStoreIntent(pd::v1::SetStoreIntentRequest request,
                                 pd::Done<pd::v1::SetStoreIntentResponse> done) {
  Ask(&pd::Service::SetStoreIntent, std::move(request), std::move(done));
}

void SimPdClient::ChangeRegion(pd::v1::ChangeRegionRequest request,
                               pd::Done<pd::v1::ChangeRegionResponse> done) {
  Ask(&pd::Service::ChangeRegion, std::move(request), std::move(done));
}

void SimPdClient::SetBorder(pd::v1::SetBorderRequest request,
                            pd::Done<pd::v1::SetBorderResponse> done) {
  Ask(&pd::Service::SetBorder, std::move(request), std::move(done));
}

void SimPdClient::SetRestore(pd::v1::SetRestoreRequest request,
                             pd::Done<pd::v1::SetRestoreResponse> done) {
  Ask(&pd::Service::SetRestore, std::move(request), std::move(done));
}

void SimPdClient::NoteBackup(pd::v1::NoteBackupRequest request,
                             pd::Done<pd::v1::NoteBackupResponse> done) {
  Ask(&pd::Service::NoteBackup, std::move(request), std::move(done));
}

}  // namespace nokv::simulation
