// Decides how a cluster without a topology begins and grows: which IDs new stores get, and which
// store creates the first region. That store is the *founder*.
//
// Two first regions would both accept writes, and one of them would lose them. So PD chooses a
// founder only if nothing suggests that the cluster has regions, and another one only after an
// administrator has removed the first one.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "pd/model/cluster.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace nokv::pd {

// Maximum number of stores that have got an ID, but have never reported.
inline constexpr size_t kJoiningStoresMax = 1'024;

struct JoinRequest {
  uint64_t identity = 0;
  std::string address = {};
};

// Returns the ID that this directory has got before, or nullopt if it needs a new one.
// InvalidArgument for a malformed request. FailedPrecondition if the store was removed, if a
// running store has the address, or if too many stores have joined and never reported.
absl::StatusOr<std::optional<StoreId>> CheckJoin(const Cluster& cluster, const JoinRequest& request,
                                                 uint64_t now_ms);

// Returns the ID after that of every store that PD knows, or that a region names.
StoreId NextStoreId(const Cluster& cluster);

// True if this store, which has just reported, should become the founder.
bool MayFound(const Cluster& cluster, StoreId id);

// Returns the region that the founder creates. It has all keys. With several regions, a crash of
// the founder could leave keys without one.
Region FirstRegionOn(StoreId founder);

// Says what a cluster without regions waits for.
std::string ExplainNoRegions(const Cluster& cluster);

}  // namespace nokv::pd
