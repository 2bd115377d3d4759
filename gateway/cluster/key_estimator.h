// Estimates the numbers of keys, for INFO. Regions have no counters, and INFO must answer quickly,
// also while the cluster is unavailable.
//
// Few keys are counted. Of many, a few pages are read in each part of the slots. Within a slot,
// keys are spread evenly by their hashes, so a page tells how many its last slot has. So the
// estimate also holds if many keys have the same hash tag.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "gateway/backend/keyspace.h"
#include "gateway/cluster/fibers/tasks.h"
#include "percolator/client/client.h"

#include <absl/time/time.h>

#include <array>
#include <cstdint>

namespace nokv::cluster {

class KeyEstimator {
 public:
  // Makes a new estimate, unless the last one is recent for the time that it took. If that is not
  // possible within `timeout`, the old one stays.
  void Refresh(client::Client& client, Task& task, absl::Duration timeout);

  backend::KeyCounts counts(int database) const { return counts_[static_cast<size_t>(database)]; }

 private:
  std::array<backend::KeyCounts, backend::kDatabases> counts_ = {};
  uint64_t next_nanos_ = 0;
};

}  // namespace nokv::cluster
