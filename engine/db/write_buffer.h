// The part of the database that accepts writes: the active memtables, and the segments of the log
// that they cover.
//
// A writer takes the lock, makes room, appends its records, and adds them to the memtables. The
// active memtables contain every change from the first of their segments to the end of the log. If
// they are full, new ones are started, and the old ones wait for a flush.
//
// Thread-safety: functions with a lock annotation need the lock. The others are safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "engine/db/files/disk_space.h"
#include "engine/db/files/live_files.h"
#include "engine/db/point/point_table.h"
#include "engine/db/state/counters.h"
#include "engine/db/state/current_state.h"
#include "engine/db/state/failures.h"
#include "engine/log/writer.h"
#include "engine/options.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

namespace nokv {

class BackgroundWork;

class WriteBuffer {
 public:
  // All members must outlive the buffer.
  struct Context {
    const Options& options;
    Clock& clock;
    Executor& executor;
    Counters& counters;
    CurrentState& state;
    DiskSpace& space;
    Failures& failures;
    PointTable& points;
  };

  // The log space that a writer needs.
  struct Room {
    uint64_t bytes = 0;
    uint64_t members = 0;  // Number of records that may get an ordinal.
    bool only_deletes = false;
  };

  explicit WriteBuffer(const Context& context) : context_(context) {}

  // Before this call only mutex() may be used. A read-only database never calls it.
  void Start(std::shared_ptr<MemtableSet> memtables, log::Writer& log, LiveFiles& live_files,
             BackgroundWork& background);

  // The lock that orders all appends to the log.
  Mutex& mutex() ABSL_LOCK_RETURNED(mutex_) { return mutex_; }

  // How long a writer spins for mutex(). At level 2 an append is a system call. The writers that a
  // sync has released all append at once, and the next sync waits for the last of them. So they
  // spin for the time of a few appends, instead of sleeping and waking each other.
  int spins() const {
    return context_.options.durability == Durability::kPower ? 500 : Mutex::kSpins;
  }

  MemtableSet& memtables() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return *active_; }

  // --- Making room.

  // Ensures that the log and the memtables have room. Waits while all memtable sets are full, rows
  // are held, or the next segment is being prepared. With `never_wait`, full memtables grow
  // instead, and Unavailable is returned if they are too large or rows are held. May release the
  // lock while it waits, so check other state only afterwards.
  absl::Status MakeRoom(const Room& room, bool never_wait) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Like MakeRoom(), but never waits. If no new memtables can be started, the full ones grow.
  absl::Status MakeRoomNow(const Room& room) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Seals the active segment and starts the next one.
  absl::Status RollSegment(uint64_t room_bytes = 0) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // --- Appending records. Call MakeRoom() before.

  absl::Status Append(log::RecordDraft& draft, std::string_view key, std::string_view value)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Writes the records collected since log::Writer::Hold(). Call after the last record of the
  // batch.
  absl::Status WriteHeld() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Adds an appended change to the memtables. `value` is used only for a range deletion, as the end
  // of the range.
  void Index(const log::RecordDraft& draft, std::string_view key, std::string_view value,
             uint64_t hash, Sequence sequence) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // --- Bulk loads.

  // Between these two calls no rows are written. Writes wait, or return Unavailable with
  // `never_wait`. Appends to groups continue.
  void HoldRows();
  void ReleaseRows();

  // Appends a filler record, which changes no row, and returns its position. A bulk load uses this
  // position as the sequence of its rows, which are not in the log. The record contains `note`.
  // Recovery returns the last note that isn't empty.
  absl::StatusOr<Sequence> AppendFiller(std::string_view note);

  // --- Column families.

  bool TakesWrites(uint16_t family) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return active_->table(family) != nullptr &&
           (closed_families_.empty() || !closed_families_.contains(family));
  }

  // Creates the memtable of a new family, which accepts no writes yet. Call OpenFamily() once the
  // version contains the family, or CancelFamily() if that fails.
  absl::Status PrepareFamily(uint16_t family);
  void CancelFamily();

  // Stops writes to a family, and lets its memtable wait for a flush.
  absl::Status CloseFamily(uint16_t family);

  void OpenFamily(uint16_t family);

  // --- Flushes. These functions start new memtables, and the old ones wait for a flush.

  // Returns the first segment of the memtables that are active afterwards.
  absl::StatusOr<uint32_t> FlushAll();

  // Flushes the active memtables if they use this segment or an older one. Does nothing while too
  // many sets wait for a flush.
  absl::Status FlushUsersOf(uint32_t segment);

  // Flushes if there are deletions, because deleted values use disk space until the deletions are
  // in tables. Does nothing if a memtable set already waits for a flush.
  void FlushDeletions();

  // Flushes if little was written since the last call and a flush would free space. Returns true if
  // little was written.
  bool FlushIfQuiet();

  // The bytes written between the last two calls of FlushIfQuiet(). Huge after a flush in between.
  uint64_t recent_bytes() const { return recent_bytes_.load(std::memory_order_relaxed); }

  // Like FlushDeletions(), but also without deletions.
  void FlushForSpace();

  // A scan passes this many deleted rows in the time that the smallest flush takes. Most of that is
  // the time to prepare a new segment. A power of two.
  uint64_t SkippedRowsPerFlush() const { return context_.space.NextSegmentBytes() / 2; }

  // Flushes if scans have lost as much time with deleted rows as the flush takes. True if so.
  bool FlushForReaders();

  // Call in a forked child. Leaks the members whose destructors would change files.
  void LeaveToParent();

  // Call before the database is destroyed.
  void Clear();

 private:
  absl::Status HeldError() const;
  void NoteFailedAppend(const absl::Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns Unavailable if all memtables together are too large. Call only if the active ones are
  // full.
  absl::Status CheckNotFarBehind() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // True if a flush can run now. If not, for example on a full disk, waiting for one is useless.
  bool MayFlush() const;
  // True if new memtables may be started when the active ones are full.
  bool MayRotate() const;

  // True if a write needs a new segment, and should wait for a spare one.
  bool WaitsForSpare(const Room& room, bool is_full) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // True if a write has to wait. `is_full` tells whether the active memtables are full.
  bool MustWait(bool is_full) const { return are_rows_held_.load() || (is_full && !MayRotate()); }

  absl::Status RotateIfAllowed() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status RollUntilRoom(const Room& room) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  uint64_t SetBytesMax() const;
  uint64_t SetLogBytesMax(size_t unflushed_sets) const;
  // True if the active memtables have reached a size limit, for a write that needs `room`.
  bool IsFull(const Room& room) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // True if flushing the deletions in the active memtables would free enough space.
  bool FreesEnough() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status StartSegment(uint64_t room_bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Seals the active segment and starts new memtables for the current column families.
  absl::Status Rotate() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::vector<uint16_t> FamilyIds() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Context context_;
  log::Writer* log_ = nullptr;
  LiveFiles* live_files_ = nullptr;
  BackgroundWork* background_ = nullptr;

  Mutex mutex_;
  std::shared_ptr<MemtableSet> active_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> are_rows_held_{false};                      // Changes under the lock.
  std::optional<uint16_t> new_family_ ABSL_GUARDED_BY(mutex_);  // Not in the version yet.
  // Families that are being created or dropped. They have a memtable, but accept no writes.
  std::set<uint16_t> closed_families_ ABSL_GUARDED_BY(mutex_);
  uint64_t unflushed_bytes_seen_ ABSL_GUARDED_BY(mutex_) = 0;  // As of the last FlushIfQuiet().
  std::atomic<uint64_t> recent_bytes_{0};
  uint64_t deletions_flushed_at_ ABSL_GUARDED_BY(mutex_) = 0;  // Nanoseconds; 0 for never.
};

}  // namespace nokv
