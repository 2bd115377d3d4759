// Checks PD's promises from the answers that clients get, and keeps the first violation.
//
// A call must show all that was acknowledged before it began. So a client takes `promises()` when
// it calls, and passes them in together with the answer.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "engine/base/status.h"
#include "pd/storage/pd_storage.h"
#include "proto/pd.pb.h"
#include "tests/simulation/cluster/issued.h"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace nokv::simulation {

// The highest values that were acknowledged.
struct Promises {
  uint64_t timestamp = 0;
  uint64_t copy_rate = 0;  // Of the scheduling. Each write has a higher one.
  uint64_t gc_limit_ts = 0;
  uint32_t cluster_version = 0;
  uint64_t holds = 0;  // How many GC holds were acknowledged.
  uint64_t users_version = 0;
};

class GroupOracle {
 public:
  static constexpr uint64_t kAheadMsMax = 50;

  const Promises& promises() const { return promises_; }

  // 0 until a member has named one.
  uint64_t cluster_id() const { return cluster_id_; }

  void SawCluster(uint64_t cluster_id);

  // `now_ms` is the true time.
  void SawTimestamps(const Promises& before, const pd::v1::TsoResponse& given, uint64_t now_ms);
  void SawIds(const pd::v1::AllocIdResponse& given);
  void SawHeartbeat(const Promises& before, const pd::v1::StoreHeartbeatResponse& response);
  void SawCopyRate(const Promises& before, uint64_t rate);
  void SawHolds(const Promises& before, const pd::v1::DiagnoseResponse& response);

  // `names` are all users at `version`. Each version must always have the same ones.
  void SawUsers(const Promises& before, uint64_t version, const std::set<std::string>& names);

  void WroteCopyRate(uint64_t rate);

  void WroteHold(const std::string& name) { holds_[name] = ++promises_.holds; }

  // Call this before the release is sent.
  void ForgetHold(const std::string& name) { holds_.erase(name); }

  void WroteBoundary(std::string key) { boundaries_.insert(std::move(key)); }

  // A valid call has failed. Only an error that asks the client to try again is allowed.
  void SawError(const absl::Status& status);

  // The records of a member that has applied the whole log.
  void SawRecords(const pd::SavedState& saved);

  // From this time on, timestamps may be at most kAheadMsMax ahead. A single PD is not that exact.
  void LimitLeadFrom(uint64_t ms) { limits_lead_from_ms_ = ms; }

  // The furthest that a timestamp was ahead since then.
  uint64_t lead_ms() const { return lead_ms_; }

  void Violate(std::string what) {
    if (violation_.empty()) violation_ = std::move(what);
  }

  const std::string& violation() const { return violation_; }

 private:
  void RequireAtLeast(const char* what, uint64_t found, uint64_t promised);

  Promises promises_;
  uint64_t cluster_id_ = 0;
  Issued timestamps_;
  Issued ids_;
  std::map<std::string, uint64_t> holds_;  // With their place among the acknowledged ones.
  std::set<std::string> boundaries_;
  std::map<uint64_t, std::set<std::string>> users_;  // By version.
  uint64_t limits_lead_from_ms_ = UINT64_MAX;
  uint64_t lead_ms_ = 0;
  std::string violation_;
};

}  // namespace nokv::simulation
