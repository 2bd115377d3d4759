// Status report of a store, for operators, metrics and tests.
//
// Thread-safety: values.
#pragma once

#include "engine/base/health.h"
#include "lib/hot/hot_keys.h"
#include "lib/raft/entry.h"
#include "raftstore/store/runtime/latencies.h"
#include "raftstore/store/storage/region_meta.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace nokv::store {

struct PeerStatus {
  RegionMeta region;
  raft::PeerId peer = 0;
  raft::Term term = 0;
  raft::PeerId leader = 0;
  bool is_leader = false;
  bool may_evaluate = false;  // True if the peer leads and has applied an entry of its own term.
  raft::Index first = 0;      // First index of the log.
  raft::Index last = 0;
  raft::Index committed = 0;
  raft::Index applied = 0;
  bool has_old_locks = false;   // Leader only: may have locks of transactions below the GC limit.
  bool is_frozen = false;       // Its rows are being replaced by a copy.
  bool is_quarantined = false;  // Its rows differ from those of the other replicas.
  raft::Index lag = 0;          // Number of committed entries that this peer lacks.
  bool may_need_copy = false;   // It lags, and the leader's log may no longer have what it lacks.
  bool is_asleep = false;
};

struct Statistics {
  uint64_t rounds = 0;
  uint64_t log_writes = 0;  // Batches written to the log.
  uint64_t entries = 0;     // Entries written to the log, as leader or as follower.
  uint64_t applied_entries = 0;
  uint64_t applied_commands = 0;  // Includes commands without effect.
  uint64_t stale_commands = 0;    // Commands without effect, because their region had changed.
  uint64_t reads = 0;             // Reads answered from the engine.
  uint64_t reads_handed_off = 0;  // Reads among these that ran on reader threads.
  uint64_t records_read = 0;      // Write records that gets and scans have visited.
  uint64_t read_rounds = 0;       // Read indexes. A region's new reads share one per round.
  uint64_t questions = 0;         // To other stores. Each confirms read indexes of many regions.
  uint64_t leased_reads = 0;      // Read indexes that a lease has confirmed.
  uint64_t read_fallbacks = 0;    // Read indexes that needed heartbeats after a question.
  uint64_t timestamp_calls = 0;   // Calls to PD. All writes share one per round.
  // Raft messages that were dropped: there was no room or no such peer here, the sender is not a
  // member of the region, or PD has not admitted this store yet.
  uint64_t messages_dropped = 0;
  uint64_t messages_of_other_regions = 0;  // Dropped: the sender has another region.
  uint64_t elections_won = 0;
  uint64_t elections_after_timeout = 0;  // Won because the leader was silent or disconnected.
  uint64_t splits = 0;                   // Splits that peers of this store have applied.
  uint64_t merges = 0;                   // Regions that peers of this store have absorbed.
  uint64_t sleeps = 0;                   // Times that a region fell asleep while this store led it.
  uint64_t compactions = 0;
  uint64_t refused_busy = 0;
  uint64_t commands_waiting = 0;
  uint64_t versions_deleted = 0;  // Deleted by garbage collection in regions that this store leads.
  uint64_t garbage_searches = 0;  // Pages of regions that were searched for old versions.
  uint64_t backlog_scans = 0;    // Scans for watchers that were behind the index of recent commits.
  uint64_t backlog_records = 0;  // Write records that these scans have visited.
  uint64_t unsynced_bytes = 0;
  uint64_t copies_done = 0;       // Regions that this store has copied from others.
  uint64_t copied_in_bytes = 0;   // Rows received for these copies.
  uint64_t copied_out_bytes = 0;  // Rows sent to other stores.

  // Comparisons of replicas in regions that this store leads.
  uint64_t comparisons = 0;            // Comparisons that had a result.
  uint64_t replicas_different = 0;     // Replicas that differed from the majority.
  uint64_t comparisons_undecided = 0;  // Comparisons in which no majority was equal.

  // Latencies of the steps of a write.
  Latencies timestamp_latencies;  // From the request to PD until its reply.
  Latencies log_latencies;        // From a write to the log until it is durable.
  Latencies apply_latencies;      // Applying the committed entries of one round.

  Latencies turn_latencies;         // From the request for a turn until it is granted.
  Latencies behind_turn_latencies;  // The waits of prewrites that have met a turn.
  uint64_t turns_expired = 0;       // Their owners were silent, or held up others for too long.
};

struct DiskReport {
  // UINT64_MAX if unknown. The same goes for `available_bytes`.
  uint64_t capacity_bytes = UINT64_MAX;
  uint64_t available_bytes = UINT64_MAX;
  uint64_t reserve_bytes = 0;  // If less is available, puts are refused.
  bool is_full = false;
  uint64_t wait_ms = 0;  // Age of the oldest log write that is not durable yet.
  bool is_slow = false;  // See runtime/disk_pace.h.
};

// See runtime/store_health.h.
struct HealthReport {
  HealthFaults faults = {};
  HealthFaults reasons_to_avoid = {};
  bool steps_aside = false;
};

// Counts sleeping peers. They all know a leader, and have applied their whole log.
struct SleepReport {
  uint64_t peers = 0;
  uint64_t omitted_peers = 0;    // Those that are not in Report::peers.
  uint64_t omitted_leaders = 0;  // The leaders among these.
};

// The thing that a replica lacks, so that it can't stand in for another one.
enum class Shortfall : uint8_t { kNone, kLeader, kEntries, kCopy };

// See replicas/catch_up_watch.h.
struct CatchUpReport {
  static constexpr size_t kExamplesMax = 256;

  struct Replica {
    RegionId region = 0;
    Shortfall shortfall = Shortfall::kNone;
  };

  // 0 if the store has caught up. 1 without an example while it may lack replicas that it doesn't
  // know of yet.
  uint64_t replicas_behind = 0;
  std::vector<Replica> examples = {};
};

struct Report {
  bool is_admitted = false;                // By PD. Before that the store takes no part in Raft.
  uint32_t cluster_version = 0;            // The version that is durable in this store.
  std::vector<std::string> why_not_ready;  // Empty if the store is ready.
  Statistics statistics;
  std::vector<PeerStatus> peers;  // Ordered by region.
  SleepReport asleep;
  CatchUpReport catch_up;
  std::string missing_redundancy;  // See replicas/redundancy_wait.h.
  std::set<StoreId> stores;        // All stores that have a peer of this store's regions.
  hot::Hottest hot_keys;
  DiskReport disk;
  HealthReport health;
  // Time since PD's last reply to a store heartbeat, or since the store started.
  uint64_t pd_silent_ms = 0;

  // Regions of which a store needs a copy, because it lacks log entries that the others have
  // truncated. Ordered by store. Contains all such regions of this store. For other stores,
  // contains only regions that this store leads.
  std::map<StoreId, std::vector<RegionId>> left_behind;
};

}  // namespace nokv::store
