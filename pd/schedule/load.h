// Judges the requests that regions and stores get. A *request* is a key that is read or written,
// and all numbers are for one second. A store gets the requests of the regions that it leads.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/model/cluster.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace nokv::pd {

// Decisions about load examine only so many of the busiest regions.
inline constexpr size_t kBusyRegionsMax = 64;

// Returns the requests of each store that serves, if all got the same.
uint64_t MeanRequests(const Cluster& cluster, uint64_t now_ms);

// Returns up to `limit` regions that get requests, the busiest first.
std::vector<const KnownRegion*> BusiestRegions(const Cluster& cluster, size_t limit);

// True if it matters for the requests of the stores which of them leads the region.
bool IsBusy(const KnownRegion& known, uint64_t mean_requests);

// More requests than this are too many for one store.
constexpr uint64_t OverloadAbove(uint64_t mean_requests) {
  return mean_requests + mean_requests / 5;
}

struct StoreRequests {
  uint64_t from = 0;  // Of the store that leads a region.
  uint64_t to = 0;    // Of a store that could lead it.
  uint64_t mean = 0;
};

// True if the first store gets too many requests, and if the second one would still get clearly
// fewer with the region. So noise in the rates doesn't move the region back.
bool IsRelief(const KnownRegion& known, const StoreRequests& stores);

}  // namespace nokv::pd
