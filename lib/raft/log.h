// The complete log of a peer. A LogReader reads the durable part, and the tail is kept in memory.
//
//   first                           applying       persisted  handed    last
//     │  read back from the LogReader   │  kept in the tail, until handed out to apply  │
//     ├─────────────────────────────────┼──────────────┼─────────┼──────────────────────┤
//                        applied ≤ applying ≤ min(committed, persisted), but see AllowApplying()
//
// The log is durable up to `persisted`. A new leader may replace entries while they are being
// written. So each write in flight records the last index up to which its entries are still in the
// log (`Write::last`). Replacing entries lowers that index. When the write completes, only the
// entries up to that index become durable. An equal entry that was appended again later has its own
// write.
//
// Invariants: committed entries are never replaced. Entries are handed out to apply only when they
// are committed, and persisted or allowed by AllowApplying().
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "lib/raft/entry.h"
#include "lib/raft/inflights.h"
#include "lib/raft/log_reader.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace nokv::raft {

class Log {
 public:
  // The durable log must contain all entries in (applied, committed].
  Log(const LogReader& durable, Index committed, Index applied);

  // For a copy of a Log: makes it read from `durable`, a copy of the durable log.
  void ReadFrom(const LogReader& durable) { durable_ = &durable; }

  Index first_index() const;

  Index last_index() const { return tail_first_ + tail_.size() - 1; }

  Term last_term() const;

  Index committed() const { return committed_; }

  Index applied() const { return applied_; }

  Index persisted() const { return persisted_; }

  // Returns nullopt if `index` is after the last entry, or compacted. But the term of the last
  // compacted entry is still known.
  std::optional<Term> TermAt(Index index) const;

  bool Matches(Index index, Term term) const { return TermAt(index) == term; }

  // True if a log that ends in this entry is at least as up-to-date as ours (Raft section 5.4.1).
  bool IsAtLeast(Index last, Term last_term) const;

  // Returns the last index that is at most `index` and whose entry has a term of at most `term`. If
  // another log has `term` at `index`, the two logs can't match after the returned index. So a
  // leader finds the last matching entry with one message per differing term, not one per entry.
  Index LastIndexOfTermAtMost(Index index, Term term) const;

  // Reads entries from index `first`: up to `bytes_max` in total, but at least one entry. Empty if
  // `first` is after the last entry. NotFound if `first` is compacted.
  absl::StatusOr<std::vector<Entry>> Read(Index first, uint64_t bytes_max) const;

  std::shared_ptr<const Snapshot> SnapshotFor(PeerId peer) const {
    return durable_->SnapshotFor(peer);
  }

  // True if an entry within (applied, committed] changes the configuration.
  absl::StatusOr<bool> HasUnappliedConfigChange() const;

  // Returns the index of the first entry in `entries` that this log lacks. If the log has all of
  // them, returns the index after the last one. The log must already match up to the entry before
  // `entries`. FailedPrecondition if a committed entry differs.
  absl::StatusOr<Index> FirstNew(std::span<const Entry> entries) const;

  // Removes all entries from the index of the first new entry, then appends `entries`. Must not
  // remove a committed entry.
  void Append(std::span<const Entry> entries);

  // Replaces the whole log by a snapshot, which stays pending until its write completes.
  void Restore(std::shared_ptr<const Snapshot> snapshot);

  void CommitTo(Index index);

  // True if entries or a snapshot wait to be written. TakeUnwritten() returns them as write number
  // `write`.
  bool has_unwritten() const { return handed_ < last_index() || HasUnwrittenSnapshot(); }

  bool has_pending_snapshot() const { return snapshot_ != nullptr; }

  std::vector<Entry> TakeUnwritten(uint64_t write, std::shared_ptr<const Snapshot>& snapshot);

  // Reports that all writes up to and including `write` are durable.
  void Persisted(uint64_t write);

  // Lets the entries be applied that are committed and handed out to write, although they may not
  // be durable here yet.
  void AllowApplying() { allowed_ = std::min(committed_, handed_); }

  // True if AllowApplying() would give TakeAppliable() something to return.
  bool has_unallowed() const {
    return !snapshot_ && applying_ < std::min(committed_, handed_) && applying_bytes_left();
  }

  // True if TakeAppliable() would return entries.
  bool has_appliable() const { return applying_ < AppliableEnd() && applying_bytes_left(); }

  absl::StatusOr<std::vector<Entry>> TakeAppliable();
  void Applied(Index index);

  void set_applying_bytes_max(uint64_t bytes) { applying_bytes_max_ = bytes; }

  // Appends the in-memory state to `out`, without the durable log. Tests compare states in this
  // form.
  void AppendStateTo(std::string& out) const;

 private:
  struct Write {
    uint64_t number = 0;
    Index last = 0;  // The last entry of this write that is still in the log; 0 if there is none.
    Index snapshot = 0;
  };

  Index AppliableEnd() const {
    return snapshot_ ? 0 : std::min(committed_, std::max(persisted_, allowed_));
  }

  bool applying_bytes_left() const { return applying_now_.bytes() < applying_bytes_max_; }

  bool HasUnwrittenSnapshot() const { return snapshot_ != nullptr && !is_snapshot_handed_; }

  void TrimTail();

  const LogReader* durable_;
  std::vector<Entry> tail_;
  Index tail_first_;  // Index at which the tail begins, even if empty.
  // Term of the entry before the tail, or 0 if it is not known. Each append to a quiet region needs
  // it, and the durable log of all regions is slower.
  Term term_before_tail_ = 0;
  std::shared_ptr<const Snapshot> snapshot_;  // The pending snapshot; null once it is persisted.
  bool is_snapshot_handed_ = false;
  std::vector<Write> writes_;  // Writes in flight, oldest first.
  Index handed_;               // The last entry handed out to write.
  Index persisted_;
  Index allowed_ = 0;  // See AllowApplying().
  Index committed_;
  Index applying_;
  Index applied_;
  Inflights applying_now_;
  uint64_t applying_bytes_max_ = 4 << 20;
};

}  // namespace nokv::raft
