#include "engine/db/recovery.h"

#include "engine/base/injected_fault.h"
#include "engine/db/files/file_names.h"
#include "engine/db/files/new_database.h"
#include "engine/db/groups_impl.h"
#include "engine/db/point/point_budget.h"
#include "engine/db/shared_memory.h"
#include "engine/lsm/manifest.h"
#include "engine/table/table.h"
#include "engine/vfs/directories.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace nokv {
namespace {

std::vector<uint16_t> FamilyIds(const lsm::Version& version) {
  std::vector<uint16_t> ids;
  for (const auto& [id, family] : version.families()) ids.push_back(id);
  return ids;
}

absl::Status UselessRecordError(const log::Record& record, log::Position position,
                                const log::Segment& segment) {
  return DataLossError("{} at {}: a record of kind {}, which this database does not use",
                       segment.file_name(), log::OffsetOf(position), static_cast<int>(record.kind));
}

class Recovery {
 public:
  Recovery(const Options& options, vfs::FileSystem& files, GroupsImpl& groups,
           RecoveryReport& report)
      : options_(options), files_(files), groups_(groups), report_(report) {}

  absl::Status Run() {
    RETURN_IF_ERROR(CheckDirectory(files_, options_));
    RETURN_IF_ERROR(Lock());
    RETURN_IF_ERROR(MissingIsDamage(LoadManifest()));
    return MissingIsDamage(RecoverLog());
  }

  RecoveredState Take() { return std::move(state_); }

 private:
  absl::Status Lock();
  absl::Status LoadManifest();
  absl::Status RecoverLog();
  absl::StatusOr<std::vector<uint32_t>> ListSegments();
  absl::Status ReplayHeldSegments();
  absl::StatusOr<log::ReplayResult> Replay(const std::vector<uint32_t>& segments);
  absl::Status AddRecord(const log::ReplayedRecord& replayed,
                         const std::shared_ptr<log::Segment>& segment);
  absl::Status AddReference(const log::Record& record, log::Position position,
                            const log::Segment& segment);
  // DataLoss if the manifest was longer when `note`, a ManifestEnd, was written to the log.
  absl::Status CheckManifest(std::string_view note) const;

  MemtableSet& newest() { return *state_.memtable_sets.front(); }

  const Options& options_;
  vfs::FileSystem& files_;
  GroupsImpl& groups_;
  RecoveryReport& report_;
  ManifestEnd manifest_end_;
  RecoveredState state_;
};

absl::Status Recovery::Lock() {
  const std::string current = vfs::JoinPath(options_.directory, lsm::kCurrentFileName);
  const bool exists = files_.Exists(current);
  if (!exists) RETURN_IF_ERROR(vfs::CreateDirectories(files_, options_.directory));
  const std::string lock = vfs::JoinPath(options_.directory, kLockFileName);
  if (!options_.read_only) {
    ASSIGN_OR_RETURN(state_.lock, files_.Lock(lock));
  } else if (files_.Exists(lock)) {
    ASSIGN_OR_RETURN(state_.lock, files_.LockToRead(lock));  // The files must not change meanwhile.
  }
  // Another process may have created the database before this one got the lock.
  if (exists || files_.Exists(current)) return absl::OkStatus();
  return CreateDatabase(files_, options_.directory);
}

absl::Status Recovery::LoadManifest() {
  ASSIGN_OR_RETURN(const uint64_t number, lsm::ReadCurrent(files_, options_.directory));
  auto version = std::make_shared<lsm::Version>();
  const std::string name = lsm::ManifestFileName(number);
  ASSIGN_OR_RETURN(
      const lsm::ManifestContents contents,
      lsm::ReadManifest(files_, options_.directory, number,
                        [&](const lsm::VersionEdit& edit) { return version->Fold(edit); }));
  if (version->database_id() != contents.identity.database_id) {
    return DataLossError("{}: its header belongs to database {:016x}, but its state to {:016x}",
                         name, contents.identity.database_id, version->database_id());
  }
  manifest_end_ = {number, contents.size_bytes};
  report_.bytes_cut += contents.bytes_cut;
  report_.cut_position = contents.cut_position;
  state_.database_id = version->database_id();
  state_.has_groups = options_.groups || contents.identity.version > lsm::kManifestWithoutGroups;
  groups_.LoadMarks(version->marks());
  const uint64_t cache_bytes =
      options_.memory_bytes - options_.memory_bytes / 4 - UsualPointBytes(options_.memory_bytes);
  state_.live_files = std::make_unique<LiveFiles>(
      LiveFilesOptions{.files = &files_,
                       .directory = options_.directory,
                       .database_id = state_.database_id,
                       .cache = CacheFor(options_.shared_memory, cache_bytes),
                       .map = options_.prefer_mapping});
  state_.live_files->ReserveNumbersBelow(std::max(version->next_file_number(), number + 1));
  // A store can get the rows of a damaged table from other replicas.
  if (options_.repair_damage && state_.has_groups) {
    state_.live_files->TolerateDamage(&state_.damaged_tables);
  }
  RETURN_IF_ERROR(version->FinishFold(*state_.live_files));
  state_.live_files->TolerateDamage(nullptr);
  state_.manifest = std::make_unique<CurrentManifest>(
      files_, options_.directory, *state_.live_files,
      lsm::ManifestIdentity{.number = number,
                            .database_id = state_.database_id,
                            .boot_id = files_.BootId(),
                            .version = ManifestVersion(state_.has_groups)});
  state_.version = std::move(version);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<uint32_t>> Recovery::ListSegments() {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(options_.directory));
  std::vector<uint32_t> numbers;
  for (const std::string& name : names) {
    const std::optional<FileName> file = ParseFileName(name);
    if (!file.has_value()) continue;
    if (file->kind == FileKind::kSegment) {
      numbers.push_back(static_cast<uint32_t>(file->number));
    } else {
      state_.live_files->ReserveNumbersBelow(file->number + 1);
    }
  }
  std::sort(numbers.begin(), numbers.end());
  return numbers;
}

absl::Status Recovery::RecoverLog() {
  ASSIGN_OR_RETURN(const std::vector<uint32_t> segments, ListSegments());
  const uint32_t boundary = state_.version->log_boundary();
  state_.memtable_sets = {std::make_shared<MemtableSet>(boundary, FamilyIds(*state_.version), 0)};
  state_.last_sequence = log::MakePosition(boundary, 0);
  RETURN_IF_ERROR(ReplayHeldSegments());
  ASSIGN_OR_RETURN(state_.replay, Replay(segments));
  const log::ReplayResult& replay = state_.replay;
  RETURN_IF_ERROR(CheckManifest(replay.last_note));
  RETURN_IF_ERROR(groups_.FinishReplay());
  // The newest change may be a bulk load, whose rows are not in the log.
  state_.last_sequence = std::max(state_.last_sequence, state_.version->newest_sequence());
  report_.records_replayed = replay.records;
  report_.bytes_replayed = replay.bytes;
  report_.records_cut = replay.records_cut;
  report_.bytes_cut += replay.bytes_cut;
  if (!replay.cut_position.empty()) report_.cut_position = replay.cut_position;
  return absl::OkStatus();
}

absl::Status Recovery::CheckManifest(std::string_view note) const {
  const ManifestEnd noted = ManifestEnd::Decode(note);
  if (noted.number != manifest_end_.number || noted.size_bytes <= manifest_end_.size_bytes) {
    return absl::OkStatus();
  }
  return DataLossError("{} at {}: an edit is missing or damaged; the file had {} valid bytes",
                       lsm::ManifestFileName(noted.number), manifest_end_.size_bytes,
                       noted.size_bytes);
}

// Replays the records of groups below the log boundary. Replay() continues from there.
absl::Status Recovery::ReplayHeldSegments() {
  for (const auto& [number, size] : state_.version->held_segments()) {
    ASSIGN_OR_RETURN(const auto segment, state_.live_files->OpenLogSegment(number));
    RETURN_IF_ERROR(
        log::WalkSealed(*segment, [&](const log::Record& record, log::Position position) {
          if (!log::IsKnown(record.kind)) return UselessRecordError(record, position, *segment);
          return log::IsGroupRecord(record.kind) ? groups_.ReplayHeld(record, position, segment)
                                                 : absl::OkStatus();
        }));
  }
  return absl::OkStatus();
}

absl::StatusOr<log::ReplayResult> Recovery::Replay(const std::vector<uint32_t>& segments) {
  const log::ReplayOptions replay_options{.directory = options_.directory,
                                          .first_segment = state_.version->log_boundary(),
                                          .database_id = state_.database_id,
                                          .current_boot_id = files_.BootId(),
                                          .last_boot_id = state_.version->boot_id(),
                                          .closed_end = state_.version->closed_log_end(),
                                          .read_only = options_.read_only,
                                          .map = options_.prefer_mapping};
  return log::ReplaySegments(
      files_, segments, replay_options,
      [this](const std::shared_ptr<log::Segment>& segment) {
        state_.AddSegment(segment, options_, *state_.live_files);
      },
      [this](const log::ReplayedRecord& record, const std::shared_ptr<log::Segment>& segment) {
        return AddRecord(record, segment);
      });
}

absl::Status Recovery::AddRecord(const log::ReplayedRecord& replayed,
                                 const std::shared_ptr<log::Segment>& segment) {
  const log::Record& record = replayed.record;
  if (log::IsGroupRecord(record.kind) && state_.has_groups) {
    return groups_.Replay(record, replayed.position, segment, newest());
  }
  const bool is_part = record.kind == log::RecordKind::kSetPart;
  if (!log::IsChange(record.kind) || (is_part && !state_.has_groups)) {
    return UselessRecordError(record, replayed.position, *segment);
  }
  lsm::MemTable* const memtable = newest().table(record.column_family);
  if (memtable == nullptr) {
    return DataLossError("{} at {}: a record of column family {}, which does not exist",
                         segment->file_name(), log::OffsetOf(replayed.position),
                         record.column_family);
  }
  if (is_part) RETURN_IF_ERROR(AddReference(record, replayed.position, *segment));
  state_.last_sequence = replayed.position;
  if (record.kind == log::RecordKind::kDeleteRange) {
    newest().AddRangeTombstone(
        *memtable, {std::string(record.key), std::string(record.value), replayed.position});
    return absl::OkStatus();
  }
  lsm::MemVersion version{};
  version.sequence = replayed.position;
  version.record_bytes = record.length;
  version.ordinal = replayed.ordinal;
  version.is_delete = record.kind == log::RecordKind::kDelete;
  version.is_part = is_part;
  version.has_expiry = record.expiry_ms != 0;
  newest().Add(*memtable, record.key, table::Table::HashKey(record.key), version);
  return absl::OkStatus();
}

// Keeps the segment open in which the referenced group entry is. This is `segment` or an earlier
// one, which was replayed or is held for groups.
absl::Status Recovery::AddReference(const log::Record& record, log::Position position,
                                    const log::Segment& segment) {
  const auto reference = log::DecodePartReference(record.value, position);
  if (!reference.has_value()) {
    return DataLossError("{} at {}: a malformed reference to a value", segment.file_name(),
                         log::OffsetOf(position));
  }
  ASSIGN_OR_RETURN(auto referred,
                   state_.live_files->OpenLogSegment(log::SegmentOf(reference->position)));
  newest().AddReferred(std::move(referred));
  return absl::OkStatus();
}

// Returns `written`, the result of writing a file again. But a full disk is no error if the disk
// has the file's bytes already: reads and deletes must still work.
absl::Status UnlessOnDisk(vfs::FileSystem& files, const std::string& path,
                          const absl::Status& written) {
  constexpr uint64_t kPieceBytes = 256 << 10;
  if (!absl::IsResourceExhausted(written)) return written;
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::ReadableFile> cache, files.OpenRead(path));
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::ReadableFile> disk, files.OpenUncached(path));
  for (uint64_t at = 0; at < cache->size_bytes(); at += kPieceBytes) {
    std::string cached(std::min(kPieceBytes, cache->size_bytes() - at), '\0');
    std::string stored = cached;
    RETURN_IF_ERROR(cache->Read(at, cached.size(), cached.data()));
    RETURN_IF_ERROR(disk->Read(at, stored.size(), stored.data()));
    if (stored != cached) return written;
  }
  if (!disk->is_uncached()) return written;  // The page cache was compared with itself.
  // A direct read also shows what is only in the disk's own cache.
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::WritableFile> file, files.OpenAppend(path));
  return file->Sync();
}

absl::Status WriteManifestAgain(vfs::FileSystem& files, const std::string& path) {
  ASSIGN_OR_RETURN(const auto manifest, files.OpenSegment(path, {.map = false}));
  RETURN_IF_ERROR(vfs::WriteAgain(*manifest, 0, manifest->capacity_bytes()));
  return manifest->Sync();
}

// The last run may have ended after a failed sync. So what is not known to be durable is written
// again.
absl::Status WriteUnsyncedAgain(const Options& options, vfs::FileSystem& files,
                                const RecoveredState& state) {
  if (state.version->closed_log_end().has_value()) return absl::OkStatus();
  const std::string path =
      vfs::JoinPath(options.directory, lsm::ManifestFileName(state.manifest->number()));
  RETURN_IF_ERROR(UnlessOnDisk(files, path, WriteManifestAgain(files, path)));
  const log::Position durable = state.replay.durable;
  for (const log::ReplayedSegment& replayed : state.replay.segments) {
    const uint32_t number = replayed.segment->number();
    if (number < log::SegmentOf(durable)) continue;
    const uint32_t begin = number == log::SegmentOf(durable) ? log::OffsetOf(durable) : 0;
    const std::string segment = vfs::JoinPath(options.directory, log::SegmentFileName(number));
    RETURN_IF_ERROR(UnlessOnDisk(files, segment, replayed.segment->WriteAgain(begin)));
  }
  return absl::OkStatus();
}

// Removes what comes after the recovered end of the log, and seals the rest.
absl::Status EndLog(const Options& options, vfs::FileSystem& files, RecoveredState& state) {
  const log::ReplayResult& replay = state.replay;
  for (auto number = replay.segments_to_remove.rbegin(); number != replay.segments_to_remove.rend();
       ++number) {
    RETURN_IF_ERROR(files.Remove(vfs::JoinPath(options.directory, log::SegmentFileName(*number))));
    // Sync each removal: after a crash, a later segment must not exist without an earlier one.
    RETURN_IF_ERROR(files.SyncDirectory(options.directory));
  }
  state.next_segment = state.memtable_sets.front()->first_segment();
  for (const log::ReplayedSegment& replayed : replay.segments) {
    if (!replayed.segment->sealed()) {
      RETURN_IF_ERROR(replayed.segment->EndAt(replayed.end_offset, files, options.prefer_mapping));
      RETURN_IF_ERROR(replayed.segment->WriteFooter(replayed.footer_durable));
    }
    state.next_segment = replayed.segment->number() + 1;
    state.unsynced.push_back(replayed.segment);
  }
  if (Injected(Fault::kRecoveryDoesNotSyncWhatItRead)) state.unsynced.clear();
  return absl::OkStatus();
}

absl::Status RemoveOrphans(const Options& options, vfs::FileSystem& files,
                           const RecoveredState& state, RecoveryReport& report) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(options.directory));
  const lsm::Version& version = *state.version;
  std::set<uint64_t> tables;
  for (const lsm::NewTable& table : version.ToEdit().new_tables) tables.insert(table.number);
  const auto is_needed = [&](const FileName& file) {
    switch (file.kind) {
      case FileKind::kManifest:
        return file.number == state.manifest->number();
      case FileKind::kSegment: {
        const bool is_replayed = std::any_of(
            state.replay.segments.begin(), state.replay.segments.end(),
            [&](const auto& replayed) { return replayed.segment->number() == file.number; });
        return is_replayed || version.NeedsSegmentFile(static_cast<uint32_t>(file.number));
      }
      case FileKind::kTable:
        return tables.contains(file.number);
      case FileKind::kValueFile:
        return version.value_files().contains(static_cast<uint32_t>(file.number));
      case FileKind::kSpare:
      case FileKind::kTemporary:
        return false;
      case FileKind::kCurrent:
      case FileKind::kLock:
      case FileKind::kReserve:
        return true;
    }
    return true;
  };
  for (const std::string& name : names) {
    const std::optional<FileName> file = ParseFileName(name);
    if (!file.has_value() || is_needed(*file)) continue;
    RETURN_IF_ERROR(files.Remove(vfs::JoinPath(options.directory, name)));
    ++report.files_removed;
  }
  return absl::OkStatus();
}

}  // namespace

void RecoveredState::AddSegment(const std::shared_ptr<log::Segment>& segment,
                                const Options& options, LiveFiles& files) {
  const auto is_full = [&](const MemtableSet& memtables) {
    return !memtables.TakesSegments() || memtables.used_bytes() >= options.memory_bytes / 16;
  };
  std::shared_ptr<MemtableSet> newest = memtable_sets.front();
  if (segment->number() < newest->first_segment() + newest->segments().size()) return;
  if (is_full(*newest) && !newest->segments().empty()) {
    newest = std::make_shared<MemtableSet>(segment->number(), FamilyIds(*version), 0);
    memtable_sets.insert(memtable_sets.begin(), newest);
  }
  newest->AddSegment(segment);
  files.AddSegment(segment);
  newest->add_log_bytes(segment->size_bytes());
}

absl::StatusOr<RecoveredState> Recover(const Options& options, vfs::FileSystem& files,
                                       GroupsImpl& groups, RecoveryReport* report) {
  Recovery recovery(options, files, groups, *report);
  RETURN_IF_ERROR(recovery.Run());
  return recovery.Take();
}

absl::Status EndRecovery(const Options& options, vfs::FileSystem& files, RecoveredState& state,
                         RecoveryReport* report) {
  // A process that died may have left the manifest and new file names only in the page cache. Make
  // them durable before anything that relies on them is removed or written.
  RETURN_IF_ERROR(state.manifest->Sync());
  // A killed restore may not have synced the removal of its mark. If the mark came back, the next
  // restore would replace the database.
  const std::string work(vfs::DirectoryOf(vfs::JoinPath(options.directory, kIncompleteMark)));
  if (files.Exists(work)) RETURN_IF_ERROR(vfs::SyncDirectoryIfPossible(files, work));
  RETURN_IF_ERROR(EndLog(options, files, state));
  // After the footers, because this may take the last space of a file system that copies on write.
  RETURN_IF_ERROR(WriteUnsyncedAgain(options, files, state));
  return RemoveOrphans(options, files, state, *report);
}

}  // namespace nokv
