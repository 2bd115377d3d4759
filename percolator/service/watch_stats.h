// The state of the calls of Watch at a store, for its metrics and for PD.
//
// Thread-safety: a value.
#pragma once

#include <cstdint>
#include <string>

namespace nokv::txn {

struct WatchStats {
  uint64_t watches = 0;
  uint64_t feeds = 0;  // Equal watches that keep up share one.
  uint64_t memory_bytes = 0;
  uint64_t lag_ms = 0;    // The age of the oldest progress that a consumer has got.
  uint64_t stuck_ms = 0;  // The longest time for which the cluster has held a watch back.
  std::string obstacle = {};
};

}  // namespace nokv::txn
