// Runs PD as a process: opens its directory, serves its port, calls its periodic tasks, and stops
// it.
//
// Thread-safety: none. Call all functions on the same thread. Run() calls PD's periodic tasks on
// it.
#pragma once

#include "cmd/pd/settings.h"
#include "engine/base/status.h"
#include "ops/daemon/security.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

namespace nokv::placement {

// Returns true after the process was asked to stop.
using ShouldStop = std::function<bool()>;

struct Summary {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;  // 0 for a single PD. Only that has the following fields.
  uint32_t cluster_version = 0;
  size_t regions = 0;
  uint64_t gc_lag_ms = 0;
};

using OnReady = std::function<void(const Summary&)>;

class Process {
 public:
  virtual ~Process() = default;

  static absl::StatusOr<std::unique_ptr<Process>> Open(const Settings& settings,
                                                       std::unique_ptr<daemon::Security> security);

  // Starts to serve.
  virtual absl::Status Start() = 0;

  // Calls `on_ready` once the process belongs to a cluster. Calls PD's periodic tasks until
  // `should_stop` returns true, or the member was removed. Then passes the leadership on, refuses
  // new calls, and waits a short time for running calls. Returns an error if PD can't continue.
  virtual absl::Status Run(const ShouldStop& should_stop, const OnReady& on_ready) = 0;
};

}  // namespace nokv::placement
