// A unary call of the Kv service: one command, for clients that have no stream.
//
// Thread-safety: steps run on the loop's thread. The result may come on any thread.
#pragma once

#include "lib/net/grpc/completion_loop.h"
#include "raftstore/rpc/kv_core.h"

#include <memory>

namespace nokv::rpc {

// Starts to accept calls of every unary method.
void AcceptKvCalls(const std::shared_ptr<KvCore>& core);

}  // namespace nokv::rpc
