// Options of a store: identity, limits and times.
//
// Thread-safety: values.
#pragma once

#include "engine/base/status.h"
#include "lib/raft/options.h"

#include <absl/time/time.h>

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::store {

// Where a store runs. Empty names mean unknown. Each name has at most 128 bytes, as in pd.proto.
struct StoreLocation {
  std::string zone = {};
  std::string rack = {};
  std::string host = {};
};

struct StoreOptions {
  // 0 uses the ID stored in the directory. A new directory needs both IDs, and they never change.
  uint64_t cluster_id = 0;
  uint64_t store_id = 0;

  std::string address = {};     // HOST:PORT at which others reach the store. PD gets it.
  StoreLocation location = {};  // Reported to PD.
  // The addresses of PD as the operator gave them. See storage/home.h.
  std::vector<std::string> pd_addresses = {};

  // The store's topology file names regions, even if none of them is here. So the cluster must not
  // begin with the first regions of PD.
  bool has_topology_regions = false;

  // --- Time.
  absl::Duration tick = absl::Milliseconds(100);  // One tick of Raft.
  uint32_t election_ticks = 10;
  uint32_t heartbeat_ticks = 3;

  // Leaders read without a confirmation while a majority has promised to elect no other. Only
  // stores with this option promise that. It delays the election after a store has died.
  bool lease_reads = false;

  absl::Duration store_heartbeat_interval = absl::Seconds(1);
  absl::Duration region_heartbeat_interval = absl::Seconds(10);

  // A running store changes its lineage at this interval. PD can then recognise copies of the
  // directory that were made before. It accepts copies that are younger.
  absl::Duration lineage_interval = absl::Seconds(10);

  // `timeout_default` applies to commands whose context has no timeout. `timeout_max` is the upper
  // limit for timeouts in contexts.
  absl::Duration timeout_default = absl::Seconds(10);
  absl::Duration timeout_max = absl::Seconds(60);

  // When a leader is deposed, the outcome of its proposed writes is unknown. Clients are told so
  // after this time.
  absl::Duration unknown_outcome_wait = absl::Seconds(1);

  // Maximum age of a blind write, which is a write of a transaction that has read nothing. The
  // write fails if its start timestamp is more than this behind the newest timestamp that the store
  // knows. An earlier attempt may have succeeded. To find out, the store would have to read all
  // versions since the start timestamp.
  absl::Duration start_age_max = absl::Minutes(10);

  // How often the replicas of a region are compared, if it was written to since the last
  // comparison. absl::InfiniteDuration() disables comparisons.
  absl::Duration compare_interval = absl::Hours(24);

  // A store that has missed a split keeps the rows of the new region for this time, so that a copy
  // of that region needs only the differences.
  absl::Duration ownerless_rows_wait = absl::Minutes(10);

  // A merge is cancelled if not all stores are ready for it after this time. The right region
  // serves nothing meanwhile, so this must be well below the timeouts of clients.
  absl::Duration merge_timeout = absl::Seconds(1);

  // A region that this store leads falls asleep after this time without a command. With
  // absl::InfiniteDuration() none does.
  absl::Duration sleep_after = absl::InfiniteDuration();

  // --- Limits. Above `commands_max` or `command_bytes_max`, commands are refused with
  // ServerIsBusy, which tells clients to wait for `busy_wait`.
  size_t commands_max = 16'384;             // Commands that are not answered yet.
  uint64_t command_bytes_max = 128 << 20;   // Total size of these commands.
  size_t messages_max = 65'536;             // Raft messages in the mailbox. More are dropped.
  uint64_t message_bytes_max = 128 << 20;   // Total size of these messages.
  uint64_t unsynced_bytes_max = 256 << 20;  // Unsynced log bytes. Above this, the disk has stalled.
  absl::Duration busy_wait = absl::Milliseconds(20);

  // Writes of one key in a second. More are refused with KeyTooHot. 0 for no limit.
  uint64_t key_writes_max = 0;

  uint64_t write_bytes_max = 6 << 20;   // All keys and values of one prewrite.
  uint64_t answer_bytes_max = 8 << 20;  // Response to one batch get.
  uint32_t keys_max = 4'096;            // In one command, or in one page of a scan.
  uint64_t page_bytes_max = 1 << 20;    // One page of a scan.

  // The loop serves so many gets in a round, and passes the others to Dependencies::workers.
  size_t loop_reads_max = SIZE_MAX;

  // --- Reads on reader threads. Above these limits, reads are refused with ServerIsBusy.
  size_t reads_max = 4'096;
  uint64_t read_bytes_max = 256 << 20;  // Their expected responses, and their copies of locks.

  // A page of a scan ends after this time, even if there are more rows.
  absl::Duration page_time = absl::Milliseconds(50);

  // --- Watches (changes/README.md). The limits for watchers also apply to their calls.
  uint64_t recent_commit_bytes_max = 16 << 20;
  uint64_t backlog_bytes_max = 32 << 20;
  size_t watchers_max = 49'152;  // Leaves room for other calls in a client's stream.
  uint64_t watcher_bytes_max = 32 << 20;

  // --- Memory for log entries of all regions together.
  uint64_t uncommitted_bytes_max = 128 << 20;  // Proposed here. Above this, writes are refused.
  // Waiting to be applied. Each region gets an equal share.
  uint64_t applying_bytes_max = 128 << 20;

  // Memory for the keys of all locks. Above this, prewrites of two-phase transactions are refused.
  uint64_t lock_bytes_max = 256 << 20;

  // Maximum time in each round for evaluating writes. Reads have a separate limit of the same
  // length. Both must be much shorter than the election timeout. Otherwise a busy store would look
  // dead.
  absl::Duration round_time = absl::Milliseconds(5);
  // Limit for the writes of a round, and separately for the results of its reads.
  uint64_t round_bytes = 4 << 20;

  uint64_t batch_bytes = 256 << 10;     // Commands are combined in one entry up to this size.
  uint64_t log_write_bytes = 64 << 20;  // Regions are combined in one log write up to this size.
  uint64_t apply_bytes = 4 << 20;       // Entries are combined in one engine write up to this size.

  // How fast this store copies rows from other stores, unless PD sends a rate. At 54 MiB/s, with
  // data larger than memory, clients waited up to half a second for disks that were writing the
  // copies.
  uint64_t copy_bytes_per_second = 32 << 20;

  // If the store has no rows in the range that is copied, new rows become durable in steps of this
  // size. If a copy is interrupted, at most one step is lost.
  uint64_t copy_load_bytes = 64 << 20;

  // --- Free disk space. Below `disk_reserve_bytes` puts are refused, but deletes still work. Below
  // `disk_floor_bytes` everything that writes to the log is refused.
  uint64_t disk_reserve_bytes = 512ull << 20;
  uint64_t disk_floor_bytes = 128ull << 20;

  // A leader proposes to truncate its region's log after this many applied entries or bytes. If the
  // store has many regions, fewer bytes are enough.
  uint64_t log_entries = 16'384;
  uint64_t log_bytes = 32 << 20;
};

// Returns InvalidArgument with the name of the invalid option.
absl::Status Validate(const StoreOptions& options);

inline uint32_t LeaseTicks(const StoreOptions& options) { return options.election_ticks * 6 / 10; }

// Options for the Raft core of a peer.
raft::RaftOptions MakeRaftOptions(const StoreOptions& options, raft::PeerId peer, uint64_t seed);

}  // namespace nokv::store
