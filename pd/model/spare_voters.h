// Groups the regions by the number of voters that each can lose and keep its majority.
//
// A voter counts unless its store is absent, or its leader reports it as down, left behind or
// quarantined. A pending voter counts: it answers and catches up from the log, and a busy region
// has such voters all the time. A new leader reports voters as down until their first answer, so
// such a report counts only after kDownDoubtedMs.
//
// A report changes one region, in constant time. If a store comes or goes, Recount() visits its
// regions page by page.
//
// Thread-safety: none.
#pragma once

#include "pd/model/region_tree.h"
#include "pd/model/store.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace nokv::pd {

inline constexpr uint64_t kDownDoubtedMs = 3'000;

// How many more stores may fail, whichever they are, before a region loses its majority.
struct Tolerance {
  int spare_stores = 0;  // Negative if a region has lost its majority already.
  uint64_t weakest_regions = 0;
  RegionId weakest_region{};  // One of them.
};

// Returns the number of voters for which `counts` is true, minus a majority. A joint configuration
// needs both of its majorities, so the weaker half decides.
template <typename Predicate>
int SpareVotersOf(const Region& region, const Predicate& counts) {
  struct Half {
    int voters = 0;
    int counted = 0;

    void Add(bool is_counted) {
      ++voters;
      if (is_counted) ++counted;
    }

    int Spare() const { return counted - (voters / 2 + 1); }
  };

  Half incoming;
  Half outgoing;
  for (const Peer& peer : region.peers) {
    if (peer.role == PeerRole::kLearner) continue;
    const bool is_counted = counts(peer);
    if (peer.role != PeerRole::kDemotingVoter) incoming.Add(is_counted);
    if (peer.role != PeerRole::kIncomingVoter) outgoing.Add(is_counted);
  }
  return std::min(incoming.Spare(), outgoing.Spare());
}

class SpareVoters {
 public:
  // A region must stay at its address until it is removed. Call Update() after each of its reports.
  void Add(KnownRegion& known);
  void Update(KnownRegion& known);
  void Remove(const KnownRegion& known);

  // Sets the stores whose voters don't count.
  void SetAbsent(std::set<StoreId> stores);

  // Visits up to `limit` regions of the stores that have come or gone, and as many whose voters
  // have been down for long enough. Returns true if none are left, so that Weakest() is exact.
  bool Recount(RegionTree& regions, const std::map<StoreId, StoreLoad>& loads, size_t limit,
               uint64_t now_ms);

  // Returns nullopt if there is no region.
  std::optional<Tolerance> Weakest() const;

  // True if some report of a voter that is down doesn't count yet.
  bool has_doubts() const { return !doubts_.empty(); }

 private:
  void NoteDownVoters(KnownRegion& known);
  int Count(const KnownRegion& known) const;
  void Regroup(KnownRegion& known);
  void Enter(KnownRegion& known, int spare);
  void Leave(const KnownRegion& known);

  std::map<int, std::vector<KnownRegion*>> groups_;  // By spare voters. None is empty.
  std::set<StoreId> absent_;
  // The stores that have come or gone, each with the last of its regions that was visited since.
  std::map<StoreId, RegionId> uncounted_;
  std::set<std::pair<uint64_t, RegionId>> doubts_;  // By VoterCount::doubted_until_ms.
};

}  // namespace nokv::pd
