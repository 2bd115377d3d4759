// The state that all peers of a store share.
//
// Thread-safety: used only by the loop.
#pragma once

#include "engine/base/cluster_version.h"
#include "pd/client/pd_clock.h"
#include "raftstore/store/peer/report.h"
#include "raftstore/store/requests/commit_index.h"
#include "raftstore/store/requests/key_traffic.h"
#include "raftstore/store/requests/latches.h"
#include "raftstore/store/requests/read_index_batcher.h"
#include "raftstore/store/requests/readers.h"
#include "raftstore/store/requests/restore_fence.h"
#include "raftstore/store/runtime/alarms.h"
#include "raftstore/store/runtime/budget.h"
#include "raftstore/store/runtime/dependencies.h"
#include "raftstore/store/runtime/disk_pace.h"
#include "raftstore/store/runtime/pending.h"
#include "raftstore/store/runtime/store_health.h"
#include "raftstore/store/storage/engine_snapshot.h"
#include "raftstore/store/storage/ident.h"

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace nokv::store {

// A request for a commit timestamp. The write already holds its latches.
struct TimestampRequest {
  RegionId region = 0;
  WriteId write = 0;
};

// The last signal of another store (sleep/hibernation.h).
struct HeardStore {
  uint64_t process = 0;  // Its Shared::process.
  uint64_t tick = 0;
};

struct Shared {
  const StoreOptions options;
  const Ident ident;
  Clock& clock;
  DB& db;
  LockIndex& locks;  // The keys of all locks in `db`.
  std::shared_ptr<Readers> readers;
  EngineSnapshot snapshot;

  Alarms alarms;
  std::unique_ptr<KeyTraffic> traffic;
  RestoreFence fence;
  ReadIndexBatcher read_index_batcher = {};
  // Limits the turns of all regions, and the commands behind them. It is below the limit of a
  // client's stream, so that the owners' commits always find room.
  std::unique_ptr<Admission> turn_room = std::make_unique<Admission>(3072, 64 << 20);

  // State of the current round.
  Budget budget;
  uint64_t now_nanos = 0;
  uint64_t ticks = 0;
  DiskSpace disk = {.capacity_bytes = UINT64_MAX, .available_bytes = UINT64_MAX};
  uint64_t unsynced_bytes = 0;
  // The log rejected the last write, even if `disk` shows free space.
  bool is_log_full = false;
  DiskPace disk_pace = {};
  StoreHealth health = {};

  // False until PD admits the store. Until then, Raft gets no ticks and no messages, so no peer
  // here votes or leads.
  bool is_admitted = false;

  bool has_caught_up = false;  // See replicas/catch_up_watch.h.

  // The highest lineage that is durable in the directory (records.h). Each heartbeat reports it to
  // PD.
  uint64_t lineage = 0;

  // A region whose leader has shown that this directory lacks acknowledged entries, or 0.
  RegionId rolled_back_region = 0;

  // A random number that identifies this process. Each heartbeat reports it to PD.
  uint64_t process = 0;

  // The store is stopping. It transfers its leaderships, and should get no new ones.
  bool is_leaving = false;

  // The highest cluster version that is durable in this store. It determines which commands and
  // record formats may be used (engine/base/cluster_version.h).
  uint32_t cluster_version = kClusterVersionMin;

  uint64_t peers = 0;              // Number of peers on this store.
  uint64_t uncommitted_bytes = 0;  // Entries of all peers that are not yet committed.
  uint64_t empty_range_bytes = 0;  // Memory for the EmptyRanges of all peers.
  CommitIndex commit_index = CommitIndex();

  // When replicas got rows that bypassed the index of recent commits (changes/index_bounds.h).
  std::map<RegionId, uint64_t> unindexed_nanos = {};

  uint64_t split_bytes = 0;  // PD splits regions above this size. 0 if it splits none.

  std::map<StoreId, HeardStore> heard_stores = {};
  std::set<StoreId> lost_stores = {};  // See lost_stores.h.

  // PD's latest limits for garbage collection.
  uint64_t gc_limit_ts = 0;
  uint64_t gc_delete_ts = 0;

  // Copies to this store: how many may run at a time, their rate together, and when this rate
  // allows more rows.
  size_t copies_max = 1;
  uint64_t copy_bytes_per_second = 0;
  uint64_t copies_resume_nanos = 0;
  std::string copy_failure = {};  // Why the last copy to this store failed. Empty if it didn't.

  // Applied bytes after which a leader truncates its region's log.
  uint64_t region_log_bytes = 0;

  // Estimated time at which the engine will have finished the compactions for the accepted writes.
  uint64_t caught_up_nanos = 0;

  uint64_t last_id = 0;         // Last ID given to a write or a read index.
  uint64_t last_timestamp = 0;  // The highest that PD has sent since the start.
  pd::PdClock pd_clock = {};
  std::vector<TimestampRequest> timestamp_requests = {};
  Statistics statistics = {};

  // Ticks since the store's last signal. UINT64_MAX if it has sent none.
  uint64_t SilentTicksOf(StoreId store) const {
    const auto heard = heard_stores.find(store);
    return heard == heard_stores.end() ? UINT64_MAX : ticks - heard->second.tick;
  }

  bool Hears(StoreId store) const { return SilentTicksOf(store) <= options.election_ticks; }

  bool has_disk_stalled() const { return unsynced_bytes > options.unsynced_bytes_max; }

  bool is_disk_full() const {
    return is_log_full || disk.available_bytes < options.disk_reserve_bytes;
  }

  bool is_disk_at_floor() const {
    return is_log_full || disk.available_bytes < options.disk_floor_bytes;
  }
};

}  // namespace nokv::store
