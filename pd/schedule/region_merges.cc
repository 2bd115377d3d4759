#include "pd/schedule/region_merges.h"

#include <algorithm>

namespace nokv::pd {
namespace {

constexpr size_t kPairsMax = 256;
constexpr uint64_t kPairMsMax = 10 * 60'000;

// After a long search without a result, the next one waits for up to this time.
constexpr uint64_t kSearchRestMsMax = 5 * 60'000;

// A merge pauses the right region. So one that was cancelled is not repeated at once.
constexpr uint64_t kMergeRetryMs = 10'000;

bool AreOnSameStores(const Region& a, const Region& b) {
  return std::all_of(a.peers.begin(), a.peers.end(),
                     [&b](const Peer& peer) { return b.PeerOn(peer.store) != nullptr; });
}

// True if all stores of `staying` that lack a replica of `moving` have room for one.
bool HaveRoomToMerge(const StoreWeights& weights, const KnownRegion& moving,
                     const Region& staying) {
  return std::all_of(staying.peers.begin(), staying.peers.end(), [&](const Peer& wanted) {
    if (moving.region.PeerOn(wanted.store) != nullptr) return true;
    const WeighedStore* const to = weights.Find(wanted.store);
    return to != nullptr && to->HasRoomFor(moving.stats.size_bytes);
  });
}

// Begins to move a replica of `moving` to a store of `staying`. Takes the replica whose loss leaves
// the region spread best, because the move may be the last one.
void BringCloser(Agenda& agenda, StoreWeights& weights, const KnownRegion& moving,
                 const Region& staying) {
  const Cluster& cluster = agenda.cluster();
  for (const Peer& wanted : staying.peers) {
    const Store& to = *cluster.FindStore(wanted.store);
    if (!agenda.CanCopy(moving, to)) continue;
    const Peer* from = nullptr;
    Spread best;
    for (const Peer& peer : moving.region.peers) {
      if (staying.PeerOn(peer.store) != nullptr) continue;
      const Spread spread =
          SpreadOf(to.location, LocationsWithout(cluster, moving.region, peer.id));
      if (from != nullptr && spread <= best) continue;
      from = &peer;
      best = spread;
    }
    if (from != nullptr && weights.BeginMove(moving, *from, wanted.store)) return;
  }
}

}  // namespace

void RegionMerges::Plan(Agenda& agenda, bool may_copy) {
  const std::optional<uint64_t>& after_ms = agenda.options().merge_after_ms;
  if (!after_ms.has_value() || agenda.now_ms() - started_ms_ < *after_ms ||
      agenda.settings().is_paused) {
    pairs_.clear();
    reserved_.clear();
    return;
  }
  FindPairs(agenda);
  if (pairs_.empty()) return;
  StoreWeights weights(agenda);
  for (auto it = pairs_.begin(); it != pairs_.end();) {
    if (Continue(agenda, weights, it->first, it->second, may_copy)) {
      ++it;
      continue;
    }
    reserved_.erase(it->first);
    reserved_.erase(it->second.right);
    it = pairs_.erase(it);
  }
}

bool RegionMerges::IsWanted(const Agenda& agenda, const KnownRegion& left,
                            const KnownRegion& right) const {
  const std::string& boundary = right.region.start_key;
  if (boundary.empty() || left.region.end_key != boundary) return false;
  if (agenda.cluster().boundaries().IsKept(boundary)) return false;
  const GrowthOptions& options = agenda.options();
  for (const KnownRegion* const known : {&left, &right}) {
    if (!known->has_stats || agenda.now_ms() < known->split_ms + *options.merge_after_ms)
      return false;
    if (agenda.operators().IsHeld(known->region.id, Held::kPlaces, agenda.now_ms())) return false;
  }
  return std::min(left.stats.size_bytes, right.stats.size_bytes) <= options.region_bytes / 4 &&
         left.stats.size_bytes + right.stats.size_bytes <= options.region_bytes / 3 * 2 &&
         left.stats.requests() + right.stats.requests() <= agenda.SplitRequests() / 2 &&
         CountVoters(left.region) == CountVoters(right.region);
}

// Begins with the smallest region. If there are too many, the next call continues, so regions that
// can't be merged don't keep the others waiting.
void RegionMerges::FindPairs(const Agenda& agenda) {
  if (agenda.now_ms() < rests_until_ms_) return;
  const bool is_long = last_examined_.second != RegionId{};
  if (!is_long) has_found_ = !pairs_.empty();
  const RegionTree& regions = agenda.cluster().regions();
  const RegionRanking& ranking = agenda.cluster().index().by_size();
  auto next = ranking.upper_bound(last_examined_);
  for (size_t i = 0; i < agenda.options().examined_max && pairs_.size() < kPairsMax; ++i, ++next) {
    if (next == ranking.end() || next->first > agenda.options().region_bytes / 4) {
      last_examined_ = RankedRegion();
      const uint64_t rest_ms = std::min(*agenda.options().merge_after_ms, kSearchRestMsMax);
      if (is_long && !has_found_) rests_until_ms_ = agenda.now_ms() + rest_ms;
      return;
    }
    last_examined_ = *next;
    const KnownRegion* const known = regions.Find(next->second);
    TryPair(agenda, known, regions.FindByKey(known->region.end_key));
    TryPair(agenda, regions.FindBefore(known->region.start_key), known);
  }
}

void RegionMerges::TryPair(const Agenda& agenda, const KnownRegion* left,
                           const KnownRegion* right) {
  if (left == nullptr || right == nullptr) return;
  if (reserved_.contains(left->region.id) || reserved_.contains(right->region.id)) return;
  if (!IsWanted(agenda, *left, *right) || !agenda.IsSettled(*left) || !agenda.IsSettled(*right)) {
    return;
  }
  pairs_[left->region.id] = {.right = right->region.id,
                             .moves_right = right->stats.size_bytes <= left->stats.size_bytes,
                             .until_ms = agenda.now_ms() + kPairMsMax};
  has_found_ = true;
  reserved_.insert(left->region.id);
  reserved_.insert(right->region.id);
}

// Returns false if the regions have merged, or if they should not merge any more.
bool RegionMerges::Continue(Agenda& agenda, StoreWeights& weights, RegionId left_id, Pair& pair,
                            bool may_copy) const {
  const Cluster& cluster = agenda.cluster();
  const KnownRegion* const left = cluster.regions().Find(left_id);
  const KnownRegion* const right = cluster.regions().Find(pair.right);
  if (left == nullptr || right == nullptr || !IsWanted(agenda, *left, *right)) return false;
  if (agenda.now_ms() >= pair.until_ms) return false;
  if (agenda.operators().Find(left_id) != nullptr || left->is_merging || right->is_merging) {
    if (pair.next_order_ms != 0) pair.next_order_ms = agenda.now_ms() + kMergeRetryMs;
    return true;
  }
  for (const KnownRegion* const known : {left, right}) {
    if (cluster.FindMove(known->region.id) != nullptr || !agenda.IsFree(*known)) return true;
  }
  if (!agenda.IsSettled(*left) || !agenda.IsSettled(*right)) return false;
  if (!AreOnSameStores(left->region, right->region)) {
    const KnownRegion& moving = pair.moves_right ? *right : *left;
    const Region& staying = pair.moves_right ? left->region : right->region;
    if (!HaveRoomToMerge(weights, moving, staying)) return false;
    if (may_copy) BringCloser(agenda, weights, moving, staying);
  } else if (agenda.now_ms() >= pair.next_order_ms &&
             agenda.Order(*left, MergeRegions{.right = right->region})) {
    pair.next_order_ms = agenda.now_ms() + kMergeRetryMs;
  }
  return true;
}

}  // namespace nokv::pd
