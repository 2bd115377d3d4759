// Stores the current problems of a daemon and when they began, for its log and for /readyz.
//
// A problem is logged after it has lasted for 3 s, and again when it has ended. So a normal leader
// election isn't logged.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"

#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace nokv::daemon {

struct Problem {
  std::string text;         // "region 7 has no leader". Must not change while it lasts.
  absl::Duration age = {};  // How old the problem already was when it was found.
};

class Problems {
 public:
  using Log = std::function<void(const std::string& line)>;

  Problems(Clock& clock, Log log) : clock_(clock), log_(std::move(log)) {}

  // Sets the list of current problems. Call this about once a second.
  void Observe(const std::vector<Problem>& problems);

  // Returns the current problems with their present ages, for metrics.
  std::vector<Problem> Current() const;

  // Returns one line for each problem, with the oldest first: "region 7 has no leader, since
  // 2026-01-31T12:00:00Z". Lists up to 20 problems, and the number of the others.
  std::string ToText() const;

 private:
  struct Known {
    uint64_t since_ms = 0;    // By the wall clock, for ToText().
    int64_t since_nanos = 0;  // Monotonic. Negative if it began before the clock.
    bool is_logged = false;
  };

  void LogNewLocked(int64_t now_nanos) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Clock& clock_;
  const Log log_;

  mutable Mutex mutex_;
  std::map<std::string, Known> known_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::daemon
