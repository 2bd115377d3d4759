// Checks whether a serializable transaction would read the same at its commit timestamp as at its
// start.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/client.h"
#include "percolator/client/commit.h"
#include "percolator/mvcc/timestamp.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace nokv::client {

struct Core;

struct ReadCheckRequest {
  std::vector<std::string> keys = {};  // Sorted.
  std::vector<KeyRange> ranges = {};
  mvcc::Timestamp start = {};
  mvcc::Timestamp commit = {};
  uint64_t deadline_nanos = 0;
  bool holds_readers = false;  // Readers of the transaction's locks wait for its decision.
  std::optional<FrozenReads> frozen = {};
};

struct ReadVerdict {
  std::optional<Conflict> conflict = {};  // Unset: the reads are unchanged.
  // An older transaction has locked a key that this one read. The check has forced the older one to
  // commit above `commit`. The older one may do the same to this one, so this one must not retry
  // with higher commit timestamps for ever.
  bool has_met_older = false;
};

void CheckReads(Core& core, ReadCheckRequest request,
                std::function<void(absl::StatusOr<ReadVerdict>)> done);

}  // namespace nokv::client
