#include "ops/backup/archive/archive.h"

#include "engine/vfs/directories.h"
#include "ops/backup/archive/divide_rows.h"
#include "ops/backup/archive/part_boundaries.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

namespace nokv::backup {
namespace {

constexpr std::string_view kClusterList = ".cluster";
constexpr std::string_view kEmbeddedList = ".backup";
constexpr std::string_view kWritersLock = "LOCK";
constexpr std::string_view kReadersLock = "READERS";

// Parts of another size share nothing with earlier backups. So their size is chosen again only
// after the data has grown by this factor, when most of it is new anyway.
constexpr uint64_t kGrowthToResize = 8;

std::optional<uint32_t> IdOfList(std::string_view name, std::string_view extension) {
  uint32_t id = 0;
  std::from_chars(name.data(), name.data() + name.size(), id);
  if (id == 0 || name != fmt::format("{:06}{}", id, extension)) return std::nullopt;
  return id;
}

ArchiveInfo InfoOfList(uint32_t id, const ArchiveList& list, uint64_t list_bytes) {
  ArchiveInfo info{.id = id,
                   .created_ms = list.created_ms,
                   .cluster_id = list.cluster_id,
                   .timestamp = list.timestamp,
                   .files = list.files + 1,
                   .size_bytes = list.stored_bytes + list_bytes};
  for (const PartRef& page : list.pages) {
    info.rows += page.rows;
    info.data_bytes += page.data_bytes;
  }
  return info;
}

absl::Status CheckHasNoEmbedded(const vfs::FileSystem& files, const std::string& directory) {
  ASSIGN_OR_RETURN(const BackupKind kind, KindOfBackups(files, directory));
  if (kind != BackupKind::kEmbedded) return absl::OkStatus();
  return FailedPreconditionError(
      "{}: has backups of an embedded database\n"
      "a directory holds one kind of backups: choose another one for the cluster",
      directory);
}

}  // namespace

absl::StatusOr<BackupKind> KindOfBackups(const vfs::FileSystem& files,
                                         const std::string& directory) {
  if (!files.Exists(directory)) return BackupKind::kNone;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(directory));
  const auto has = [&](std::string_view extension) {
    return std::any_of(names.begin(), names.end(), [&](const std::string& name) {
      return IdOfList(name, extension).has_value();
    });
  };
  if (!has(kClusterList)) return has(kEmbeddedList) ? BackupKind::kEmbedded : BackupKind::kNone;
  if (!has(kEmbeddedList)) return BackupKind::kCluster;
  return FailedPreconditionError(
      "{}: has backups of both a cluster and an embedded database\n"
      "move the files *.cluster and the folder `parts` to a directory of their own",
      directory);
}

std::string UnreadableBackupText(uint32_t id, const absl::Status& cause) {
  return fmt::format(
      "no space is freed while backup {0} can't be read: {1}; if it is damaged, "
      "remove it with `nokv backup delete --backups DIR {0}`",
      id, StdView(cause.message()));
}

absl::StatusOr<Archive> Archive::Open(vfs::FileSystem& files, const std::string& directory,
                                      Use use) {
  Archive archive(files, files.AbsolutePath(directory));
  if (files.Exists(archive.PathOf("CURRENT"))) {
    return FailedPreconditionError("{}: is a database\nchoose a directory of its own for backups",
                                   directory);
  }
  if (use == Use::kAdd) {
    RETURN_IF_ERROR(vfs::CreateDirectories(files, archive.path_));
    RETURN_IF_ERROR(files.SyncDirectory(std::string(vfs::DirectoryOf(archive.path_))));
  } else if (!files.Exists(archive.path_)) {
    return NotFoundError("{}: no such directory of backups", directory);
  }
  RETURN_IF_ERROR(CheckHasNoEmbedded(files, directory));  // A refused directory gets no lock file.
  RETURN_IF_ERROR(archive.TakeLock(use));
  RETURN_IF_ERROR(CheckHasNoEmbedded(files, directory));
  return archive;
}

absl::Status Archive::TakeLock(Use use) {
  const std::string readers = PathOf(kReadersLock);
  if (use == Use::kAdd || use == Use::kDelete) {
    ASSIGN_OR_RETURN(lock_, files_->Lock(PathOf(kWritersLock)));
    // Readers may not be allowed to create their lock file.
    return files_->Exists(readers) ? absl::OkStatus() : files_->Create(readers).status();
  }
  if (use == Use::kRead && files_->Exists(readers)) {
    ASSIGN_OR_RETURN(lock_, files_->LockToRead(readers));
  }
  return absl::OkStatus();
}

std::string Archive::ListPath(uint32_t id) const {
  return PathOf(fmt::format("{:06}{}", id, kClusterList));
}

absl::StatusOr<std::vector<uint32_t>> Archive::Ids() const {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files_->List(path_));
  std::vector<uint32_t> ids;
  for (const std::string& name : names) {
    if (const std::optional<uint32_t> id = IdOfList(name, kClusterList)) ids.push_back(*id);
  }
  std::sort(ids.begin(), ids.end());
  return ids;
}

absl::StatusOr<ArchiveList> Archive::ReadList(uint32_t id) const {
  const std::string path = ListPath(id);
  const absl::StatusOr<std::string> file = vfs::ReadFile(*files_, path, kListFileBytesMax);
  if (absl::IsNotFound(file.status())) return NotFoundError("{}: no backup {}", path_, id);
  RETURN_IF_ERROR(file.status());
  absl::StatusOr<ArchiveList> list = DecodeList(*file);
  RETURN_IF_ERROR(InFile(path, list.status()));
  return list;
}

absl::StatusOr<std::vector<ArchiveInfo>> Archive::List() const {
  ASSIGN_OR_RETURN(const std::vector<uint32_t> ids, Ids());
  std::vector<ArchiveInfo> infos;
  for (const uint32_t id : ids) {
    const absl::StatusOr<ArchiveList> list = ReadList(id);
    if (list.ok()) {
      infos.push_back(InfoOfList(id, *list, EncodeList(*list).size()));
    } else if (!absl::IsNotFound(list.status())) {  // Else it was deleted just now.
      infos.push_back({.id = id, .status = list.status()});
    }
  }
  return infos;
}

absl::StatusOr<std::unique_ptr<ArchivedRows>> Archive::Rows(uint32_t id) const {
  ASSIGN_OR_RETURN(ArchiveList list, ReadList(id));
  return std::make_unique<ArchivedRows>(parts_, std::move(list));
}

absl::Status Archive::Verify(std::span<const uint32_t> ids, Executor& executor,
                             Progress& progress) const {
  const auto in_backup = [](uint32_t id, const absl::Status& status) {
    return absl::IsDataLoss(status) ? InFile(fmt::format("backup {} is damaged", id), status)
                                    : status;
  };
  // Read all pages first. That gives the amount of work, and finds some damage at once.
  uint64_t total_bytes = 0;
  {
    BeginReadingPages(ids, progress);
    HashSet pages;
    HashSet used;
    for (const uint32_t id : ids) {
      const absl::StatusOr<uint64_t> added_bytes = AddUsedParts(id, pages, used, progress);
      RETURN_IF_ERROR(in_backup(id, added_bytes.status()));
      total_bytes += *added_bytes;
    }
  }
  progress.BeginStep(ids.size() == 1 ? "checking the backup" : "checking the backups", total_bytes);
  HashSet checked;
  for (const uint32_t id : ids) {
    ASSIGN_OR_RETURN(const std::unique_ptr<ArchivedRows> rows, Rows(id));
    RETURN_IF_ERROR(in_backup(id, rows->Verify(checked, executor, progress)));
  }
  return absl::OkStatus();
}

void Archive::ChoosePartBytes(std::span<const uint32_t> ids, uint64_t estimate_bytes,
                              ArchiveList* list) const {
  list->part_bytes = PartBytesFor(estimate_bytes);
  for (auto id = ids.rbegin(); id != ids.rend(); ++id) {
    const absl::StatusOr<ArchiveList> earlier = ReadList(*id);
    if (!earlier.ok() || earlier->cluster_id != list->cluster_id) continue;
    const uint64_t earlier_bytes = std::clamp(earlier->part_bytes, kPartBytesMin, kPartBytesMax);
    const bool has_grown = estimate_bytes / kGrowthToResize > earlier->sized_for_bytes;
    if (has_grown && list->part_bytes >= earlier_bytes) return;
    list->part_bytes = earlier_bytes;
    list->sized_for_bytes = earlier->sized_for_bytes;
    return;
  }
}

absl::StatusOr<ArchiveInfo> Archive::Add(RowSource& source, const NewBackup& backup,
                                         Executor& executor, Progress& progress) {
  absl::StatusOr<ArchiveInfo> info = Write(source, backup, executor, progress);
  // Otherwise the parts of failed backups could keep the disk full for ever.
  if (absl::IsResourceExhausted(info.status())) Delete({}, progress).IgnoreError();
  return info;
}

absl::StatusOr<ArchiveInfo> Archive::Write(RowSource& source, const NewBackup& backup,
                                           Executor& executor, Progress& progress) {
  ASSIGN_OR_RETURN(const std::vector<uint32_t> ids, Ids());
  const uint32_t id = ids.empty() ? 1 : ids.back() + 1;
  if (id == 0) return FailedPreconditionError("{}: has no free ID for a backup", path_);
  DivisionPlan plan{.scanners = backup.scanners};
  ASSIGN_OR_RETURN(plan.spans, source.Spans());
  uint64_t estimate_bytes = 0;
  for (const Span& span : plan.spans) estimate_bytes += span.size_bytes;
  ArchiveList list{.created_ms = backup.created_ms,
                   .cluster_id = backup.cluster_id,
                   .timestamp = backup.timestamp,
                   .part_bytes = backup.part_bytes};
  if (list.part_bytes == 0) ChoosePartBytes(ids, estimate_bytes, &list);
  plan.part_bytes = list.part_bytes;

  PartWriter writer(parts_);
  RETURN_IF_ERROR(writer.Begin());
  progress.BeginStep("backing up the cluster", estimate_bytes);
  ASSIGN_OR_RETURN(list.pages, DivideRows(source, plan, writer, executor, progress));
  RETURN_IF_ERROR(writer.Finish());
  if (writer.repaired_files() > 0) {
    progress.Say(
        fmt::format("damaged parts of earlier backups were written again: {}; check the "
                    "disk, and run `nokv backup verify`",
                    writer.repaired_files()));
  }

  list.files = writer.files();
  list.stored_bytes = writer.stored_bytes();
  if (list.sized_for_bytes == 0) {
    list.sized_for_bytes = std::max(estimate_bytes, InfoOfList(id, list, 0).data_bytes);
  }
  const std::string file = EncodeList(list);
  if (file.size() > kListFileBytesMax) {
    return FailedPreconditionError("the list of the backup would have {} bytes, but may have {}",
                                   file.size(), kListFileBytesMax);
  }
  RETURN_IF_ERROR(vfs::ReplaceFile(*files_, ListPath(id), file));
  ArchiveInfo info = InfoOfList(id, list, file.size());
  info.copied_bytes = writer.written_bytes() + file.size();
  return info;
}

void Archive::BeginReadingPages(std::span<const uint32_t> ids, Progress& progress) const {
  HashSet pages;
  uint64_t total_bytes = 0;
  for (const uint32_t id : ids) {
    const absl::StatusOr<ArchiveList> list = ReadList(id);
    if (!list.ok()) continue;  // AddUsedParts() reports it.
    for (const PartRef& page : list->pages) {
      if (pages.Insert(page.hash)) total_bytes += page.content_bytes;
    }
  }
  progress.BeginStep("reading the lists of parts", total_bytes);
}

absl::StatusOr<uint64_t> Archive::AddUsedParts(uint32_t id, HashSet& pages, HashSet& used,
                                               Progress& progress) const {
  ASSIGN_OR_RETURN(const ArchiveList list, ReadList(id));
  uint64_t added_bytes = 0;
  for (const PartRef& page : list.pages) {
    if (!pages.Insert(page.hash)) continue;
    used.Insert(page.hash);
    RETURN_IF_ERROR(progress.Advance(page.content_bytes));
    ASSIGN_OR_RETURN(const std::vector<PartRef> parts, parts_.ReadPage(page));
    for (const PartRef& part : parts) {
      if (used.Insert(part.hash)) added_bytes += part.data_bytes;
    }
  }
  return added_bytes;
}

absl::Status Archive::Delete(std::span<const uint32_t> ids, Progress& progress) {
  for (const uint32_t id : ids) {
    if (!files_->Exists(ListPath(id))) return NotFoundError("{}: no backup {}", path_, id);
  }
  const auto lock = files_->Lock(PathOf(kReadersLock));
  if (absl::IsFailedPrecondition(lock.status())) {
    return FailedPreconditionError("{}: another process restores or verifies a backup", path_);
  }
  RETURN_IF_ERROR(lock.status());

  // This may take long, so it comes first: the user can stop it, and nothing has changed.
  ASSIGN_OR_RETURN(std::vector<uint32_t> kept, Ids());
  std::erase_if(kept,
                [&](uint32_t id) { return std::find(ids.begin(), ids.end(), id) != ids.end(); });
  BeginReadingPages(kept, progress);
  HashSet pages;
  HashSet used;
  bool knows_all_used = true;
  for (const uint32_t id : kept) {
    const absl::Status status = AddUsedParts(id, pages, used, progress).status();
    if (status.ok()) continue;
    if (absl::IsCancelled(status)) return status;
    progress.Say(UnreadableBackupText(id, status));
    knows_all_used = false;
    break;
  }

  for (const uint32_t id : ids) RETURN_IF_ERROR(files_->Remove(ListPath(id)));
  // Otherwise a power cut could bring back a list without its parts. That includes a list which an
  // interrupted call has removed.
  RETURN_IF_ERROR(files_->SyncDirectory(path_));
  return knows_all_used ? parts_.RemoveExcept(used, progress) : absl::OkStatus();
}

}  // namespace nokv::backup
