// Gets the regions of a cluster and their locations from PD.
//
// Thread-safety: none. Only the program's main thread uses this.
#pragma once

#include "cmd/nokv/pd_call.h"
#include "proto/pd.pb.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace nokv::cli {

// Returns the region of `start_key` and those after it, in the order of their keys. A `limit` of 0
// returns all of them.
absl::StatusOr<std::vector<pd::v1::Route>> ListRoutes(PdCaller& pd, const std::string& start_key,
                                                      size_t limit);

// Returns NotFound if the region doesn't exist. Stores the region's start key in `start_key`. This
// makes the next search faster, because a region never changes its start key.
absl::StatusOr<pd::v1::Route> FindRoute(PdCaller& pd, uint64_t region, std::string& start_key);

}  // namespace nokv::cli
