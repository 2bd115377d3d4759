// Decides what is wrong with a cluster.
//
// Thread-safety: pure functions.
#pragma once

#include "ops/health/indicator.h"
#include "ops/health/names.h"
#include "ops/health/scrub.h"
#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::health {

// Leaves out replaced stores whose replicas PD has restored.
int CountStores(const pd::v1::StatusResponse& status);

// These are false for a silent store, because its last report is out of date.
bool IsFull(const pd::v1::StoreStatus& store);
bool IsNearlyFull(const pd::v1::StoreStatus& store);  // False if it is full.
bool IsSlow(const pd::v1::StoreStatus& store);

// Returns the used and the available space of a store's disk, as `df` counts them. An older store
// leaves out the files of other programs. Returns 0 if the size is not known.
uint64_t DiskBytes(const pd::v1::StoreStats& stats);

// Returns "up", "not_ready" or "silent".
std::string_view GatewayState(const pd::v1::GatewayStatus& gateway);

// Returns the hold of each follower. An older PD reports only the one that lags most.
std::vector<pd::v1::GcHold> ContinuousBackupsOf(const pd::v1::StatusResponse& status);

// Returns one finding for each kind of trouble, the worst first: "regions 1, 4 have no leader".
std::vector<Finding> FindingsOf(const pd::v1::StatusResponse& status,
                                const pd::v1::MembersResponse& members, uint64_t now_ms);

// Says what repairs, moves, splits and merges without progress wait for. A part of FindingsOf().
std::vector<Finding> StalledTaskFindings(const pd::v1::StatusResponse& status);

// Leaves out silent processes and older programs.
std::vector<ProcessScrub> ScrubsOf(const pd::v1::StatusResponse& status,
                                   const pd::v1::MembersResponse& members);

}  // namespace nokv::health
