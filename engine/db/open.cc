// Opens a database: uses the state that recovery.h has read from the directory, and starts to
// write.
//
// 1. Call Options::check_owner, so that the program can refuse the database. No file has changed so
//    far.
// 2. End the recovered log, and start a new segment.
// 3. Start a new manifest with the whole state. It no longer says that the log was closed.
// 4. Create the reserve (disk_space.h).
// 5. Merge the small files of earlier runs, and start background work.
#include "engine/db/db_impl.h"
#include "engine/db/environment.h"
#include "engine/db/files/new_database.h"
#include "engine/db/groups_impl.h"
#include "engine/db/integrity_impl.h"
#include "engine/db/point/point_budget.h"
#include "engine/db/recovery.h"

#include <utility>

namespace nokv {
namespace {

absl::Status CheckOptions(const Options& options) {
  if (options.directory.empty()) return InvalidArgumentError("options.directory is empty");
  if (options.segment_bytes_max < (64 << 10) || options.segment_bytes_max > (1 << 30) ||
      (options.segment_bytes_max & (options.segment_bytes_max - 1)) != 0) {
    return InvalidArgumentError(
        "options.segment_bytes_max is {}; it must be a power of two from 64 KiB to 1 GiB",
        options.segment_bytes_max);
  }
  if (options.value_threshold_bytes == 0) {
    return InvalidArgumentError("options.value_threshold_bytes is 0; it must be at least 1");
  }
  if (!(options.space_target >= 1.3 && options.space_target <= 4.0)) {
    return InvalidArgumentError("options.space_target is {}; it must be from 1.3 to 4",
                                options.space_target);
  }
  if (options.memory_bytes < (64 << 10)) {
    return InvalidArgumentError("options.memory_bytes is {}; it must be at least 64 KiB",
                                options.memory_bytes);
  }
  return absl::OkStatus();
}

// A database with power durability writes its segments in advance, so that a sync needs no journal
// commit. A store also syncs often, but it writes more. For it, the journal commits cost less than
// writing every byte twice.
vfs::SegmentPages SegmentPagesFor(Durability durability, bool has_groups) {
  if (has_groups) return vfs::SegmentPages::kClean;
  return durability == Durability::kPower ? vfs::SegmentPages::kWritten : vfs::SegmentPages::kLarge;
}

vfs::FileSystem& FilesOf(const Options& options) {
  if (options.environment.files != nullptr) return *options.environment.files;
  return options.polling ? vfs::PosixFileSystem() : vfs::PosixFileSystemWithoutPolling();
}

}  // namespace

DBImpl::DBImpl(const Options& options)
    : options_(options),
      files_(FilesOf(options)),
      clock_(options.environment.clock != nullptr ? *options.environment.clock : SystemClock()),
      executor_(options.environment.executor != nullptr ? *options.environment.executor
                                                        : SharedExecutor()),
      forks_(ForkCount()),
      hot_keys_(options_.hot_key_interval),
      space_(options_, files_, clock_),
      throttle_(options_, space_),
      state_(*this, throttle_),
      failures_(options_.directory, state_),
      points_(std::make_unique<PointTable>(UsualPointBytes(options.memory_bytes))),
      buffer_({.options = options_,
               .clock = clock_,
               .executor = executor_,
               .counters = counters_,
               .state = state_,
               .space = space_,
               .failures = failures_,
               .points = *points_}),
      groups_(std::make_unique<GroupsImpl>(*this)),
      integrity_(std::make_unique<IntegrityImpl>(*this)) {}

absl::StatusOr<std::unique_ptr<DBImpl>> DBImpl::Open(const Options& options,
                                                     RecoveryReport* report) {
  RETURN_IF_ERROR(CheckOptions(options));
  Options normal = options;
  while (normal.directory.size() > 1 && normal.directory.back() == '/') normal.directory.pop_back();
  normal.directory = FilesOf(options).AbsolutePath(normal.directory);
  CountForks();
  std::unique_ptr<DBImpl> db(new DBImpl(normal));
  const uint64_t started = db->clock_.MonotonicNanos();
  *report = {};
  ASSIGN_OR_RETURN(RecoveredState recovered,
                   Recover(db->options_, db->files_, *db->groups_, report));
  db->TakeOver(recovered);
  if (options.check_owner != nullptr) RETURN_IF_ERROR(options.check_owner(*db));
  if (!options.read_only) {
    RETURN_IF_ERROR(MissingIsDamage(db->StartWriting(std::move(recovered), report)));
    db->StartBackgroundWork();
    db->StartPeriodicSync();
  }
  report->seconds = static_cast<double>(db->clock_.MonotonicNanos() - started) / 1e9;
  db->StartUpkeep();
  return db;
}

void DBImpl::TakeOver(RecoveredState& recovered) {
  lock_ = std::move(recovered.lock);
  live_files_ = std::move(recovered.live_files);
  database_id_ = recovered.database_id;
  has_groups_ = recovered.has_groups;
  for (const absl::Status& error : recovered.damaged_tables) damage_.Note(error);
  state_.Start(recovered.version, recovered.memtable_sets, recovered.last_sequence);
  bypass_.SetLiveValueBytes(recovered.version->live_value_bytes());
  repeated_scans_.SetLiveValueBytes(recovered.version->live_value_bytes());
  LimitPoints(*recovered.version);
  RenewPoints();
  ChargeMemory();
}

absl::Status DBImpl::StartWriting(RecoveredState recovered, RecoveryReport* report) {
  RETURN_IF_ERROR(EndRecovery(options_, files_, recovered, report));
  RETURN_IF_ERROR(StartLog(&recovered));
  const std::shared_ptr<MemtableSet> newest = recovered.memtable_sets.front();
  state_.Start(recovered.version, std::move(recovered.memtable_sets), recovered.last_sequence);
  MutexLock install(install_mutex_);
  manifest_ = std::move(recovered.manifest);
  background_ = std::make_unique<BackgroundWork>(MakeJobContext(), failures_, executor_);
  live_files_->MarkSegmentsShared();  // Forks and checkpoints before this open are not known.
  buffer_.Start(newest, *log_, *live_files_, *background_);
  return StartManifest(*recovered.version);
}

void DBImpl::StartBackgroundWork() {
  // Each run of the program may end before a background job does. A store runs long enough.
  if (options_.background_work && !has_groups_ && !space_.is_full()) {
    const absl::Status merged = background_->MergeSmallFiles(
        [this] { return buffer_.FlushUsersOf(log_->active()->number() - 1); });
    // Damage only ends these merges. Otherwise no run could overwrite a damaged value.
    const bool is_damage = absl::IsDataLoss(merged) && damage_.Note(merged);
    if (!merged.ok() && !is_damage) NoteJobFailure(merged);
    if (live_files_->HasRetired()) live_files_->Purge(nullptr, 0);
  }
  background_->Start();
}

absl::Status DBImpl::StartLog(RecoveredState* recovered) {
  log_ = std::make_unique<log::Writer>(
      log::WriterOptions{.files = &files_,
                         .executor = &executor_,
                         .clock = &clock_,
                         .directory = options_.directory,
                         .database_id = database_id_,
                         .map = options_.prefer_mapping,
                         .pages = SegmentPagesFor(options_.durability, has_groups_),
                         .format_version = LogVersion(),
                         .polling = options_.polling});
  absl::Status opened =
      log_->OpenFirst(recovered->next_segment, space_.NextSegmentBytes(), recovered->unsynced);
  if (absl::IsResourceExhausted(opened)) {
    // Reads and deletes must work on a full disk. Removing the reserve frees space for a small
    // segment.
    NoteDiskFull();
    opened = log_->OpenFirst(recovered->next_segment, space_.NextSegmentBytes(),
                             std::move(recovered->unsynced));
  }
  RETURN_IF_ERROR(opened);
  recovered->AddSegment(log_->active(), options_, *live_files_);
  if (options_.durability != Durability::kPower || recovered->version->closed_log_end()) {
    return absl::OkStatus();
  }
  // A process that was killed may have left writes that it had not synced yet. The program will
  // take all that it finds for durable: PD acknowledges such Raft entries without a write.
  return log_->SyncTo(log::MakePosition(log_->active()->number(), 0));
}

absl::Status DBImpl::StartManifest(const lsm::Version& version) {
  // Write the whole state to a new manifest, because the old one may end with an incomplete edit.
  // After this, the manifest belongs to this process.
  absl::Status started = manifest_->Start(version);
  if (absl::IsResourceExhausted(started)) {
    NoteDiskFull();
    started = manifest_->Start(version);
  }
  RETURN_IF_ERROR(started);
  if (!space_.is_full()) {
    const absl::Status made = space_.MakeReserve();
    if (!made.ok() && !absl::IsResourceExhausted(made)) return made;
  }
  return absl::OkStatus();
}

}  // namespace nokv
