#include "engine/vfs/mem_disk.h"

#include "engine/base/check.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace nokv::vfs {
namespace {

constexpr uint64_t kBlockBytes = MemImage::kPageBytes;

uint64_t BlocksOf(uint64_t size) { return (size + kBlockBytes - 1) / kBlockBytes * kBlockBytes; }

class MemWritableFile final : public WritableFile {
 public:
  MemWritableFile(const std::shared_ptr<MemDisk>& disk, std::shared_ptr<MemFile> file,
                  const std::string& path) ABSL_EXCLUSIVE_LOCKS_REQUIRED(disk->mutex)
      : handle_(disk, std::move(file), path) {}

  absl::Status Append(std::string_view bytes) override {
    MutexLock lock(handle_.disk().mutex);
    RETURN_IF_ERROR(handle_.CheckAliveLocked());
    MemFile& file = handle_.file();
    const uint64_t size = file.image.size();
    absl::Status status = handle_.disk().ChargeLocked(file, size + bytes.size(), handle_.path());
    // If the disk is full, the bytes that fit into the file's last block are still written.
    if (!status.ok()) bytes = bytes.substr(0, file.charged_bytes - size);
    file.image.Write(size, bytes);
    return status;
  }

  absl::Status Sync() override {
    MutexLock lock(handle_.disk().mutex);
    RETURN_IF_ERROR(handle_.CheckAliveLocked());
    handle_.file().image.MarkDurable();
    return absl::OkStatus();
  }

 private:
  const MemHandle handle_;
};

class MemReadableFile final : public ReadableFile {
 public:
  MemReadableFile(const std::shared_ptr<MemDisk>& disk, std::shared_ptr<MemFile> file,
                  const std::string& path) ABSL_EXCLUSIVE_LOCKS_REQUIRED(disk->mutex)
      : handle_(disk, std::move(file), path), size_bytes_(handle_.file().image.size()) {}

  absl::Status Read(uint64_t offset, size_t size, char* buffer) const override {
    MutexLock lock(handle_.disk().mutex);
    RETURN_IF_ERROR(handle_.CheckAliveLocked());
    const MemImage& image = handle_.file().image;
    if (offset > image.size() || size > image.size() - offset) {
      return DataLossError("{}: ends at {}; can't read {} bytes at {}", handle_.path(),
                           image.size(), size, offset);
    }
    if (size > 0) std::memcpy(buffer, image.View(offset, size).data(), size);
    return absl::OkStatus();
  }

  uint64_t size_bytes() const override { return size_bytes_; }

  // No page is ever lost on its way to this disk.
  bool is_uncached() const override { return true; }

 private:
  const MemHandle handle_;
  const uint64_t size_bytes_;
};

class MemSegmentFile final : public SegmentFile {
 public:
  MemSegmentFile(const std::shared_ptr<MemDisk>& disk, std::shared_ptr<MemFile> file,
                 const std::string& path, const SegmentOptions& options)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(disk->mutex)
      : handle_(disk, std::move(file), path),
        capacity_bytes_(handle_.file().image.size()),
        read_only_(options.read_only),
        mapping_(options.map ? handle_.file().image.memory() : nullptr) {}

  uint64_t capacity_bytes() const override { return capacity_bytes_; }

  absl::Status Write(uint64_t offset, std::span<const std::string_view> pieces) override {
    NOKV_CHECK(!read_only_);
    MutexLock lock(handle_.disk().mutex);
    RETURN_IF_ERROR(handle_.CheckAliveLocked());
    MemImage& image = handle_.file().image;
    for (const std::string_view piece : pieces) {
      NOKV_CHECK(offset <= image.size() && piece.size() <= image.size() - offset);
      image.Write(offset, piece);
      handle_.file().page_cache.Load(offset, piece.size());
      offset += piece.size();
    }
    return MappingStatusLocked();
  }

  absl::Status Sync() override {
    MutexLock lock(handle_.disk().mutex);
    RETURN_IF_ERROR(handle_.CheckAliveLocked());
    handle_.file().image.MarkDurable();
    return MappingStatusLocked();
  }

  void Prepare(uint64_t offset, uint64_t size) override {
    (void)offset;  // Pages in memory need no preparation.
    (void)size;
  }

  absl::StatusOr<std::string_view> Read(uint64_t offset, size_t size,
                                        std::string* scratch) const override {
    MutexLock lock(handle_.disk().mutex);
    RETURN_IF_ERROR(handle_.CheckAliveLocked());
    const MemImage& image = handle_.file().image;
    if (offset > image.size() || size > image.size() - offset) {
      return DataLossError("{}: can't access {} bytes at {}; the file has {}", handle_.path(), size,
                           offset, image.size());
    }
    handle_.disk().reads.faults += handle_.file().page_cache.Load(offset, size);
    if (mapping_ != nullptr && offset + size <= mapping_->size()) {
      return std::string_view(mapping_->bytes() + offset, size);
    }
    scratch->assign(image.View(offset, size));
    return std::string_view(*scratch);
  }

  absl::StatusOr<std::string_view> ReadCopy(uint64_t offset, size_t size,
                                            std::string* scratch) const override {
    {
      MutexLock lock(handle_.disk().mutex);
      MemDiskReads& reads = handle_.disk().reads;
      ++reads.copies;
      const bool fits = offset + size <= handle_.file().image.size();
      if (fits && handle_.file().page_cache.Load(offset, size) > 0) ++reads.waits;
    }
    std::string unused;
    ASSIGN_OR_RETURN(const std::string_view bytes, Read(offset, size, &unused));
    MutexLock lock(
        handle_.disk().mutex);  // The last bytes may belong to a record that is being written.
    scratch->assign(bytes);
    return std::string_view(*scratch);
  }

  bool StartRead(uint64_t offset, uint64_t size) const override {
    MutexLock lock(handle_.disk().mutex);
    const uint64_t end = handle_.file().image.size();
    if (offset >= end) return false;
    size = std::min(size, end - offset);
    ++handle_.disk().reads.questions;
    if (handle_.file().page_cache.Load(offset, size) == 0) return false;
    ++handle_.disk().reads.started;
    return true;
  }

  bool IsInMemory(uint64_t offset, uint64_t size) const override {
    MutexLock lock(handle_.disk().mutex);
    const uint64_t end = handle_.file().image.size();
    ++handle_.disk().reads.looks;
    return offset >= end || handle_.file().page_cache.Has(offset, std::min(size, end - offset));
  }

  // DirectReads asks once for each read.
  const ReopeningFile* direct_file() const override {
    MutexLock lock(handle_.disk().mutex);
    ++handle_.disk().reads.direct;
    return nullptr;
  }

  void ReadAhead() const override {}

  const char* data() const override { return mapping_ == nullptr ? nullptr : mapping_->bytes(); }

  absl::Status MappingStatus() const override {
    MutexLock lock(handle_.disk().mutex);
    return MappingStatusLocked();
  }

  absl::Status Truncate(uint64_t size) override {
    NOKV_CHECK(!read_only_);
    MutexLock lock(handle_.disk().mutex);
    RETURN_IF_ERROR(handle_.CheckAliveLocked());
    MemFile& file = handle_.file();
    if (size >= file.image.size()) return absl::OkStatus();
    file.image.Resize(size);
    return handle_.disk().ChargeLocked(file, size, handle_.path());
  }

 private:
  absl::Status MappingStatusLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(handle_.disk().mutex) {
    if (mapping_ == nullptr || !handle_.file().mapping_damaged) return absl::OkStatus();
    return DataLossError("{}: I/O error in its mapping of {} bytes", handle_.path(),
                         capacity_bytes_);
  }

  const MemHandle handle_;
  const uint64_t capacity_bytes_;
  const bool read_only_;
  const std::shared_ptr<MemMemory> mapping_;  // Null if the file is not mapped, or empty.
};

class MemLock final : public DirectoryLock {
 public:
  MemLock(const std::shared_ptr<MemDisk>& disk, std::shared_ptr<MemFile> file,
          const std::string& path) ABSL_EXCLUSIVE_LOCKS_REQUIRED(disk->mutex)
      : handle_(disk, std::move(file), path) {
    disk->locked.insert(&handle_.file());
  }

  ~MemLock() override {
    MutexLock lock(handle_.disk().mutex);
    if (handle_.CheckAliveLocked().ok()) handle_.disk().locked.erase(&handle_.file());
  }

 private:
  const MemHandle handle_;
};

}  // namespace

absl::Status MemDisk::ChargeLocked(MemFile& file, uint64_t size, const std::string& path) {
  const uint64_t wanted = BlocksOf(size);
  if (wanted > file.charged_bytes) {
    const uint64_t more = wanted - file.charged_bytes;
    if (used_bytes > capacity_bytes || more > capacity_bytes - used_bytes) {
      return ResourceExhaustedError("{}: no space for {} more bytes; {} of {} are in use", path,
                                    more, used_bytes, capacity_bytes);
    }
  }
  used_bytes = used_bytes - file.charged_bytes + wanted;
  file.charged_bytes = wanted;
  return absl::OkStatus();
}

void MemDisk::ReleaseLocked(MemFile& file) {
  if (file.link_count > 0 || file.open_count > 0) return;
  used_bytes -= file.charged_bytes;
  file.charged_bytes = 0;
}

void MemDisk::BuryLocked() {
  ++generation;
  locked.clear();
  used_bytes = 0;
  std::set<const MemFile*> seen;
  tree.ForEachFile([&](const std::string& path, const std::shared_ptr<MemFile>& file)
                       ABSL_NO_THREAD_SAFETY_ANALYSIS {
                         (void)path;
                         // Already counted under another name.
                         if (!seen.insert(file.get()).second) return;
                         file->open_count = 0;
                         file->charged_bytes = BlocksOf(file->image.size());
                         used_bytes += file->charged_bytes;
                       });
}

MemHandle::MemHandle(std::shared_ptr<MemDisk> disk, std::shared_ptr<MemFile> file, std::string path)
    : disk_(std::move(disk)),
      file_(std::move(file)),
      path_(std::move(path)),
      generation_(disk_->generation) {
  ++file_->open_count;
}

MemHandle::~MemHandle() {
  MutexLock lock(disk().mutex);
  if (generation_ != disk().generation) return;
  --file_->open_count;
  disk().ReleaseLocked(*file_);
}

absl::Status MemHandle::CheckAliveLocked() const {
  if (generation_ == disk().generation) return absl::OkStatus();
  return InternalError("{}: opened by a process that has died", path_);
}

std::unique_ptr<WritableFile> OpenMemWritableLocked(const std::shared_ptr<MemDisk>& disk,
                                                    std::shared_ptr<MemFile> file,
                                                    const std::string& path) {
  return std::make_unique<MemWritableFile>(disk, std::move(file), path);
}

std::unique_ptr<ReadableFile> OpenMemReadableLocked(const std::shared_ptr<MemDisk>& disk,
                                                    std::shared_ptr<MemFile> file,
                                                    const std::string& path) {
  return std::make_unique<MemReadableFile>(disk, std::move(file), path);
}

std::unique_ptr<SegmentFile> OpenMemSegmentLocked(const std::shared_ptr<MemDisk>& disk,
                                                  std::shared_ptr<MemFile> file,
                                                  const std::string& path,
                                                  const SegmentOptions& options) {
  return std::make_unique<MemSegmentFile>(disk, std::move(file), path, options);
}

std::unique_ptr<DirectoryLock> TakeMemLockLocked(const std::shared_ptr<MemDisk>& disk,
                                                 std::shared_ptr<MemFile> file,
                                                 const std::string& path) {
  return std::make_unique<MemLock>(disk, std::move(file), path);
}

}  // namespace nokv::vfs
