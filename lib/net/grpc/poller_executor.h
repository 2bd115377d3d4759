// Runs tasks on the thread that waits for gRPC.
//
// A message and the work that it causes then need one wake-up instead of three: no other thread is
// woken for the work, and the poller is not woken for the reply. The price is that the process
// reads no messages while a task runs. So tasks must be short, and must never wait for a call.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/executor.h"
#include "lib/net/grpc/poller.h"

#include <memory>

namespace nokv::net {

// Tasks run one after the other, in order, whatever their priority. The destructor waits until all
// have run, so it must not run on the poller's thread.
std::unique_ptr<Executor> NewPollerExecutor(std::shared_ptr<Poller> poller);

}  // namespace nokv::net
