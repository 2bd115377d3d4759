// Decides which regions a restore creates, and which ranges it writes at the same time.
//
// Thread-safety: pure functions.
#pragma once

#include "ops/backup/rows/row.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace nokv::backup {

struct ClusterShape {
  size_t stores = 1;
  uint64_t region_bytes = 0;  // PD splits larger regions. 0 if it is not known.
};

struct RegionPlan {
  // In order. Each region gets about half of `region_bytes`, or less if stores would have no work.
  std::vector<std::string> boundaries = {};
  // Some of `borders`. They divide the data into *lanes* of equal size, a few for each store.
  std::vector<std::string> lane_boundaries = {};
};

// A span that is larger than a region is not divided: PD splits its region while it grows.
RegionPlan PlanRegions(const std::vector<Span>& spans, const ClusterShape& shape);

}  // namespace nokv::backup
