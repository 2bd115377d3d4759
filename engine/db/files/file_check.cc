#include "engine/db/files/file_check.h"

#include "engine/log/segment.h"
#include "engine/table/table_file.h"

#include <algorithm>

namespace nokv {

// Serves small, ascending reads from large ones.
class FileCheck::Window {
 public:
  Window(const vfs::ReadableFile& file, std::string_view path, uint64_t step_bytes)
      : file_(file), path_(path), ahead_bytes_(std::min<uint64_t>(step_bytes, 1 << 20)) {}

  absl::StatusOr<std::string_view> Read(uint64_t offset, uint64_t size) {
    if (offset + size > file_.size_bytes()) {
      return DataLossError("{} at {}: {} bytes are expected here, but the file ends at {}", path_,
                           offset, size, file_.size_bytes());
    }
    if (offset < begin_ || offset + size > begin_ + bytes_.size()) {
      // The rest of a record that began in the window needs no further bytes.
      const bool is_rest = offset < begin_ + bytes_.size();
      begin_ = offset;
      bytes_.resize(is_rest ? size : std::clamp(ahead_bytes_, size, file_.size_bytes() - offset));
      if (!file_.Read(begin_, bytes_.size(), bytes_.data()).ok()) {
        bytes_.resize(size);  // Sealing may have truncated the unused end of a segment.
        RETURN_IF_ERROR(file_.Read(begin_, size, bytes_.data()));
      }
    }
    return std::string_view(bytes_).substr(offset - begin_, size);
  }

 private:
  const vfs::ReadableFile& file_;
  const std::string_view path_;
  const uint64_t ahead_bytes_;
  uint64_t begin_ = 0;
  std::string bytes_;
};

absl::Status FileCheck::Begin(const vfs::ReadableFile& file) {
  if (name_.kind == FileKind::kTable) {
    ASSIGN_OR_RETURN(const table::Sections sections, table::ReadSections(file, path_));
    for (size_t i = 0; i < sections.index.blocks(); ++i) blocks_.push_back(sections.index.block(i));
    blocks_.insert(blocks_.end(), sections.directory.blocks.begin(),
                   sections.directory.blocks.end());
    return absl::OkStatus();
  }
  std::string header(log::kFileHeaderBytes, '\0');
  RETURN_IF_ERROR(file.Read(0, header.size(), header.data()));
  RETURN_IF_ERROR(log::DecodeFileHeader(header, path_).status());
  offset_ = std::max<uint64_t>(offset_, header.size());
  if (name_.kind == FileKind::kValueFile) {
    ASSIGN_OR_RETURN(values_, log::ValueFile::ListRecords(file, path_));
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> FileCheck::Step(const vfs::ReadableFile& file, uint64_t bytes) {
  if (!has_begun_) RETURN_IF_ERROR(Begin(file));
  has_begun_ = true;
  Window window(file, path_, bytes);
  for (const uint64_t first = offset_;;) {
    ASSIGN_OR_RETURN(const bool is_done, name_.kind == FileKind::kTable ? PassBlock(window)
                                         : name_.kind == FileKind::kValueFile
                                             ? PassValue(window)
                                             : PassLogRecord(window));
    if (is_done || offset_ - first >= bytes) return is_done;
  }
}

absl::StatusOr<bool> FileCheck::PassBlock(Window& window) {
  const auto block = std::partition_point(blocks_.begin(), blocks_.end(),
                                          [&](const auto& some) { return some.offset < offset_; });
  if (block == blocks_.end()) return true;
  ASSIGN_OR_RETURN(const std::string_view bytes, window.Read(block->offset, block->size_bytes));
  std::string scratch;
  RETURN_IF_ERROR(table::OpenDataBlock(bytes, block->offset, path_, &scratch).status());
  offset_ = block->end();
  return false;
}

absl::StatusOr<bool> FileCheck::PassValue(Window& window) {
  const auto value = std::partition_point(values_.begin(), values_.end(),
                                          [&](const auto& some) { return some.offset < offset_; });
  if (value == values_.end()) return true;
  offset_ = value->offset;
  RETURN_IF_ERROR(PassRecord(window, value->position).status());
  return false;
}

absl::StatusOr<bool> FileCheck::PassLogRecord(Window& window) {
  if (offset_ >= records_end_) return true;
  const log::Position start = log::MakePosition(static_cast<uint32_t>(name_.number), 0);
  ASSIGN_OR_RETURN(const log::RecordKind kind, PassRecord(window, start + offset_));
  if (kind != log::RecordKind::kFooter) return false;
  ASSIGN_OR_RETURN(const std::string_view trailer, window.Read(offset_, log::kTrailerBytes));
  if (log::IsTrailer(trailer, start + offset_)) return true;
  return DataLossError("{} at {}: damaged trailer", path_, offset_);
}

absl::StatusOr<log::RecordKind> FileCheck::PassRecord(Window& window, log::Position position) {
  ASSIGN_OR_RETURN(std::string_view bytes, window.Read(offset_, log::kRecordHeaderBytes));
  ASSIGN_OR_RETURN(bytes, window.Read(offset_, log::RecordLength(bytes)));
  log::Record record;
  RETURN_IF_ERROR(log::CheckRecord(bytes, position, path_, offset_, &record));
  offset_ += log::AlignRecord(record.length);
  return record.kind;
}

absl::Status CheckWholeFile(const vfs::FileSystem& files, const std::string& path,
                            const std::string& directory, const std::string& name) {
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::ReadableFile> file, files.OpenUncached(path));
  FileCheck check(vfs::JoinPath(directory, name), *ParseFileName(name), 0);
  return check.Step(*file, UINT64_MAX).status();
}

}  // namespace nokv
