// Makes the process look as if many threads waited for the disk, so that a single read polls.
//
// Thread-safety: none.
#pragma once

#include "engine/base/poller.h"
#include "engine/vfs/polled_read.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace nokv::vfs {

class TestWaiters {
 public:
  TestWaiters() : waits_(size_t{Poller::kWaitersPerProcessorMin} * ProcessorsForPolling()) {
    // Slow reads of earlier tests may have suspended the polling.
    for (uint32_t i = 0; i < Poller::kWaitsWithoutPolling; ++i) {
      DiskWait().Poll([] { return true; });
    }
    polled_before_ = Poller::PolledWaits();
  }

  // Whether any wait has polled since this object was made.
  bool has_polled() const { return Poller::PolledWaits() > polled_before_; }

 private:
  std::vector<DiskWait> waits_;
  uint64_t polled_before_ = 0;
};

}  // namespace nokv::vfs
