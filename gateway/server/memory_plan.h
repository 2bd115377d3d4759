// Divides the memory of a gateway (../README.md, "Memory").
//
// Thread-safety: pure functions.
#pragma once

#include "gateway/command/host/memory_limits.h"
#include "gateway/server/options.h"

#include <cstddef>
#include <cstdint>

namespace nokv::server {

struct MemorySizes {
  uint64_t limit_bytes = 0;  // The machine's or container's.
  // The part for the engine, or for the requests to a cluster.
  uint64_t backend_bytes = 0;
};

struct MemoryPlan {
  ServerOptions server = {};
  command::MemoryLimits commands = {};
  size_t script_bytes_max = 0;
  size_t transactions_max = 0;  // On a cluster.
};

// Lowers the limits of `options` that would let clients use more memory than there is.
MemoryPlan PlanMemory(const MemorySizes& sizes, const ServerOptions& options);

}  // namespace nokv::server
