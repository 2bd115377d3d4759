#include "engine/db/integrity_impl.h"

#include "engine/db/db_impl.h"
#include "engine/db/files/new_database.h"
#include "engine/db/groups_impl.h"

#include <algorithm>
#include <sstream>

namespace nokv {
namespace {

// Opening a file and reading its index count as this much.
constexpr uint64_t kScrubBytesPerFile = 4096;

}  // namespace

Integrity* DBImpl::integrity() { return integrity_.get(); }

DamageCounts IntegrityImpl::counts() const { return db_.damage_.counts(); }

std::vector<Damage> IntegrityImpl::List() const { return db_.damage_.List(); }

void IntegrityImpl::Discard(uint64_t id) { db_.damage_.AllowDiscard(id, db_.state_.visible()); }

// --- The scrub.

// A pass reads the manifest, and then segments, tables and value files, each by their numbers.
struct IntegrityImpl::Cursor {
  // The end of the log and the next file number when the pass began. It leaves out what came later.
  log::Position log_end = 0;
  uint64_t numbers_end = 0;
  std::pair<FileKind, uint64_t> file = {FileKind::kSegment, 0};
  uint64_t offset = 0;

  // A wrong offset would look like damage. So the text has a checksum, which covers the database.
  std::string Encode(uint64_t database_id) const {
    const std::string text = fmt::format("{} {} {} {} {}", log_end, numbers_end,
                                         static_cast<int>(file.first), file.second, offset);
    return fmt::format("{} {}", text, ExtendCrc32cWith64(Crc32c(text), database_id));
  }

  bool Decode(std::string_view text, uint64_t database_id) {
    std::istringstream fields{std::string(text)};
    int kind = 0;
    fields >> log_end >> numbers_end >> kind >> file.second >> offset;
    file.first = static_cast<FileKind>(kind);
    return Encode(database_id) == text;
  }
};

std::map<std::pair<FileKind, uint64_t>, uint64_t> IntegrityImpl::FilesFrom(
    const Cursor& cursor) const {
  const std::shared_ptr<const lsm::Version> version = db_.state_.version();
  std::map<std::pair<FileKind, uint64_t>, uint64_t> files;
  const auto add = [&](FileKind kind, uint64_t number, uint64_t size) {
    const bool is_old = kind == FileKind::kSegment ? number <= log::SegmentOf(cursor.log_end)
                                                   : number < cursor.numbers_end;
    if (is_old && std::pair(kind, number) >= cursor.file) files[{kind, number}] = size;
  };
  const log::Position end = db_.log_->appended();
  for (uint32_t number = version->log_boundary(); number < log::SegmentOf(end); ++number) {
    add(FileKind::kSegment, number, db_.space_.NextSegmentBytes());
  }
  add(FileKind::kSegment, log::SegmentOf(end), log::OffsetOf(end));
  for (const auto& [number, size] : version->held_segments()) add(FileKind::kSegment, number, size);
  for (const auto& [number, space] : version->segments()) {
    if (space.value_file == 0) add(FileKind::kSegment, number, space.size_bytes);
  }
  for (const auto& [number, space] : version->value_files()) {
    add(FileKind::kValueFile, number, space.size_bytes);
  }
  for (const auto& [id, family] : version->families()) {
    for (const lsm::TableList& level : family.levels) {
      for (const auto& table : level)
        add(FileKind::kTable, table->number, table->summary.size_bytes);
    }
  }
  return files;
}

absl::Status IntegrityImpl::ScrubManifest() {
  MutexLock install(db_.install_mutex_);
  const absl::Status status = MissingIsDamage(db_.manifest_->Check());
  return db_.damage_.Note(status) ? absl::OkStatus() : status;
}

absl::StatusOr<bool> IntegrityImpl::ScrubFile(Cursor& cursor, uint64_t bytes) {
  const auto [kind, number] = cursor.file;
  const auto short_number = static_cast<uint32_t>(number);
  const std::string name = kind == FileKind::kTable     ? lsm::TableFileName(number)
                           : kind == FileKind::kSegment ? log::SegmentFileName(short_number)
                                                        : log::ValueFileName(short_number);
  const std::string path = vfs::JoinPath(db_.options_.directory, name);
  const bool is_last = kind == FileKind::kSegment && number == log::SegmentOf(cursor.log_end);
  if (!check_.has_value() || check_->path() != path || check_->offset() != cursor.offset) {
    check_.emplace(path, FileName{kind, number}, cursor.offset);
  }
  const log::Position end = db_.log_->appended();
  uint64_t records_end = is_last ? log::OffsetOf(cursor.log_end) : UINT64_MAX;
  if (number == log::SegmentOf(end))
    records_end = std::min<uint64_t>(records_end, log::OffsetOf(end));
  check_->EndAt(records_end);
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::ReadableFile> file, db_.files_.OpenUncached(path));
  absl::StatusOr<bool> done = check_->Step(*file, bytes);
  cursor.offset = check_->offset();
  return done;
}

absl::StatusOr<ScrubStep> IntegrityImpl::Scrub(std::string_view position, uint64_t bytes) {
  RETURN_IF_ERROR(db_.CheckWritable());
  MutexLock lock(mutex_);
  Cursor cursor;
  if (!cursor.Decode(position, db_.database_id_)) {
    cursor = {.log_end = db_.log_->appended(), .numbers_end = db_.live_files_->next_number()};
    check_.reset();
    RETURN_IF_ERROR(ScrubManifest());
  }
  // After a restart, a segment is read from its start: a power cut may have shortened it.
  if (!check_.has_value() && cursor.file.first == FileKind::kSegment) cursor.offset = 0;
  bytes = std::max<uint64_t>(bytes, 1);
  ScrubStep step;
  for (const auto& [file, size] : FilesFrom(cursor)) {
    if (!step.position.empty()) {
      step.bytes_left += size;
      continue;
    }
    if (std::exchange(cursor.file, file) != file) cursor.offset = 0;
    const uint64_t first = cursor.offset;
    absl::StatusOr<bool> done = false;
    if (step.bytes_read < bytes) done = ScrubFile(cursor, bytes - step.bytes_read);
    step.bytes_read += cursor.offset - first;
    // Nothing keeps the file from being removed or recycled meanwhile, which is no damage. The rest
    // of a damaged file is left to its repair.
    if (!done.ok() && FilesFrom(cursor).contains(file) &&
        !db_.damage_.Note(MissingIsDamage(done.status()))) {
      return done.status();
    }
    if (done.value_or(true)) {
      step.bytes_read += kScrubBytesPerFile;
    } else {
      step.position = cursor.Encode(db_.database_id_);
      step.bytes_left = size - std::min(size, cursor.offset);
    }
  }
  return step;
}

// --- Repairs.

absl::Status IntegrityImpl::ReplaceManifest() {
  MutexLock install(db_.install_mutex_);
  if (db_.failures_.has_fatal()) return db_.failures_.fatal();
  absl::Status status = db_.manifest_->Start(*db_.state_.version());
  // It is unknown which manifest is the current one, so no edit may follow.
  if (!status.ok() && !IsShortage(status)) db_.failures_.NoteFatal(status);
  return status;
}

absl::StatusOr<RepairHost::Vacating> IntegrityImpl::Vacate(uint32_t segment) {
  const std::shared_ptr<const lsm::Version> version = db_.state_.version();
  if (segment >= version->log_boundary() || version->NeedsSegmentFile(segment)) {
    const auto open = db_.live_files_->OpenLogSegment(segment);
    if (open.ok()) (*open)->RecoverOrdinals();
  }
  if (segment >= version->log_boundary()) {
    RETURN_IF_ERROR(db_.buffer_.FlushUsersOf(segment));
    return Vacating::kAwaitsFlush;
  }
  if (!version->held_segments().contains(segment)) return Vacating::kDone;
  // Held segments are released in order, so the groups must leave the older ones too.
  for (const auto& [number, size] : version->held_segments()) {
    if (number > segment) break;
    ASSIGN_OR_RETURN(const bool has_moved, db_.MoveGroupTails(number));
    if (has_moved) return Vacating::kGoesOn;
  }
  for (const std::shared_ptr<MemtableSet>& memtables : db_.state_.memtable_sets()) {
    if (memtables->oldest_referred() > segment) continue;
    RETURN_IF_ERROR(db_.buffer_.FlushUsersOf(segment));
    return Vacating::kAwaitsFlush;
  }
  RETURN_IF_ERROR(db_.ReleaseGroupSegments().status());
  return Vacating::kDone;
}

std::vector<LostEntry> IntegrityImpl::LostEntriesIn(uint32_t segment) {
  return db_.groups_->LostEntriesIn(segment);
}

bool IntegrityImpl::IsHidden(uint16_t family, std::string_view key, Sequence sequence) {
  // Ask the oldest reader that may see the version. Snapshots that are not yet listed are newer.
  Sequence bound = db_.state_.visible();
  for (const Sequence snapshot : db_.state_.tables().snapshots) {
    if (snapshot >= sequence) bound = std::min(bound, snapshot);
  }
  const EpochGuard guard;
  FoundVersion found;
  return db_.FindVersion(*db_.state_.read_state(), family, key, bound, &found).ok() &&
         !(found.is_in_table && found.entry.sequence <= sequence);
}

absl::Status IntegrityImpl::InstallSalvaged(const lsm::VersionEdit& edit) {
  // A power cut must not undo the writes that hide a lost value, or that give up its keys.
  RETURN_IF_ERROR(db_.SyncAppended());
  RETURN_IF_ERROR(db_.Install(edit, nullptr));
  MutexLock install(db_.install_mutex_);
  db_.RenewPoints();  // It may lead to versions that the tables no longer have.
  return absl::OkStatus();
}

}  // namespace nokv
