// Allows one caller to retry after each pause of 100 ms.
//
// Thread-safety: safe.
#pragma once

#include <atomic>
#include <cstdint>

namespace nokv {

class RetryPause {
 public:
  void Restart(uint64_t now_nanos) { ends_at_.store(now_nanos + kNanos); }

  // Returns true if the pause is over, and starts the next one. So only one caller retries.
  bool TakeTurn(uint64_t now_nanos) {
    uint64_t ends_at = ends_at_.load();
    return now_nanos >= ends_at && ends_at_.compare_exchange_strong(ends_at, now_nanos + kNanos);
  }

 private:
  static constexpr uint64_t kNanos = 100'000'000;

  std::atomic<uint64_t> ends_at_{0};
};

}  // namespace nokv
