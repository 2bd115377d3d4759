// Decides whether a store can stop without a region losing its majority.
//
// Scripts restart stores by the answer, so every doubt means "not safe". Another voter counts only
// if its store has just reported and has no replica that is behind, and if the region's leader
// reports it as up to date.
//
// The check visits the store's regions page by page, and the cluster may change between two pages.
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: none.
#pragma once

#include "pd/model/cluster.h"
#include "pd/model/health.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace nokv::pd {

inline constexpr uint64_t kFreshReportMs = 2'500;  // Stores report once a second.
inline constexpr size_t kRisksShownMax = 100;

struct RegionAtRisk {
  RegionId id{};
  size_t voters = 0;
  std::vector<StoreId> silent_stores = {};  // These two name the stores of other voters.
  std::vector<StoreId> behind_stores = {};
};

struct StoreStop {
  bool is_safe = false;
  std::string explanation = {};
  uint64_t regions = 0;  // With a voter on the store.
  uint64_t regions_at_risk = 0;
  std::vector<RegionAtRisk> at_risk = {};  // At most kRisksShownMax, ordered by ID.
};

class StoreStopCheck {
 public:
  struct Times {
    uint64_t pd_started_ms = 0;
    uint64_t now_ms = 0;
    HealthOptions limits = {};
  };

  // Notes the present state of all stores. It holds for the whole check.
  StoreStopCheck(const Cluster& cluster, StoreId store, const Times& times);

  // Visits up to `limit` more regions. Returns true if none are left.
  bool Continue(const Cluster& cluster, size_t limit);

  // Call this after Continue() has returned true.
  StoreStop Finish() const;

 private:
  enum class Readiness : uint8_t { kReady, kBehind, kSilent };

  Readiness ReadinessOf(StoreId store) const;
  bool HasLiveLeader(const Cluster& cluster, const KnownRegion& known) const;
  void Visit(const Cluster& cluster, const KnownRegion& known);
  void NoteRisk(const KnownRegion& known);
  std::string ExplainRisks() const;

  const StoreId store_;
  bool is_silent_ = false;
  bool is_leaving_ = false;
  std::map<StoreId, Readiness> readiness_;  // A missing store is silent.
  std::string ignorance_;                   // Why PD knows too little, or empty.
  RegionId last_visited_{};
  StoreStop found_;
  bool is_heard_by_leader_ = false;   // A leader on another store still gets the store's messages.
  bool is_missed_by_leader_ = false;  // Such a leader gets none.
  uint64_t regions_without_leader_ = 0;
  RegionId first_without_leader_{};
  RegionAtRisk first_too_small_;  // It needs the store even if all its other voters are well.
  std::set<StoreId> silent_stores_;
  std::set<StoreId> behind_stores_;
  std::set<StoreId> replaced_stores_;
};

}  // namespace nokv::pd
