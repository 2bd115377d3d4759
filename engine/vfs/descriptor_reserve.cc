#include "engine/vfs/descriptor_reserve.h"

#include "engine/base/fork.h"
#include "engine/base/mutex.h"

#include <atomic>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <vector>

namespace nokv::vfs {
namespace {

// Enough descriptors for the files that a flush, a compaction and a garbage collection create, for
// the directories that they sync, and for the log segments that are not yet in tables.
constexpr size_t kReservedDescriptors = 24;
constexpr int kFirstPlace = 3;  // The first number after standard input, output and error.

// The reserved descriptors are copies of one end of an unused pipe. The pipe's inode is stored, to
// recognize them: a program may close descriptors that are not its own, and then get the same
// numbers for its files.
struct Reserve {
  Reserve() {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0) return;
    for (size_t i = 0; i <= kReservedDescriptors; ++i) {
      const int place = ::fcntl(ends[0], F_DUPFD_CLOEXEC, kFirstPlace);
      if (place >= 0) places.push_back(place);
    }

    struct stat info {};

    ::fstat(ends[0], &info);
    inode = info.st_ino;
    device = info.st_dev;
    ::close(ends[0]);
    ::close(ends[1]);
    KeepFreeInChildren(mutex);
  }

  bool IsOurs(int place) const {
    struct stat info {};

    return ::fstat(place, &info) == 0 && info.st_ino == inode && info.st_dev == device;
  }

  ino_t inode = 0;
  dev_t device = 0;
  std::atomic<bool> is_full{true};  // True if no descriptor is missing.
  Mutex mutex;
  // The first one is never taken: it is copied to refill the reserve.
  std::vector<int> places ABSL_GUARDED_BY(mutex);
};

Reserve& TheReserve() {
  static Reserve* const reserve = new Reserve;  // Never destroyed: threads may outlive main.
  return *reserve;
}

}  // namespace

void EnsureReserve() { TheReserve(); }

bool TakeFromReserve() {
  Reserve& reserve = TheReserve();
  MutexLock lock(reserve.mutex);
  while (reserve.places.size() > 1) {
    const int place = reserve.places.back();
    reserve.places.pop_back();
    reserve.is_full.store(false);
    if (!reserve.IsOurs(place)) continue;
    ::close(place);
    return true;
  }
  return false;
}

void CloseOrReserve(int number) {
  Reserve& reserve = TheReserve();
  if (reserve.is_full.load(std::memory_order_relaxed)) {
    ::close(number);
    return;
  }
  MutexLock lock(reserve.mutex);
  const bool has_holder = !reserve.places.empty() && reserve.IsOurs(reserve.places.front());
  // dup3() replaces the descriptor in one step. Between a close() and a dup(), another thread could
  // get the number.
  if (!has_holder || reserve.places.size() > kReservedDescriptors ||
      ::dup3(reserve.places.front(), number, O_CLOEXEC) < 0) {
    ::close(number);
    return;
  }
  reserve.places.push_back(number);
  reserve.is_full.store(reserve.places.size() > kReservedDescriptors);
}

}  // namespace nokv::vfs
