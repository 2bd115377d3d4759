// Calls a function again and again on a thread of its own, with a pause between two calls.
//
// Thread-safety: none; the function runs concurrently with the other threads.
#pragma once

#include "engine/base/call_results.h"

#include <absl/time/time.h>

#include <atomic>
#include <functional>
#include <thread>

namespace nokv {

class PeriodicCall {
 public:
  using IsStopping = std::function<bool()>;

  // Returns the pause before its next call. It should return early if `is_stopping` returns true.
  using Step = std::function<absl::Duration(const IsStopping& is_stopping)>;

  explicit PeriodicCall(Step step, absl::Duration first_pause = absl::ZeroDuration());

  // Pauses for `interval` before each call, also before the first.
  PeriodicCall(absl::Duration interval, std::function<void()> call);

  ~PeriodicCall();  // Waits for a running call.

  PeriodicCall(const PeriodicCall&) = delete;
  PeriodicCall& operator=(const PeriodicCall&) = delete;

 private:
  std::atomic<bool> is_stopping_ = false;
  CallResults<bool> stop_;  // Ends a pause.
  std::thread thread_;
};

}  // namespace nokv
