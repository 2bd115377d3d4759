#include "ops/import/follow/copy_directory.h"

#include <utility>
#include <vector>

namespace nokv::backup {

CopyDirectory::CopyDirectory(const FollowOptions& options)
    : options_(options),
      clock_(options.database.environment.clock != nullptr ? *options.database.environment.clock
                                                           : SystemClock()) {}

absl::StatusOr<std::unique_ptr<CopyDirectory>> CopyDirectory::Open(const FollowOptions& options) {
  std::unique_ptr<CopyDirectory> directory(new CopyDirectory(options));
  ASSIGN_OR_RETURN(directory->directory_,
                   NewDirectory::Begin(options.files, options.database.directory,
                                       options.starts_over ? NewDirectory::Leftovers::kRemove
                                                           : NewDirectory::Leftovers::kKeep));
  RETURN_IF_ERROR(directory->OpenLeftovers());
  return directory;
}

Options CopyDirectory::EngineOptions() {
  Options options = options_.database;
  options.directory = directory_->work_path();
  options.durability = Durability::kProcess;  // Only the records of progress wait for a sync.
  options.environment.files = &options_.files;
  options.environment.clock = &clock_;
  return options;
}

absl::Status CopyDirectory::OpenLeftovers() {
  Options options = EngineOptions();
  options.create_if_missing = false;
  absl::StatusOr<std::unique_ptr<DB>> db = DB::Open(options);
  has_leftovers_ = !absl::IsNotFound(db.status());
  // An interrupted Reset(), or another kind of import, may have left a part of a database.
  if (absl::IsNotFound(db.status()) || absl::IsDataLoss(db.status()) ||
      absl::IsFailedPrecondition(db.status())) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(db.status());
  const absl::StatusOr<ColumnFamilyHandle> family = (*db)->FindColumnFamily(kFollowFamily);
  if (!family.ok()) return absl::OkStatus();
  db_ = *std::move(db);
  family_ = *family;
  ASSIGN_OR_RETURN(positions_, ReadPositions(copy()));
  return absl::OkStatus();
}

absl::StatusOr<RestoreRecord> CopyDirectory::ReadRestore() const {
  if (db_ == nullptr) return RestoreRecord();
  return ReadRestoreRecord(copy());
}

bool CopyDirectory::is_worthless() const {
  // The record lets the next run replace what this one has written to the cluster.
  return positions_.empty() && !has_leftovers_ &&
         ReadRestore().value_or(RestoreRecord()).previous_source.empty();
}

absl::Status CopyDirectory::Reset() {
  ASSIGN_OR_RETURN(const RestoreRecord restore, ReadRestore());
  if (!positions_.empty()) {
    // Otherwise a crash could leave the position with a part of the files.
    const Change removal{ChangeKind::kDelete, family_, 0, kPositionKey, {}};
    RETURN_IF_ERROR(db_->Apply(removal, {.durability = Durability::kPower}));
    positions_.clear();
  }
  db_.reset();
  has_leftovers_ = false;
  const std::string& work_path = directory_->work_path();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, options_.files.List(work_path));
  for (const std::string& name : names) {
    const std::string path = vfs::JoinPath(work_path, name);
    if (path != scratch_path()) RETURN_IF_ERROR(options_.files.Remove(path));
  }
  RETURN_IF_ERROR(options_.files.SyncDirectory(work_path));
  ASSIGN_OR_RETURN(std::unique_ptr<DB> db, DB::Open(EngineOptions()));
  ASSIGN_OR_RETURN(family_, db->CreateColumnFamily(kFollowFamily));
  db_ = std::move(db);
  if (restore.source.empty() && restore.previous_source.empty()) return absl::OkStatus();
  return WriteRestoreRecord(
      copy(),
      {.previous_source = restore.source.empty() ? restore.previous_source : restore.source});
}

absl::Status CopyDirectory::SetPositions(const Positions& positions) {
  WriteBatch batch;
  batch.Set(kPositionKey, EncodePositions(copy(), positions), family_);
  RETURN_IF_ERROR(db_->Write(batch, {.durability = Durability::kPower}));
  positions_ = positions;
  return absl::OkStatus();
}

absl::Status CopyDirectory::Finish() {
  // All that can fail for lack of space comes first, while a second run can still continue.
  RETURN_IF_ERROR(db_->Flush());
  RETURN_IF_ERROR(db_->DropColumnFamily(family_));
  db_.reset();
  return directory_->Finish();
}

absl::Status CopyDirectory::Remove() {
  db_.reset();
  positions_.clear();
  return directory_->Abandon();
}

}  // namespace nokv::backup
