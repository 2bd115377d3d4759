// For tests: lets a client see stores and PD as a user does, with the real checks and hiding.
//
// Thread-safety: none.
#pragma once

#include "lib/auth/access/command_access.h"
#include "lib/auth/users/caller.h"
#include "pd/client/pd_client.h"
#include "percolator/client/operations/lock_settler.h"
#include "percolator/client/routing/kv_network.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::client {

inline users::Caller UserWith(std::vector<users::Grant> grants) {
  return users::Caller::Of(std::make_shared<const users::Account>(
      users::User{.name = "alice", .grants = std::move(grants)}));
}

class AsUser final : public KvNetwork, public pd::PdClient {
 public:
  // `node` stands for the stores' own clients, which settle locks.
  AsUser(const Dependencies& inner, Client& node, users::Caller first)
      : caller(std::move(first)), inner_(inner), settler_(node) {}

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            KvNetwork::Done done) override {
    if (const absl::Status refusal = access::CheckCommand(caller, command); !refusal.ok()) {
      ++denials;
      return inner_.executor.Submit(Priority::kHigh, [=] { done(access::DeniedResult(refusal)); });
    }
    access::SetAuthor(caller, command);
    KvNetwork::Done hide = [admitted = caller, done](absl::StatusOr<kv::v1::CommandResult> result) {
      if (result.ok()) access::HideFrom(admitted, *result);
      done(std::move(result));
    };
    const LockSettler::Store store = [&](kv::v1::Command own, KvNetwork::Done then) {
      inner_.network.Call(address, std::move(own), timeout, std::move(then));
    };
    if (!command.has_settle_lock()) return store(std::move(command), std::move(hide));
    ++settles;
    settler_.Settle(command.settle_lock(), store, std::move(hide));
  }

  void GetRegionByKey(pd::v1::GetRegionByKeyRequest request,
                      pd::Done<pd::v1::GetRegionByKeyResponse> done) override {
    if (!caller.is_restricted()) return inner_.pd.GetRegionByKey(std::move(request), done);
    request.set_key(caller.account()->usable.LookupKey(request.key()));
    inner_.pd.GetRegionByKey(std::move(request), [admitted = caller, done](auto response) {
      if (response.ok() && response->has_route()) Hide(admitted, *response->mutable_route());
      done(std::move(response));
    });
  }

  // A page is only an aid, so the first route is enough.
  void ScanRegions(pd::v1::ScanRegionsRequest request,
                   pd::Done<pd::v1::ScanRegionsResponse> done) override {
    pd::v1::GetRegionByKeyRequest first;
    first.set_cluster_id(request.cluster_id());
    first.set_key(request.start_key());
    GetRegionByKey(std::move(first), [done](const auto& response) {
      if (!response.ok()) return done(response.status());
      pd::v1::ScanRegionsResponse page;
      if (response->has_route()) *page.add_routes() = response->route();
      done(std::move(page));
    });
  }

  void Tso(pd::v1::TsoRequest request, pd::Done<pd::v1::TsoResponse> done) override {
    inner_.pd.Tso(std::move(request), std::move(done));
  }

  void HoldGc(pd::v1::HoldGcRequest request, pd::Done<pd::v1::HoldGcResponse> done) override {
    inner_.pd.HoldGc(std::move(request), std::move(done));
  }

  void StoreHeartbeat(pd::v1::StoreHeartbeatRequest,
                      pd::Done<pd::v1::StoreHeartbeatResponse>) override {}

  void RegionHeartbeat(pd::v1::RegionHeartbeatRequest,
                       pd::Done<pd::v1::RegionHeartbeatResponse>) override {}

  void AllocId(pd::v1::AllocIdRequest, pd::Done<pd::v1::AllocIdResponse>) override {}

  // Returns the dependencies for the user's client.
  Dependencies dependencies() {
    return {.network = *this,
            .pd = *this,
            .timer = inner_.timer,
            .clock = inner_.clock,
            .executor = inner_.executor};
  }

  users::Caller caller;  // A test may change it at any time.
  int denials = 0;
  int settles = 0;

 private:
  static void Hide(const users::Caller& from, pd::v1::Route& route) {
    meta::v1::Region& region = *route.mutable_region();
    region.set_start_key(from.account()->usable.HideStart(region.start_key()));
    region.set_end_key(from.account()->usable.HideEnd(region.end_key()));
  }

  const Dependencies inner_;
  LockSettler settler_;
};

}  // namespace nokv::client
