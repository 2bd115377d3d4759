#include "engine/db/backup/backup_directory.h"

#include "engine/db/files/file_names.h"
#include "engine/lsm/manifest.h"
#include "engine/table/table.h"
#include "engine/vfs/directories.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace nokv {
namespace {

constexpr size_t kChunkBytes = 1 << 20;
constexpr uint64_t kListBytesMax = 1 << 30;
constexpr std::string_view kListExtension = ".backup";

std::string ListName(uint32_t id) { return fmt::format("{:06}{}", id, kListExtension); }

std::optional<uint32_t> ParseListName(std::string_view name) {
  if (!name.ends_with(kListExtension)) return std::nullopt;
  name.remove_suffix(kListExtension.size());
  uint32_t id = 0;
  const auto [stop, error] = std::from_chars(name.data(), name.data() + name.size(), id);
  if (error != std::errc() || stop != name.data() + name.size() || id == 0) return std::nullopt;
  return id;
}

struct Content {
  uint64_t size_bytes = 0;
  uint64_t hash = 0;
};

// Reads a whole file, and appends it to `copy` if that isn't null. Each chunk of 1 MiB is hashed
// with XXH3 and combined with the hash of the chunks before it.
absl::StatusOr<Content> ReadWhole(const vfs::FileSystem& files, const std::string& path,
                                  vfs::WritableFile* copy) {
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::ReadableFile> file, files.OpenRead(path));
  Content content{.size_bytes = file->size_bytes()};
  std::string buffer;
  for (uint64_t offset = 0; offset < content.size_bytes; offset += buffer.size()) {
    buffer.resize(std::min<uint64_t>(kChunkBytes, content.size_bytes - offset));
    RETURN_IF_ERROR(file->Read(offset, buffer.size(), buffer.data()));
    if (copy != nullptr) RETURN_IF_ERROR(copy->Append(buffer));
    const uint64_t pair[2] = {content.hash, table::Table::HashKey(buffer)};
    content.hash = table::Table::HashKey({reinterpret_cast<const char*>(pair), sizeof(pair)});
  }
  return content;
}

absl::Status RemoveAll(vfs::FileSystem& files, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(directory));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(files.Remove(vfs::JoinPath(directory, name)));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<BackupDirectory> BackupDirectory::Open(vfs::FileSystem& files,
                                                      const std::string& directory, Use use) {
  BackupDirectory opened(files, files.AbsolutePath(directory));
  if (files.Exists(opened.PathOf(lsm::kCurrentFileName))) {
    return FailedPreconditionError("{}: is a database; choose a directory of its own for backups",
                                   directory);
  }
  if (use == Use::kCreate) {
    RETURN_IF_ERROR(vfs::CreateDirectories(files, opened.path_));
    RETURN_IF_ERROR(files.SyncDirectory(std::string(vfs::DirectoryOf(opened.path_))));
    RETURN_IF_ERROR(files.CreateDirectory(opened.unfinished()));
  } else if (!files.Exists(opened.path_)) {
    return NotFoundError("{}: no such directory of backups", directory);
  }
  const std::string lock = opened.PathOf(kLockFileName);
  if (use != Use::kRead) {
    ASSIGN_OR_RETURN(opened.lock_, files.Lock(lock));
  } else if (files.Exists(lock)) {
    ASSIGN_OR_RETURN(opened.lock_, files.LockToRead(lock));
  }
  if (use == Use::kCreate) RETURN_IF_ERROR(RemoveAll(files, opened.unfinished()));
  RETURN_IF_ERROR(opened.Load());
  return opened;
}

absl::Status BackupDirectory::Load() {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files_->List(path_));
  for (const std::string& name : names) {
    const std::optional<uint32_t> id = ParseListName(name);
    if (!id.has_value()) {
      stored_.insert(name);
      continue;
    }
    const absl::StatusOr<std::string> text = vfs::ReadFile(*files_, PathOf(name), kListBytesMax);
    absl::StatusOr<BackupList> list =
        text.ok() ? BackupList::Decode(*text) : absl::StatusOr<BackupList>(text.status());
    if (!list.ok()) {
      const std::string message = fmt::format("{}: {}", name, StdView(list.status().message()));
      list = absl::Status(list.status().code(), AbslView(message));
    }
    lists_.emplace(*id, std::move(list));
  }
  return absl::OkStatus();
}

absl::StatusOr<BackupList> BackupDirectory::Find(uint32_t id) const {
  const auto found = lists_.find(id);
  if (found == lists_.end()) return NotFoundError("{}: no backup {}", path_, id);
  return found->second;
}

bool BackupDirectory::Has(const BackupFile& file) const {
  return stored_.contains(file.StoredName()) && Check(file, /*copy_to=*/"").ok();
}

absl::StatusOr<BackupFile> BackupDirectory::Store(const std::string& path, const std::string& name,
                                                  const BackupFile* known) {
  if (known != nullptr && Has(*known)) return *known;
  // A file of the same name probably has the same content. Compare the hashes before copying.
  const auto similar = stored_.lower_bound(name + "-");
  if (similar != stored_.end() && similar->starts_with(name + "-")) {
    ASSIGN_OR_RETURN(const Content content, ReadWhole(*files_, path, nullptr));
    const BackupFile file{name, content.size_bytes, content.hash};
    if (Has(file)) return file;
  }
  const std::string copy_path = vfs::JoinPath(unfinished(), name);
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::WritableFile> copy, files_->Create(copy_path));
  ASSIGN_OR_RETURN(const Content content, ReadWhole(*files_, path, copy.get()));
  RETURN_IF_ERROR(copy->Sync());
  return Finish(copy_path, {name, content.size_bytes, content.hash});
}

absl::StatusOr<BackupFile> BackupDirectory::Adopt(const std::string& name) {
  const std::string path = vfs::JoinPath(unfinished(), name);
  ASSIGN_OR_RETURN(const Content content, ReadWhole(*files_, path, nullptr));
  return Finish(path, {name, content.size_bytes, content.hash});
}

absl::StatusOr<BackupFile> BackupDirectory::Finish(const std::string& path, BackupFile file) {
  RETURN_IF_ERROR(files_->Rename(path, PathOf(file.StoredName())));
  stored_.insert(file.StoredName());
  copied_bytes_ += file.size_bytes;
  return file;
}

absl::StatusOr<uint32_t> BackupDirectory::Add(const BackupList& list) {
  const uint32_t id = lists_.empty() ? 1 : lists_.rbegin()->first + 1;
  // Make the file names durable before the list that refers to them.
  RETURN_IF_ERROR(files_->SyncDirectory(path_));
  RETURN_IF_ERROR(vfs::ReplaceFile(*files_, PathOf(ListName(id)), list.Encode()));
  lists_.emplace(id, list);
  // A failure to remove unused files doesn't matter: the backup is complete.
  RemoveUnused().IgnoreError();
  return id;
}

absl::Status BackupDirectory::Check(const BackupFile& file, const std::string& copy_to) const {
  const std::string path = PathOf(file.StoredName());
  std::unique_ptr<vfs::WritableFile> copy;
  if (!copy_to.empty()) {
    ASSIGN_OR_RETURN(copy, files_->Create(copy_to));
  }
  const absl::StatusOr<Content> content = ReadWhole(*files_, path, copy.get());
  if (absl::IsNotFound(content.status())) return DataLossError("{}: is missing", path);
  RETURN_IF_ERROR(content.status());
  if (content->size_bytes != file.size_bytes || content->hash != file.hash) {
    return DataLossError(
        "{}: is damaged ({}); it has {} bytes and hash {:016x}, should be {} and {:016x}", path,
        content->size_bytes < file.size_bytes ? "truncated" : "changed", content->size_bytes,
        content->hash, file.size_bytes, file.hash);
  }
  return copy != nullptr ? copy->Sync() : absl::OkStatus();
}

absl::Status BackupDirectory::Delete(uint32_t id) {
  if (!lists_.contains(id)) return NotFoundError("{}: no backup {}", path_, id);
  RETURN_IF_ERROR(files_->Remove(PathOf(ListName(id))));
  // Make the removal of the list durable before removing files. Otherwise a power cut could restore
  // the list without its files.
  RETURN_IF_ERROR(files_->SyncDirectory(path_));
  lists_.erase(id);
  return RemoveUnused();
}

absl::Status BackupDirectory::RemoveUnused() {
  std::set<std::string> used;
  for (const auto& [id, list] : lists_) {
    if (!list.ok()) return absl::OkStatus();
    for (const BackupFile& file : list->files) used.insert(file.StoredName());
  }
  for (auto name = stored_.begin(); name != stored_.end();) {
    const size_t end = name->rfind('-');
    const bool is_stored = end != std::string::npos && name->size() - end == 17 &&
                           ParseFileName(std::string_view(*name).substr(0, end)).has_value();
    if (!is_stored || used.contains(*name)) {
      ++name;
      continue;
    }
    RETURN_IF_ERROR(files_->Remove(PathOf(*name)));
    name = stored_.erase(name);
  }
  return absl::OkStatus();
}

}  // namespace nokv
