// Lets reads poll for their bytes while many threads of the process wait for the disk
// (../base/poller.h).
//
// Thread-safety: safe.
#pragma once

#include "engine/base/fork.h"
#include "engine/base/poller.h"
#include "engine/base/status.h"
#include "engine/vfs/posix_io.h"

#include <atomic>
#include <cstdint>
#include <span>
#include <string_view>

namespace nokv::vfs {

// Counts its thread as one that waits for the disk.
class DiskWait {
 public:
  DiskWait() : waiters_(waiters().fetch_add(1, std::memory_order_relaxed) + 1) {}

  ~DiskWait() { waiters().fetch_sub(1, std::memory_order_relaxed); }

  DiskWait(const DiskWait&) = delete;
  DiskWait& operator=(const DiskWait&) = delete;

  // Calls `is_done` until it returns true, or until the thread should sleep instead.
  template <typename IsDone>
  void Poll(const IsDone& is_done) const {
    // A forked child would count the threads of its parent.
    if (ForkCount() == 0) poller().Await(waiters_, is_done);
  }

 private:
  static std::atomic<uint32_t>& waiters();
  static Poller& poller();

  const uint32_t waiters_;
};

// Reads through the page cache. Has the results of ReadAllAt().
absl::Status PolledRead(const FileDescriptor& file, uint64_t offset, std::span<char> buffer,
                        std::string_view path);

}  // namespace nokv::vfs
