#include "ops/import/rdb/run_files.h"

#include "engine/base/crc32c.h"
#include "engine/db.h"

#include <algorithm>
#include <cstring>

namespace nokv::backup {
namespace {

constexpr size_t kRunWriteBytes = 256 << 10;

std::string RunFilePath(const RunPlace& place, const Run& run, uint64_t offset) {
  return vfs::JoinPath(place.directory,
                       fmt::format("run-{}-{}", run.number, offset / place.file_bytes));
}

}  // namespace

absl::Status RunWriter::Append(std::string_view bytes) {
  if (buffer_.size() + bytes.size() > kRunWriteBytes) {
    RETURN_IF_ERROR(Write(buffer_));
    buffer_.clear();
    if (bytes.size() > kRunWriteBytes) return Write(bytes);
  }
  buffer_.append(bytes);
  return absl::OkStatus();
}

absl::StatusOr<Run> RunWriter::Finish() {
  RETURN_IF_ERROR(Write(buffer_));
  file_.reset();
  return run_;
}

absl::Status RunWriter::Write(std::string_view bytes) {
  run_.checksum = ExtendCrc32c(run_.checksum, bytes);
  while (!bytes.empty()) {
    const uint64_t offset = run_.size_bytes % place_.file_bytes;
    if (offset == 0) {
      ASSIGN_OR_RETURN(file_, place_.files.Create(RunFilePath(place_, run_, run_.size_bytes)));
    }
    const std::string_view piece = bytes.substr(0, place_.file_bytes - offset);
    RETURN_IF_ERROR(file_->Append(piece));
    run_.size_bytes += piece.size();
    bytes.remove_prefix(piece.size());
  }
  return absl::OkStatus();
}

absl::Status RunReader::ReadKey() {
  if (buffered() < kRowHeaderBytesMax) {
    RETURN_IF_ERROR(Refill(kRowHeaderBytesMax));
    is_done_ = buffered() == 0;
    if (is_done_) return checksum_ == run_.checksum ? absl::OkStatus() : Damage();
  }
  RowHeader header;
  const char* const start = buffer_.data() + next_;
  const char* const key = DecodeRowHeader(start, start + buffered(), &header);
  if (key == nullptr || header.key_bytes > kKeyBytesMax || header.value_bytes > run_.size_bytes) {
    return Damage();
  }
  const auto header_bytes = static_cast<size_t>(key - start);
  const size_t head_bytes = header_bytes + header.key_bytes;
  row_bytes_ = head_bytes + header.value_bytes;
  if (row_bytes_ > buffered() + (run_.size_bytes - read_bytes_)) return Damage();
  if (buffered() < head_bytes) RETURN_IF_ERROR(Refill(head_bytes));
  key_ = {buffer_.data() + next_ + header_bytes, header.key_bytes};
  return absl::OkStatus();
}

absl::Status RunReader::MoveRow(std::string* rows) {
  while (true) {
    const size_t size = std::min<uint64_t>(row_bytes_, buffered());
    rows->append(buffer_.data() + next_, size);
    next_ += size;
    row_bytes_ -= size;
    if (row_bytes_ == 0) return absl::OkStatus();
    rows->reserve(rows->size() + row_bytes_);
    RETURN_IF_ERROR(Refill(1));
  }
}

absl::Status RunReader::Refill(size_t bytes) {
  std::memmove(buffer_.data(), buffer_.data() + next_, buffered());
  end_ = buffered();
  next_ = 0;
  if (buffer_.size() < bytes) buffer_.resize(bytes);
  while (end_ < bytes && read_bytes_ < run_.size_bytes) {
    const uint64_t offset = read_bytes_ % place_.file_bytes;
    const uint64_t rest = std::min(place_.file_bytes - offset, run_.size_bytes - read_bytes_);
    const size_t size = std::min<uint64_t>(rest, buffer_.size() - end_);
    const std::string path = RunFilePath(place_, run_, read_bytes_);
    ASSIGN_OR_RETURN(std::unique_ptr<vfs::ReadableFile> file, place_.files.OpenRead(path));
    RETURN_IF_ERROR(file->Read(offset, size, buffer_.data() + end_));
    file.reset();
    if (size == rest) RETURN_IF_ERROR(place_.files.Remove(path));
    checksum_ = ExtendCrc32c(checksum_, {buffer_.data() + end_, size});
    end_ += size;
    read_bytes_ += size;
  }
  return absl::OkStatus();
}

// This is not DataLoss, which would blame the import's input.
absl::Status RunReader::Damage() const {
  return InternalError("the scratch files {}/run-{}-* have changed since they were written",
                       place_.directory, run_.number);
}

}  // namespace nokv::backup
