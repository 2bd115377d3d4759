#include "engine/db/jobs/staging_files.h"

#include "engine/db/files/file_names.h"
#include "engine/vfs/direct_reads.h"

#include <algorithm>
#include <cstring>
#include <deque>
#include <utility>

namespace nokv {
namespace {

// While values are sorted, an eighth of them exists three times. More files need more descriptors.
constexpr size_t kFilesMax = 8;

constexpr size_t kBytesPerWrite = 512 << 10;

// The reads of a batch fit into one queue, even if each is extended to whole blocks.
constexpr size_t kReadsPerBatch = 28;
constexpr size_t kBatchesMax = 4;

// Reads that are in progress together.
class ReadBatch {
 public:
  explicit ReadBatch(std::span<vfs::DirectRead> reads) : results_(reads.size()) {
    for (size_t i = 0; i < reads.size(); ++i) reads[i].bytes = &results_[i];
    reads_.emplace(std::vector(reads.begin(), reads.end()));
  }

  // Waits for the reads. Stops at the first one that has failed, and then returns false.
  bool AppendTo(std::string& buffer) {
    reads_->Finish();
    for (const std::string& bytes : results_) {
      if (bytes.empty()) return false;
      buffer += bytes;
    }
    return true;
  }

 private:
  std::vector<std::string> results_;
  std::optional<vfs::DirectReads> reads_;
};

// Each record follows its handle. Only this process reads the files, so they have no format.
constexpr size_t kHandleBytes = sizeof(table::ValueHandle);

uint64_t IdOf(const table::ValueHandle& handle) {
  return uint64_t{handle.segment} << 32 | handle.ordinal;
}

}  // namespace

StagingFiles::StagingFiles(const JobContext& context, uint32_t buckets, uint64_t run_bytes)
    : context_(context), run_bytes_(run_bytes), pieces_(buckets) {
  while (files_.size() < std::min<size_t>(buckets, kFilesMax)) {
    const std::string name = StagedFileName(context.live_files.NextNumber());
    files_.push_back({.path = vfs::JoinPath(context.options.directory, name)});
  }
  buffer_.reserve(run_bytes + run_bytes / 16);  // A bucket also has the handles.
}

StagingFiles::~StagingFiles() { RemoveFilesBefore(files_.size()); }

uint64_t StagingFiles::MemoryBytesFor(uint32_t buckets, uint64_t run_bytes) {
  return run_bytes + run_bytes / 4 + uint64_t{buckets} * buckets * sizeof(Piece);
}

void StagingFiles::RemoveFilesBefore(size_t end) {
  for (; removed_ < end; ++removed_) {
    const File file = std::move(files_[removed_]);
    if (file.size_bytes > 0) context_.files.Remove(file.path).IgnoreError();
    context_.space.NoteStaged(-static_cast<int64_t>(file.size_bytes));
  }
}

absl::Status StagingFiles::Add(uint32_t bucket, const table::ValueHandle& handle,
                               std::string_view record) {
  const size_t size = kHandleBytes + record.size();
  if (buffer_.size() + size > run_bytes_) RETURN_IF_ERROR(WriteRun());
  run_.push_back({bucket, static_cast<uint32_t>(buffer_.size()), static_cast<uint32_t>(size)});
  buffer_.append(reinterpret_cast<const char*>(&handle), kHandleBytes).append(record);
  return absl::OkStatus();
}

absl::Status StagingFiles::WriteRun() {
  std::ranges::stable_sort(run_, {}, &Buffered::bucket);
  std::string bytes;
  bytes.reserve(kBytesPerWrite + kHandleBytes + vfs::kDirectReadBytesMax);
  for (size_t i = 0; i < run_.size(); ++i) {
    const auto [bucket, offset, size] = run_[i];
    File& file = files_[FileOf(bucket)];
    if (i == 0 || run_[i - 1].bucket != bucket) {
      pieces_[bucket].push_back({.offset = file.size_bytes + bytes.size(), .size = 0});
    }
    pieces_[bucket].back().size += size;
    bytes.append(buffer_, offset, size);
    const bool is_last = i + 1 == run_.size() || FileOf(run_[i + 1].bucket) != FileOf(bucket);
    if (!is_last && bytes.size() < kBytesPerWrite) continue;
    RETURN_IF_ERROR(Append(file, bytes));
    bytes.clear();
  }
  run_.clear();
  buffer_.clear();
  return absl::OkStatus();
}

absl::Status StagingFiles::Append(File& file, std::string_view bytes) {
  file.size_bytes += bytes.size();  // First, so that the file is removed after any failure.
  context_.space.NoteStaged(static_cast<int64_t>(bytes.size()));
  if (file.writer == nullptr) {
    ASSIGN_OR_RETURN(file.writer, context_.files.Create(file.path));
  }
  context_.counters.Add(Counter::kStagedBytes, bytes.size());
  return file.writer->Append(bytes);
}

absl::Status StagingFiles::FinishWriting() {
  RETURN_IF_ERROR(WriteRun());
  for (File& file : files_) {
    if (file.writer == nullptr) continue;
    file.writer.reset();
    ASSIGN_OR_RETURN(file.reader,
                     context_.files.OpenSegment(
                         file.path, {.read_only = true, .map = context_.options.prefer_mapping}));
  }
  return absl::OkStatus();
}

std::string_view StagingFiles::Find(uint32_t bucket, const table::ValueHandle& handle) {
  if (!Has(bucket)) return {};
  if (loaded_ != bucket) Load(bucket);
  return FindLoaded(handle);
}

std::string_view StagingFiles::FindLoaded(const table::ValueHandle& handle) const {
  const auto found = records_.find(IdOf(handle));
  if (found == records_.end() || found->second.size() != handle.record_bytes) return {};
  return found->second;
}

void StagingFiles::Load(uint32_t bucket) {
  RemoveFilesBefore(FileOf(bucket));
  loaded_ = bucket;
  records_.clear();
  buffer_.clear();
  LoadPieces(files_[FileOf(bucket)], pieces_[bucket]);
  for (std::string_view rest = buffer_; rest.size() > kHandleBytes;) {
    table::ValueHandle handle;
    std::memcpy(&handle, rest.data(), kHandleBytes);
    rest.remove_prefix(kHandleBytes);
    const std::string_view record = rest.substr(0, handle.record_bytes);
    records_[IdOf(handle)] = record;
    rest.remove_prefix(record.size());
  }
}

// Appends the pieces to `buffer_`, up to the first one that can't be read.
void StagingFiles::LoadPieces(const File& file, std::span<const Piece> pieces) {
  std::vector<vfs::DirectRead> reads;
  for (const Piece& piece : pieces) {
    for (uint32_t done = 0; done < piece.size; done += vfs::kDirectReadBytesMax) {
      reads.push_back({file.reader.get(), piece.offset + done,
                       std::min(piece.size - done, vfs::kDirectReadBytesMax)});
    }
  }
  std::span<vfs::DirectRead> rest = reads;
  for (std::deque<ReadBatch> batches;; batches.pop_front()) {
    while (!rest.empty() && batches.size() < kBatchesMax) {
      const size_t count = std::min(rest.size(), kReadsPerBatch);
      batches.emplace_back(rest.first(count));
      rest = rest.subspan(count);
    }
    if (batches.empty() || !batches.front().AppendTo(buffer_)) return;
  }
}

}  // namespace nokv
