// The calls of Watch on the network, with their own limits. Each loop has a WatchHub.
//
// Thread-safety: safe. The steps of a call run on the thread of its loop.
#pragma once

#include "percolator/service/core.h"
#include "percolator/service/watch_hub.h"

#include <deque>
#include <memory>
#include <unordered_map>

namespace nokv::txn {

class WatchCalls : public std::enable_shared_from_this<WatchCalls> {
 public:
  explicit WatchCalls(std::shared_ptr<Core> core) : core_(std::move(core)) {}

  // Call this once, when the core has its loops, and before the other functions.
  void Start();

  // These are as in TransactionService.
  void Tick();
  void End();
  WatchStats stats() const;

 private:
  class Stream;

  absl::Status Enter(uint64_t connection);
  void Leave(uint64_t connection);

  const std::shared_ptr<Core> core_;
  WatchMemory memory_{.bytes_max = core_->limits.watch_bytes_max};
  net::ByteBudget range_bytes_{core_->limits.watch_bytes_max};
  std::deque<WatchHub> hubs_;
  std::atomic<bool> is_ending_ = false;

  Mutex mutex_;
  size_t count_ ABSL_GUARDED_BY(mutex_) = 0;
  std::unordered_map<uint64_t, size_t> by_connection_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::txn
