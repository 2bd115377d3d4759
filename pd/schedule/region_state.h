// The state of a region's peers, as last reported by stores and leaders.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/model/cluster.h"

#include <cstdint>

namespace nokv::pd {

// True if the region has a joint configuration. Its leader leaves it without an order from PD.
bool IsJoint(const Region& region);

// True if the region takes no orders at present: it has a joint configuration, or it merges.
bool IsChanging(const KnownRegion& known);

// True if the leader reports the peer as up to date: neither pending nor down nor left behind.
bool IsCaughtUp(const KnownRegion& known, PeerId peer);

// True if the region has a leader that can get orders: its store is alive, and doesn't report the
// region as leaderless.
bool HasLeader(const Cluster& cluster, const KnownRegion& known, uint64_t now_ms);

// True if a majority of the region's voters is alive without the peer `without`.
bool HasQuorum(const Cluster& cluster, const KnownRegion& known, PeerId without, uint64_t now_ms);

// Whether a majority of these voters is alive and up to date. Otherwise the leader ignores an order
// to change the region's peers.
bool HasCurrentQuorum(const Cluster& cluster, const KnownRegion& known, PeerId without,
                      uint64_t now_ms);

// True if the peer is a voter that can become the leader at once.
bool CanLead(const Cluster& cluster, const KnownRegion& known, const Peer& peer, uint64_t now_ms);

}  // namespace nokv::pd
