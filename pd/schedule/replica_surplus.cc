#include "pd/schedule/replica_surplus.h"

#include "pd/schedule/region_command.h"
#include "pd/schedule/region_state.h"
#include "pd/schedule/replica_placement.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace nokv::pd {
namespace {

constexpr size_t kSurplusExaminedMax = 256;

// Prefers a follower that is of no use, then one that shares its zone, then the fullest store.
StoreId LeastNeededHost(const Cluster& cluster, const KnownRegion& known, uint64_t now_ms) {
  const auto worth = [&](const Peer& peer) {
    const Store* const store = cluster.FindStore(peer.store);
    const Locations others = LocationsWithout(cluster, known.region, peer.id);
    return std::tuple(peer.id == known.leader, CanLead(cluster, known, peer, now_ms),
                      !cluster.leaving_stores().contains(peer.store),
                      store == nullptr ? Spread() : SpreadOf(store->location, others),
                      SIZE_MAX - cluster.LoadOf(peer.store).regions.size());
  };
  const std::vector<Peer>& peers = known.region.peers;
  const auto is_worse = [&worth](const Peer& a, const Peer& b) { return worth(a) < worth(b); };
  return std::min_element(peers.begin(), peers.end(), is_worse)->store;
}

}  // namespace

std::vector<Operator> PlanSurplusRemovals(const Cluster& cluster, const OperatorBook& operators,
                                          RegionId& cursor, uint64_t now_ms) {
  const std::set<RegionId>& regions = cluster.regions_with_many_voters();
  std::vector<Operator> steps;
  auto next = regions.upper_bound(cursor);
  for (size_t i = 0; i < std::min(regions.size(), kSurplusExaminedMax); ++i, ++next) {
    if (next == regions.end()) next = regions.begin();
    cursor = *next;
    if (cluster.regions_with_changes().contains(cursor) || cluster.FindMove(cursor) != nullptr ||
        operators.IsHeld(cursor, Held::kPlaces, now_ms)) {
      continue;
    }
    const StoreId store = LeastNeededHost(cluster, *cluster.regions().Find(cursor), now_ms);
    absl::StatusOr<Operator> step =
        PlanCommand(cluster, operators, {RegionCommand::Kind::kRemovePeer, cursor, store}, now_ms);
    if (step.ok()) steps.push_back(*std::move(step));
  }
  return steps;
}

}  // namespace nokv::pd
