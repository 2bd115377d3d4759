#include "engine/db/files/backup_list.h"

#include "engine/base/crc32c.h"
#include "engine/db/files/file_names.h"

#include <charconv>
#include <optional>

namespace nokv {
namespace {

constexpr std::string_view kFormatLine = "nokv-backup 1\n";
constexpr std::string_view kFormatName = "nokv-backup ";

std::string_view TakeUntil(std::string_view& rest, char separator) {
  const size_t end = rest.find(separator);
  const std::string_view taken = rest.substr(0, end);
  rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + 1);
  return taken;
}

template <typename Number>
bool ReadNumber(std::string_view digits, int base, Number* number) {
  const char* const end = digits.data() + digits.size();
  const auto [stop, error] = std::from_chars(digits.data(), end, *number, base);
  return !digits.empty() && error == std::errc() && stop == end;
}

// Accepts only names of database files. A damaged list could otherwise restore a file outside of
// the target directory.
bool IsStorable(std::string_view name) {
  const std::optional<FileName> file = ParseFileName(name);
  if (!file.has_value()) return false;
  return file->kind == FileKind::kCurrent || file->kind == FileKind::kManifest ||
         file->kind == FileKind::kSegment || file->kind == FileKind::kTable ||
         file->kind == FileKind::kValueFile;
}

}  // namespace

std::string BackupFile::StoredName() const { return fmt::format("{}-{:016x}", name, hash); }

std::string BackupList::Encode() const {
  std::string text = fmt::format("{}created {}\n", kFormatLine, created_ms);
  for (const BackupFile& file : files) {
    text += fmt::format("{} {} {:016x}\n", file.name, file.size_bytes, file.hash);
  }
  return text + fmt::format("end {:08x}\n", Crc32c(text));
}

absl::StatusOr<BackupList> BackupList::Decode(std::string_view text) {
  if (text.starts_with(kFormatName) && !text.starts_with(kFormatLine)) {
    return UnimplementedError("a newer version of NoKV wrote this backup");
  }
  const size_t end = text.rfind("end ");
  uint32_t crc = 0;
  if (!text.starts_with(kFormatLine) || end == std::string_view::npos || !text.ends_with('\n') ||
      !ReadNumber(text.substr(end + 4, text.size() - end - 5), 16, &crc) ||
      crc != Crc32c(text.substr(0, end))) {
    return DataLossError("the list of files is damaged");
  }
  std::string_view rest = text.substr(kFormatLine.size(), end - kFormatLine.size());
  BackupList list;
  bool is_valid =
      TakeUntil(rest, ' ') == "created" && ReadNumber(TakeUntil(rest, '\n'), 10, &list.created_ms);
  while (is_valid && !rest.empty()) {
    BackupFile file;
    file.name = TakeUntil(rest, ' ');
    is_valid = IsStorable(file.name) && ReadNumber(TakeUntil(rest, ' '), 10, &file.size_bytes) &&
               ReadNumber(TakeUntil(rest, '\n'), 16, &file.hash);
    list.files.push_back(std::move(file));
  }
  if (!is_valid) return DataLossError("the list of files has a malformed line");
  return list;
}

}  // namespace nokv
