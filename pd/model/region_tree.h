// An index of all known regions, ordered by key.
//
// Regions in the tree never overlap. Some keys may be in no region: if a region was replaced, its
// successor may not have reported yet.
//
// Thread-safety: none.
#pragma once

#include "lib/region/region.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace nokv::pd {

inline constexpr PeerId kNoPeer{0};

// Statistics that a leader reports with its region. Not persisted.
struct RegionStats {
  uint64_t size_bytes = 0;  // Approximate.
  uint64_t key_count = 0;
  uint64_t written_bytes = 0;  // Since the previous report.
  uint64_t read_bytes = 0;     // Since the previous report.
  uint64_t reads_per_second = 0;
  uint64_t writes_per_second = 0;
  bool has_one_key = false;      // No split can divide the data.
  bool has_one_hot_key = false;  // No split can divide the requests.

  // Keys that are read or written in a second.
  uint64_t requests() const { return reads_per_second + writes_per_second; }
};

// If a region has ever had this many voters, PD restores at least as many.
inline constexpr size_t kReplicasUsual = 3;

// Returns the number of voters, without those that are leaving.
size_t CountVoters(const Region& region);

// The notes of `SpareVoters` about a region. Nobody else changes them.
struct VoterCount {
  uint64_t doubted_until_ms = 0;  // Not 0 while voters count although the leader reports them down.
  uint32_t position = 0;          // Among the regions with the same `spare`.
  int8_t spare = 0;
  bool has_down_voter = false;
};

struct KnownRegion {
  Region region = {};
  size_t replicas_wanted = 0;  // If the region has fewer voters, PD adds some.
  // Not 0 while an administrator removes a voter for good: once the region has this many voters, PD
  // wants no more.
  size_t replicas_after_removal = 0;
  PeerId leader = kNoPeer;  // kNoPeer: not reported since PD started.
  uint64_t term = 0;        // Raft term of `leader`.
  RegionStats stats = {};
  std::vector<PeerId> pending_peers = {};      // They lack too many entries to lead.
  std::vector<PeerId> down_peers = {};         // The leader gets no messages from them.
  std::vector<PeerId> left_behind_peers = {};  // They need a copy of the region.
  std::vector<PeerId> quarantined_peers = {};  // Those left behind whose data differs.
  // No transaction that started below this timestamp has a lock in the region, or will ever have
  // one.
  uint64_t gc_limit_ts = 0;
  bool has_stats = false;  // False while `stats` are unknown, or estimated after a split or merge.
  bool is_merging = false;
  // It has no locks and sends no reports. The last one holds while its store reports.
  bool is_asleep = false;
  uint64_t sequence = 0;  // Of the last report in `term`.
  // When PD learned of the region or of its last split, by the monotonic clock. 0 if it was loaded.
  uint64_t split_ms = 0;
  uint64_t rates_since_ms = 0;  // When the leader or the range changed. See kRatesSettleMs.
  uint64_t reported_ms = 0;     // When the last report arrived.
  VoterCount voter_count = {};

  // The number that PD saves, and gets back with Cluster::Load().
  size_t ReplicasToSave() const {
    return replicas_after_removal != 0 ? replicas_after_removal : replicas_wanted;
  }
};

class RegionTree {
 public:
  // Returns null if there is no such region. The result is valid until the region is erased.
  const KnownRegion* Find(RegionId id) const;
  KnownRegion* Find(RegionId id);

  // Returns the region that contains `key`, or null if none is known.
  const KnownRegion* FindByKey(std::string_view key) const;

  // Returns the last region that starts before `key`, or null if there is none.
  const KnownRegion* FindBefore(std::string_view key) const;

  // Returns the regions with keys in [start, end), in order, at most `limit`. An empty `end` means
  // no upper bound.
  std::vector<const KnownRegion*> Scan(std::string_view start, std::string_view end,
                                       size_t limit) const;

  // Returns the regions that share keys with `region`, except the one with the same ID.
  std::vector<const KnownRegion*> Overlaps(const Region& region) const;

  // Returns nullopt if each key is in a region. Otherwise returns the region before the first keys
  // that are in none, or 0 if no region is before them.
  std::optional<RegionId> FindHole() const;

  // Adds a region. No region in the tree may overlap it or have its ID.
  const KnownRegion& Insert(KnownRegion region);

  void Erase(RegionId id);

  size_t size() const { return by_id_.size(); }

 private:
  // Ordered by start key. The keys point into the regions.
  using ByKey = std::map<std::string_view, std::unique_ptr<KnownRegion>>;

  // Returns the first region that ends after `key`.
  ByKey::const_iterator FirstEndingBehind(std::string_view key) const;

  void NoteHoleAfter(ByKey::const_iterator region);

  ByKey by_key_;
  std::unordered_map<RegionId, ByKey::iterator> by_id_;
  std::set<std::string_view> before_holes_;  // The starts of the regions that a hole follows.
};

}  // namespace nokv::pd
