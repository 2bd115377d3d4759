// Finds out for WATCH whether absent keys have existed in the meantime. The stores know that,
// because they keep old versions until garbage collection.
//
// Thread-safety: none.
#pragma once

#include "gateway/cluster/context.h"
#include "gateway/cluster/fetcher.h"
#include "gateway/cluster/fibers/tasks.h"

#include <span>

namespace nokv::cluster {

// Returns true if a key has a version after its `absent_at`, or if its history doesn't reach back
// that far. The transaction must have read the keys, so that no earlier commit still locks them.
absl::StatusOr<bool> HaveNewVersions(client::Client& client, Task& task, Deadline& deadline,
                                     Fetcher& fetcher, std::span<const backend::AbsentKey> keys);

}  // namespace nokv::cluster
