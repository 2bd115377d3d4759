// The basic costs of a machine that a cluster can't avoid. Each probe repeats one of them.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <memory>
#include <string>

namespace nokv::bench {

class Probe {
 public:
  virtual ~Probe() = default;

  // Causes some events, one after the other, and returns their number. A round trip has two.
  virtual absl::StatusOr<int> Step() = 0;
};

using ProbeOr = absl::StatusOr<std::unique_ptr<Probe>>;

// A server sends every message back over loopback. It passes its port to `announce`, and returns
// only if it fails. Its probe sends messages of `message_bytes`, one at a time.
using Announce = absl::FunctionRef<void(int port)>;
absl::Status ServeGrpcEcho(Announce announce);
ProbeOr NewGrpcProbe(int port, size_t message_bytes);
absl::Status ServeTcpEcho(Announce announce);
ProbeOr NewTcpProbe(int port, size_t message_bytes);

// Two threads wake each other through a condition variable.
ProbeOr NewWakeUpProbe();

// Appends records to a file in `directory` and syncs each one, as the engine's log does.
ProbeOr NewSyncProbe(const std::string& directory, size_t record_bytes);

// Makes a system call that does almost nothing.
ProbeOr NewSystemCallProbe();

}  // namespace nokv::bench
