// The step before a commit that needs reads: checks of versions, deleted ranges, times to live, or
// a snapshot of its own. It turns them into plain mutations and reads.
//
// All reads are at the transaction's start. So a repeat in any process gets the same mutations, and
// a failed check fails for every attempt.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/calls/core.h"

namespace nokv::client {

bool NeedsPlan(const CommitRequest& request);

// `request` must have passed Prepare().
void StartPlannedCommit(Core& core, CommitRequest request, Done<CommitOutcome> done);

}  // namespace nokv::client
