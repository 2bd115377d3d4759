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
// committed. Joins the deleted ranges, and makes sure that the primary has a mutation.
absl::Status Prepare(CommitRequest& request, mvcc::KeyOwner owner);

// The hash that identifies a transaction together with its start. Every program must compute the
// same number (../README.md, "The hash of a transaction"). Never 0. `mutations` must be sorted.
// A secret hash has another seed than 0.
uint64_t HashOf(const std::vector<Mutation>& mutations, uint64_t seed = 0);

// HashOf() with the client's `seed` if the request's hash is a secret.
uint64_t HashFor(const CommitRequest& request, uint64_t seed);

// Whether a prepared request has a mutation of `key`.
bool Writes(const CommitRequest& request, std::string_view key);

}  // namespace nokv::client
