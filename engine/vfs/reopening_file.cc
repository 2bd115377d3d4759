#include "engine/vfs/reopening_file.h"

#include "engine/base/fork.h"
#include "engine/base/mutex.h"
#include "engine/vfs/polled_read.h"

#include <algorithm>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>

namespace nokv::vfs {
namespace {

constexpr size_t kOpenMin = 8;

// Half of the present descriptor limit, but at least kOpenMin. The limit is read in every call,
// because the program may change it.
size_t OpenMax() {
  struct rlimit limit {};

  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return kOpenMin;
  return std::max<size_t>(kOpenMin, limit.rlim_cur / 2);
}

// Linux tells this from version 6.1 on.
uint32_t BlockBytesOf([[maybe_unused]] const FileDescriptor& file) {
#ifdef STATX_DIOALIGN
  struct statx info {};

  if (::statx(file.get(), "", AT_EMPTY_PATH, STATX_DIOALIGN, &info) == 0 &&
      (info.stx_mask & STATX_DIOALIGN) != 0 && info.stx_dio_offset_align != 0) {
    return std::min(std::max(info.stx_dio_offset_align, info.stx_dio_mem_align),
                    ReopeningFile::kBlockBytesMax);
  }
#endif
  return ReopeningFile::kBlockBytesMax;
}

}  // namespace

struct ReopeningFile::Pool {
  Pool() { KeepFreeInChildren(mutex); }

  Mutex mutex;
  std::vector<const ReopeningFile*> open ABSL_GUARDED_BY(mutex);
  // Index of the file at which the next search for an idle one starts.
  size_t next ABSL_GUARDED_BY(mutex) = 0;
};

ReopeningFile::Pool& ReopeningFile::ThePool() {
  // Never destroyed, because threads may still run after main() returns.
  static Pool* const pool = new Pool;
  return *pool;
}

ReopeningFile::Identity ReopeningFile::IdentityOf(const FileDescriptor& file) {
  struct stat info {};

  ::fstat(file.get(), &info);
  return {info.st_dev, info.st_ino};
}

ReopeningFile::ReopeningFile(std::string path, FileDescriptor file, Polling polling)
    : ReopeningFile(std::move(path), IdentityOf(file), O_RDONLY, kBlockBytesMax, polling) {
  Install(std::move(file));
}

std::unique_ptr<ReopeningFile> ReopeningFile::Closed(std::string path, const FileDescriptor& file,
                                                     int flags, Polling polling) {
  const uint32_t block_bytes = (flags & O_DIRECT) != 0 ? BlockBytesOf(file) : kBlockBytesMax;
  return std::unique_ptr<ReopeningFile>(
      new ReopeningFile(std::move(path), IdentityOf(file), flags, block_bytes, polling));
}

ReopeningFile::~ReopeningFile() {
  std::vector<FileDescriptor> own;
  Pool& pool = ThePool();
  MutexLock lock(pool.mutex);
  TakeIfIdle(pool, &own);
}

absl::StatusOr<ReopeningFile::Use> ReopeningFile::Open() const {
  const bool is_open = (state_.fetch_add(1, std::memory_order_acquire) & kIsOpen) != 0;
  Use use(this);
  if (is_open) return use;
  absl::StatusOr<FileDescriptor> file = OpenDescriptor(path_, flags_);
  // The file existed when this object was created, so its absence is damage.
  if (absl::IsNotFound(file.status()) || (file.ok() && IdentityOf(*file) != identity_)) {
    return DataLossError("{}: was removed or replaced while the database is open", path_);
  }
  RETURN_IF_ERROR(file.status());
  Install(*std::move(file));
  return use;
}

void ReopeningFile::Use::End::operator()(const ReopeningFile* file) const {
  if (!file->was_used_.load(std::memory_order_relaxed)) {
    file->was_used_.store(true, std::memory_order_relaxed);
  }
  file->state_.fetch_sub(1, std::memory_order_release);
}

absl::Status ReopeningFile::Read(uint64_t offset, size_t size, char* buffer) const {
  ASSIGN_OR_RETURN(const Use use, Open());
  if (polling_ == Polling::kOff) return ReadAllAt(use.descriptor(), offset, size, buffer, path_);
  return PolledRead(use.descriptor(), offset, {buffer, size}, path_);
}

void ReopeningFile::Install(FileDescriptor file) const {
  ::posix_fadvise(file.get(), 0, 0, POSIX_FADV_RANDOM);  // Only a hint.
  std::vector<FileDescriptor> idle;
  Pool& pool = ThePool();
  MutexLock lock(pool.mutex);
  if ((state_.load() & kIsOpen) != 0) {
    idle.push_back(std::move(file));  // Another reader has opened the file in the meantime.
    return;
  }
  if (pool.open.size() >= OpenMax()) TakeIdle(pool, 1, &idle);
  file_ = std::move(file);
  place_ = pool.open.size();
  pool.open.push_back(this);
  state_.fetch_or(kIsOpen, std::memory_order_release);
}

bool ReopeningFile::TakeIfIdle(Pool& pool, std::vector<FileDescriptor>* idle) const
    ABSL_NO_THREAD_SAFETY_ANALYSIS {
  uint32_t expected = kIsOpen;
  if (!state_.compare_exchange_strong(expected, 0)) return false;
  pool.open[place_] = pool.open.back();
  pool.open[place_]->place_ = place_;
  pool.open.pop_back();
  idle->push_back(std::move(file_));
  return true;
}

void ReopeningFile::TakeIdle(Pool& pool, size_t count,
                             std::vector<FileDescriptor>* idle) ABSL_NO_THREAD_SAFETY_ANALYSIS {
  // Makes up to two passes. The first only clears `was_used_` of recently used files.
  for (size_t looks = 2 * pool.open.size(); looks > 0 && idle->size() < count; --looks) {
    if (pool.open.empty()) return;
    if (pool.next >= pool.open.size()) pool.next = 0;
    const ReopeningFile& file = *pool.open[pool.next];
    if (file.was_used_.exchange(false) || !file.TakeIfIdle(pool, idle)) ++pool.next;
  }
}

bool ReopeningFile::CloseIdle(size_t count) {
  std::vector<FileDescriptor> idle;
  {
    Pool& pool = ThePool();
    MutexLock lock(pool.mutex);
    TakeIdle(pool, count, &idle);
  }
  return !idle.empty();
}

}  // namespace nokv::vfs
