// The leader's view of one follower: how far its log matches, and how to send it more entries.
//
//             rejection, unreachable                       ReportSnapshot()
//   replicate ───────────────────────► probe ◄──────────────────────────────── snapshot
//       ▲                               │  │                                      ▲
//       └────────── acknowledged ───────┘  └──────── next entry is compacted ─────┘
//
// probe      one message at a time, until an acknowledgement shows where the logs agree.
// replicate  a pipeline: `next` runs ahead of `match`, within the inflight limits.
// snapshot   no appends until ReportSnapshot(), or until a reply shows that no snapshot is needed.
//            That reply leads to replicate. A compacted next entry leads from there to snapshot.
//
// Invariant: match < next. While this leader's term lasts, `match` never decreases.
//
// Thread-safety: none.
#pragma once

#include "lib/raft/entry.h"
#include "lib/raft/inflights.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::raft {

enum class ProgressState : uint8_t { kProbe, kReplicate, kSnapshot };

std::string_view ToString(ProgressState state);

struct Progress {
  explicit Progress(PeerId peer, Index next_index, uint64_t now)
      : id(peer), next(next_index), contact_tick(now) {}

  PeerId id;
  Index match = 0;             // The last entry that the follower has persisted.
  Index next;                  // The first entry of the next append.
  Index sent_commit = 0;       // The last commit index sent. The message may be lost.
  Index pending_snapshot = 0;  // In kSnapshot: the index of the snapshot in flight.
  uint64_t contact_tick;       // Tick at which the last reply arrived.
  uint64_t lease_tick = 0;     // Tick at which the last answered heartbeat was sent.
  uint64_t read_round = 0;     // The newest read round that the follower confirmed.
  ProgressState state = ProgressState::kProbe;
  bool is_paused = false;     // In kProbe: a probe is in flight, or no snapshot is ready yet.
                              // A heartbeat reply clears this.
  bool wants_append = false;  // Send an append, even if empty: its reply shows what is missing.
  Inflights inflights;

  void BecomeProbe();
  void BecomeReplicate();
  void BecomeSnapshot(Index snapshot);

  // True if no append may be sent now.
  bool IsPaused(const Inflights::Limits& limits) const;

  // Handles an acknowledgement up to and including `index`. Returns true if `match` increased.
  bool Acknowledge(Index index);

  // Handles the rejection of an append whose preceding entry has the index `rejected`. `hint` is
  // the last index at which the logs may match. Returns false for a stale rejection: a duplicate,
  // or a rejection that is older than an acknowledgement.
  bool Reject(Index rejected, Index hint);

  void AppendStateTo(std::string& out, uint64_t now) const;
};

}  // namespace nokv::raft
