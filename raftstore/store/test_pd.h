// For tests: a PD client that the test controls.
//
// Thread-safety: none.
#pragma once

#include "engine/base/cluster_version.h"
#include "engine/base/executor.h"
#include "pd/client/pd_client.h"

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::store {

// The latest state that PD knows of a store's directory.
struct KnownDirectory {
  uint64_t identity = 0;
  uint64_t incarnation = 0;

  // Returns false if the directory is older than the known state. Otherwise remembers its state.
  bool Accepts(const pd::v1::StoreHeartbeatRequest& request) {
    if (request.identity() == identity && request.incarnation() < incarnation) return false;
    *this = {.identity = request.identity(), .incarnation = request.incarnation()};
    return true;
  }
};

// Returns rising timestamps, and records the requests.
class FakePd final : public pd::PdClient {
 public:
  // `next` is the next timestamp, which all stores share. If `known` isn't null, PD refuses old
  // copies of the store's directory.
  FakePd(Executor& executor, uint64_t& next, KnownDirectory* known = nullptr)
      : executor_(executor), next_(next), known_(known) {
    store_reply.set_cluster_version(kClusterVersionMax);
  }

  void Tso(pd::v1::TsoRequest request, pd::Done<pd::v1::TsoResponse> done) override {
    tso_calls.push_back(request.count());
    if (is_away) return Later([done] { done(UnavailableError("PD is away")); });
    if (is_held) {
      held.push_back([this, request, done] { Answer(request, done); });
      return;
    }
    Answer(request, done);
  }

  void StoreHeartbeat(pd::v1::StoreHeartbeatRequest request,
                      pd::Done<pd::v1::StoreHeartbeatResponse> done) override {
    store_heartbeats.push_back(request);
    if (is_away) return Later([done] { done(UnavailableError("PD is away")); });
    pd::v1::StoreHeartbeatResponse reply = store_reply;
    if (!reply.has_refusal() && known_ != nullptr && !known_->Accepts(request)) {
      reply.mutable_refusal()->set_message("an old copy");
      reply.mutable_refusal()->mutable_old_directory()->set_known_incarnation(known_->incarnation);
    }
    Later([done, reply] { done(reply); });
  }

  void RegionHeartbeat(pd::v1::RegionHeartbeatRequest request,
                       pd::Done<pd::v1::RegionHeartbeatResponse> done) override {
    pd::v1::RegionHeartbeatResponse reply;
    for (const pd::v1::RegionReport& report : request.reports()) {
      reports.push_back(report);
      pd::v1::RegionOutcome& outcome = *reply.add_outcomes();
      outcome.set_region_id(report.region().id());
      if (newer_regions.current_regions_size() > 0) {
        *outcome.mutable_stale() = newer_regions;
      } else if (region_refusal.empty()) {
        outcome.mutable_applied()->set_gc_limit_ts(store_reply.gc_limit_ts());
      } else {
        outcome.mutable_refused()->set_message(region_refusal);
      }
    }
    Later([done, reply] { done(reply); });
  }

  void GetRegionByKey(pd::v1::GetRegionByKeyRequest,
                      pd::Done<pd::v1::GetRegionByKeyResponse>) override {}

  void ScanRegions(pd::v1::ScanRegionsRequest,
                   pd::Done<pd::v1::ScanRegionsResponse> done) override {
    Later([done, reply = known_regions] { done(reply); });
  }

  void AllocId(pd::v1::AllocIdRequest, pd::Done<pd::v1::AllocIdResponse>) override {}

  bool is_away = false;
  bool is_held = false;  // Requests for timestamps wait in `held` until the test answers them.
  std::vector<std::function<void()>> held;
  std::vector<uint32_t> tso_calls;
  std::vector<pd::v1::StoreHeartbeatRequest> store_heartbeats;
  std::vector<pd::v1::RegionReport> reports;
  pd::v1::StoreHeartbeatResponse store_reply;
  pd::v1::ScanRegionsResponse known_regions;  // The reply to every scan.
  std::string region_refusal;                 // Empty if PD accepts all region reports.
  pd::v1::RegionStale newer_regions;          // If set, region reports are stale.

 private:
  void Answer(const pd::v1::TsoRequest& request, const pd::Done<pd::v1::TsoResponse>& done) {
    pd::v1::TsoResponse reply;
    reply.set_count(request.count());
    reply.set_first_timestamp(next_);
    next_ += request.count();
    Later([done, reply] { done(reply); });
  }

  void Later(std::function<void()> task) { executor_.Submit(Priority::kHigh, std::move(task)); }

  Executor& executor_;
  uint64_t& next_;
  KnownDirectory* const known_;
};

}  // namespace nokv::store
