// The functions of the database that background jobs call. InstallEdit() makes an edit durable in
// the manifest, and then visible to readers.
#include "engine/base/injected_fault.h"
#include "engine/db/db_impl.h"
#include "engine/db/groups_impl.h"
#include "engine/db/integrity_impl.h"
#include "engine/lsm/seek_cost.h"

#include <algorithm>
#include <set>
#include <utility>

namespace nokv {

JobContext DBImpl::MakeJobContext() {
  return {.host = *this,
          .repair = *integrity_,
          .damage = damage_,
          .options = options_,
          .files = files_,
          .clock = clock_,
          .counters = counters_,
          .bypass = bypass_,
          .state = state_,
          .space = space_,
          .live_files = *live_files_,
          .log = *log_,
          .groups = *groups_,
          .database_id = database_id_,
          .has_groups = has_groups_,
          .log_version = LogVersion()};
}

// The releasing reader only queues a step, once for each state. The step removes the files.
void DBImpl::OnStateReleased() {
  if (live_files_->HasRetired()) PurgeSoon();
}

void DBImpl::OnScatteredReads(const lsm::Version& version, uint16_t family, std::string_view key,
                              uint32_t reads) {
  const lsm::Family* const tables = version.family(family);
  if (background_ == nullptr || !CheckNotForked().ok()) return;
  if (lsm::CountScatteredReads(*tables, key, reads, options_.sorted_after_scans)) {
    background_->Schedule({.compaction = true});
  }
  // Only one thread of a store serves its groups, so it goes on.
  if (background_->sorting_pace().is_sorting() && read_ahead_.is_active() && !has_groups_ &&
      lsm::WaitsForSorting(*tables, key, options_.sorted_after_scans)) {
    static constinit thread_local SortingPace::Scanner scanner;
    background_->sorting_pace().GiveWay(scanner);
  }
}

void DBImpl::OnSeeks(const lsm::Version& version, uint16_t family, const lsm::Seeks& seeks) {
  if (background_ == nullptr || !CheckNotForked().ok()) return;
  const lsm::Family& tables = *version.family(family);
  if (lsm::CountSeeks(tables, lsm::BaseLevel(tables, options_.level_base_bytes), seeks)) {
    background_->Schedule({.compaction = true});
  }
}

void DBImpl::OnSkippedRows(const lsm::Version& version, uint16_t family, const SkippedRows& rows) {
  counters_.Add(Counter::kSkippedRows, SkippedRows::kCount);
  if (background_ == nullptr || !options_.background_work || !CheckNotForked().ok()) return;
  if (rows.memtables != nullptr) {
    const uint64_t total = rows.memtables->AddSkippedRows(SkippedRows::kCount);
    if (total % buffer_.SkippedRowsPerFlush() == 0) background_->Schedule({.early_flush = true});
    return;
  }
  const lsm::Family& tables = *version.family(family);
  const lsm::Seeks time{.count = SkippedRows::kCount / lsm::kSkippedRowsPerSeek, .key = rows.key};
  if (lsm::CountSkips(tables, lsm::BaseLevel(tables, options_.level_base_bytes), rows.level,
                      time)) {
    background_->Schedule({.compaction = true});
  }
}

// After a shortage of disk space, descriptors or memory, background work is tried again later.
// After a failed sync, or damage that won't be repaired, the database becomes read-only.
void DBImpl::NoteJobFailure(const absl::Status& status) {
  if (absl::IsResourceExhausted(status)) {
    NoteDiskFull();
  } else if (absl::IsUnavailable(status)) {
    failures_.NoteShortage(status, clock_.MonotonicNanos());
  } else if (!absl::IsCancelled(status)) {
    const bool is_listed = absl::IsDataLoss(status) && damage_.Note(status);
    if (!is_listed || !options_.repair_damage) failures_.NoteFatal(status);
  }
}

void DBImpl::WakeRepair() {
  if (!damage_.needs_repair() || background_ == nullptr || !CheckNotForked().ok()) return;
  background_->Schedule({.repair = true});
}

absl::Status DBImpl::InstallEdit(const lsm::VersionEdit& edit, const MemtableSet* flushed,
                                 Sequence load, std::span<const MovedValues> moved) {
  MutexLock install(install_mutex_);
  if (failures_.has_fatal()) return failures_.fatal();
  // The names of new files are durable before the edit that uses them.
  if (const absl::Status named = files_.SyncDirectory(options_.directory); !named.ok()) {
    if (absl::IsUnavailable(named)) return named;  // The directory was not even opened.
    // The failed sync may have lost new file names, and a later one may succeed without them.
    const absl::Status failure = vfs::SyncFailure(options_.directory, named);
    failures_.NoteFatal(failure);
    return failure;
  }
  const std::shared_ptr<const lsm::Version> before = state_.version();
  lsm::VersionEdit full = edit;
  full.next_file_number = live_files_->next_number();
  ASSIGN_OR_RETURN(const std::shared_ptr<const lsm::Version> after,
                   before->Apply(full, *live_files_));
  const absl::Status status = manifest_->Append(full, *before, *after);
  if (!status.ok()) {
    // After a full disk or a lack of file descriptors, the edit is not in the manifest. After any
    // other error it may be there, so refuse all writes.
    if (!IsShortage(status)) failures_.NoteFatal(status);
    return status;
  }
  space_.SetLiveBytes(after->live_value_bytes() + after->table_bytes());
  space_.UpdateSorting(*after);
  bypass_.SetLiveValueBytes(after->live_value_bytes());
  repeated_scans_.SetLiveValueBytes(after->live_value_bytes());
  // Readers of the point table only look for deleted ranges in memtables.
  const bool flushes_ranges = flushed != nullptr && flushed->range_tombstones() > 0;
  if (flushes_ranges && !Injected(Fault::kPointsKeptAfterFlush)) RenewPoints();
  const bool is_load = load != 0 && !Injected(Fault::kPointsKeptAfterLoad);
  if (is_load) StopPoints();
  load == 0 ? state_.Install(after, flushed) : state_.InstallLoad(after, load);
  const bool do_points_fit = LimitPoints(*after);
  // Reads with the handle of a dropped column family must not find its keys.
  if (is_load || !edit.dropped_families.empty() || points_->wants_numbers() || !do_points_fit) {
    RenewPoints();
  }
  if (points_->wants_room()) EnlargePoints();
  MovePoints(*before, *after, moved);
  points_->ForgetUnused(*after);
  ChargeMemory();
  // In this order: a shortage that is noted after EndShortage() keeps its own retries.
  const bool was_short = failures_.EndShortage();
  background_->Schedule(
      {.flush = was_short, .compaction = true, .collection = true, .repair = true});
  RetireAfter(full, *before, *after);
  if (edit.held_begin.has_value()) groups_->ForgetBelow(*edit.held_begin);
  return absl::OkStatus();
}

void DBImpl::RetireAfter(const lsm::VersionEdit& edit, const lsm::Version& before,
                         const lsm::Version& after) {
  std::set<uint64_t> moved;
  for (const lsm::NewTable& table : edit.new_tables) {
    if (after.family(table.column_family) == nullptr) {
      live_files_->RetireTable(table.number);  // Its column family was dropped meanwhile.
    } else {
      moved.insert(table.number);
    }
  }
  for (const lsm::DeletedTable& table : edit.deleted_tables) {
    if (!moved.contains(table.number)) live_files_->RetireTable(table.number);
  }
  for (const uint16_t id : edit.dropped_families) {
    for (const lsm::TableList& level : before.family(id)->levels) {
      for (const lsm::TableRef& table : level) live_files_->RetireTable(table->number);
    }
  }
  std::set<uint32_t> released;  // By values or by groups; the other side may still need the file.
  for (const lsm::NewSegment& segment : edit.segments) {
    if (before.NeedsSegmentFile(segment.number)) released.insert(segment.number);
  }
  for (const uint32_t number : edit.freed_segments) {
    if (before.NeedsSegmentFile(number)) released.insert(number);
  }
  for (const lsm::HeldSegment& segment : edit.held_segments) released.insert(segment.number);
  for (const auto& [number, size] : before.held_segments()) released.insert(number);
  for (const uint32_t number : released) {
    if (!after.NeedsSegmentFile(number)) live_files_->RetireSegment(number);
  }
  for (const uint32_t number : edit.deleted_value_files) live_files_->RetireValueFile(number);
}

}  // namespace nokv
