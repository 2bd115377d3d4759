#include "cmd/serve/overview.h"

#include <algorithm>
#include <tuple>

namespace nokv::serve {
namespace {

bool IsShownBefore(const store::PeerStatus* a, const store::PeerStatus* b) {
  const auto rank = [](const store::PeerStatus& peer) {
    const bool is_well = peer.leader != 0 && !peer.may_need_copy;
    return std::make_tuple(is_well, UINT64_MAX - peer.lag, peer.region.id.number);
  };
  return rank(*a) < rank(*b);
}

std::vector<store::PeerStatus> PeersToShow(const std::vector<store::PeerStatus>& peers) {
  if (peers.size() <= kPeersShownMax) return peers;
  std::vector<const store::PeerStatus*> chosen;
  chosen.reserve(peers.size());
  for (const store::PeerStatus& peer : peers) chosen.push_back(&peer);
  const auto end = chosen.begin() + static_cast<std::ptrdiff_t>(kPeersShownMax);
  std::partial_sort(chosen.begin(), end, chosen.end(), IsShownBefore);
  chosen.erase(end, chosen.end());
  std::sort(chosen.begin(), chosen.end());  // Restores the order of `peers`.
  std::vector<store::PeerStatus> shown;
  shown.reserve(chosen.size());
  for (const store::PeerStatus* peer : chosen) shown.push_back(*peer);
  return shown;
}

}  // namespace

Overview OverviewOf(const store::Report& report) {
  Overview overview{.is_admitted = report.is_admitted,
                    .cluster_version = report.cluster_version,
                    .why_not_ready = report.why_not_ready,
                    .statistics = report.statistics,
                    .disk = report.disk,
                    .health = report.health,
                    .pd_silent_ms = report.pd_silent_ms,
                    .hot_keys = report.hot_keys,
                    .catch_up = report.catch_up,
                    .unready = store::UnreadyReasons(report),
                    .regions = report.peers.size() + report.asleep.omitted_peers,
                    .regions_led = report.asleep.omitted_leaders,
                    .regions_asleep = report.asleep.peers,
                    .stores = report.stores,
                    .peers = PeersToShow(report.peers)};
  for (const auto& [id, regions] : report.left_behind) overview.left_behind[id] = regions.size();
  for (const store::PeerStatus& peer : report.peers) {
    overview.regions_led += peer.is_leader ? 1 : 0;
    overview.regions_without_leader += peer.leader == 0 ? 1 : 0;
    overview.regions_quarantined += peer.is_quarantined ? 1 : 0;
    overview.lag_max = std::max<uint64_t>(overview.lag_max, peer.lag);
    if (peer.has_old_locks && overview.old_locks.size() < kOldLockRegionsMax) {
      overview.old_locks.push_back({.id = peer.region.id,
                                    .start_key = peer.region.start_key,
                                    .end_key = peer.region.end_key,
                                    .gc_limit_ts = peer.region.gc_limit_ts});
    }
  }
  return overview;
}

}  // namespace nokv::serve
