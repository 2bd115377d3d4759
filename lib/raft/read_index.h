// Reads that wait until a quorum has confirmed that this leader still leads (Raft thesis,
// section 6.4).
//
// One round of heartbeats confirms all reads that were waiting when the round began. Reads that
// arrive during a round wait for the next one. Every heartbeat carries the number of the current
// round until a quorum has confirmed it, so lost messages only delay a read.
//
// Invariant: the read index of a round is the commit index at the start of the round. All reads of
// the round arrived earlier, so this index covers every write that was committed when they arrived.
//
// Thread-safety: none.
#pragma once

#include "lib/raft/ready.h"

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::raft {

class ReadQueue {
 public:
  void Add(uint64_t context) { waiting_.push_back(context); }

  bool has_waiting() const { return !waiting_.empty(); }

  bool has_round() const { return !asked_.empty(); }

  size_t size() const { return waiting_.size() + asked_.size(); }

  // Number of the current round, which heartbeats carry. Never decreases; 0 before the first round.
  uint64_t round() const { return round_; }

  // Starts a round for all waiting reads. At least one read must be waiting, and no round may be
  // active.
  void StartRound(Index commit);

  // Reports that a quorum has confirmed all rounds up to `round`. Appends the confirmed reads to
  // `out`.
  void Confirm(uint64_t round, std::vector<ReadState>& out);

  // Drops all reads and appends their contexts to `out`.
  void Drop(std::vector<uint64_t>& out);

  void AppendStateTo(std::string& out) const;

 private:
  std::vector<uint64_t> waiting_;
  std::vector<uint64_t> asked_;  // Reads of the current round.
  uint64_t round_ = 0;
  Index index_ = 0;  // The read index of the current round.
};

}  // namespace nokv::raft
