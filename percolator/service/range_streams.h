// The calls that work through a range and send a response for each part: Scan and DeleteRange.
//
// A stream holds one response at a time, and begins the next part when gRPC has sent it. gRPC sends
// only as fast as the client reads. Pages are small unless there is plenty of memory, so scans that
// are left open hold little.
//
// Thread-safety: the steps of a stream run one at a time, on the completion loop's thread or on the
// client library's executor.
#pragma once

#include "percolator/service/core.h"

#include <memory>

namespace nokv::txn {

// Accepts all calls of both methods. Call it once.
void AcceptRangeStreams(const std::shared_ptr<Core>& core);

}  // namespace nokv::txn
