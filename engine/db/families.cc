// Creates and drops column families, each with one edit of the manifest.
//
// A family accepts writes only while the manifest lists it. Otherwise recovery could find log
// records of an unknown family. So the write buffer refuses writes to a family that is being
// created or dropped.
//
// After an edit is durable, the remaining steps must not fail. So the memtable of a new family is
// created before the edit, and the memtable of a dropped family is removed after it.
#include "engine/db/db_impl.h"

#include <set>

namespace nokv {
namespace {

// A handle is only a number, so a new family must not get the number of a dropped one. Once all
// numbers were used, it gets one that was dropped before the database was opened.
absl::StatusOr<uint16_t> NewFamilyId(const lsm::Version& version, std::string_view name,
                                     const std::set<uint16_t>& dropped_since_open) {
  for (const auto& [id, family] : version.families()) {
    if (family.name == name) return AlreadyExistsError("column family '{}' already exists", name);
  }
  if (version.highest_family() < UINT16_MAX)
    return static_cast<uint16_t>(version.highest_family() + 1);
  for (uint16_t id = UINT16_MAX; id > 0; --id) {
    if (version.family(id) == nullptr && !dropped_since_open.contains(id)) return id;
  }
  return ResourceExhaustedError(
      "all column family numbers are in use; those of dropped families are free after the next "
      "open");
}

}  // namespace

absl::StatusOr<ColumnFamilyHandle> DBImpl::CreateColumnFamily(std::string_view name) {
  RETURN_IF_ERROR(CheckWritable());
  if (name.empty() || name.size() > 255) {
    return InvalidArgumentError("a column family name of {} bytes; 1 to 255 are allowed",
                                name.size());
  }
  MutexLock manual(manual_mutex_);
  ASSIGN_OR_RETURN(const uint16_t id, NewFamilyId(*state_.version(), name, dropped_families_));
  absl::Status status = buffer_.PrepareFamily(id);
  if (status.ok()) {
    lsm::VersionEdit edit;
    edit.new_families.push_back({id, std::string(name)});
    status = Install(edit, nullptr);
  }
  if (!status.ok()) {
    buffer_.CancelFamily();
    return status;
  }
  buffer_.OpenFamily(id);
  return ColumnFamilyHandle{id};
}

absl::Status DBImpl::DropColumnFamily(ColumnFamilyHandle column_family) {
  RETURN_IF_ERROR(CheckWritable());
  if (column_family == kDefaultColumnFamily) {
    return InvalidArgumentError("the default column family can't be dropped");
  }
  MutexLock manual(manual_mutex_);
  if (state_.version()->family(column_family.id) == nullptr) {
    return NotFoundError("no column family {}", column_family.id);
  }
  // Stop writes to the family and flush it, so that recovery finds none of its records after the
  // edit.
  absl::Status status = buffer_.CloseFamily(column_family.id);
  if (status.ok()) status = Flush();
  if (status.ok()) {
    background_->Pause();
    lsm::VersionEdit edit;
    edit.dropped_families.push_back(column_family.id);
    status = Install(edit, nullptr);
    background_->Resume();
  }
  if (!status.ok()) {
    buffer_.OpenFamily(column_family.id);
    return status;
  }
  dropped_families_.insert(column_family.id);
  PurgeSoon();
  return absl::OkStatus();
}

absl::StatusOr<ColumnFamilyHandle> DBImpl::FindColumnFamily(std::string_view name) {
  const std::shared_ptr<const lsm::Version> version = state_.version();
  for (const auto& [id, family] : version->families()) {
    if (family.name == name) return ColumnFamilyHandle{id};
  }
  return NotFoundError("no column family '{}'", name);
}

std::vector<std::pair<std::string, ColumnFamilyHandle>> DBImpl::ListColumnFamilies() {
  std::vector<std::pair<std::string, ColumnFamilyHandle>> families;
  const std::shared_ptr<const lsm::Version> version = state_.version();
  for (const auto& [id, family] : version->families()) {
    families.emplace_back(family.name, ColumnFamilyHandle{id});
  }
  return families;
}

}  // namespace nokv
