// Chooses the boundary of a split from samples of the requested keys (peer/region_load.h).
//
// Thread-safety: pure functions.
#pragma once

#include "lib/region/region.h"

#include <optional>
#include <span>
#include <string>

namespace nokv::store {

struct LoadBoundary {
  std::optional<std::string> key = {};  // Strictly inside the region.
  bool has_one_hot_key = false;         // There are enough samples, but no boundary.
};

// Returns the boundary in the middle of the samples, if it gives each half a quarter of them. A
// whole slot of Redis data is cut only if there is no other boundary, and no sample is a record of
// a collection. Ascending keys have no boundary, because one half would get all further requests.
LoadBoundary BoundaryByLoad(const Region& region, std::span<const std::string> samples);

// If the samples ascend with time, returns one of the latest.
std::optional<std::string> LatestIfAscending(std::span<const std::string> samples);

}  // namespace nokv::store
