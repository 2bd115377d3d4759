// Chooses between large and small memory pages for the next spare segment.
//
// Large pages are cheaper to prepare and faster to read. But a virtual machine may first have to
// get their memory from its host. One large page then takes up to 10 ms, and a kernel without
// preemption runs nothing else on that processor meanwhile. On such a machine, a log that grows
// slowly gets small pages. A log that grows fast needs the throughput of large ones.
//
// Thread-safety: none.
#pragma once

#include "engine/vfs/file_system.h"

#include <cstdint>
#include <utility>

namespace nokv::log {

class PageChoice {
 public:
  // After so many spares with small pages, large ones are tried again.
  static constexpr int kSmallSparesMax = 64;

  // Call when a spare of `bytes` becomes the active segment.
  void NoteUse(uint64_t bytes, uint64_t now_nanos) {
    constexpr uint64_t kNanosPerByteMin = 30;  // 32 MiB a second.
    grows_slowly_ = used_bytes_ > 0 && now_nanos - used_nanos_ >= kNanosPerByteMin * used_bytes_;
    used_bytes_ = bytes;
    used_nanos_ = now_nanos;
  }

  // Call after `bytes` of large pages were prepared in `nanos`.
  void NoteLargePages(uint64_t bytes, uint64_t nanos) {
    constexpr uint64_t kNanosPerByteMax = 1;  // 2 ms a page, six times the usual time.
    const bool was_slow = std::exchange(is_slow_, nanos > kNanosPerByteMax * bytes);
    // A single time, other threads may have been the cause.
    if (was_slow && is_slow_) small_spares_left_ = kSmallSparesMax;
  }

  vfs::SegmentPages Next() {
    if (small_spares_left_ == 0) return vfs::SegmentPages::kLarge;
    --small_spares_left_;
    return grows_slowly_ ? vfs::SegmentPages::kSmall : vfs::SegmentPages::kLarge;
  }

 private:
  uint64_t used_bytes_ = 0;  // The arguments of the last NoteUse().
  uint64_t used_nanos_ = 0;
  bool grows_slowly_ = false;
  bool is_slow_ = false;  // The last large pages took long.
  int small_spares_left_ = 0;
};

}  // namespace nokv::log
