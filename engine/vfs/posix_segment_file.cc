#include "engine/vfs/posix_segment_file.h"

#include "engine/base/check.h"
#include "engine/base/mutex.h"
#include "engine/base/prefetch.h"
#include "engine/vfs/posix_io.h"
#include "engine/vfs/posix_mapping.h"
#include "engine/vfs/reopening_file.h"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstring>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>
#include <utility>

namespace nokv::vfs {
namespace {

// How a segment's file was opened.
struct Origin {
  bool is_new;
  Polling polling;
};

class PosixSegmentFile final : public SegmentFile {
 public:
  PosixSegmentFile(std::string path, FileDescriptor file, uint64_t size,
                   const SegmentOptions& options, std::unique_ptr<Mapping> mapping, Origin origin)
      : path_(std::move(path)),
        file_(std::move(file)),
        capacity_bytes_(size),
        read_only_(options.read_only),
        mapping_(std::move(mapping)),
        writes_to_mapping_(mapping_ != nullptr && (options.pages == SegmentPages::kLarge ||
                                                   options.pages == SegmentPages::kSmall)),
        pages_(options.pages),
        polling_(origin.polling),
        is_blank_(origin.is_new),
        size_bytes_(size) {
    if (read_only_) FinishWriting();
  }

  uint64_t capacity_bytes() const override { return capacity_bytes_; }

  absl::Status Write(uint64_t offset, std::span<const std::string_view> pieces) override {
    NOKV_CHECK(!read_only_);
    uint64_t total = 0;
    for (const std::string_view piece : pieces) total += piece.size();
    const uint64_t size = size_bytes_.load(std::memory_order_relaxed);
    NOKV_CHECK(offset <= size && total <= size - offset);
    is_blank_ = false;
    if (!writes_to_mapping_) return WriteAllAt(file_, offset, pieces, path_);

    char* to = mapping_->data() + offset;
    for (const std::string_view piece : pieces) {
      if (piece.empty()) continue;  // Its address may be null.
      std::memcpy(to, piece.data(), piece.size());
      to += piece.size();
    }
    // Later appends would wait for this memory, under the write lock.
    if (offset + total + 2 * kPrefetchBytesMax <= size) {
      PrefetchBytes(to + kPrefetchBytesMax, total);
    }
    return MappingStatus();
  }

  absl::Status Sync() override {
    // The kernel reports a failed write only to one sync, so repeat the error in later calls.
    MutexLock lock(sync_mutex_);
    if (sync_failed_.load()) return DataLossError("{}: an earlier sync has failed", path_);
    if (file_.get() < 0) return MappingStatus();  // Closed by FinishWriting(), after the last sync.
    absl::Status status = SyncData(file_, path_);
    if (!status.ok()) sync_failed_.store(true);
    if (status.ok()) status = MappingStatus();
    return status;
  }

  void StartSync(uint64_t size) override {
    if (file_.get() < 0) return;
    ::sync_file_range(file_.get(), 0, static_cast<off_t>(size), SYNC_FILE_RANGE_WRITE);
  }

  void Prepare(uint64_t offset, uint64_t size) override {
    if (mapping_ == nullptr || read_only_) return;
    const uint64_t end = size_bytes_.load(std::memory_order_relaxed);
    if (pages_ == SegmentPages::kWritten && offset == 0 && size >= end) return WriteAhead(end);
    if (offset >= end) return;
    size = std::min(size, end - offset);
    mapping_->Populate(offset, size);
  }

  absl::StatusOr<std::string_view> Read(uint64_t offset, size_t size,
                                        std::string* scratch) const override {
    const uint64_t end = size_bytes_.load(std::memory_order_acquire);
    if (offset > end || size > end - offset) {
      return DataLossError("{}: can't access {} bytes at {}; the file has {}", path_, size, offset,
                           end);
    }
    if (mapping_ != nullptr) return std::string_view(mapping_->data() + offset, size);
    scratch->resize(size);
    RETURN_IF_ERROR(ReadAllAt(file_, offset, size, scratch->data(), path_));
    return std::string_view(*scratch);
  }

  absl::StatusOr<std::string_view> ReadCopy(uint64_t offset, size_t size,
                                            std::string* scratch) const override {
    const ReopeningFile* const file = copy_from_.load(std::memory_order_acquire);
    const uint64_t end = size_bytes_.load(std::memory_order_acquire);
    if (file == nullptr || offset > end || size > end - offset) return Read(offset, size, scratch);
    scratch->resize(size);
    if (file->Read(offset, size, scratch->data()).ok()) return std::string_view(*scratch);
    // The file may already be removed, but the mapping is still valid.
    return Read(offset, size, scratch);
  }

  bool StartRead(uint64_t offset, uint64_t size) const override {
    const uint64_t end = size_bytes_.load(std::memory_order_acquire);
    if (size == 0 || offset >= end) return false;
    size = std::min(size, end - offset);
    if (mapping_ != nullptr) return mapping_->StartRead(offset, size);
    if (IsInCache(offset) && IsInCache(offset + size - 1)) return false;
    ::posix_fadvise(file_.get(), static_cast<off_t>(offset), static_cast<off_t>(size),
                    POSIX_FADV_WILLNEED);
    return true;
  }

  // Without a mapping, the question would start the read.
  bool IsInMemory(uint64_t offset, uint64_t size) const override {
    const uint64_t end = size_bytes_.load(std::memory_order_acquire);
    if (offset >= end) return true;
    if (mapping_ == nullptr) return !StartRead(offset, size);
    return mapping_->IsInMemory(offset, offset + std::min(size, end - offset));
  }

  const ReopeningFile* direct_file() const override {
    return copy_from_.load(std::memory_order_acquire) == nullptr ? nullptr : direct_.get();
  }

  void ReadAhead() const override {
    if (mapping_ != nullptr) return mapping_->ReadAhead();
    for (uint64_t offset = 0; offset < size_bytes_.load(); offset += kReadAheadBytes) {
      ::posix_fadvise(file_.get(), static_cast<off_t>(offset), kReadAheadBytes,
                      POSIX_FADV_WILLNEED);
    }
  }

  // Closes the descriptor of a mapped segment after the last write and sync. The mapping doesn't
  // need it, and a large database has thousands of segments. ReadCopy() opens the file again.
  void FinishWriting() override {
    if (mapping_ == nullptr || file_.get() < 0) return;  // Not mapped, or closed already.
    mapping_->ReadSmallPages(file_);
    const std::string path = CurrentPath();
    reopening_ = ReopeningFile::Closed(path, file_, O_RDONLY, polling_);
    direct_ = ReopeningFile::Closed(path, file_, O_RDONLY | O_DIRECT, polling_);
    copy_from_.store(reopening_.get(), std::memory_order_release);
    file_ = FileDescriptor();
  }

  const char* data() const override { return mapping_ == nullptr ? nullptr : mapping_->data(); }

  absl::Status MappingStatus() const override {
    if (mapping_ == nullptr || !mapping_->damaged()) return absl::OkStatus();
    return DataLossError("{}: I/O error in its mapping of {} bytes", path_, mapping_->size());
  }

  absl::Status Truncate(uint64_t size) override {
    NOKV_CHECK(!read_only_);
    if (size >= size_bytes_.load()) return absl::OkStatus();
    // Reduce the size first: Read() must refuse offsets from `size` on before their bytes are gone.
    size_bytes_.store(size, std::memory_order_release);
    while (::ftruncate(file_.get(), static_cast<off_t>(size)) != 0) {
      if (errno != EINTR) return ErrnoStatus(errno, fmt::format("truncate to {}", size), path_);
    }
    return absl::OkStatus();
  }

 private:
  static constexpr uint64_t kPieceBytes = 256 << 10;
  static constexpr uint64_t kWriteAheadBytes = 4 << 20;
  // The kernel may keep each write in one large page. Appends to larger ones are slower.
  static constexpr size_t kZerosBytes = 16 << 10;

  // During a piece, no other thread of the process can map or unmap memory.
  void PopulateInPieces(uint64_t begin, uint64_t end) {
    for (; begin < end; begin += kPieceBytes) {
      const uint64_t size = std::min(kPieceBytes, end - begin);
      mapping_->StartRead(begin, size);  // An old file would be read page by page.
      mapping_->Populate(begin, size);
    }
  }

  // Writes the pages to the disk. Each piece delays one sync of the active segment, so small pieces
  // would delay many syncs, and a whole segment would delay one for long.
  void WriteAhead(uint64_t size) {
    for (uint64_t offset = 0; offset < size; offset += kWriteAheadBytes) {
      MakeDirty(offset, std::min(offset + kWriteAheadBytes, size));
      const int result =
          ::sync_file_range(file_.get(), static_cast<off_t>(offset), kWriteAheadBytes,
                            SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
      // The kernel won't report this error to the next sync.
      if (result != 0 && (errno == EIO || errno == ENOSPC)) sync_failed_.store(true);
    }
  }

  // Leaves the contents as they are. A write needs no page faults, and on newer kernels it gets
  // contiguous pages, which the disk writes faster.
  void MakeDirty(uint64_t begin, uint64_t end) {
    static constexpr char kZeros[kZerosBytes] = {};
    for (; is_blank_ && begin < end; begin += sizeof(kZeros)) {
      const std::string_view zeros(kZeros, std::min<uint64_t>(sizeof(kZeros), end - begin));
      if (!WriteAllAt(file_, begin, std::span(&zeros, 1), path_).ok()) break;
    }
    PopulateInPieces(begin, end);  // All of an old file, or the rest after a failed write.
  }

  // Returns the present path of the file, which may have been renamed since it was opened.
  std::string CurrentPath() const {
    char path[PATH_MAX];
    const ssize_t size =
        ::readlink(fmt::format("/proc/self/fd/{}", file_.get()).c_str(), path, sizeof(path));
    return size > 0 ? std::string(path, static_cast<size_t>(size)) : path_;
  }

  // True if the byte at `offset` can be read without waiting for the disk, or if the file system
  // can't tell.
  bool IsInCache(uint64_t offset) const {
    char byte = 0;
    const iovec piece{&byte, 1};
    return ::preadv2(file_.get(), &piece, 1, static_cast<off_t>(offset), RWF_NOWAIT) >= 0 ||
           errno != EAGAIN;
  }

  const std::string path_;
  FileDescriptor file_;  // Closed by FinishWriting() if the file is mapped.
  const uint64_t capacity_bytes_;
  const bool read_only_;
  const std::unique_ptr<Mapping> mapping_;  // Null if the file is not mapped.
  std::unique_ptr<ReopeningFile> reopening_;
  std::unique_ptr<ReopeningFile> direct_;                 // Set before `copy_from_`.
  std::atomic<const ReopeningFile*> copy_from_{nullptr};  // Points to `reopening_`, for readers.
  // If false, writes use pwritev. The mapping shows these bytes too.
  const bool writes_to_mapping_;
  const SegmentPages pages_;
  const Polling polling_;
  bool is_blank_;                     // The file is new, and nothing was written to it.
  std::atomic<uint64_t> size_bytes_;  // Size of the file, at most capacity_bytes_.
  Mutex sync_mutex_;  // A second sync must not end before the first one has noted its failure.
  std::atomic<bool> sync_failed_{false};
};

// The file system's guarantee that writes to a preallocated file find disk space.
enum class Space {
  kReserved,   // A full disk can't make a write fail.
  kForCalls,   // On a full disk, write calls succeed, but the write-back of a mapped page may fail.
  kNoPromise,  // The file is sparse: any write may fail.
};

// True if the file system overwrites blocks in place. Copy-on-write file systems allocate new
// blocks whenever they write back a page. There, fallocate() can reserve space only for write
// calls.
bool KeepsBlocks(const FileDescriptor& file) {
  struct statfs info {};

  if (::fstatfs(file.get(), &info) != 0) return false;
  switch (static_cast<uint64_t>(info.f_type)) {
    case EXT4_SUPER_MAGIC:
    case XFS_SUPER_MAGIC:
    case TMPFS_MAGIC:
    // Used by containers, usually on top of one of the file systems above.
    case OVERLAYFS_SUPER_MAGIC:
      return true;
    default:
      return false;
  }
}

absl::StatusOr<Space> Allocate(const FileDescriptor& file, uint64_t size, const std::string& path) {
  for (;;) {
    if (::fallocate(file.get(), 0, 0, static_cast<off_t>(size)) == 0) {
      return KeepsBlocks(file) ? Space::kReserved : Space::kForCalls;
    }
    if (errno == EINTR) continue;
    if (errno != EOPNOTSUPP) {
      return ErrnoStatus(errno, fmt::format("allocate {} bytes for", size), path);
    }
    if (::ftruncate(file.get(), static_cast<off_t>(size)) == 0) return Space::kNoPromise;
    if (errno != EINTR) return ErrnoStatus(errno, fmt::format("extend to {}", size), path);
  }
}

void Adapt(Space space, SegmentOptions* options) {
  options->map = options->map && space != Space::kNoPromise;
  if (space == Space::kForCalls) options->pages = SegmentPages::kClean;
}

// Asks btrfs to overwrite blocks of the empty file in place. Then a block that was written once can
// be written again on a full disk. Other file systems ignore or refuse the request.
void WriteInPlace(const FileDescriptor& file) {
  int flags = 0;
  if (::ioctl(file.get(), FS_IOC_GETFLAGS, &flags) != 0) return;
  flags |= FS_NOCOW_FL;
  [[maybe_unused]] const int ignored = ::ioctl(file.get(), FS_IOC_SETFLAGS, &flags);
}

absl::StatusOr<std::unique_ptr<SegmentFile>> Finish(const std::string& path, FileDescriptor file,
                                                    uint64_t size, SegmentOptions options,
                                                    Origin origin) {
  std::unique_ptr<Mapping> mapping;
  if (options.map && size > 0) {
    ASSIGN_OR_RETURN(
        mapping,
        Mapping::Map(file, size, {.writable = !options.read_only, .pages = options.pages}, path));
  }
  return std::make_unique<PosixSegmentFile>(path, std::move(file), size, options,
                                            std::move(mapping), origin);
}

}  // namespace

absl::StatusOr<std::unique_ptr<SegmentFile>> CreatePosixSegment(const std::string& path,
                                                                const SegmentOptions& options,
                                                                Polling polling) {
  NOKV_CHECK(!options.read_only && options.capacity_bytes > 0);
  ASSIGN_OR_RETURN(FileDescriptor file, OpenDescriptor(path, O_RDWR | O_CREAT | O_EXCL));
  WriteInPlace(file);
  SegmentOptions chosen = options;
  const absl::StatusOr<Space> space = Allocate(file, options.capacity_bytes, path);
  absl::Status status = space.status();
  if (status.ok()) {
    Adapt(*space, &chosen);
    auto segment = Finish(path, std::move(file), options.capacity_bytes, chosen,
                          {.is_new = true, .polling = polling});
    if (segment.ok()) return segment;
    status = segment.status();
  }
  ::unlink(path.c_str());  // Remove the partly allocated file.
  return status;
}

absl::StatusOr<std::unique_ptr<SegmentFile>> OpenPosixSegment(const std::string& path,
                                                              const SegmentOptions& options,
                                                              Polling polling) {
  SegmentOptions chosen = options;
  ASSIGN_OR_RETURN(FileDescriptor file,
                   OpenDescriptor(path, options.read_only ? O_RDONLY : O_RDWR));
  ASSIGN_OR_RETURN(uint64_t size, DescriptorSize(file, path));
  if (!options.read_only) {
    const uint64_t old_size = size;
    size = std::max(size, options.capacity_bytes);
    const absl::StatusOr<Space> space =
        size > 0 ? Allocate(file, size, path) : absl::StatusOr<Space>(Space::kNoPromise);
    if (!space.ok()) {
      // Free the blocks that were allocated before the disk was full. The caller gets the error
      // from above in any case.
      [[maybe_unused]] const int ignored = ::ftruncate(file.get(), static_cast<off_t>(old_size));
      return space.status();
    }
    Adapt(*space, &chosen);
  }
  return Finish(path, std::move(file), size, chosen, {.is_new = false, .polling = polling});
}

}  // namespace nokv::vfs
