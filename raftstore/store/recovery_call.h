// The call with which a store asks PD to recover regions (storage/recover_region.h). The caller
// makes it before Store::Open(), and repeats it while PD's answer has `awaited`.
//
// Thread-safety: none. No store may use the database at the same time.
#pragma once

#include "proto/pd.pb.h"
#include "raftstore/store/storage/recover_region.h"

#include <optional>
#include <set>
#include <string>

namespace nokv::store {

// Describes the directory and its replicas of `regions`.
absl::StatusOr<pd::v1::RecoverRegionsRequest> RecoveryCallFor(DB& db,
                                                              const std::set<RegionId>& regions);

// Returns nullopt unless a request in the directory waits for PD's answer. Makes it durable.
absl::StatusOr<std::optional<pd::v1::RecoverRegionsRequest>> PendingRecoveryCall(DB& db);

// Why nothing is recovered. Empty if something is, or if PD has not decided.
std::string WhyNotRecovered(const pd::v1::RecoverRegionsResponse& answer);

// Forms the new groups, or saves PD's refusal, after which Store::Open() fails.
absl::Status TakeRecoveryAnswer(DB& db, const pd::v1::RecoverRegionsResponse& answer);

}  // namespace nokv::store
