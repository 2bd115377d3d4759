#include "ops/backup/archive/archive.h"

#include "engine/vfs/directories.h"
#include "ops/backup/archive/divide_rows.h"
#include "ops/backup/archive/part_boundaries.h"
#include "ops/backup/objects/directory_store.h"
#include "ops/backup/rows/background_job.h"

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
// A request costs more than a file, so the parts of small data are larger in a bucket.
constexpr uint64_t kBucketPartFactor = 8;
constexpr int kRivalBackupsMax = 100;
constexpr size_t kRemovalsMax = 4 << 20;  // In one deletion. The next one removes the rest.
constexpr size_t kRemovalsPerBatch = 1024;
// Stands in for a list in a bucket, so that its ID stays taken.
constexpr std::string_view kTombstone = "deleted\n";
constexpr uint32_t kTombstonesKept = 100;

std::string_view ExtensionOf(BackupKind kind) {
  return kind == BackupKind::kCluster ? kClusterList : kEmbeddedList;
}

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

std::unique_ptr<Executor> NewRequestThreads(const PartFiles& parts) {
  if (parts.is_in_bucket()) return NewThreadPool(kParallelRequests);
  return std::make_unique<ManualExecutor>();
}

// If the user stops the work, it leaves the rest and returns OK.
absl::Status RemoveParts(const PartFiles& parts, std::span<const ContentHash> names,
                         Deletions& deletions, Progress& progress) {
  const std::unique_ptr<Executor> executor = NewRequestThreads(parts);
  for (size_t first = 0; first < names.size(); first += kRemovalsPerBatch) {
    if (!progress.Advance(0).ok()) {
      progress.Say("stopped: the next backup or deletion removes the other unused parts");
      break;
    }
    RETURN_IF_ERROR(deletions.CheckMayRemove());
    BackgroundJob tasks(*executor);
    for (size_t i = first; i < std::min(first + kRemovalsPerBatch, names.size()); ++i) {
      tasks.Submit([&, i] { return parts.store().Delete(PartFiles::ObjectOf(names[i])); });
    }
    RETURN_IF_ERROR(tasks.Wait());
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<BackupKind> KindOfBackups(vfs::FileSystem& files, const std::string& directory) {
  return KindOfBackups(*NewDirectoryStore(files, directory));
}

absl::StatusOr<BackupKind> KindOfBackups(ObjectStore& store) {
  ASSIGN_OR_RETURN(const std::vector<ObjectInfo> objects, ListSmallFolder(store, ""));
  const auto has = [&](std::string_view extension) {
    return std::any_of(objects.begin(), objects.end(), [&](const ObjectInfo& object) {
      return IdOfList(object.name, extension).has_value();
    });
  };
  if (!has(kClusterList)) return has(kEmbeddedList) ? BackupKind::kEmbedded : BackupKind::kNone;
  if (!has(kEmbeddedList)) return BackupKind::kCluster;
  return FailedPreconditionError(
      "{}: has backups of both a cluster and an embedded database\n"
      "move the files *.cluster and the folder `parts` to a directory of their own",
      store.PathOf(""));
}

std::string UnreadableBackupText(uint32_t id, const absl::Status& cause) {
  return fmt::format(
      "no space is freed while backup {0} can't be read: {1}; if it is damaged, "
      "remove it with `nokv backup delete --backups DIR {0}`",
      id, StdView(cause.message()));
}

absl::StatusOr<Archive> Archive::Open(vfs::FileSystem& files, const std::string& directory,
                                      Use use) {
  return Open(NewDirectoryStore(files, directory), use);
}

absl::StatusOr<Archive> Archive::Open(std::shared_ptr<ObjectStore> store, Use use,
                                      BackupKind kind) {
  Archive archive(std::move(store), kind);
  RETURN_IF_ERROR(archive.CheckKind());  // A refused directory gets no lock file.
  RETURN_IF_ERROR(archive.parts_.is_in_bucket() ? archive.OpenBucket(use)
                                                : archive.OpenDirectory(use));
  return archive;
}

absl::Status Archive::CheckKind() const {
  ASSIGN_OR_RETURN(const BackupKind found, KindOfBackups(*store_));
  if (found == BackupKind::kNone || ExtensionOf(found) == ExtensionOf(kind_))
    return absl::OkStatus();
  const bool has_cluster = found == BackupKind::kCluster;
  return FailedPreconditionError(
      "{}: has backups of {}\na directory holds one kind of backups: choose another one for {}",
      path_, has_cluster ? "a cluster" : "an embedded database",
      has_cluster ? "this database" : "the cluster");
}

absl::Status Archive::OpenDirectory(Use use) {
  vfs::FileSystem& files = *store_->files();
  if (files.Exists(store_->PathOf("CURRENT"))) {
    return FailedPreconditionError("{}: is a database\nchoose a directory of its own for backups",
                                   path_);
  }
  if (use == Use::kAdd) {
    RETURN_IF_ERROR(vfs::CreateDirectories(files, path_));
  } else if (!files.Exists(path_)) {
    return NotFoundError("{}: no such directory of backups", path_);
  }
  const std::string readers = store_->PathOf(kReadersLock);
  if (use == Use::kAdd || use == Use::kDelete) {
    ASSIGN_OR_RETURN(lock_, files.Lock(store_->PathOf(kWritersLock)));
    // Readers may not be allowed to create their lock file.
    if (!files.Exists(readers)) RETURN_IF_ERROR(files.Create(readers).status());
  } else if (use == Use::kRead && files.Exists(readers)) {
    ASSIGN_OR_RETURN(lock_, files.LockToRead(readers));
  }
  return CheckKind();
}

absl::Status Archive::OpenBucket(Use use) {
  sign_ = std::make_unique<RunningSign>(store_);
  if (use == Use::kRead) sign_->Show().IgnoreError();  // A reader may not be allowed to write.
  return use == Use::kAdd ? sign_->Show() : absl::OkStatus();
}

std::string Archive::ListName(uint32_t id) const {
  return fmt::format("{:06}{}", id, ExtensionOf(kind_));
}

absl::StatusOr<std::vector<uint32_t>> Archive::Ids() const {
  ASSIGN_OR_RETURN(const std::vector<ObjectInfo> objects, ListSmallFolder(*store_, ""));
  std::vector<uint32_t> ids(objects.size());
  const std::unique_ptr<Executor> executor = NewRequestThreads(parts_);
  BackgroundJob reads(*executor);
  for (size_t i = 0; i < objects.size(); ++i) {
    ids[i] = IdOfList(objects[i].name, ExtensionOf(kind_)).value_or(0);
    if (ids[i] == 0 || objects[i].size_bytes != kTombstone.size()) continue;
    reads.Submit([this, &id = ids[i]] {  // A truncated list may have this size too.
      const absl::Status status = ReadList(id).status();
      if (absl::IsNotFound(status)) id = 0;
      return absl::IsUnavailable(status) ? status : absl::OkStatus();
    });
  }
  RETURN_IF_ERROR(reads.Wait());
  std::erase(ids, 0U);
  std::sort(ids.begin(), ids.end());
  return ids;
}

absl::StatusOr<ArchiveList> Archive::ReadList(uint32_t id) const {
  const std::string path = store_->PathOf(ListName(id));
  const absl::StatusOr<std::string> file = store_->Get(ListName(id), kListFileBytesMax);
  if (file.ok() ? *file == kTombstone : absl::IsNotFound(file.status())) {
    return NotFoundError("{}: no backup {}", path_, id);
  }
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
    if (absl::IsUnavailable(list.status())) return list.status();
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
  list->part_bytes = PartBytesFor(estimate_bytes * (parts_.is_in_bucket() ? kBucketPartFactor : 1));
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

  Deletions deletions(*store_);
  ASSIGN_OR_RETURN(HashSet avoided_names, deletions.Read());
  PartWriter writer(parts_, std::move(avoided_names));
  RETURN_IF_ERROR(writer.Begin());
  progress.BeginStep(
      kind_ == BackupKind::kCluster ? "backing up the cluster" : "backing up the database",
      estimate_bytes);
  ASSIGN_OR_RETURN(list.pages, DivideRows(source, plan, writer, executor, progress));
  RETURN_IF_ERROR(writer.Finish());
  if (writer.repaired_files() > 0) {
    progress.Say(
        fmt::format("damaged parts of earlier backups were written again: {}; check the "
                    "storage, and run `nokv backup verify`",
                    writer.repaired_files()));
  }

  list.files = writer.files();
  list.stored_bytes = writer.stored_bytes();
  if (list.sized_for_bytes == 0) {
    list.sized_for_bytes = std::max(estimate_bytes, InfoOfList(0, list, 0).data_bytes);
  }
  const std::string file = EncodeList(list);
  if (file.size() > kListFileBytesMax) {
    return FailedPreconditionError("the list of the backup would have {} bytes, but may have {}",
                                   file.size(), kListFileBytesMax);
  }
  ASSIGN_OR_RETURN(const uint32_t id, StoreList(file, [&] { return deletions.CheckNoneIsNew(); }));
  ArchiveInfo info = InfoOfList(id, list, file.size());
  info.copied_bytes = writer.written_bytes() + file.size();
  return info;
}

// Takes the next ID. `check` comes between choosing and taking it (bucket_guards.h).
absl::StatusOr<uint32_t> Archive::StoreList(std::string_view file,
                                            absl::FunctionRef<absl::Status()> check) {
  RETURN_IF_ERROR(CheckKind());
  for (int rivals = 0; rivals < kRivalBackupsMax; ++rivals) {
    ASSIGN_OR_RETURN(const std::vector<ObjectInfo> objects, ListSmallFolder(*store_, ""));
    uint32_t last = 0;
    for (auto object = objects.rbegin(); object != objects.rend(); ++object) {
      const std::optional<uint32_t> id = IdOfList(object->name, ExtensionOf(kind_));
      if (!id.has_value()) continue;
      last = std::max(last, *id);
      if (object->size_bytes == kTombstone.size() && last - *id > kTombstonesKept &&
          absl::IsNotFound(ReadList(*id).status())) {
        store_->Delete(object->name).IgnoreError();  // Else the next call removes it.
      }
    }
    if (last == UINT32_MAX) break;
    RETURN_IF_ERROR(check());
    const absl::Status created = store_->Create(ListName(last + 1), file);
    if (created.ok()) return last + 1;
    if (!absl::IsAlreadyExists(created)) return created;
  }
  return FailedPreconditionError("{}: has no free ID for a backup", path_);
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
  ASSIGN_OR_RETURN(const std::unique_ptr<ArchivedRows> rows, Rows(id));
  uint64_t added_bytes = 0;
  for (const PartRef& page : rows->list().pages) {
    if (!pages.Insert(page.hash)) continue;
    used.Insert(store_->Conceal(page.hash));
    RETURN_IF_ERROR(progress.Advance(page.content_bytes));
    ASSIGN_OR_RETURN(const std::vector<PartRef> parts, rows->ReadPage(page));
    for (const PartRef& part : parts) {
      if (used.Insert(store_->Conceal(part.hash))) added_bytes += part.data_bytes;
    }
  }
  return added_bytes;
}

absl::StatusOr<bool> Archive::AddAllUsedParts(std::span<const uint32_t> ids, HashSet& pages,
                                              HashSet& used, Progress& progress) const {
  for (const uint32_t id : ids) {
    const absl::Status status = AddUsedParts(id, pages, used, progress).status();
    if (status.ok()) continue;
    if (absl::IsCancelled(status) || absl::IsUnavailable(status)) return status;
    progress.Say(UnreadableBackupText(id, status));
    return false;
  }
  return true;
}

absl::StatusOr<std::unique_ptr<vfs::DirectoryLock>> Archive::ExcludeReaders() const {
  if (parts_.is_in_bucket()) {
    RETURN_IF_ERROR(sign_->CheckIsAlone());
    return nullptr;
  }
  auto lock = store_->files()->Lock(store_->PathOf(kReadersLock));
  if (!absl::IsFailedPrecondition(lock.status())) return lock;
  return FailedPreconditionError("{}: another process restores or verifies a backup", path_);
}

absl::Status Archive::Delete(std::span<const uint32_t> ids, Progress& progress) {
  ASSIGN_OR_RETURN(std::vector<uint32_t> kept, Ids());
  for (const uint32_t id : ids) {
    if (std::erase(kept, id) == 0) return NotFoundError("{}: no backup {}", path_, id);
  }
  ASSIGN_OR_RETURN(const auto lock, ExcludeReaders());

  // This may take long, so it comes first: the user can stop it, and nothing has changed.
  BeginReadingPages(kept, progress);
  HashSet pages;
  HashSet used;
  ASSIGN_OR_RETURN(const bool knows_all_used, AddAllUsedParts(kept, pages, used, progress));

  for (const uint32_t id : ids) {
    RETURN_IF_ERROR(parts_.is_in_bucket() ? store_->Put(ListName(id), kTombstone)
                                          : store_->Delete(ListName(id)));
  }
  // Otherwise a power cut could bring back a list without its parts. That includes a list which an
  // interrupted call has removed.
  RETURN_IF_ERROR(store_->Sync(""));
  return knows_all_used ? RemoveUnused(pages, used, progress) : absl::OkStatus();
}

absl::Status Archive::RemoveUnused(HashSet& pages, HashSet& used, Progress& progress) {
  progress.BeginStep("removing unused parts", 0);
  RETURN_IF_ERROR(parts_.RemoveUnfinished());
  std::vector<ContentHash> unused;
  RETURN_IF_ERROR(parts_.List([&](const ContentHash& name) {
    if (!used.Contains(name)) unused.push_back(name);
    return unused.size() < kRemovalsMax && progress.Advance(0).ok();
  }));
  Deletions deletions(*store_);
  if (parts_.is_in_bucket() && !unused.empty()) {
    RETURN_IF_ERROR(deletions.Publish(unused));
    if (const absl::Status alone = sign_->CheckIsAlone(); !alone.ok()) {
      progress.Say(fmt::format("unused parts stay for now: {}", StdView(alone.message())));
      return deletions.Withdraw();
    }
    RETURN_IF_ERROR(StoreList(kTombstone, [] { return absl::OkStatus(); }).status());
    ASSIGN_OR_RETURN(const std::vector<uint32_t> ids, Ids());
    ASSIGN_OR_RETURN(const bool knows_all_used, AddAllUsedParts(ids, pages, used, progress));
    if (!knows_all_used) return deletions.Withdraw();
    std::erase_if(unused, [&](const ContentHash& name) { return used.Contains(name); });
  }
  return RemoveParts(parts_, unused, deletions, progress);
}

}  // namespace nokv::backup
