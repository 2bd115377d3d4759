// The disk space of one database: the sizes of its log files, and whether the disk is full.
//
// Owns the reserve, a file that keeps space free for deletions and garbage collection. When a write
// fails for lack of space, the reserve and the spare segment are removed, and the disk counts as
// full. This ends when there is enough space to create the reserve again.
//
// Thread-safety: safe. Its lock is taken after that of WriteBuffer.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "engine/db/files/retry_pause.h"
#include "engine/db/files/sorting_space.h"
#include "engine/db/files/throttle.h"
#include "engine/log/writer.h"
#include "engine/lsm/version.h"
#include "engine/options.h"
#include "engine/vfs/file_system.h"

#include <atomic>
#include <cstdint>
#include <string>

namespace nokv {

class DiskSpace {
 public:
  // All arguments must outlive the object.
  DiskSpace(const Options& options, vfs::FileSystem& files, Clock& clock);

  // --- Sizes of log files, which grow with the data.

  // Sets the size of live values and tables. Call it after each change of the version.
  void SetLiveBytes(uint64_t bytes) { live_bytes_.store(bytes); }

  uint64_t NextSegmentBytes() const;

  // The size of a spare that is made from a dead segment. 0 if dead segments must be removed,
  // because their disk space or their memory is needed elsewhere.
  uint64_t SpareBytes() const;

  // A memtable set is flushed when it covers this many bytes of log, or more while others wait.
  uint64_t LogDistanceMax() const;

  const SpaceBudget& budget() const { return budget_; }

  // Options::sorted_after_scans, or lsm::kNeverSorted if the disk has no space for it.
  uint32_t ScansBeforeSorting(const lsm::Version& version) const;

  // The size of the largest merge that may run only to make reads faster. It must not fill the
  // disk.
  uint64_t OptionalMergeBytesMax() const;

  // While values wait to be sorted, garbage collection begins when there are more dead bytes per
  // live byte than this, and sorting waits until there are fewer.
  double DeadShareWhileSorting(const lsm::Version& version) const;

  // Call this after each change of the version.
  void UpdateSorting(const lsm::Version& version);

  // Call this before the edit with values that were copied into key order.
  void NoteSorted(uint64_t bytes) { sorting_.NoteSorted(bytes); }

  // Call this when the files of staged values grow or shrink.
  void NoteStaged(int64_t bytes) { staged_bytes_ += bytes; }

  // How many dead bytes sorting may leave on disk for a while. Writers aren't delayed because of
  // them.
  uint64_t SortingBytes() const { return sorting_.allowed_bytes(); }

  // --- A full disk.

  bool is_full() const { return is_full_.load(std::memory_order_acquire); }

  // Call when a write has failed for lack of space. Removes the reserve, and the spare segment of
  // `log`.
  void NoteFull(log::Writer& log);

  // While the disk is full, returns true to one caller every 100 ms. That caller should free space
  // and then call TryToLeaveFull().
  bool IsTimeToRetry() { return retry_.TakeTurn(clock_.MonotonicNanos()); }

  // Recreates the reserve if there is enough space. False if the disk is still full.
  bool TryToLeaveFull();

  // Creates the reserve if it is missing or too short.
  absl::Status MakeReserve();

 private:
  const Options& options_;
  vfs::FileSystem& files_;
  Clock& clock_;
  const uint64_t memory_bytes_ = files_.MemoryBytes();
  const SpaceBudget budget_;
  const std::string reserve_path_;

  std::atomic<uint64_t> live_bytes_{0};
  SortingSpace sorting_;
  std::atomic<int64_t> staged_bytes_{0};
  Mutex mutex_;  // Held to enter or leave the full state.
  std::atomic<bool> is_full_{false};
  RetryPause retry_;
};

}  // namespace nokv
