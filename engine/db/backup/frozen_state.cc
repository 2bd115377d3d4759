#include "engine/db/backup/frozen_state.h"

#include "engine/base/injected_fault.h"
#include "engine/db/db_impl.h"
#include "engine/db/files/file_names.h"
#include "engine/log/value_file.h"

#include <algorithm>

namespace nokv {

std::vector<std::string> FrozenState::FileNames() const {
  std::vector<std::string> names;
  for (const lsm::NewTable& table : version->ToEdit().new_tables) {
    names.push_back(lsm::TableFileName(table.number));
  }
  for (const auto& [number, size] : version->held_segments()) {
    names.push_back(log::SegmentFileName(number));
  }
  for (const auto& [number, space] : version->segments()) {
    if (space.value_file == 0) names.push_back(log::SegmentFileName(number));
  }
  for (const auto& [number, space] : version->value_files()) {
    names.push_back(log::ValueFileName(number));
  }
  // List the segments by number, because the log has no gaps. The memtable sets also have a list,
  // but writers may be changing it.
  for (uint32_t number = version->log_boundary(); number < segments_end; ++number) {
    names.push_back(log::SegmentFileName(number));
  }
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

absl::StatusOr<FrozenState> DBImpl::FreezeReadOnly() {
  FrozenState state{.version = state_.version()};
  state.segments_end = state.version->log_boundary();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(options_.directory));
  for (const std::string& name : names) {
    const std::optional<FileName> file = ParseFileName(name);
    if (!file.has_value()) continue;
    const bool is_log = file->kind == FileKind::kSegment && file->number >= state.segments_end;
    if (is_log || file->kind == FileKind::kManifest) state.unsealed.push_back(name);
  }
  state.unsealed.emplace_back(lsm::kCurrentFileName);
  return state;
}

absl::StatusOr<FrozenState> StateOfReadOnly(DB& db) {
  auto& opened = static_cast<DBImpl&>(db);
  NOKV_CHECK(opened.options_.read_only);
  RETURN_IF_ERROR(opened.CheckMayCopy());
  return opened.FreezeReadOnly();
}

absl::StatusOr<FrozenState> DBImpl::Freeze() {
  if (options_.read_only) return FreezeReadOnly();
  const bool seals = !Injected(Fault::kCheckpointSharesActiveSegment);
  FrozenState state;
  {
    MutexLock lock(buffer_.mutex());
    const bool has_records = log_->active()->size_bytes() > log::kFileHeaderBytes;
    if (has_records && seals) RETURN_IF_ERROR(buffer_.RollSegment());
    state.segments_end = log_->active()->number();
    state.version = state_.version();
  }
  if (Injected(Fault::kCheckpointNotSynced)) return state;
  const absl::Status synced = log_->SyncTo(log::MakePosition(state.segments_end, 0));
  if (!synced.ok()) failures_.NoteFatal(synced);
  RETURN_IF_ERROR(synced);
  if (!seals) ++state.segments_end;
  return state;
}

absl::Status DBImpl::WriteManifest(const FrozenState& state, const std::string& directory) {
  lsm::VersionEdit whole = state.version->ToEdit();
  whole.boot_id = files_.BootId();
  const uint64_t number = live_files_->next_number();
  whole.next_file_number = number + 1;
  whole.closed_log_end = state.segments_end;
  const lsm::ManifestIdentity identity{.number = number,
                                       .database_id = database_id_,
                                       .boot_id = files_.BootId(),
                                       .version = ManifestVersion(has_groups_)};
  return lsm::ManifestWriter::Start(files_, directory, identity, whole).status();
}

}  // namespace nokv
