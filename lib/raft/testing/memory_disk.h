// The in-memory disk of a test peer. It contains what survives a crash: the log, the hard state and
// the state machine as of its last flush.
//
// Invariant: first ≤ applied + 1. A production store also compacts its log only up to the flushed
// index.
//
// Thread-safety: none. A copy is independent of the original.
#pragma once

#include "lib/raft/config_change.h"
#include "lib/raft/log_reader.h"
#include "lib/raft/raft.h"
#include "lib/raft/ready.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::raft::testing {

class MemoryDisk : public LogReader {
 public:
  // The disk of a new peer, which waits for a snapshot.
  MemoryDisk() = default;

  // The disk of one of the first peers of a group, at the bootstrap snapshot.
  explicit MemoryDisk(Configuration configuration);

  Index first_index() const override { return base_ + 1; }

  Index last_index() const override { return base_ + entries_.size(); }

  std::optional<Term> TermAt(Index index) const override;
  absl::Status ReadEntries(Index first, Index end, uint64_t bytes_max,
                           std::vector<Entry>& out) const override;
  std::shared_ptr<const Snapshot> SnapshotFor(PeerId peer) const override;

  // Writes entries, hard state and snapshot of a Ready atomically.
  void Write(const Ready& ready);

  // Makes the state machine durable as of `applied`.
  void Flush(Index applied, const Configuration& configuration);

  // Removes the entries up to and including `index`, which must be flushed. A peer that needs a
  // removed entry gets `snapshot` instead.
  void Compact(Index index, std::shared_ptr<const Snapshot> snapshot);

  // Returns true if a peer needed a newer snapshot than the stored one since the last call.
  bool TakeSnapshotWanted() { return std::exchange(is_snapshot_wanted_, false); }

  // The state from which a peer starts.
  InitialState initial_state() const { return {hard_state_, applied_, configuration_}; }

  const std::shared_ptr<const Snapshot>& snapshot() const { return snapshot_; }

  const std::vector<Entry>& entries() const { return entries_; }

  Index applied() const { return applied_; }

  // Appends the content to `out`. Tests compare states in this form.
  void AppendStateTo(std::string& out) const;

  // Makes ReadEntries() fail from now on.
  void Break() { is_broken_ = true; }

 private:
  HardState hard_state_;
  Index base_ = 0;
  Term base_term_ = 0;
  std::vector<Entry> entries_;
  Index applied_ = 0;
  Configuration configuration_;  // The configuration at index `applied_`.
  std::shared_ptr<const Snapshot> snapshot_;
  mutable bool is_snapshot_wanted_ = false;
  bool is_broken_ = false;
};

}  // namespace nokv::raft::testing
