// Decides how many dead bytes may stay on disk while values are copied into key order.
//
// The old copies are scattered over all files of the log. If these files were collected at once,
// most of their live values would be copied twice: by the collection, and soon afterwards by the
// sorting. So while a large part of the data waits to be sorted, its old copies may stay until
// sorting has emptied the files. This ends at the latest when as many bytes were sorted as the
// database has, and begins again only after the old copies were collected. So scans of data that
// changes all the time don't keep the space for ever.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace nokv {

class SortingSpace {
 public:
  struct Sizes {
    uint64_t live_bytes = 0;
    uint64_t waiting_bytes = 0;   // Live values that wait to be sorted.
    uint64_t dead_bytes = 0;      // Known dead values on disk.
    uint64_t dead_bytes_max = 0;  // How many of them are always allowed.
  };

  // Call this after each change of the version.
  void Update(const Sizes& sizes) {
    MutexLock lock(mutex_);
    if (sizes.waiting_bytes == 0 || sorted_bytes_ >= sizes.live_bytes) {
      is_needed_ = false;
    } else if (sizes.waiting_bytes >= sizes.live_bytes / kLargePart &&
               sizes.dead_bytes <= sizes.dead_bytes_max) {
      is_needed_ = true;
    }
    if (!is_needed_) sorted_bytes_ = 0;
    const uint64_t wanted = std::min(sorted_bytes_ + sizes.waiting_bytes, sizes.live_bytes);
    allowed_bytes_ = is_needed_ ? wanted : 0;
  }

  // Call this before the Update() for the version with the sorted values.
  void NoteSorted(uint64_t bytes) {
    MutexLock lock(mutex_);
    if (is_needed_) sorted_bytes_ += bytes;
  }

  // How many dead bytes may stay on disk besides those that are always allowed.
  uint64_t allowed_bytes() const { return allowed_bytes_; }

 private:
  static constexpr uint64_t kLargePart = 10;  // A tenth of the data.

  Mutex mutex_;
  bool is_needed_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t sorted_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // Since `is_needed_` was set.
  std::atomic<uint64_t> allowed_bytes_{0};
};

}  // namespace nokv
