// Holds the current version, memtable sets and snapshots, and publishes the state that readers see.
//
// Each change publishes a new ReadState. Readers get it from an atomic pointer, without a lock.
// They load the state first and visible(), the newest visible sequence, second. Writes between the
// two loads may be in a newer memtable that the state lacks. So a reader always sees a prefix of
// the writes.
//
// Thread-safety: safe. No other lock is taken under its own.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "engine/base/wait.h"
#include "engine/db/state/read_state.h"
#include "engine/db/state/write_throttle.h"
#include "engine/lsm/version.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <set>
#include <vector>

namespace nokv {

enum class SnapshotUse : uint8_t { kReads, kTransaction };

class CurrentState {
 public:
  using MemtableSets = std::vector<std::shared_ptr<MemtableSet>>;  // Newest first.

  struct View {
    std::shared_ptr<const lsm::Version> version;
    MemtableSets memtable_sets;
  };

  // The oldest memtable set and other inputs of a flush.
  struct OldestMemtables {
    std::shared_ptr<MemtableSet> memtables;
    uint32_t boundary = 0;  // The first segment of the next set.
    std::vector<Sequence> snapshots;
    Sequence oldest_transaction = 0;  // kSequenceMax if there is none.
  };

  // The input for choosing a compaction.
  struct Tables {
    std::shared_ptr<const lsm::Version> version;
    std::vector<Sequence> snapshots;  // Ascending.
    Sequence oldest_transaction = 0;  // kSequenceMax if there is none.
    double replaced_share = 0;
  };

  // Both must outlive the object.
  CurrentState(ReadState::Owner& owner, WriteThrottle& throttle)
      : owner_(owner), throttle_(throttle) {}

  // --- For readers. The state is valid inside the EpochGuard in which it was loaded.

  const ReadState* read_state() const { return read_state_.load(); }

  Sequence visible() const { return visible_.load(); }

  struct Reading {
    const ReadState* state;
    Sequence bound;
  };

  // For readers that look up several keys without a snapshot. Loading the two parts separately
  // isn't enough for them. A write that follows a bulk load may be in a memtable that an older
  // state has too, although that state lacks the load.
  Reading reading() const {
    for (;;) {
      const ReadState* const state = read_state_.load();
      const Sequence bound = visible_.load();
      if (state->newest_load() >= newest_load_.load()) return {state, bound};
    }
  }

  // Makes all writes up to `sequence` visible.
  void SetVisible(Sequence sequence) { visible_.store(sequence); }

  // --- The version and the memtable sets.

  // Call this first. Before it there is no version.
  void Start(std::shared_ptr<const lsm::Version> version, MemtableSets memtable_sets,
             Sequence visible);

  std::shared_ptr<const lsm::Version> version() const;

  MemtableSets memtable_sets() const;

  View view() const;  // The version and the memtable sets of the same moment.

  // Replaces the version. `flushed`, if set, is the oldest memtable set, whose content is now in
  // tables.
  void Install(std::shared_ptr<const lsm::Version> version, const MemtableSet* flushed);

  // Replaces the version by one with a bulk load, and makes the load visible. `sequence` is that of
  // the load, and is higher than all others so far. No row may be written during this call.
  void InstallLoad(std::shared_ptr<const lsm::Version> version, Sequence sequence);

  // Makes `memtables` the newest set.
  void AddMemtables(std::shared_ptr<MemtableSet> memtables);

  // Total size of all memtable sets. `log` leaves out the active segment.
  struct MemtableBytes {
    uint64_t memory = 0;
    uint64_t log = 0;
  };

  MemtableBytes memtable_bytes() const;

  // The number of sets that wait for a flush.
  size_t unflushed_sets() const { return unflushed_sets_.load(); }

  // The input of the next flush. Requires that a memtable set waits for a flush.
  OldestMemtables oldest_memtables() const;

  Tables tables() const;

  // Call after a flush. `share` is the estimated share of its keys that replace older entries.
  void SetReplacedShare(double share);

  // Call when the log has grown, to update the delay of writers.
  // Returns true if background work has just become urgent.
  bool UpdateThrottle();

  // --- Snapshots.

  // Returns the current sequence. Until RemoveSnapshot(), compactions keep the versions that are
  // visible at it.
  Sequence AddSnapshot(SnapshotUse use);

  // Returns true if tables may now contain versions that no snapshot needs any more.
  bool RemoveSnapshot(Sequence sequence, SnapshotUse use);

  size_t snapshot_count() const;

  // --- Waiting for flushes.

  // Waits until `done()` is true. It is checked after each flush and each call of WakeWaiters(),
  // and must take no lock.
  template <typename Condition>
  void WaitForFlush(Executor& executor, Condition done) {
    MutexLock lock(mutex_);
    WaitUntil(executor, mutex_, *flushed_, done);
  }

  // The first segment of the oldest memtable set. All writes in earlier segments are in tables.
  uint32_t flushed_end() const { return flushed_end_.load(); }

  // Call when flushes may have become impossible, or when a bulk load has ended, so that writers
  // stop waiting.
  void WakeWaiters();

  // Call before the database is destroyed. Drops the version, the memtables and the last read
  // state. EpochCollect() frees older read states.
  void Clear();

  // Call in a forked child. Leaks the members whose destructors would wait for threads or change
  // files.
  void LeaveToParent();

 private:
  void PublishLocked(Sequence newest_load) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  void PublishLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { PublishLocked(newest_load_.load()); }

  std::vector<Sequence> SnapshotsLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Sequence OldestTransactionLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  ReadState::Owner& owner_;
  WriteThrottle& throttle_;
  std::atomic<const ReadState*> read_state_{nullptr};
  std::atomic<Sequence> visible_{0};
  std::atomic<Sequence> newest_load_{0};  // Changes under the lock.

  mutable Mutex mutex_;
  std::unique_ptr<CondVar> flushed_ = std::make_unique<CondVar>();
  std::shared_ptr<const lsm::Version> version_ ABSL_GUARDED_BY(mutex_);
  MemtableSets memtable_sets_ ABSL_GUARDED_BY(mutex_);
  std::multiset<std::pair<Sequence, SnapshotUse>> snapshots_ ABSL_GUARDED_BY(mutex_);
  bool has_superseded_ ABSL_GUARDED_BY(mutex_) = false;  // Tables contain superseded versions.
  double replaced_share_ ABSL_GUARDED_BY(mutex_) = 0;    // As estimated by the last flush.
  // Derived from memtable_sets_, for readers without the lock. Changed only under the lock.
  std::atomic<size_t> unflushed_sets_{0};
  std::atomic<uint32_t> flushed_end_{0};
};

}  // namespace nokv
