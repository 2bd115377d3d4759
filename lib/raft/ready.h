// Ready: the work that the core hands to its caller. Each part may be empty.
//
// For each Ready, the caller must follow this order:
//
//   1. Send `messages_now`. These messages promise nothing, so they need not wait for the disk:
//      followers receive an append while the leader is still syncing it.
//   2. Write `entries`, `hard_state` and `snapshot` to the durable log as one atomic write, in the
//      order of the Readies. `entries` replace the log from the index of their first entry. Sync
//      the write if `must_sync`.
//   3. When this write and all earlier ones are durable, send `messages_after_persist` and call
//      Persisted(number). The caller may take and write later Readies before that.
//   4. Apply `committed` in order and call Applied(). These entries are already durable here,
//      except with RaftOptions::leader_applies_early. For a configuration change, call
//      ApplyConfigChange(), unless the caller refuses the change.
//   5. Answer each read in `reads` once its index is applied.
//
// Call Persisted() in order. The call may be left out for a Ready without `must_sync`, if an
// earlier Ready is not durable yet.
//
// Thread-safety: plain value types.
#pragma once

#include "lib/raft/entry.h"
#include "lib/raft/message.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace nokv::raft {

enum class Role : uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

struct SoftState {
  Role role = Role::kFollower;
  PeerId leader = kNobody;

  friend bool operator==(const SoftState&, const SoftState&) = default;
};

// The read may run once the state machine has applied `index`.
struct ReadState {
  uint64_t context = 0;
  Index index = 0;

  friend bool operator==(const ReadState&, const ReadState&) = default;
};

struct Ready {
  uint64_t number = 0;  // Starts at 1, without gaps.

  std::optional<HardState> hard_state;  // Only if changed.
  std::vector<Entry> entries;
  std::shared_ptr<const Snapshot> snapshot;  // Replaces log and state machine. `entries` follow it.
  bool must_sync = false;                    // False if only the commit index changed.

  std::vector<Message> messages_now;
  std::vector<Message> messages_after_persist;

  std::vector<Entry> committed;
  std::vector<ReadState> reads;
  std::vector<uint64_t> dropped_reads;  // Contexts of reads that this peer can no longer confirm.
  std::optional<SoftState> soft_state;  // Only if changed.

  bool has_write() const { return hard_state || !entries.empty() || snapshot != nullptr; }
};

}  // namespace nokv::raft
