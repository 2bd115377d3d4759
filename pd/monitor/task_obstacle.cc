#include "pd/monitor/task_obstacle.h"

#include "engine/base/health_text.h"
#include "pd/model/health.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

namespace nokv::pd {
namespace {

std::optional<std::string> StoreObstacle(const Cluster& cluster, StoreId id, uint64_t now_ms) {
  const Store* const store = cluster.FindStore(id);
  if (store == nullptr || now_ms >= store->last_report_ms + HealthOptions().silent_after_ms) {
    return fmt::format("store {}, which is unreachable", id);
  }
  const HealthFaults& faults = store->stats.health.faults;
  if (faults.empty()) return std::nullopt;
  return fmt::format("store {}, which {}", id, HealthTextOf(faults.front().cause).sentence);
}

std::optional<std::string> RegionObstacle(const Cluster& cluster, const KnownRegion& known,
                                          const RegionTask& task, uint64_t now_ms) {
  const Peer* const leader = known.region.FindPeer(known.leader);
  if (leader == nullptr) return fmt::format("a leader of region {}", known.region.id);
  std::vector<StoreId> needed = {leader->store};
  if (task.to != StoreId{}) needed.push_back(task.to);
  for (const Peer& peer : known.region.peers) {
    if (peer.store != task.from) needed.push_back(peer.store);
  }
  for (const StoreId id : needed) {
    if (auto obstacle = StoreObstacle(cluster, id, now_ms)) return obstacle;
    const Peer* const peer = known.region.PeerOn(id);
    if (peer == nullptr) continue;
    if (std::count(known.down_peers.begin(), known.down_peers.end(), peer->id) > 0) {
      return fmt::format("store {}, which does not answer the leader on store {}", id,
                         leader->store);
    }
    if (LagOf(known, peer->id) != PeerLag::kNone) {
      return fmt::format("store {} to catch up in region {}", id, known.region.id);
    }
  }
  return std::nullopt;
}

}  // namespace

std::string ObstacleOf(const Cluster& cluster, const RegionTask& task, uint64_t now_ms) {
  const KnownRegion& known = *cluster.regions().Find(task.region);
  if (auto obstacle = RegionObstacle(cluster, known, task, now_ms)) return *obstacle;
  const KnownRegion* const right = cluster.regions().FindByKey(known.region.end_key);
  if (task.kind == TaskKind::kMerge && right != nullptr) {
    if (auto obstacle = RegionObstacle(cluster, *right, task, now_ms)) return *obstacle;
  }
  return fmt::format("the leader on store {} to take the next step",
                     known.region.FindPeer(known.leader)->store);
}

}  // namespace nokv::pd
