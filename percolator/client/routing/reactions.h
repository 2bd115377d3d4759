// Decides how to react to a store's refusal: with new routes, a wait, or a failure. ../README.md
// has the table of refusals.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "engine/base/status.h"
#include "percolator/client/backoff.h"
#include "percolator/client/routing/region_cache.h"
#include "proto/errors.pb.h"

#include <absl/time/time.h>

namespace nokv::client {

struct Reaction {
  // Not OK if a retry can't help.
  absl::Status failure = absl::OkStatus();
  Wait wait = Wait::kMoved;
  absl::Duration wait_min = absl::ZeroDuration();  // The store asked for this wait.
};

// Reacts to a refusal by `target`, and updates the cache. Uses the routes in the refusal. If it has
// no routes, the next command may go to another peer or ask PD for the route.
Reaction ReactTo(const errors::v1::RegionError& error, const Target& target, RegionCache& cache);

// Reacts to a target that could not be reached or did not answer.
Reaction ReactToSilence(const Target& target, RegionCache& cache);

}  // namespace nokv::client
