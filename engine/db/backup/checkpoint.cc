// Checkpoint() and Verify(). Both go through the tables, value files and log segments.
//
// A checkpoint first gets a state whose files no longer change (frozen_state.h). It links these
// files, verifies their checksums, syncs the directory, and writes a manifest with the whole state.
// CURRENT is written last: if a crash comes before that, Open() refuses the target directory.
#include "engine/base/injected_fault.h"
#include "engine/base/value_part.h"
#include "engine/db/backup/frozen_state.h"
#include "engine/db/db_impl.h"
#include "engine/db/files/file_check.h"
#include "engine/db/state/stored_value.h"
#include "engine/vfs/directories.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

constexpr size_t kCopyBytes = 1 << 20;

absl::Status CopyWhole(vfs::FileSystem& files, const std::string& from, const std::string& to) {
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::ReadableFile> source, files.OpenRead(from));
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::WritableFile> target, files.Create(to));
  std::string buffer;
  for (uint64_t offset = 0; offset < source->size_bytes(); offset += buffer.size()) {
    buffer.resize(std::min<uint64_t>(kCopyBytes, source->size_bytes() - offset));
    RETURN_IF_ERROR(source->Read(offset, buffer.size(), buffer.data()));
    RETURN_IF_ERROR(target->Append(buffer));
  }
  return target->Sync();
}

// Creates a hard link, or a copy if the file system doesn't support links.
absl::Status LinkOrCopy(vfs::FileSystem& files, const std::string& from, const std::string& to) {
  absl::Status linked = files.Link(from, to);
  if (linked.ok() || absl::IsAlreadyExists(linked) || absl::IsNotFound(linked)) return linked;
  return CopyWhole(files, from, to);
}

// Copies FrozenState::unsealed. Each file gets its name when it and all earlier ones are durable.
absl::Status CopyUnsealed(vfs::FileSystem& files, const std::vector<std::string>& names,
                          const std::string& from, const std::string& to) {
  for (const std::string& name : names) {
    const std::string path = vfs::JoinPath(to, name);
    RETURN_IF_ERROR(CopyWhole(files, vfs::JoinPath(from, name), path + ".tmp"));
    RETURN_IF_ERROR(files.Rename(path + ".tmp", path));
    RETURN_IF_ERROR(files.SyncDirectory(to));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status DBImpl::Checkpoint(const std::string& directory) {
  RETURN_IF_ERROR(CheckMayCopy());
  if (files_.Exists(directory)) return AlreadyExistsError("{}: already exists", directory);

  // Files must stay in place while they are linked.
  live_files_->HoldRemovals();
  absl::StatusOr<FrozenState> state = LinkState(directory);
  live_files_->MarkSegmentsShared();
  live_files_->ReleaseRemovals();
  const absl::Status status = state.ok() ? FinishCheckpoint(*state, directory) : state.status();
  state = FrozenState();
  if (!options_.read_only) PurgeSoon();  // Removes files that became obsolete meanwhile.
  return status;
}

absl::StatusOr<FrozenState> DBImpl::LinkState(const std::string& directory) {
  ASSIGN_OR_RETURN(FrozenState state, Freeze());
  RETURN_IF_ERROR(vfs::CreateDirectories(files_, directory));
  for (const std::string& name : state.FileNames()) {
    RETURN_IF_ERROR(LinkOrCopy(files_, vfs::JoinPath(options_.directory, name),
                               vfs::JoinPath(directory, name)));
  }
  return state;
}

// Reads all files, which takes long. So removals must not be held meanwhile.
absl::Status DBImpl::FinishCheckpoint(const FrozenState& state, const std::string& directory) {
  for (const std::string& name : state.FileNames()) {
    const std::string copy = vfs::JoinPath(directory, name);
    RETURN_IF_ERROR(damage_.Noted(CheckWholeFile(files_, copy, options_.directory, name)));
  }
  if (!Injected(Fault::kCheckpointNotSynced)) {
    RETURN_IF_ERROR(files_.SyncDirectory(directory));
    RETURN_IF_ERROR(files_.SyncDirectory(std::string(vfs::DirectoryOf(directory))));
  }
  if (options_.read_only)
    return CopyUnsealed(files_, state.unsealed, options_.directory, directory);
  return WriteManifest(state, directory);
}

// Gets the current version and opens the segments that are kept for groups. A version keeps its
// tables and value files open, but of these segments it has only the numbers. They may be removed
// as soon as a group compacts its log.
absl::Status DBImpl::OpenToVerify(std::shared_ptr<const lsm::Version>* version,
                                  std::vector<std::shared_ptr<const log::Segment>>* held) {
  *version = state_.version();
  for (const auto& [number, size] : (*version)->held_segments()) {
    ASSIGN_OR_RETURN(auto segment, live_files_->OpenLogSegment(number));
    held->push_back(std::move(segment));
  }
  return absl::OkStatus();
}

absl::Status DBImpl::Verify(const std::function<void(uint64_t, uint64_t)>& progress) {
  return damage_.Noted(VerifyFiles(progress));
}

absl::Status DBImpl::VerifyFiles(const std::function<void(uint64_t, uint64_t)>& progress) {
  std::shared_ptr<const lsm::Version> version;
  std::vector<std::shared_ptr<const log::Segment>> held;
  live_files_->HoldRemovals();
  const absl::Status opened = OpenToVerify(&version, &held);
  live_files_->ReleaseRemovals();
  OnStateReleased();  // Removes files that became obsolete meanwhile.
  RETURN_IF_ERROR(opened);
  uint64_t read = 0;
  const uint64_t total = version->table_bytes() + version->live_value_bytes();
  const auto report = [&](uint64_t bytes) {
    read += bytes;
    if (progress) progress(read, total);
  };
  for (const auto& [id, family] : version->families()) {
    for (const lsm::TableList& level : family.levels) {
      for (const lsm::TableRef& file : level) {
        RETURN_IF_ERROR(file->table->Verify(report));
        const std::unique_ptr<table::TableIterator> entries = file->table->NewIterator(false);
        for (entries->SeekToFirst(); entries->Valid(); entries->Next()) {
          const table::Entry& entry = entries->entry();
          if (!entry.has_handle()) continue;
          RETURN_IF_ERROR(VerifyValue(*version, entry));
          const bool is_part = entry.kind == table::EntryKind::kPart;  // Parts share a record.
          report(is_part ? entry.part.size : entry.handle.record_bytes);
        }
        RETURN_IF_ERROR(entries->status());
      }
    }
  }
  for (const std::shared_ptr<const log::Segment>& segment : held) {
    RETURN_IF_ERROR(log::WalkSealed(
        *segment, [](const log::Record&, log::Position) { return absl::OkStatus(); }));
  }
  return absl::OkStatus();
}

absl::Status DBImpl::VerifyValue(const lsm::Version& version, const table::Entry& entry) const {
  const log::ValueLogReader* reader = version.reader(entry.handle.segment);
  if (reader == nullptr) {
    return DataLossError("{}: a key refers to segment {}, which is missing", options_.directory,
                         entry.handle.segment);
  }
  std::string scratch;
  ASSIGN_OR_RETURN(const log::Record record,
                   reader->ReadValue(entry.handle.ordinal, entry.handle.record_bytes,
                                     {.verify = true}, &scratch));
  if (entry.kind == table::EntryKind::kPart) {
    const auto part = log::IsGroupRecord(record.kind)
                          ? CutPart(record.value, entry.part, /*verify=*/true)
                          : std::nullopt;
    if (part.has_value() && part->starts_with(entry.value)) return absl::OkStatus();
    return DataLossError(
        "{}: value {} of segment {} does not contain the part that the entry of its key describes",
        reader->file_name(), entry.handle.ordinal, entry.handle.segment);
  }
  if (record.key != entry.key || record.expiry_ms != entry.expiry_ms) {
    return DataLossError("{}: value {} of segment {} does not match the entry of its key",
                         reader->file_name(), entry.handle.ordinal, entry.handle.segment);
  }
  // A compressed value must also be readable.
  if (record.kind != log::RecordKind::kSetCompressed) return absl::OkStatus();
  return ReadStored(*reader, StoredValue::Of(entry), {.verify = false}, &scratch).status();
}

}  // namespace nokv
