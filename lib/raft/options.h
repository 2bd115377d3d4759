// Options of a Raft peer: its ID, timeouts and limits.
//
// Time is counted in ticks, which the caller reports with Tick(). After a pause of the process, the
// caller must report the missed ticks before any other call. Otherwise an expired leader lease
// still looks valid.
//
// Thread-safety: plain value types.
#pragma once

#include "engine/base/status.h"
#include "lib/raft/entry.h"
#include "lib/raft/inflights.h"

#include <cstdint>

namespace nokv::raft {

struct RaftOptions {
  PeerId id = kNobody;
  uint64_t seed = 0;  // Seed of the random election timeouts. Must differ between peers.

  uint32_t election_ticks = 10;  // Timeouts are random in [election_ticks, 2 * election_ticks).
  uint32_t heartbeat_ticks = 3;

  bool pre_vote = true;      // Ask whether an election could be won before starting one.
  bool check_quorum = true;  // A leader that hears no quorum steps down. Peers refuse to vote while
                             // they hear a leader.

  // Serve reads under a leader lease: while a quorum has promised not to vote for another leader, a
  // read needs no messages. Needs `check_quorum`. The rates of two clocks must not differ by more
  // than the factor (election_ticks - 1) / lease_ticks, and with Raft::NoteConnectionLost() by no
  // more than a quarter.
  bool lease_reads = false;
  uint32_t lease_ticks = 6;
  // With `lease_reads`: keep the promises for other leaders, but never rely on a lease.
  bool only_promises = false;

  // A leader applies committed entries before they are durable here, so that a slow disk doesn't
  // delay it. The caller must have written a Ready before it takes the next one, and a crash must
  // never keep the changes of an entry without the entry.
  bool leader_applies_early = false;

  uint64_t message_bytes_max = 1 << 20;         // Per append, unless a single entry is larger.
  uint64_t entry_bytes_max = 8 << 20;           // Larger proposals are refused.
  Inflights::Limits inflight = {256, 8 << 20};  // Sent to one follower and not acknowledged yet.
  uint64_t uncommitted_bytes_max = 64 << 20;    // Proposed here and not yet handed out to apply.
  uint64_t applying_bytes_max = 4 << 20;        // Handed out to apply and not yet applied.
  uint32_t reads_waiting_max = 1 << 16;
};

// Returns InvalidArgument for options that are out of range or contradict each other.
absl::Status Validate(const RaftOptions& options);

}  // namespace nokv::raft
