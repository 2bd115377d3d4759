// Answers calls of methods that PD doesn't have with UNIMPLEMENTED. A caller of the transaction
// service is told to call a store. It gets their addresses if a store would admit it.
//
// Thread-safety: calls are accepted on the loop's thread. They may end on any thread.
#pragma once

#include "pd/rpc/core.h"

#include <memory>

namespace nokv::pd {

// Accepts all calls of `Core::unknown_calls`. Call it once.
void AcceptUnknownCalls(const std::shared_ptr<Core>& core);

}  // namespace nokv::pd
