#include "pd/schedule/region_state.h"

#include <algorithm>
#include <vector>

namespace nokv::pd {
namespace {

bool Has(const std::vector<PeerId>& peers, PeerId peer) {
  return std::find(peers.begin(), peers.end(), peer) != peers.end();
}

bool IsOnLiveStore(const Cluster& cluster, const Peer& peer, uint64_t now_ms) {
  const Store* const store = cluster.FindStore(peer.store);
  return store != nullptr && IsAlive(*store, cluster.liveness(), now_ms);
}

// Whether `counts` is true for a majority of the voters, not counting the peer `without`.
template <typename Predicate>
bool IsMajority(const Region& region, PeerId without, const Predicate& counts) {
  size_t voters = 0;
  size_t counted = 0;
  for (const Peer& peer : region.peers) {
    if (peer.role != PeerRole::kVoter || peer.id == without) continue;
    ++voters;
    if (counts(peer)) ++counted;
  }
  return counted > voters / 2;
}

}  // namespace

bool IsJoint(const Region& region) {
  return std::any_of(region.peers.begin(), region.peers.end(), [](const Peer& peer) {
    return peer.role == PeerRole::kIncomingVoter || peer.role == PeerRole::kDemotingVoter;
  });
}

bool IsChanging(const KnownRegion& known) { return known.is_merging || IsJoint(known.region); }

bool IsCaughtUp(const KnownRegion& known, PeerId peer) {
  return !Has(known.pending_peers, peer) && !Has(known.down_peers, peer) &&
         !Has(known.left_behind_peers, peer);
}

bool HasLeader(const Cluster& cluster, const KnownRegion& known, uint64_t now_ms) {
  const Peer* const leader = known.region.FindPeer(known.leader);
  if (leader == nullptr || !IsOnLiveStore(cluster, *leader, now_ms)) return false;
  const std::vector<RegionId>& leaderless = cluster.FindStore(leader->store)->leaderless;
  return std::find(leaderless.begin(), leaderless.end(), known.region.id) == leaderless.end();
}

bool HasQuorum(const Cluster& cluster, const KnownRegion& known, PeerId without, uint64_t now_ms) {
  return IsMajority(known.region, without, [&](const Peer& peer) {
    return IsOnLiveStore(cluster, peer, now_ms) && !Has(known.down_peers, peer.id);
  });
}

bool HasCurrentQuorum(const Cluster& cluster, const KnownRegion& known, PeerId without,
                      uint64_t now_ms) {
  return IsMajority(known.region, without,
                    [&](const Peer& peer) { return CanLead(cluster, known, peer, now_ms); });
}

bool CanLead(const Cluster& cluster, const KnownRegion& known, const Peer& peer, uint64_t now_ms) {
  return peer.role == PeerRole::kVoter && IsCaughtUp(known, peer.id) &&
         IsOnLiveStore(cluster, peer, now_ms);
}

}  // namespace nokv::pd
