// Failures after which the database refuses writes.
//
// A *fatal* failure is a failed sync, an incomplete append, or damage. After it the database is
// read-only until it is opened again, and the first such failure is kept as the cause. A *shortage*
// of memory or file descriptors is temporary. It ends when the next version edit is installed.
//
// Both kinds wake the writers that wait for a flush, because the flush may never happen.
//
// Thread-safety: safe. No other lock is taken under its own.
#pragma once

#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "engine/db/files/retry_pause.h"
#include "engine/db/state/current_state.h"

#include <atomic>
#include <cstdint>
#include <string>

namespace nokv {

// True for a full disk, and for a lack of memory or file descriptors. Such a failure has changed
// nothing and may be temporary.
inline bool IsShortage(const absl::Status& status) {
  return absl::IsResourceExhausted(status) || absl::IsUnavailable(status);
}

class Failures {
 public:
  // Both must outlive the object.
  Failures(const std::string& directory, CurrentState& state)
      : directory_(directory), state_(state) {}

  // --- Fatal failures.

  bool has_fatal() const { return has_fatal_.load(std::memory_order_relaxed); }

  // After a fatal failure, returns FailedPrecondition with the cause.
  absl::Status Check() const {
    if (!has_fatal()) return absl::OkStatus();
    return FailedPreconditionError(
        "{}: read-only until it is opened again, because of a failure: {}", directory_,
        StdView(fatal().message()));
  }

  void NoteFatal(const absl::Status& cause) {
    {
      MutexLock lock(mutex_);
      if (!fatal_.ok()) return;
      fatal_ = cause;
      has_fatal_.store(true);
    }
    state_.WakeWaiters();
  }

  // The first fatal failure, or OK.
  absl::Status fatal() const {
    MutexLock lock(mutex_);
    return fatal_;
  }

  // --- Shortages.

  bool is_short() const { return is_short_.load(std::memory_order_relaxed); }

  void NoteShortage(const absl::Status& cause, uint64_t now_nanos) {
    {
      MutexLock lock(mutex_);
      shortage_ = cause;
      retry_.Restart(now_nanos);
      is_short_.store(true);
    }
    state_.WakeWaiters();
  }

  // Returns true if there was a shortage. Then retry a failed flush.
  bool EndShortage() { return is_short_.exchange(false); }

  // The most recent shortage.
  absl::Status shortage() const {
    MutexLock lock(mutex_);
    return shortage_;
  }

  // Returns true to one caller every 100 ms. That caller should retry background work.
  bool IsTimeToRetry(uint64_t now_nanos) { return retry_.TakeTurn(now_nanos); }

 private:
  const std::string& directory_;
  CurrentState& state_;
  mutable Mutex mutex_;
  absl::Status fatal_ ABSL_GUARDED_BY(mutex_);
  absl::Status shortage_ ABSL_GUARDED_BY(mutex_);
  // Copies for writers, which read them without the lock.
  std::atomic<bool> has_fatal_{false};
  std::atomic<bool> is_short_{false};
  RetryPause retry_;
};

}  // namespace nokv
