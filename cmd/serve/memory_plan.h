// Divides a store's memory. The limits of all its large buffers come from here, and
// docs/operate/tuning.md, "Memory and overload", lists them.
//
// Thread-safety: pure functions.
#pragma once

#include "percolator/service/transaction_service.h"
#include "raftstore/rpc/copy_service.h"
#include "raftstore/rpc/server.h"
#include "raftstore/store/runtime/options.h"
#include "raftstore/transport/options.h"

#include <cstdint>

namespace nokv::serve {

struct MemoryBudget {
  uint64_t engine_bytes = 0;  // The flag --memory.
  uint64_t limit_bytes = 0;   // The memory of the cgroup or the machine.
};

struct MemoryPlan {
  uint64_t process_bytes = 0;  // The engine and the buffers together.
  rpc::ServerOptions server = {};
  txn::Limits transactions = {};
  rpc::CopyLimits copies = {};
  transport::TransportOptions transport = {};
};

// Also sets the limits in `store`.
MemoryPlan PlanMemory(const MemoryBudget& budget, store::StoreOptions& store);

}  // namespace nokv::serve
