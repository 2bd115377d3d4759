// Decides which replicas move, so that the stores weigh the same (store_weights.h), keep free
// space, and can share the requests.
//
// Three rules let the balance come to rest, and keep it from copying more than it must:
//
// - A store is *uneven* from when its weight differs from the mean by 10 % until it differs by less
//   than 4 %. Each move begins or ends at an uneven store.
// - The two stores differ by almost twice the weight of the replica. So it never moves back.
// - Replicas first move from stores above the mean to stores below it. Other moves wait until there
//   are no such moves. They are needed if zones keep some stores from reaching the mean.
//
// Thread-safety: none.
#pragma once

#include "pd/schedule/agenda.h"
#include "pd/schedule/store_weights.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

namespace nokv::pd {

class ReplicaBalance {
 public:
  // Finds the uneven stores. Call it in each tick, also if no moves may begin.
  void Observe(const StoreWeights& weights);

  // Begins moves. The regions in `reserved` stay where they are.
  void Plan(Agenda& agenda, StoreWeights& weights, const std::set<RegionId>& reserved);

  // Stores that are uneven, or have too little free space.
  const std::set<StoreId>& uneven() const { return uneven_; }

 private:
  enum class Reach : uint8_t { kAcrossMean, kAny };

  // The state of one call of Plan().
  struct Search {
    Agenda& agenda;
    StoreWeights& weights;
    const std::set<RegionId>& reserved;
    size_t budget = 0;  // How many more stores and regions may be examined.
  };

  bool EvenOut(Search& search, Reach reach);
  std::vector<const WeighedStore*> TargetsFor(const Search& search, const WeighedStore& source,
                                              Reach reach) const;
  bool MoveOne(Search& search, const WeighedStore& source, Reach reach);
  void RelieveBusyStore(Search& search);

  std::set<StoreId> uneven_;
  std::map<StoreId, RegionId> last_examined_;
  // Stores without a replica to move. They are skipped until all stores had their turn.
  std::map<Reach, std::set<StoreId>> exhausted_;
  uint64_t next_relief_ms_ = 0;
};

}  // namespace nokv::pd
