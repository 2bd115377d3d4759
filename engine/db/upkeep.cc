// Flush, compaction and garbage collection on request, and periodic maintenance.
#include "engine/db/db_impl.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

constexpr absl::Duration kUpkeepInterval = absl::Seconds(2);
// At level 1, a write is durable within a second if a sync takes at most 250 ms.
constexpr absl::Duration kSyncPause = absl::Milliseconds(500);
constexpr int kLooksAtFullDiskMax = 32;  // About a minute.

// Even a few deletions are flushed if they free this much.
constexpr uint64_t kFreedBytesMin = 1 << 20;
constexpr uint64_t kLivePerFreedByte = 50;
// A busy database waits for its next flush, unless they free as much as it writes in a minute.
constexpr uint64_t kFreedPerRecentByte = 30;

}  // namespace

absl::Status DBImpl::CheckWritable() {
  RETURN_IF_ERROR(CheckNotForked());
  if (options_.read_only)
    return FailedPreconditionError("{}: opened read-only", options_.directory);
  return failures_.Check();
}

absl::Status DBImpl::Flush() {
  RETURN_IF_ERROR(CheckWritable());
  ASSIGN_OR_RETURN(const uint32_t first_kept, buffer_.FlushAll());
  background_->Schedule({.flush = true});
  state_.WaitForFlush(executor_, [&] {
    return state_.flushed_end() >= first_kept || failures_.has_fatal() ||
           background_->is_flush_blocked();
  });
  if (failures_.has_fatal()) return failures_.fatal();
  if (state_.flushed_end() < first_kept) {
    if (failures_.is_short()) return failures_.shortage();
    return ResourceExhaustedError("{}: the disk is full", options_.directory);
  }
  return absl::OkStatus();
}

// Starts a thread for periodic maintenance. Does nothing without background work, for stores, whose
// loop calls FlushIfQuiet() itself, and for programs with their own executor, such as simulations.
void DBImpl::StartUpkeep() {
  const bool has_own_executor = options_.environment.executor != nullptr;
  if (options_.read_only || !options_.background_work || has_groups_ || has_own_executor) return;
  upkeep_ = std::make_unique<PeriodicCall>(kUpkeepInterval, [this, wait = 1, looks = 0]() mutable {
    // Each attempt on a full disk writes until it fails, so double the interval between attempts.
    if (!space_.is_full()) {
      wait = 1;
    } else if (++looks >= wait) {
      looks = 0;
      wait = std::min(2 * wait, kLooksAtFullDiskMax);
      TryLeaveDiskFull().IgnoreError();
    }
    if (failures_.is_short()) TryAfterShortage().IgnoreError();
    FlushIfQuiet();
  });
}

// Starts the syncs of level 1. They have their own thread, so that no other work delays them. A
// store syncs from its loop, and a simulation, which has its own executor and clock, allows no
// threads.
void DBImpl::StartPeriodicSync() {
  const Environment& environment = options_.environment;
  const bool is_simulated = environment.executor != nullptr && environment.clock != nullptr;
  if (options_.durability == Durability::kPower || has_groups_ || is_simulated) return;
  // Without new writes, the call does nothing. After a failure, writers get the error.
  periodic_sync_ =
      std::make_unique<PeriodicCall>(kSyncPause, [this] { SyncAppended().IgnoreError(); });
}

void DBImpl::FlushIfQuiet() {
  if (!options_.background_work || !CheckWritable().ok()) return;
  ChargeMemory();
  if (points_->wants_room()) background_->Schedule({.points = true});  // Reads have filled it.
  OnStateReleased();  // Removes obsolete files that were still in use at the last purge.
  if (log_->spares().has_stale_files()) background_->PurgeSoon();
  const bool is_quiet = buffer_.FlushIfQuiet();
  const bool was_quiet = is_quiet_.exchange(is_quiet);
  const bool has_calmed = is_quiet && !was_quiet;
  // A flush fails if its new table is damaged at once. Shortages have their own retries.
  const bool retries_flush = options_.repair_damage && !space_.is_full() && !failures_.is_short();
  // Compaction looks each time, because values expire without any write. On a full disk it would
  // fill the reserve again and again.
  background_->Schedule({.flush = retries_flush,
                         .compaction = has_calmed || !space_.is_full(),
                         .collection = has_calmed,
                         .early_flush = has_calmed || buffer_.recent_bytes() > 0,
                         .repair = has_calmed || !space_.is_full()});
}

void DBImpl::FlushIfUseful() {
  if (buffer_.FlushForReaders()) return;
  std::optional<ReadStateRef> held;
  {
    const EpochGuard guard;
    held.emplace(state_.read_state());
  }
  const ReadState& state = **held;
  const uint64_t live = state.version().live_value_bytes();
  const uint64_t wanted =
      std::max({kFreedBytesMin, live / kLivePerFreedByte,
                WantsSpace() ? 0 : buffer_.recent_bytes() * kFreedPerRecentByte});
  if (wanted > live) return;
  uint64_t freed = 0;
  for (const auto& [id, memtable] : state.memtable_sets().front()->tables()) {
    const lsm::Family* const tables = state.version().family(id);
    if (tables != nullptr) freed += lsm::DeletedValueBytes(*memtable, *tables);
  }
  if (freed >= wanted) buffer_.FlushForSpace();
}

absl::Status DBImpl::CompactRange(ColumnFamilyHandle column_family, std::string_view start,
                                  std::string_view end) {
  RETURN_IF_ERROR(Flush());
  MutexLock manual(manual_mutex_);
  if (state_.version()->family(column_family.id) == nullptr) {
    return InvalidArgumentError("no column family {}", column_family.id);
  }
  background_->Pause();
  absl::StatusOr<bool> more = true;
  while (more.ok() && *more) more = background_->CompactNow(column_family.id, start, end);
  background_->Resume();
  if (!more.ok()) NoteJobFailure(more.status());
  return more.status();
}

absl::StatusOr<uint64_t> DBImpl::RunValueLogGC(double dead_ratio) {
  RETURN_IF_ERROR(CheckWritable());
  if (!(dead_ratio >= 0.0 && dead_ratio < 1.0)) {
    return InvalidArgumentError("the dead ratio is {}; it must be at least 0 and below 1",
                                dead_ratio);
  }
  MutexLock manual(manual_mutex_);
  background_->Pause();
  const uint64_t before = state_.version()->segment_bytes();
  absl::StatusOr<bool> has_moved = true;
  for (uint64_t last = UINT64_MAX; has_moved.ok() && *has_moved;) {
    has_moved = background_->CollectNow(dead_ratio);
    const uint64_t now = state_.version()->segment_bytes();
    if (now >= last) break;
    last = now;
  }
  const uint64_t after = state_.version()->segment_bytes();
  background_->Resume();
  if (!has_moved.ok()) {
    NoteJobFailure(has_moved.status());
    return has_moved.status();
  }
  live_files_->Purge(log_.get(), space_.SpareBytes());
  log_->spares().RemoveDeadFiles();
  return before > after ? before - after : 0;
}

absl::Status DBImpl::WaitForBackgroundWork() {
  RETURN_IF_ERROR(CheckNotForked());
  if (background_ == nullptr) return absl::OkStatus();
  background_->WaitUntilIdle();
  log_->WaitForSyncs();  // Those of complete segments are background work too.
  if (failures_.has_fatal()) return failures_.fatal();
  live_files_->Purge(log_.get(), space_.SpareBytes());
  log_->spares().RemoveDeadFiles();
  return absl::OkStatus();
}

}  // namespace nokv
