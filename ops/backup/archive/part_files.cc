#include "ops/backup/archive/part_files.h"

#include "engine/base/codec.h"
#include "ops/backup/objects/directory_store.h"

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
  return hash;
}

}  // namespace

absl::Status InFile(std::string_view path, const absl::Status& status) {
  if (status.ok()) return status;
  return {status.code(), AbslView(fmt::format("{}: {}", path, StdView(status.message())))};
}

bool HashSet::Insert(const ContentHash& hash) { return hashes_.insert(Shortened(hash)).second; }

bool HashSet::Contains(const ContentHash& hash) const { return hashes_.contains(Shortened(hash)); }

std::string PartFiles::ObjectOf(const ContentHash& name) {
  return fmt::format("parts/{0:.2}/{0}", HashText(name));
}

std::string PartFiles::PathOf(const ContentHash& hash) const {
  return store_->PathOf(ObjectOf(store_->Conceal(hash)));
}

absl::StatusOr<std::string> PartFiles::ReadContent(const PartRef& ref) const {
  const std::string object = ObjectOf(store_->Conceal(ref.hash));
  const std::string path = store_->PathOf(object);
  const absl::StatusOr<std::string> file = store_->Get(object, kPartFileBytesMax);
  if (absl::IsNotFound(file.status())) return DataLossError("{}: this part is missing", path);
  RETURN_IF_ERROR(file.status());
  absl::StatusOr<std::string> content = DecodePartFile(*file, ref);
  RETURN_IF_ERROR(InFile(path, content.status()));
  return content;
}

absl::StatusOr<std::vector<PartRef>> PartFiles::DecodePage(const PartRef& page,
                                                           std::string_view content) const {
  absl::StatusOr<std::vector<PartRef>> parts = DecodeRefs(content);
  if (!parts.ok()) return InFile(PathOf(page.hash), parts.status());
  if (parts->empty() || parts->front().first_key != page.first_key) {
    return DataLossError("{}: doesn't have the keys that the list expects", PathOf(page.hash));
  }
  return parts;
}

absl::Status PartFiles::CheckRows(const PartRef& part, std::string_view content) const {
  uint64_t rows = 0;
  const absl::StatusOr<bool> is_whole =
      DecodeRows(content, [&](const Row& row) { return ++rows > 1 || row.key == part.first_key; });
  if (!is_whole.ok()) return InFile(PathOf(part.hash), is_whole.status());
  if (!*is_whole || rows != part.rows) {
    return DataLossError("{}: doesn't have the keys that the list expects", PathOf(part.hash));
  }
  return absl::OkStatus();
}

absl::Status PartFiles::VerifyPart(const PartRef& part) const {
  ASSIGN_OR_RETURN(const std::string content, ReadContent(part));
  return CheckRows(part, content);
}

absl::Status PartFiles::List(NameVisitor visit) const {
  return store_->List({.folder = "parts"}, [&](const ObjectInfo& object) -> absl::StatusOr<bool> {
    const auto name = ParsePartName(object.name.substr(object.name.rfind('/') + 1));
    if (!name.has_value() || ObjectOf(*name) != object.name) return true;
    return visit(*name);
  });
}

absl::Status PartFiles::RemoveUnfinished() const {
  if (is_in_bucket()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto files, ListSmallFolder(*store_, kUnfinishedFolder));
  for (const ObjectInfo& file : files) RETURN_IF_ERROR(store_->Delete(file.name));
  return absl::OkStatus();
}

absl::Status PartWriter::Begin() {
  if (!parts_.is_in_bucket()) return parts_.RemoveUnfinished();
  return parts_.List([&](const ContentHash& name) {
    names_in_bucket_.Insert(name);
    return true;
  });
}

ContentHash PartWriter::HashFor(std::string_view content) const {
  ContentHash hash = HashOfContent(content);
  for (int i = 0; i < kNextHashesMax; ++i, hash = NextHash(hash)) {
    if (!avoided_names_.Contains(parts_.store().Conceal(hash))) break;
  }
  return hash;
}

absl::StatusOr<uint64_t> PartWriter::CheckStored(const ContentHash& name,
                                                 const PartRef& ref) const {
  if (parts_.is_in_bucket() && !names_in_bucket_.Contains(name))
    return NotFoundError("no such part");
  ASSIGN_OR_RETURN(const std::string file,
                   parts_.store().Get(PartFiles::ObjectOf(name), kPartFileBytesMax));
  RETURN_IF_ERROR(InFile(parts_.PathOf(ref.hash), DecodePartFile(file, ref).status()));
  return file.size();
}

absl::Status PartWriter::Store(const ContentHash& hash, std::string_view content) {
  const ContentHash name = parts_.store().Conceal(hash);
  if (avoided_names_.Contains(name)) {
    return UnavailableError(
        "{}: was deleted {} times within a day\nkeep more backups, and try again later",
        parts_.PathOf(hash), kNextHashesMax);
  }
  uses_folder_[static_cast<unsigned char>(name[0])] = true;
  ++files_;
  const absl::StatusOr<uint64_t> found =
      CheckStored(name, {.hash = hash, .content_bytes = content.size()});
  if (found.ok()) stored_bytes_ += *found;
  if (found.ok() || absl::IsUnimplemented(found.status())) return found.status();
  ASSIGN_OR_RETURN(const std::string file, EncodePartFile(hash, content));
  RETURN_IF_ERROR(parts_.store().Put(PartFiles::ObjectOf(name), file));
  if (!absl::IsNotFound(found.status())) ++repaired_files_;
  stored_bytes_ += file.size();
  written_bytes_ += file.size();
  return absl::OkStatus();
}

absl::Status PartWriter::Finish() {
  // This includes folders without a new file: an interrupted backup may have left names there that
  // are not durable.
  for (size_t byte = 0; byte < uses_folder_.size(); ++byte) {
    if (uses_folder_[byte]) RETURN_IF_ERROR(parts_.store().Sync(fmt::format("parts/{:02x}", byte)));
  }
  for (const char* folder : {kUnfinishedFolder, "parts", ""}) {
    RETURN_IF_ERROR(parts_.store().Sync(folder));
  }
  return absl::OkStatus();
}

}  // namespace nokv::backup
