// Reduces a store's report to what the process needs for its metrics, /readyz and its background
// work. Its size does not grow with the number of replicas.
//
// Thread-safety: values and pure functions.
#pragma once

#include "lib/hot/hot_keys.h"
#include "raftstore/store/peer/readiness.h"
#include "raftstore/store/peer/report.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace nokv::serve {

inline constexpr size_t kPeersShownMax = 256;
inline constexpr size_t kOldLockRegionsMax = 4'096;

// A region that this store leads, and that may have locks of transactions below its GC safe point.
struct OldLockRegion {
  RegionId id = 0;
  std::string start_key = {};
  std::string end_key = {};
  uint64_t gc_limit_ts = 0;
};

struct Overview {
  // As in store::Report.
  bool is_admitted = false;
  uint32_t cluster_version = 0;
  std::vector<std::string> why_not_ready = {};
  store::Statistics statistics = {};
  store::DiskReport disk = {};
  store::HealthReport health = {};
  uint64_t pd_silent_ms = 0;
  hot::Hottest hot_keys = {};
  store::CatchUpReport catch_up = {};

  std::vector<store::UnreadyReason> unready = {};

  // These count all peers.
  uint64_t regions = 0;
  uint64_t regions_led = 0;
  uint64_t regions_asleep = 0;
  uint64_t regions_without_leader = 0;
  uint64_t regions_quarantined = 0;
  uint64_t lag_max = 0;
  std::map<StoreId, uint64_t> left_behind = {};  // The number of regions that each store must copy.
  std::set<StoreId> stores = {};                 // All stores that have a peer of these regions.

  // At most kPeersShownMax, ordered by region. Peers without a leader and those that may need a
  // copy are chosen first, and then those with the largest lags.
  std::vector<store::PeerStatus> peers = {};

  std::vector<OldLockRegion> old_locks = {};  // At most kOldLockRegionsMax.
};

Overview OverviewOf(const store::Report& report);

}  // namespace nokv::serve
