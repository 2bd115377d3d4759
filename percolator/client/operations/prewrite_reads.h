// Lets the prewrites of a serializable transaction do the check of its reads, or a part of it.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/calls/core.h"
#include "percolator/client/commit.h"
#include "proto/kv.pb.h"

#include <cstddef>
#include <vector>

namespace nokv::client {

// Adds the reads to a prewrite with all mutations, if they are few and lie in its region. Then it
// returns true, and the leader either commits in one phase or locks the keys.
bool AttachReads(Core& core, const CommitRequest& request, kv::v1::PrewriteRequest& prewrite);

// Finds the keys that are read and written, and don't expire. Their locks protect them.
class CoveredReads {
 public:
  static void Ask(const CommitRequest& request, kv::v1::PrewriteRequest& prewrite);

  // Call when the prewrite of the mutations [begin, end) has answered with `covers_reads`.
  void Add(size_t begin, size_t end);

  // Removes the keys from `request.read_keys`.
  void RemoveFrom(CommitRequest& request) const;

 private:
  std::vector<bool> is_covered_;  // By the index of the mutation.
};

}  // namespace nokv::client
