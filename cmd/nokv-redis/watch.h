// Calls a function regularly on its own thread, and keeps the problems that it finds. Used to check
// whether the gateway can serve clients, and for other periodic work.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "ops/daemon/problems.h"

#include <absl/time/time.h>

#include <atomic>
#include <functional>
#include <string>
#include <thread>
#include <vector>

namespace nokv::redis {

class Watch {
 public:
  // A function that finds all current problems. It should return early if `is_stopping` returns
  // true.
  using Look =
      std::function<std::vector<daemon::Problem>(const std::function<bool()>& is_stopping)>;

  // Calls `look` at this interval. If LookNow() is used, several threads may call `look` at the
  // same time.
  Watch(Look look, absl::Duration period);
  ~Watch();

  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  void LookNow();

  // Returns Unavailable if the last check has found problems, or if no check has ended yet.
  absl::Status status() const;

  std::vector<daemon::Problem> problems() const { return problems_.Current(); }

  // Returns a line for each problem.
  std::string ToText() const { return problems_.ToText(); }

 private:
  void Run();

  const Look look_;
  const absl::Duration period_;
  daemon::Problems problems_;
  std::atomic<bool> has_looked_{false};
  std::atomic<bool> is_stopping_{false};
  std::thread thread_;
};

}  // namespace nokv::redis
