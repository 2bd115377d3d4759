// Passes expired keys from the thread that finds them to the event loop. For clusters, whose
// backend doesn't remove expired keys itself.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"

#include <atomic>
#include <string>
#include <utility>
#include <vector>

namespace nokv::server {

struct ExpiredKey {
  int database = 0;
  std::string key;
  uint64_t ended_fields = 0;  // For FieldSweep: the hash is gone with so many expired fields.
};

class ExpiredInbox {
 public:
  // True while the event loop wants to get expired keys.
  bool is_wanted() const { return is_wanted_.load(std::memory_order_relaxed); }

  void set_is_wanted(bool is_wanted) { is_wanted_.store(is_wanted, std::memory_order_relaxed); }

  void Add(std::vector<ExpiredKey> keys) {
    MutexLock lock(mutex_);
    for (ExpiredKey& key : keys) keys_.push_back(std::move(key));
    size_.store(keys_.size(), std::memory_order_relaxed);
  }

  std::vector<ExpiredKey> Take() {
    if (size_.load(std::memory_order_relaxed) == 0) return {};
    MutexLock lock(mutex_);
    size_.store(0, std::memory_order_relaxed);
    return std::exchange(keys_, {});
  }

  // If true, the thread that finds expired keys must wait.
  bool is_full() const { return size_.load(std::memory_order_relaxed) >= kKeysMax; }

 private:
  static constexpr size_t kKeysMax = 10'000;

  std::atomic<bool> is_wanted_{false};
  std::atomic<size_t> size_{0};
  Mutex mutex_;
  std::vector<ExpiredKey> keys_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::server
