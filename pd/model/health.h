// Finds the problems of the cluster from its heartbeats: what they are, where, and since when.
//
// A region counts as leaderless if no leader has reported it, if its leader's store is silent, or
// if that store reports it as leaderless. Only problems that last for some time are reported. So
// elections, and the first seconds after PD's start, cause no reports.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: none. Health is a value.
#pragma once

#include "pd/model/cluster.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace nokv::pd {

// Maximum number of regions and of replicas in the lists. The counts include all of them.
inline constexpr size_t kTroublesShownMax = 1'000;

struct HealthOptions {
  uint64_t silent_after_ms = 5'000;      // Stores report once a second.
  uint64_t leaderless_after_ms = 3'000;  // Elections take less time.
  uint64_t unheard_after_ms = 12'000;    // Since PD's start. Leaders report every 10 s.
};

struct StoreHealth {
  StoreRecord record = {};
  StoreState state = StoreState::kUp;
  StoreStats stats = {};  // As reported last.
  StoreLocation location = {};
  bool has_reported = false;  // True if it has reported since PD started.
  bool is_silent = false;
  uint64_t silent_ms = 0;  // Since its last report, or since PD started.
  uint64_t leaders = 0;
  uint64_t peers = 0;
  uint64_t peers_catching_up = 0;
  uint64_t peers_left_behind = 0;
  uint64_t region_bytes = 0;  // The sizes of the regions that have a peer on the store.
  uint64_t requests = 0;      // Of the regions that it leads, in a second.
  StoreId replaced_by{};
  bool is_heard_by_stores = false;  // Set only for a silent store.
};

struct RegionWithoutLeader {
  RegionId id{};
  uint64_t since_ms = 0;
  StoreId last_store{};  // Store of the last known leader, or 0.
};

struct ReplicaBehind {
  RegionId region{};
  StoreId store{};
  // True if it needs a copy because of truncated entries. False if it is still catching up.
  bool is_left_behind = false;
};

struct Health {
  uint64_t at_ms = 0;
  uint64_t regions = 0;
  uint64_t regions_without_leader = 0;
  uint64_t regions_not_heard = 0;                        // Not reported yet, in the first 12 s.
  std::vector<RegionWithoutLeader> without_leader = {};  // Ordered by ID.
  std::vector<StoreHealth> stores = {};                  // Ordered by ID, without removed stores.
  std::vector<ReplicaBehind> behind = {};                // Ordered by region ID.
};

class HealthWatch {
 public:
  explicit HealthWatch(const HealthOptions& options) : options_(options) {}

  // Call this about once a second.
  void Observe(const Cluster& cluster, uint64_t now_ms);

  const Health& latest() const { return health_; }

 private:
  struct Suspect {
    uint64_t since_ms = 0;
    uint64_t counts_from_ms = 0;  // The region is reported if it still has no leader at this time.
    StoreId last_store{};
  };

  void ObserveStores(const Cluster& cluster, uint64_t now_ms);
  void SuspectLeaderless(const Cluster& cluster, uint64_t now_ms);
  void Note(RegionId region, const Suspect& suspect);
  void NoteAll(const std::set<RegionId>& regions, const Suspect& suspect);
  void ExcuseMoves(const Cluster& cluster);
  void ListReplicasBehind(const Cluster& cluster);

  const HealthOptions options_;
  std::optional<uint64_t> started_ms_;
  std::optional<uint64_t> resumed_ms_;  // End of the last pause of PD.
  Health health_;
  std::map<RegionId, Suspect> suspects_;      // Regions that have no leader at present.
  std::map<RegionId, Suspect> new_suspects_;  // Result of the current observation.
  uint64_t uncounted_ = 0;                    // Number of leaderless regions beyond kSuspectsMax.
};

}  // namespace nokv::pd
