// Calls a function regularly on its own thread, and keeps the problems that it finds. Used to check
// whether the gateway can serve clients.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/periodic_call.h"
#include "engine/base/status.h"
#include "ops/daemon/problems.h"

#include <absl/time/time.h>

#include <atomic>
#include <functional>
#include <string>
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

  void LookNow(const PeriodicCall::IsStopping& is_stopping = [] { return false; });

  // Returns Unavailable if the last check has found problems, or if no check has ended yet.
  absl::Status status() const;

  std::vector<daemon::Problem> problems() const { return problems_.Current(); }

  // Returns a line for each problem.
  std::string ToText() const { return problems_.ToText(); }

 private:
  const Look look_;
  daemon::Problems problems_;
  std::atomic<bool> has_looked_{false};
  PeriodicCall ticker_;  // Last, because its thread uses the other members.
};

}  // namespace nokv::redis
