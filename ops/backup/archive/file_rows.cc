#include "ops/backup/archive/file_rows.h"

#include <algorithm>
#include <cctype>
#include <memory>

namespace nokv::backup {
namespace {

std::string FileRowKey(std::string_view name, uint64_t offset) {
  return fmt::format("{} {:016x}", name, offset);
}

// A forged backup must not write outside of its directory.
bool IsPlainFileName(std::string_view name) {
  return !name.empty() && name[0] != '.' &&
         std::all_of(name.begin(), name.end(), [](unsigned char letter) {
           return std::isalnum(letter) != 0 || letter == '.' || letter == '-';
         });
}

}  // namespace

absl::StatusOr<std::vector<Span>> FileRows::Spans() {
  std::vector<Span> spans(1);
  for (const auto& [name, check] : names_) {
    ASSIGN_OR_RETURN(const uint64_t size, files_.FileSize(vfs::JoinPath(directory_, name)));
    spans.push_back({.start = name, .size_bytes = size});
  }
  return spans;
}

absl::Status FileRows::Scan(const KeyRange& range, RowVisitor visit) {
  std::string value;
  const std::string first_name = range.start.substr(0, range.start.find(' '));
  for (auto entry = names_.lower_bound(first_name); entry != names_.end(); ++entry) {
    const auto& [name, check] = *entry;
    ASSIGN_OR_RETURN(const auto file, files_.OpenRead(vfs::JoinPath(directory_, name)));
    for (uint64_t offset = 0; offset <= file->size_bytes(); offset += kFileRowBytes) {
      const std::string key = FileRowKey(name, offset);
      if (key < range.start) continue;
      if (!range.end.empty() && key >= range.end) return absl::OkStatus();
      value.resize(std::min(kFileRowBytes, file->size_bytes() - offset));
      RETURN_IF_ERROR(file->Read(offset, value.size(), value.data()));
      ASSIGN_OR_RETURN(const bool goes_on, visit({key, value}));
      if (!goes_on) return absl::OkStatus();
    }
    if (check) RETURN_IF_ERROR(check(*file));
  }
  return absl::OkStatus();
}

absl::Status WriteFileRows(RowSource& rows, vfs::FileSystem& files, const std::string& directory,
                           Progress& progress) {
  std::unique_ptr<vfs::WritableFile> file;
  std::string name;
  uint64_t offset = 0;
  const auto write = [&](const Row& row) -> absl::StatusOr<bool> {
    if (offset == 0) name = row.key.substr(0, row.key.find(' '));
    if (!IsPlainFileName(name) || row.key != FileRowKey(name, offset)) {
      return DataLossError("the backup has a row that is not the next piece of a file");
    }
    if (offset == 0) {
      ASSIGN_OR_RETURN(file, files.Create(vfs::JoinPath(directory, name)));
    }
    RETURN_IF_ERROR(file->Append(row.value));
    offset = row.value.size() < kFileRowBytes ? 0 : offset + row.value.size();
    if (offset == 0) RETURN_IF_ERROR(file->Sync());
    RETURN_IF_ERROR(progress.Advance(row.key.size() + row.value.size()));
    return true;
  };
  RETURN_IF_ERROR(rows.Scan({}, write));
  return offset == 0 ? absl::OkStatus() : DataLossError("the backup lacks the end of {}", name);
}

}  // namespace nokv::backup
