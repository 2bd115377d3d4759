#include "pd/schedule/replica_balance.h"

#include "pd/schedule/load.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace nokv::pd {
namespace {

// Parts of the mean weight.
constexpr double kUnevenFrom = 0.10;
constexpr double kUnevenUntil = 0.04;
constexpr double kGapMin = 0.02;  // Between the two stores of a move.

// A little less than 2, because regions of about the same size should count as equal.
constexpr double kGapPerWeightMin = 1.8;

constexpr size_t kRegionsPerSourceMax = 64;
constexpr size_t kTargetsMax = 8;

// The leader of a moved replica needs time to move too. Only then the rates show the effect.
constexpr uint64_t kReliefIntervalMs = 30'000;

bool RunsAcrossMean(const Cluster& cluster, const StoreWeights& weights) {
  return std::any_of(cluster.moves().begin(), cluster.moves().end(), [&](const auto& entry) {
    const WeighedStore* const from = weights.Find(entry.second.from);
    const WeighedStore* const to = weights.Find(entry.second.to);
    return from != nullptr && to != nullptr && from->weight >= weights.mean() &&
           to->weight < weights.mean();
  });
}

bool IsHeavier(const WeighedStore& a, const WeighedStore& b) {
  return std::pair(a.IsCrowded(), a.weight) > std::pair(b.IsCrowded(), b.weight);
}

// Returns the follower that should give its replica to a store with few requests. Null if the
// leader is not overloaded, or if one of the followers can relieve it.
const Peer* FollowerToMove(const Agenda& agenda, const KnownRegion& known) {
  const Cluster& cluster = agenda.cluster();
  const uint64_t leading = cluster.LoadOf(known.region.FindPeer(known.leader)->store).requests;
  if (leading <= OverloadAbove(agenda.mean_requests())) return nullptr;
  const Peer* busiest = nullptr;
  for (const Peer& peer : known.region.peers) {
    if (peer.id == known.leader) continue;
    const uint64_t requests = cluster.LoadOf(peer.store).requests;
    if (IsRelief(known, {.from = leading, .to = requests, .mean = agenda.mean_requests()})) {
      return nullptr;
    }
    if (busiest == nullptr || requests > cluster.LoadOf(busiest->store).requests) busiest = &peer;
  }
  return busiest;
}

}  // namespace

void ReplicaBalance::Observe(const StoreWeights& weights) {
  const std::set<StoreId> before = std::exchange(uneven_, {});
  for (const auto& [id, store] : weights.stores()) {
    const double limit = (before.contains(id) ? kUnevenUntil : kUnevenFrom) * weights.mean();
    const double excess = store.weight - weights.mean();
    // A store without room is light for a reason.
    const bool differs = store.HasRoomFor(0) ? std::abs(excess) > limit : excess > limit;
    if (differs || store.IsCrowded()) uneven_.insert(id);
  }
}

void ReplicaBalance::Plan(Agenda& agenda, StoreWeights& weights,
                          const std::set<RegionId>& reserved) {
  Search search{.agenda = agenda,
                .weights = weights,
                .reserved = reserved,
                .budget = agenda.options().examined_max};
  RelieveBusyStore(search);
  if (uneven_.empty() || !EvenOut(search, Reach::kAcrossMean)) return;
  if (!RunsAcrossMean(agenda.cluster(), weights)) EvenOut(search, Reach::kAny);
}

// Takes each replica from the store that is the heaviest at that moment. Returns false if the
// budget has ended before all stores had their turn.
bool ReplicaBalance::EvenOut(Search& search, Reach reach) {
  std::set<StoreId>& exhausted = exhausted_[reach];
  while (search.budget > 0) {
    const WeighedStore* source = nullptr;
    for (const auto& [id, store] : search.weights.stores()) {
      if (source != nullptr && !IsHeavier(store, *source)) continue;
      if (!exhausted.contains(id)) source = &store;
    }
    const bool is_at_mean = source != nullptr && reach == Reach::kAcrossMean &&
                            !source->IsCrowded() && source->weight < search.weights.mean();
    if (source == nullptr || is_at_mean) {
      exhausted.clear();
      return true;
    }
    --search.budget;
    if (!MoveOne(search, *source, reach)) exhausted.insert(source->id());
  }
  return false;
}

// Returns the lightest stores that may take a replica from `source`, the lightest first. Includes
// the lightest ones of its own zone, because its regions may have replicas in all other zones.
std::vector<const WeighedStore*> ReplicaBalance::TargetsFor(const Search& search,
                                                            const WeighedStore& source,
                                                            Reach reach) const {
  const double mean = search.weights.mean();
  const bool is_source_uneven = uneven_.contains(source.id());
  std::vector<const WeighedStore*> lighter;
  for (const auto& [id, store] : search.weights.stores()) {
    if (!source.IsCrowded()) {
      if (source.weight - store.weight < kGapMin * mean) continue;
      if (reach == Reach::kAcrossMean && store.weight >= mean) continue;
      if (!is_source_uneven && !uneven_.contains(id)) continue;
    }
    if (store.HasRoomFor(0) && search.agenda.TakesCopies(*store.store)) lighter.push_back(&store);
  }
  std::stable_sort(
      lighter.begin(), lighter.end(),
      [](const WeighedStore* a, const WeighedStore* b) { return a->weight < b->weight; });
  std::vector<const WeighedStore*> targets;
  for (const WeighedStore* const store : lighter) {
    if (targets.size() == 2 * kTargetsMax) break;
    const bool is_near = store->store->location.zone == source.store->location.zone;
    if (is_near || targets.size() < kTargetsMax) targets.push_back(store);
  }
  return targets;
}

bool ReplicaBalance::MoveOne(Search& search, const WeighedStore& source, Reach reach) {
  const std::vector<const WeighedStore*> targets = TargetsFor(search, source, reach);
  if (targets.empty()) return false;
  const Cluster& cluster = search.agenda.cluster();
  const std::set<RegionId>& regions = cluster.LoadOf(source.id()).regions;
  RegionId& last = last_examined_[source.id()];
  // A replica on a full disk may be unable to catch up, and is of little use even if it is empty.
  const bool is_full = source.store->stats.is_disk_full;
  const StoreId may_lag = is_full ? source.id() : StoreId{};
  for (size_t i = std::min(regions.size(), kRegionsPerSourceMax); i > 0; --i) {
    if (search.budget > 0) --search.budget;
    const auto next = regions.upper_bound(last);
    last = next == regions.end() ? *regions.begin() : *next;
    const KnownRegion& known = *cluster.regions().Find(last);
    if (search.reserved.contains(last) || !search.weights.IsMovable(known, may_lag)) continue;
    const Peer& peer = *known.region.PeerOn(source.id());
    // The balance of leaders has chosen the leader of a busy region.
    if (peer.id == known.leader && IsBusy(known, search.agenda.mean_requests())) continue;
    const bool frees_space = is_full || (source.IsCrowded() && known.stats.size_bytes > 0);
    const double gap_min = kGapPerWeightMin * search.weights.WeightOf(known);
    for (const WeighedStore* const target : targets) {
      if (!frees_space && source.weight - target->weight < gap_min) break;
      if (!search.weights.CanMove(known, peer, *target)) continue;
      if (search.weights.BeginMove(known, peer, target->id())) return true;
    }
  }
  return false;
}

// If all stores of a busy region get many requests, moves a follower to a store that gets few. The
// balance of leaders then lets it lead. The region stays there, and others move back instead.
void ReplicaBalance::RelieveBusyStore(Search& search) {
  Agenda& agenda = search.agenda;
  const Cluster& cluster = agenda.cluster();
  if (agenda.now_ms() < next_relief_ms_) return;
  for (const KnownRegion* const known : BusiestRegions(cluster, kBusyRegionsMax)) {
    if (!IsBusy(*known, agenda.mean_requests())) return;
    if (agenda.now_ms() < known->rates_since_ms + kRatesSettleMs) continue;
    if (search.reserved.contains(known->region.id) || !search.weights.IsMovable(*known)) continue;
    const Peer* const follower = FollowerToMove(agenda, *known);
    if (follower == nullptr) continue;
    StoreRequests best{
        .from = cluster.LoadOf(known->region.FindPeer(known->leader)->store).requests,
        .mean = agenda.mean_requests()};
    const WeighedStore* target = nullptr;
    for (const auto& [id, store] : search.weights.stores()) {
      const uint64_t requests = cluster.LoadOf(id).requests;
      if (target != nullptr && requests >= best.to) continue;
      if (!search.weights.CanMove(*known, *follower, store)) continue;
      target = &store;
      best.to = requests;
    }
    if (target == nullptr || !IsRelief(*known, best)) continue;
    if (!search.weights.BeginMove(*known, *follower, target->id())) continue;
    agenda.HoldPlaces(known->region.id);
    next_relief_ms_ = agenda.now_ms() + kReliefIntervalMs;
    return;
  }
}

}  // namespace nokv::pd
