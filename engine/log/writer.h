// Appends records to the log. Owns the active segment and the spare segments that will follow it.
// Lets several writers share one sync.
//
// Appends and changes of the active segment happen under the write path's lock. Syncs run at the
// same time. A thread that needs a sync while none is running makes one for all waiting threads
// (group commit, Gray and Reuter 1993, section 10.3). There is no separate thread for syncs,
// because waking it would cost more.
//
// Thread-safety: call active(), Append, Roll, OpenFirst and Close under the write path's lock. The
// other functions are safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "engine/base/poller.h"
#include "engine/base/status.h"
#include "engine/log/burst_delay.h"
#include "engine/log/segment.h"
#include "engine/log/spares.h"
#include "engine/vfs/file_system.h"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace nokv::log {

struct WriterOptions {
  vfs::FileSystem* files = nullptr;
  Executor* executor = nullptr;
  Clock* clock = nullptr;
  std::string directory;
  uint64_t database_id = 0;
  bool map = true;
  vfs::SegmentPages pages = vfs::SegmentPages::kLarge;  // kWritten: new spares are synced.
  uint32_t format_version = kFormatWithoutGroups;       // Format version of new segments.
  bool polling = true;  // Whether many writers may poll for the end of a sync.
};

class Writer {
 public:
  explicit Writer(const WriterOptions& options) : options_(options) {}

  // Creates the first segment that this process writes. `unsynced` are the recovered segments, in
  // order, that may contain unsynced bytes. The first sync also syncs them.
  absl::Status OpenFirst(uint32_t number, uint64_t capacity_bytes,
                         std::vector<std::shared_ptr<Segment>> unsynced);

  const std::shared_ptr<Segment>& active() const { return active_; }

  // Completes `draft` for the next position and appends the record. The active segment must have
  // room for it. After a failure nothing more may be appended.
  absl::Status Append(RecordDraft& draft, std::string_view key, std::string_view value);

  // Call Hold() before the records of a batch, and WriteHeld() after them. Except with
  // SegmentPages::kLarge, small records are then written together, by few system calls. After a
  // failure nothing more may be appended.
  void Hold() {
    if (options_.pages != vfs::SegmentPages::kLarge) active_->Hold();
  }

  absl::Status WriteHeld() { return active_->WriteHeld(); }

  // Call if Append() or WriteHeld() has returned ResourceExhausted. Takes back all records since
  // the last PublishAppended(). Then records may be appended again.
  void TakeBack() { active_->TakeBack(OffsetOf(appended())); }

  // Call after the last record of a batch. From then on SyncTo() covers all records appended so
  // far.
  void PublishAppended() { appended_.store(active_->NextPosition(), std::memory_order_release); }

  // Seals the active segment and starts the next one. This is the spare segment if it has at least
  // `room_bytes`, otherwise a new file of at least `capacity_bytes`. If the disk is full
  // (ResourceExhausted), the log is unchanged. After other errors nothing more may be appended.
  absl::Status Roll(uint64_t capacity_bytes, uint64_t room_bytes);

  // Ends the log: seals the active segment, or removes it if it is empty, and syncs everything.
  // Returns the number after the last segment. Nothing may be appended afterwards, even if this
  // fails.
  absl::StatusOr<uint32_t> Close();

  // Blocks until everything before `position` is durable. After a failure, every later call returns
  // the same error.
  absl::Status SyncTo(Position position);

  // Like the SyncTo() above, but returns at once and calls `done` later, on the executor. One task
  // at a time syncs for all callers, so waiting for the disk blocks at most one executor thread.
  void SyncTo(Position position, std::function<void(absl::Status)> done);

  // Waits until `done` was called for every asynchronous SyncTo().
  void WaitForSyncs();

  Position durable() const { return durable_.load(std::memory_order_acquire); }

  Position appended() const { return appended_.load(std::memory_order_acquire); }

  uint64_t syncs() const { return syncs_.load(std::memory_order_relaxed); }

  Spares& spares() { return spares_; }

  // Calls Spares::RecycleOrRemove() for the file of the segment `number`.
  absl::Status RecycleOrRemove(uint32_t number, uint64_t capacity_bytes) {
    return spares_.RecycleOrRemove(PathOf(number), capacity_bytes);
  }

 private:
  // Gather() stops waiting after this many yields without a new writer.
  static constexpr int kGatherYields = 32;
  static constexpr int kTriesWithoutDescriptors = 1000;  // Ten seconds.
  // A Gather() that takes longer than a sync loses about as much as kSlowGatherDebt others gain.
  // When the debt is at its maximum, the next kSyncsWithoutGathering syncs don't wait.
  static constexpr int kSlowGatherDebt = 8;
  static constexpr int kGatherDebtMax = 32;
  static constexpr int kSyncsWithoutGathering = 64;

  struct SyncRequest {
    Position position = 0;
    std::function<void(absl::Status)> done;
  };

  vfs::SegmentOptions FileOptions(uint64_t capacity_bytes) const {
    return {.capacity_bytes = capacity_bytes,
            .read_only = false,
            .map = options_.map,
            .pages = options_.pages};
  }

  std::string PathOf(uint32_t number) const {
    return vfs::JoinPath(options_.directory, SegmentFileName(number));
  }

  absl::StatusOr<std::shared_ptr<Segment>> StartSegment(uint32_t number, uint64_t capacity_bytes,
                                                        uint64_t room_bytes);
  // Called before a sync. Waits until the writers that the last sync released have written again,
  // so that this sync covers them too. Stops if no more of them come, or after the duration of the
  // last sync.
  void Gather() ABSL_EXCLUSIVE_LOCKS_REQUIRED(sync_mutex_);
  // Makes one sync for all waiting threads. Releases the lock meanwhile.
  void SyncForAll() ABSL_EXCLUSIVE_LOCKS_REQUIRED(sync_mutex_);
  absl::Status RemoveUnused(const std::string& path) const;
  absl::Status SyncNames();
  absl::Status SyncSegments(const std::vector<std::shared_ptr<Segment>>& segments);
  // Makes one sync for all waiting requests.
  void ServeRequests();

  const WriterOptions options_;

  std::shared_ptr<Segment> active_;  // Guarded by the write path's lock.
  std::atomic<Position> appended_{0};

  std::atomic<Position> durable_{0};
  std::atomic<uint64_t> syncs_{0};  // Those that have ended. Changes under `sync_mutex_`.
  Mutex sync_mutex_;
  CondVar sync_done_;
  Poller poller_{*options_.clock, options_.polling ? ProcessorsForPolling() : 0};
  Position covered_ ABSL_GUARDED_BY(sync_mutex_) = 0;  // Covered by the running or last sync.
  int covered_waiters_ ABSL_GUARDED_BY(sync_mutex_) = 0;
  int waiting_ ABSL_GUARDED_BY(sync_mutex_) = 0;      // Writers that wait for the next sync.
  Position wanted_ ABSL_GUARDED_BY(sync_mutex_) = 0;  // The highest position they wait for.
  // Number of writers for which Gather() waits: those that the last sync released, and those that
  // were waiting when it ended.
  int expected_ ABSL_GUARDED_BY(sync_mutex_) = 0;
  uint64_t last_sync_nanos_ ABSL_GUARDED_BY(sync_mutex_) = 0;
  int gather_debt_ ABSL_GUARDED_BY(sync_mutex_) = 0;
  int syncs_without_gathering_ ABSL_GUARDED_BY(sync_mutex_) = 0;
  bool is_syncing_ ABSL_GUARDED_BY(sync_mutex_) = false;
  std::vector<SyncRequest> requests_ ABSL_GUARDED_BY(sync_mutex_);
  BurstDelay burst_ ABSL_GUARDED_BY(sync_mutex_);
  bool is_serving_ ABSL_GUARDED_BY(sync_mutex_) = false;  // ServeRequests() runs or is submitted.
  absl::Status sync_failure_ ABSL_GUARDED_BY(sync_mutex_);
  // In log order; the active segment is the last.
  std::vector<std::shared_ptr<Segment>> unsynced_ ABSL_GUARDED_BY(sync_mutex_);

  Spares spares_{*options_.files, *options_.clock, options_.directory, FileOptions(0)};
};

}  // namespace nokv::log
