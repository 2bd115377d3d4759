// Runs a store as a process: opens its database, starts its loop and its network, and stops them.
//
// Thread-safety: none. Call all functions on the same thread. Run() calls the store's ticks on it.
#pragma once

#include "cmd/serve/settings.h"
#include "engine/base/status.h"
#include "ops/daemon/security.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace nokv::serve {

// Returns true after the process was asked to stop.
using ShouldStop = std::function<bool()>;

struct Summary {
  uint64_t cluster_id = 0;
  uint64_t store_id = 0;
  size_t regions = 0;
  double recovery_seconds = 0;
  uint64_t raft_log_bytes_max = 0;
};

class Process {
 public:
  virtual ~Process() = default;

  // Opens the directory, and creates the regions of the topology that are missing. If the directory
  // is new, first asks PD for the IDs that are not known. Returns Cancelled if `should_stop`
  // returns true before this is done.
  static absl::StatusOr<std::unique_ptr<Process>> Open(const Settings& settings,
                                                       std::unique_ptr<daemon::Security> security,
                                                       const ShouldStop& should_stop);

  virtual Summary summary() const = 0;

  // Begins to listen, and joins the cluster.
  virtual absl::Status Start() = 0;

  // Serves until `should_stop` returns true. Then transfers leaderships to other stores, refuses
  // new calls, and waits a short time for running calls. Returns an error if the store can't
  // continue.
  virtual absl::Status Run(const ShouldStop& should_stop) = 0;
};

}  // namespace nokv::serve
