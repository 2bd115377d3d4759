// Prepares a transaction before anything is sent: checks limits, sorts mutations and hashes them.
//
// Thread-safety: pure functions. They can take milliseconds, so don't call them under the
// client's lock (gate.h).
#pragma once

#include "engine/base/status.h"
#include "percolator/client/commit.h"
#include "percolator/mvcc/key_codec.h"

#include <cstdint>
#include <vector>

namespace nokv::client {

// Checks the request and sorts its mutations by key. InvalidArgument if the transaction can't be
// committed.
absl::Status Prepare(CommitRequest& request, mvcc::KeyOwner owner);

// The hash that identifies a transaction together with its start. Every program must compute the
// same number (../README.md, "The hash of a transaction"). Never 0. `mutations` must be sorted.
// A secret hash has another seed than 0.
uint64_t HashOf(const std::vector<Mutation>& mutations, uint64_t seed = 0);

}  // namespace nokv::client
