#include "pd/model/health.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {
namespace {

constexpr size_t kSuspectsMax = 10'000;

// If more time passes between two observations, PD itself was paused, and can't know which stores
// were silent.
constexpr uint64_t kPauseMsMax = 4'000;

// Other stores report the last messages of a dead store within this time.
constexpr uint64_t kWitnessedMsMax = 3'000;

bool IsCopyOfMove(const Cluster& cluster, RegionId region, const Peer& peer) {
  const ReplicaMove* const move = cluster.FindMove(region);
  return move != nullptr && move->to == peer.store && peer.role == PeerRole::kLearner;
}

}  // namespace

void HealthWatch::Observe(const Cluster& cluster, uint64_t now_ms) {
  const bool is_first = !started_ms_.has_value();
  const uint64_t passed_ms = now_ms - std::exchange(health_.at_ms, now_ms);
  if (is_first) started_ms_ = now_ms;
  if (!is_first && passed_ms > kPauseMsMax) {
    resumed_ms_ = now_ms;
    return;
  }
  health_.regions = cluster.regions().size();
  ObserveStores(cluster, now_ms);
  ExcuseMoves(cluster);
  ListReplicasBehind(cluster);
  SuspectLeaderless(cluster, now_ms);
  health_.regions_without_leader = uncounted_;
  health_.without_leader.clear();
  for (const auto& [region, suspect] : suspects_) {
    if (now_ms < suspect.counts_from_ms) continue;
    ++health_.regions_without_leader;
    if (health_.without_leader.size() == kTroublesShownMax) continue;
    health_.without_leader.push_back(
        {.id = region, .since_ms = suspect.since_ms, .last_store = suspect.last_store});
  }
}

void HealthWatch::ObserveStores(const Cluster& cluster, uint64_t now_ms) {
  health_.stores.clear();
  for (const auto& [id, store] : cluster.stores()) {
    if (store.record.intent == StoreIntent::kTombstone || IsJoining(store)) continue;
    const bool has_reported = HasReported(store);
    const uint64_t silent_ms = now_ms - store.last_report_ms;
    const uint64_t limit_ms = has_reported ? options_.silent_after_ms : options_.unheard_after_ms;
    // After a pause of PD, a store gets the full time again to report.
    const bool had_time = !resumed_ms_.has_value() || now_ms - *resumed_ms_ >= limit_ms;
    const bool is_silent = IsReplaced(store) || (silent_ms >= limit_ms && had_time);
    // The store may be about to report for the first time.
    const bool is_expected = IsOnlyHost(store) && store.record.intent == StoreIntent::kServing;
    if (is_expected && !is_silent) continue;
    const bool is_witnessed = store.witnessed_ms > store.last_report_ms + kWitnessedMsMax &&
                              now_ms < store.witnessed_ms + kWitnessedMsMax;
    const StoreLoad& load = cluster.LoadOf(id);
    health_.stores.push_back({.record = store.record,
                              .state = cluster.StateOf(store, now_ms),
                              .stats = store.stats,
                              .location = store.location,
                              .has_reported = has_reported,
                              .is_silent = is_silent,
                              .silent_ms = silent_ms,
                              .leaders = load.leaders.size(),
                              .peers = load.regions.size(),
                              .peers_catching_up = load.peers_catching_up,
                              .peers_left_behind = load.peers_left_behind,
                              .region_bytes = load.bytes,
                              .requests = load.requests,
                              .replaced_by = store.replaced_by,
                              .is_heard_by_stores = is_silent && is_witnessed});
  }
}

void HealthWatch::SuspectLeaderless(const Cluster& cluster, uint64_t now_ms) {
  const uint64_t unheard_until_ms = *started_ms_ + options_.unheard_after_ms;
  const uint64_t election_ms = now_ms + options_.leaderless_after_ms;
  uncounted_ = 0;
  NoteAll(cluster.regions_without_leader(),
          {.since_ms = now_ms, .counts_from_ms = std::max(election_ms, unheard_until_ms)});
  for (const StoreHealth& store : health_.stores) {
    const StoreId id = store.record.id;
    if (store.is_silent) {
      const uint64_t since_ms = now_ms - store.silent_ms;
      NoteAll(cluster.LoadOf(id).leaders,
              {.since_ms = since_ms, .counts_from_ms = now_ms, .last_store = id});
      continue;
    }
    for (const RegionId region : cluster.FindStore(id)->leaderless) {
      const KnownRegion* const known = cluster.regions().Find(region);
      const bool led_it = cluster.LoadOf(id).leaders.contains(region);
      // Another store is the known leader, or the first loop has already noted the region.
      if (known != nullptr && !led_it) continue;
      Note(region, {.since_ms = now_ms,
                    .counts_from_ms = election_ms,
                    .last_store = led_it ? id : StoreId{}});
    }
  }
  const bool has_started = now_ms >= unheard_until_ms;
  health_.regions_not_heard = has_started ? 0 : cluster.regions_without_leader().size();
  if (!has_started) uncounted_ = 0;
  suspects_ = std::exchange(new_suspects_, {});
}

// Adds a region that may have no leader. If the last observation also found it, it keeps its times.
void HealthWatch::Note(RegionId region, const Suspect& suspect) {
  if (new_suspects_.size() >= kSuspectsMax) {
    ++uncounted_;
    return;
  }
  // Regions usually come in order of ID, and many may have no leader. This code avoids searches and
  // allocations.
  if (auto before = suspects_.extract(region)) {
    new_suspects_.insert(new_suspects_.end(), std::move(before));
  } else {
    new_suspects_.emplace_hint(new_suspects_.end(), region, suspect);
  }
}

// Only counts the regions beyond kSuspectsMax, because all regions may be without a leader.
void HealthWatch::NoteAll(const std::set<RegionId>& regions, const Suspect& suspect) {
  size_t noted = 0;
  for (const RegionId region : regions) {
    if (new_suspects_.size() >= kSuspectsMax) break;
    Note(region, suspect);
    ++noted;
  }
  uncounted_ += regions.size() - noted;
}

// The new replica of a move is behind until it is copied. That is no problem of the cluster.
void HealthWatch::ExcuseMoves(const Cluster& cluster) {
  for (const auto& [region, move] : cluster.moves()) {
    const KnownRegion* const known = cluster.regions().Find(region);
    const Peer* const peer = known == nullptr ? nullptr : known->region.PeerOn(move.to);
    if (peer == nullptr || !IsCopyOfMove(cluster, region, *peer)) continue;
    const PeerLag lag = LagOf(*known, peer->id);
    const auto store = std::lower_bound(
        health_.stores.begin(), health_.stores.end(), peer->store,
        [](const StoreHealth& left, StoreId right) { return left.record.id < right; });
    if (lag == PeerLag::kNone || store == health_.stores.end() || store->record.id != peer->store) {
      continue;
    }
    --(lag == PeerLag::kLeftBehind ? store->peers_left_behind : store->peers_catching_up);
  }
}

void HealthWatch::ListReplicasBehind(const Cluster& cluster) {
  health_.behind.clear();
  for (const RegionId region : cluster.regions_with_peers_behind()) {
    const KnownRegion& known = *cluster.regions().Find(region);
    for (const Peer& peer : known.region.peers) {
      const PeerLag lag = LagOf(known, peer.id);
      if (lag == PeerLag::kNone || IsCopyOfMove(cluster, region, peer)) continue;
      if (health_.behind.size() == kTroublesShownMax) return;
      health_.behind.push_back({region, peer.store, lag == PeerLag::kLeftBehind});
    }
  }
}

}  // namespace nokv::pd
