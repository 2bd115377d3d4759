#include "ops/backup/archive/part_files.h"

#include "engine/base/codec.h"

#include <charconv>
#include <memory>
#include <optional>

namespace nokv::backup {
namespace {

std::pair<uint64_t, uint64_t> Shortened(const ContentHash& hash) {
  return {LoadFixed<uint64_t>(hash.data()), LoadFixed<uint64_t>(hash.data() + 8)};
}

std::optional<ContentHash> ParsePartName(std::string_view name) {
  ContentHash hash = {};
  if (name.size() != 2 * hash.size()) return std::nullopt;
  for (size_t i = 0; i < hash.size(); ++i) {
    unsigned char byte = 0;
    std::from_chars(name.data() + 2 * i, name.data() + 2 * i + 2, byte, 16);
    hash[i] = static_cast<char>(byte);
  }
  if (HashText(hash) != name) return std::nullopt;
  return hash;
}

}  // namespace

absl::Status InFile(std::string_view path, const absl::Status& status) {
  if (status.ok()) return status;
  return {status.code(), AbslView(fmt::format("{}: {}", path, StdView(status.message())))};
}

bool HashSet::Insert(const ContentHash& hash) { return hashes_.insert(Shortened(hash)).second; }

bool HashSet::Contains(const ContentHash& hash) const { return hashes_.contains(Shortened(hash)); }

PartFiles::PartFiles(vfs::FileSystem& files, const std::string& directory)
    : files_(&files), root_(vfs::JoinPath(directory, "parts")) {}

std::string PartFiles::FolderOf(unsigned char first_byte) const {
  return fmt::format("{}/{:02x}", root_, first_byte);
}

std::string PartFiles::PathOf(const ContentHash& hash) const {
  return vfs::JoinPath(FolderOf(static_cast<unsigned char>(hash[0])), HashText(hash));
}

absl::StatusOr<std::string> PartFiles::ReadContent(const PartRef& ref) const {
  const std::string path = PathOf(ref.hash);
  const absl::StatusOr<std::string> file = vfs::ReadFile(*files_, path, kPartFileBytesMax);
  if (absl::IsNotFound(file.status())) return DataLossError("{}: this part is missing", path);
  RETURN_IF_ERROR(file.status());
  absl::StatusOr<std::string> content = DecodePartFile(*file, ref);
  RETURN_IF_ERROR(InFile(path, content.status()));
  return content;
}

absl::StatusOr<std::vector<PartRef>> PartFiles::ReadPage(const PartRef& page) const {
  ASSIGN_OR_RETURN(const std::string content, ReadContent(page));
  absl::StatusOr<std::vector<PartRef>> parts = DecodeRefs(content);
  if (!parts.ok()) return InFile(PathOf(page.hash), parts.status());
  if (parts->empty() || parts->front().first_key != page.first_key) {
    return DataLossError("{}: doesn't have the keys that the list expects", PathOf(page.hash));
  }
  return parts;
}

absl::StatusOr<std::string> PartFiles::ReadPart(const PartRef& part) const {
  ASSIGN_OR_RETURN(std::string content, ReadContent(part));
  uint64_t rows = 0;
  const absl::StatusOr<bool> is_whole =
      DecodeRows(content, [&](const Row& row) { return ++rows > 1 || row.key == part.first_key; });
  if (!is_whole.ok()) return InFile(PathOf(part.hash), is_whole.status());
  if (!*is_whole || rows != part.rows) {
    return DataLossError("{}: doesn't have the keys that the list expects", PathOf(part.hash));
  }
  return content;
}

absl::Status PartFiles::RemoveExcept(const HashSet& used, Progress& progress) const {
  progress.BeginStep("removing unused parts", 0);
  for (int byte = 0; byte < 256; ++byte) {
    if (!progress.Advance(0).ok()) {
      progress.Say("stopped: the next backup or deletion removes the other unused parts");
      break;
    }
    const std::string folder = FolderOf(static_cast<unsigned char>(byte));
    if (!files_->Exists(folder)) continue;
    ASSIGN_OR_RETURN(const std::vector<std::string> names, files_->List(folder));
    for (const std::string& name : names) {
      const std::optional<ContentHash> hash = ParsePartName(name);
      if (!hash.has_value() || used.Contains(*hash)) continue;
      RETURN_IF_ERROR(files_->Remove(vfs::JoinPath(folder, name)));
    }
  }
  return absl::OkStatus();
}

absl::Status PartWriter::Begin() {
  vfs::FileSystem& files = parts_.files();
  RETURN_IF_ERROR(files.CreateDirectory(parts_.root()));
  RETURN_IF_ERROR(files.CreateDirectory(unfinished()));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(unfinished()));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(files.Remove(vfs::JoinPath(unfinished(), name)));
  }
  return absl::OkStatus();
}

absl::Status PartWriter::Store(const ContentHash& hash, std::string_view content) {
  const auto first_byte = static_cast<unsigned char>(hash[0]);
  if (!uses_folder_[first_byte]) {
    RETURN_IF_ERROR(parts_.files().CreateDirectory(parts_.FolderOf(first_byte)));
    uses_folder_[first_byte] = true;
  }
  ++files_;
  const std::string path = parts_.PathOf(hash);
  const absl::StatusOr<std::string> old = vfs::ReadFile(parts_.files(), path, kPartFileBytesMax);
  const absl::Status found = old.ok() ? CheckPartFile(*old, hash) : old.status();
  if (found.ok()) {
    stored_bytes_ += old->size();
    return absl::OkStatus();
  }
  if (absl::IsUnimplemented(found)) return InFile(path, found);
  ASSIGN_OR_RETURN(const std::string file, EncodePartFile(hash, content));
  RETURN_IF_ERROR(Write(path, file));
  if (!absl::IsNotFound(found)) ++repaired_files_;
  stored_bytes_ += file.size();
  written_bytes_ += file.size();
  return absl::OkStatus();
}

absl::Status PartWriter::Write(const std::string& path, std::string_view bytes) {
  vfs::FileSystem& files = parts_.files();
  const std::string temporary = vfs::JoinPath(unfinished(), std::to_string(++next_temporary_));
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::WritableFile> file, files.Create(temporary));
  absl::Status status = file->Append(bytes);
  if (status.ok()) status = file->Sync();
  if (status.ok()) status = files.Rename(temporary, path);
  if (!status.ok()) files.Remove(temporary).IgnoreError();  // Else the next Begin() removes it.
  return status;
}

absl::Status PartWriter::Finish() {
  // This includes folders without a new file: an interrupted backup may have left names there that
  // are not durable.
  for (size_t byte = 0; byte < uses_folder_.size(); ++byte) {
    if (!uses_folder_[byte]) continue;
    RETURN_IF_ERROR(
        parts_.files().SyncDirectory(parts_.FolderOf(static_cast<unsigned char>(byte))));
  }
  RETURN_IF_ERROR(parts_.files().SyncDirectory(unfinished()));
  RETURN_IF_ERROR(parts_.files().SyncDirectory(parts_.root()));
  return parts_.files().SyncDirectory(std::string(vfs::DirectoryOf(parts_.root())));
}

}  // namespace nokv::backup
