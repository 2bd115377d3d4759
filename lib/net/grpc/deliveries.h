// Tracks messages that are being sent to clients, so that those that take too long can be
// cancelled.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"

#include <cstdint>
#include <functional>
#include <map>

namespace nokv::net {

class Deliveries {
 public:
  Deliveries() = default;
  Deliveries(const Deliveries&) = delete;
  Deliveries& operator=(const Deliveries&) = delete;

  // Call this before a message is sent. `cancel` ends the stream or call of the message; it runs at
  // most once, on any thread, and possibly shortly after End(). Returns an ID for End(), never 0.
  uint64_t Begin(uint64_t now_nanos, std::function<void()> cancel);

  // Call this when the client has received the message, or is gone.
  void End(uint64_t delivery);

  // Cancels the deliveries that began at or before `nanos`.
  void CancelUpTo(uint64_t nanos);

 private:
  struct Delivery {
    uint64_t began_nanos = 0;
    std::function<void()> cancel;
  };

  Mutex mutex_;
  uint64_t last_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, Delivery> under_way_ ABSL_GUARDED_BY(mutex_);  // The oldest first.
};

}  // namespace nokv::net
