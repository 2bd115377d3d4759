// The backups in a store of objects.
//
//   000001.cluster    the list of backup 1 of a cluster (archive_format.h)
//   000001.backup     or of an embedded database, whose rows are its files (file_rows.h)
//   parts/            the files that the backups share (part_files.h)
//   LOCK              locked for adding and deleting backups
//   READERS           locked shared for reading parts, and exclusively for removing them
//
// A bucket has no locks (bucket_guards.h). There, several processes can add backups at once.
//
// A backup exists once its list has its name, and by then all of its parts are durable.
//
// Thread-safety: none. Calls block.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/status.h"
#include "engine/vfs/file_system.h"
#include "ops/backup/archive/archived_rows.h"
#include "ops/backup/archive/bucket_guards.h"
#include "ops/backup/archive/part_files.h"
#include "ops/backup/objects/object_store.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace nokv::backup {

enum class BackupKind { kNone, kEmbedded, kCluster };

// Tells which backups a directory has. kNone if it has none or doesn't exist. FailedPrecondition if
// it has both kinds.
absl::StatusOr<BackupKind> KindOfBackups(ObjectStore& store);
absl::StatusOr<BackupKind> KindOfBackups(vfs::FileSystem& files, const std::string& directory);

// Explains that deletions free no files while this backup can't be read, and names the next step.
std::string UnreadableBackupText(uint32_t id, const absl::Status& cause);

struct ArchiveInfo {
  uint32_t id = 0;  // 1, 2, 3, ... Only a directory reuses one, if its newest was deleted.
  uint64_t created_ms = 0;
  uint64_t cluster_id = 0;  // Or the ID of an embedded database.
  uint64_t timestamp = 0;
  uint64_t rows = 0;
  uint64_t data_bytes = 0;    // Keys and values, without compression.
  uint64_t files = 0;         // Including those shared with other backups.
  uint64_t size_bytes = 0;    // The size of these files.
  uint64_t copied_bytes = 0;  // Bytes written to the directory. Set only by Add().
  absl::Status status = {};   // Not OK if the list can't be read. Then only `id` is set.
};

struct NewBackup {
  uint64_t created_ms = 0;
  uint64_t cluster_id = 0;
  uint64_t timestamp = 0;
  int scanners = 4;         // The executor needs more threads than this to store parts meanwhile.
  uint64_t part_bytes = 0;  // The average size of a part. 0 chooses it by the size of the data.
};

class Archive {
 public:
  enum class Use {
    kList,    // Takes no lock.
    kRead,    // Keeps others from deleting backups, but not from adding one.
    kDelete,  // Keeps others from adding and deleting.
    kAdd,     // Like kDelete, and creates the directory if it is absent.
  };

  // NotFound if there is no such directory. FailedPrecondition if it is locked, or if it holds a
  // database or the other kind of backups.
  static absl::StatusOr<Archive> Open(vfs::FileSystem& files, const std::string& directory,
                                      Use use);

  static absl::StatusOr<Archive> Open(std::shared_ptr<ObjectStore> store, Use use,
                                      BackupKind kind = BackupKind::kCluster);

  const std::shared_ptr<ObjectStore>& store() const { return store_; }

  // Ascending by ID.
  absl::StatusOr<std::vector<ArchiveInfo>> List() const;

  // NotFound if there is no such backup. The archive must outlive the result, for its lock.
  absl::StatusOr<std::unique_ptr<ArchivedRows>> Rows(uint32_t id) const;

  // Reads these backups, and shared files only once. DataLoss names a missing or damaged file.
  absl::Status Verify(std::span<const uint32_t> ids, Executor& executor, Progress& progress) const;

  // The backup is durable when this returns OK. It reads each part that it
  // reuses, and replaces a damaged one. The parts of a failed call stay for the next one, unless
  // the disk is full.
  absl::StatusOr<ArchiveInfo> Add(RowSource& source, const NewBackup& backup, Executor& executor,
                                  Progress& progress);

  // Deletes these backups, and then all parts that no backup needs, which includes those of
  // interrupted backups. NotFound for an unknown ID, and FailedPrecondition while somebody reads a
  // backup. Nothing is deleted after these errors, or after Cancelled. If another backup can't be
  // read, all parts stay, and `progress` is told why.
  absl::Status Delete(std::span<const uint32_t> ids, Progress& progress);

 private:
  Archive(std::shared_ptr<ObjectStore> store, BackupKind kind)
      : store_(std::move(store)), path_(store_->PathOf("")), parts_(store_), kind_(kind) {}

  std::string ListName(uint32_t id) const;
  absl::Status CheckKind() const;
  absl::Status OpenDirectory(Use use);
  absl::Status OpenBucket(Use use);
  absl::StatusOr<std::vector<uint32_t>> Ids() const;
  absl::StatusOr<ArchiveList> ReadList(uint32_t id) const;
  void ChoosePartBytes(std::span<const uint32_t> ids, uint64_t estimate_bytes,
                       ArchiveList* list) const;
  absl::StatusOr<ArchiveInfo> Write(RowSource& source, const NewBackup& backup, Executor& executor,
                                    Progress& progress);
  absl::StatusOr<uint32_t> StoreList(std::string_view file,
                                     absl::FunctionRef<absl::Status()> check);
  void BeginReadingPages(std::span<const uint32_t> ids, Progress& progress) const;
  // Adds the names of a backup's files to `used`, and returns the size of the data in the added
  // parts. `pages` has the pages that were read before.
  absl::StatusOr<uint64_t> AddUsedParts(uint32_t id, HashSet& pages, HashSet& used,
                                        Progress& progress) const;
  // The same for several backups. False if one can't be read, and `progress` is told why.
  absl::StatusOr<bool> AddAllUsedParts(std::span<const uint32_t> ids, HashSet& pages, HashSet& used,
                                       Progress& progress) const;
  absl::StatusOr<std::unique_ptr<vfs::DirectoryLock>> ExcludeReaders() const;
  absl::Status RemoveUnused(HashSet& pages, HashSet& used, Progress& progress);

  std::shared_ptr<ObjectStore> store_;
  std::string path_;
  PartFiles parts_;
  BackupKind kind_;
  std::unique_ptr<vfs::DirectoryLock> lock_;  // In a directory.
  std::unique_ptr<RunningSign> sign_;         // In a bucket.
};

}  // namespace nokv::backup
