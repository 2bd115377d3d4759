// Finds out from PD whether regions of the gateway's keys have no leader, and whether a restore has
// closed the cluster. It sends nothing to the other regions, so they can sleep.
//
// PD reports a region only after some seconds without a leader, and can't know whether this gateway
// reaches the stores. So until all has been well once, the watch also checks the routes of the
// first Redis keys, and reads one key.
//
// Thread-safety: none; the caller waits.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "percolator/client/client.h"
#include "percolator/client/routing/store_reach.h"

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

namespace nokv::cluster {

struct ClusterState {
  bool has_pd = true;                       // PD gives timestamps.
  std::vector<uint64_t> lost_regions = {};  // Ascending. Empty without PD.
  bool is_closed = false;                   // A restore or an import is not complete.
  bool lacks_regions = false;               // The stores have not reported all regions yet.
  client::UnreachableStores unreachable = {};
};

class RegionWatch {
 public:
  // All arguments must outlive the watch. `client` must be for system keys
  // (mvcc::KeyOwner::kSystem). Without `reach`, no store counts as unreachable.
  RegionWatch(client::Client& client, pd::PdClient& pd, Clock& clock,
              client::StoreReach* reach = nullptr)
      : client_(client), pd_(pd), clock_(clock), reach_(reach) {}

  // Returns early once `is_stopping` returns true.
  ClusterState Look(const std::function<bool()>& is_stopping);

 private:
  class Calls;

  // These add the IDs of regions to `lost`. CheckStart() returns NotFound if a key has no region.
  absl::Status CheckStart(Calls& calls, std::set<uint64_t>& lost);
  absl::Status CheckLeaders(Calls& calls, std::set<uint64_t>& lost);

  void Probe(Calls& calls, const std::set<uint64_t>& lost);

  client::Client& client_;
  pd::PdClient& pd_;
  Clock& clock_;
  client::StoreReach* const reach_;
  client::UnreachableStores unreachable_;
  uint64_t cluster_id_ = 0;
  std::string probed_end_;
  bool was_well_ = false;
  bool is_closed_ = false;  // Set by the calls of the current Look().
};

}  // namespace nokv::cluster
