#include "pd/schedule/store_weights.h"

#include "pd/schedule/region_state.h"

#include <algorithm>

namespace nokv::pd {
namespace {

constexpr double kEmptyWeightPart = 1.0 / 64;

// The distance between these two keeps a store from giving away what it has just taken.
constexpr double kFreePartToTake = 0.2;
constexpr double kFreePartToKeep = 0.1;

double AsDouble(uint64_t number) { return static_cast<double>(number); }

}  // namespace

// A store that reports no capacity has unlimited space (see SpaceOn()).
bool WeighedStore::HasRoomFor(uint64_t bytes) const {
  return free_bytes - incoming_bytes - AsDouble(bytes) >=
         kFreePartToTake * AsDouble(store->stats.capacity_bytes);
}

bool WeighedStore::IsCrowded() const {
  return store->stats.is_disk_full ||
         free_bytes < kFreePartToKeep * AsDouble(store->stats.capacity_bytes);
}

StoreWeights::StoreWeights(Agenda& agenda)
    : agenda_(agenda), empty_weight_(AsDouble(agenda.options().region_bytes) * kEmptyWeightPart) {
  const Cluster& cluster = agenda.cluster();
  double all_bytes = 0;
  double all_weight = 0;
  for (const auto& [id, store] : cluster.stores()) {
    if (store.record.intent != StoreIntent::kServing) continue;
    if (!IsAlive(store, cluster.liveness(), agenda.now_ms())) continue;
    const StoreLoad& load = cluster.LoadOf(id);
    const double weight = AsDouble(load.bytes) + AsDouble(load.regions.size()) * empty_weight_;
    stores_[id] = {.store = &store, .weight = weight, .free_bytes = AsDouble(SpaceOn(store))};
    all_bytes += AsDouble(load.bytes);
    all_weight += weight;
  }
  if (all_weight > 0) bytes_per_weight_ = all_bytes / all_weight;
  for (const auto& [id, move] : cluster.moves()) {
    if (const KnownRegion* const known = cluster.regions().Find(id); known != nullptr) {
      Count(*known, move);
    }
  }
  double with_room = 0;
  for (const auto& [id, store] : stores_) {
    if (!store.HasRoomFor(0)) continue;
    mean_ += store.weight;
    with_room += 1;
  }
  if (with_room > 0) mean_ /= with_room;
}

// Counts the part of a move that the reports don't show yet.
void StoreWeights::Count(const KnownRegion& known, const ReplicaMove& move) {
  const auto from = stores_.find(move.from);
  if (from != stores_.end() && known.region.PeerOn(move.from) != nullptr) {
    from->second.weight -= WeightOf(known);
    from->second.free_bytes += AsDouble(known.stats.size_bytes);
  }
  const auto to = stores_.find(move.to);
  if (to == stores_.end()) return;
  const Peer* const copy = known.region.PeerOn(move.to);
  if (copy == nullptr) to->second.weight += WeightOf(known);
  if (copy == nullptr || !IsCaughtUp(known, copy->id)) {
    to->second.incoming_bytes += AsDouble(known.stats.size_bytes);
  }
}

const WeighedStore* StoreWeights::Find(StoreId id) const {
  const auto found = stores_.find(id);
  return found == stores_.end() ? nullptr : &found->second;
}

double StoreWeights::WeightOf(const KnownRegion& known) const {
  return AsDouble(known.stats.size_bytes) + empty_weight_;
}

uint64_t StoreWeights::BytesToEven() const {
  double lacking = 0;
  for (const auto& [id, store] : stores_) {
    if (store.HasRoomFor(0)) lacking += std::max(0.0, mean_ - store.weight);
  }
  return static_cast<uint64_t>(std::min(lacking * bytes_per_weight_, AsDouble(UINT64_MAX / 4)));
}

// A region that is too large is split first.
bool StoreWeights::IsMovable(const KnownRegion& known, StoreId may_lag) const {
  const bool is_too_large =
      known.stats.size_bytes > agenda_.options().region_bytes && !known.stats.has_one_key;
  return known.has_stats && !is_too_large && agenda_.IsSettled(known, may_lag) &&
         !agenda_.operators().IsHeld(known.region.id, Held::kPlaces, agenda_.now_ms());
}

bool StoreWeights::CanMove(const KnownRegion& known, const Peer& from,
                           const WeighedStore& to) const {
  if (!to.HasRoomFor(known.stats.size_bytes) || !agenda_.CanCopy(known, *to.store)) return false;
  if (from.id == known.leader &&
      agenda_.operators().IsHeld(known.region.id, Held::kLeader, agenda_.now_ms())) {
    return false;
  }
  const Cluster& cluster = agenda_.cluster();
  const Locations others = LocationsWithout(cluster, known.region, from.id);
  return SpreadOf(to.store->location, others) >=
         SpreadOf(cluster.FindStore(from.store)->location, others);
}

bool StoreWeights::BeginMove(const KnownRegion& known, const Peer& from, StoreId to) {
  if (!agenda_.BeginMove(known, from, to)) return false;
  Count(known, {.from = from.store, .to = to});
  return true;
}

}  // namespace nokv::pd
