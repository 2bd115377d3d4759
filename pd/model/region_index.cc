#include "pd/model/region_index.h"

#include <algorithm>
#include <vector>

namespace nokv::pd {

PeerLag LagOf(const KnownRegion& known, PeerId peer) {
  const auto is_in = [peer](const std::vector<PeerId>& peers) {
    return std::find(peers.begin(), peers.end(), peer) != peers.end();
  };
  if (is_in(known.left_behind_peers)) return PeerLag::kLeftBehind;
  return is_in(known.pending_peers) ? PeerLag::kCatchingUp : PeerLag::kNone;
}

void RegionIndex::Add(const KnownRegion& known) {
  for (const Peer& peer : known.region.peers) {
    loads_[peer.store].regions.insert(known.region.id);
    if (peer.role != PeerRole::kVoter) with_changes_.insert(known.region.id);
  }
  AddState(known);
}

void RegionIndex::Remove(const KnownRegion& known) {
  RemoveState(known);
  for (const Peer& peer : known.region.peers) {
    const auto load = loads_.find(peer.store);
    load->second.regions.erase(known.region.id);
    if (load->second.regions.empty()) loads_.erase(load);
  }
  with_changes_.erase(known.region.id);
}

void RegionIndex::Count(const KnownRegion& known, Change change) {
  const auto sum = [change](uint64_t& total, uint64_t part) {
    total = change == Change::kAdd ? total + part : total - part;
  };
  const auto list = [change](auto& set, const auto& entry) {
    if (change == Change::kAdd) {
      set.insert(entry);
    } else {
      set.erase(entry);
    }
  };
  const RegionId id = known.region.id;
  const uint64_t rate = known.stats.requests();
  bool has_leader = false;
  bool has_peer_behind = false;
  for (const Peer& peer : known.region.peers) {
    StoreLoad& load = loads_[peer.store];
    sum(load.bytes, known.stats.size_bytes);
    if (const PeerLag lag = LagOf(known, peer.id); lag != PeerLag::kNone) {
      has_peer_behind = true;
      sum(lag == PeerLag::kLeftBehind ? load.peers_left_behind : load.peers_catching_up, 1);
    }
    if (peer.id != known.leader) continue;
    has_leader = true;
    list(load.leaders, id);
    sum(load.requests, rate);
  }
  if (!has_leader) list(without_leader_, id);
  if (has_peer_behind) list(with_peers_behind_, id);
  if (known.has_stats) list(by_size_, RankedRegion(known.stats.size_bytes, id));
  if (rate != 0) list(by_requests_, RankedRegion(rate, id));
  sum(requests_, rate);
  sum(bytes_, known.stats.size_bytes);
  if (known.is_asleep) {
    sum(asleep_, 1);
  } else {
    list(by_gc_limit_, RankedRegion(known.gc_limit_ts, id));
  }
}

}  // namespace nokv::pd
