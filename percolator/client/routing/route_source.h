// Loads routes from PD into the cache. Operations that need the same region share one call.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/routing/pd_queue.h"
#include "percolator/client/routing/region_cache.h"

#include <cstdint>
#include <string>

namespace nokv::client {

// Remembers the cluster's ID from PD's first reply. Internal if `cluster_id` is 0,
// FailedPrecondition if it differs from the remembered ID.
absl::Status AdoptCluster(Environment& environment, uint64_t cluster_id);

struct Loaded {};

class RouteSource final : public PdQueue<Loaded> {
 public:
  RouteSource(Environment& environment, RegionCache& cache)
      : PdQueue(environment, "route"), cache_(cache) {}

  // Loads the region of `key` into the cache. Unavailable if PD does not know the region yet.
  void Load(std::string key, uint64_t deadline_nanos, WaiterDone done) {
    Add({.deadline_nanos = deadline_nanos, .key = std::move(key), .done = std::move(done)});
  }

 private:
  void Call() override;
  void Take(const std::string& key, const absl::StatusOr<pd::v1::GetRegionByKeyResponse>& response);
  void Serve(const std::string& key, const pd::v1::GetRegionByKeyResponse& response);

  RegionCache& cache_;
};

}  // namespace nokv::client
