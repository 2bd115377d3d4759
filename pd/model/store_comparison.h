// Compares the heartbeats of all stores: their disks, their clocks and their oldest commits.
//
// `now_ms` is the monotonic time.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/model/cluster.h"

#include <cstdint>
#include <optional>

namespace nokv::pd {

// True if the store's syncs take at least 100 ms, and ten times as long as those of most others.
bool IsMuchSlower(const Cluster& cluster, StoreId id, uint64_t now_ms);

// True if a store that is alive refuses puts.
bool HasFullDisk(const Cluster& cluster, uint64_t now_ms);

// A timestamp below which no commit in progress has started. 0 if a store hasn't said this.
uint64_t OldestCommit(const Cluster& cluster, uint64_t now_ms);

struct StoreClocks {
  bool are_awaited = false;  // There is no `wall_ms`, but further stores may report.
  // The wall time on which most stores agree within 10 s, if there is one.
  std::optional<uint64_t> wall_ms = {};
};

StoreClocks CompareClocks(const Cluster& cluster, uint64_t now_ms);

}  // namespace nokv::pd
