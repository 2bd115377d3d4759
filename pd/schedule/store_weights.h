// How much each store will hold when the running moves are done, and which stores may take more.
//
// The *weight* of a replica is its size plus a 64th of the region size. So empty regions are
// spread, too: each costs memory, and may grow. The weight of a store is that of its replicas.
//
// Stores should have the same weight as long as they have room. A store with less than a fifth of
// its disk free takes no replicas, and one with less than a tenth gives replicas away.
//
// Thread-safety: none. An object is valid for one tick.
#pragma once

#include "pd/schedule/agenda.h"

#include <cstdint>
#include <map>

namespace nokv::pd {

// A store that serves and is alive.
struct WeighedStore {
  const Store* store = nullptr;
  double weight = 0;
  double free_bytes = 0;  // Includes the replicas that leave.
  // The copies that it receives. `free_bytes` lacks a part of them already, so they never make the
  // store crowded.
  double incoming_bytes = 0;

  StoreId id() const { return store->record.id; }

  bool HasRoomFor(uint64_t bytes) const;
  bool IsCrowded() const;
};

class StoreWeights {
 public:
  // `agenda` must outlive the object.
  explicit StoreWeights(Agenda& agenda);

  const std::map<StoreId, WeighedStore>& stores() const { return stores_; }

  // Returns null unless the store serves and is alive.
  const WeighedStore* Find(StoreId id) const;

  // The mean weight of the stores that have room. 0 if there is none.
  double mean() const { return mean_; }

  double WeightOf(const KnownRegion& known) const;

  // Estimates the bytes that must move until the stores that have room weigh the same.
  uint64_t BytesToEven() const;

  // True if the balance may move the replicas of this region.
  bool IsMovable(const KnownRegion& known, StoreId may_lag = {}) const;

  // True if the peer can begin to move to the store now, and if the region is then spread at least
  // as well. The region must be movable.
  bool CanMove(const KnownRegion& known, const Peer& from, const WeighedStore& to) const;

  // Like Agenda::BeginMove(), and updates the weights.
  bool BeginMove(const KnownRegion& known, const Peer& from, StoreId to);

 private:
  void Count(const KnownRegion& known, const ReplicaMove& move);

  Agenda& agenda_;
  const double empty_weight_;
  std::map<StoreId, WeighedStore> stores_;
  double mean_ = 0;
  double bytes_per_weight_ = 0;
};

}  // namespace nokv::pd
