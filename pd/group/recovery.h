// The way back after a majority of PD's members is lost for good.
//
// Thread-safety: the functions open the directory, so no PD may be using it.
#pragma once

#include "engine/base/status.h"
#include "engine/options.h"
#include "proto/pd_group.pb.h"

#include <absl/time/time.h>

#include <cstdint>
#include <string>

namespace nokv::pd {

class PdStorage;

// Timestamps are at most this far ahead of the clocks.
inline constexpr absl::Duration kRecoveryWait = absl::Seconds(11);
// The lost members may have allocated IDs that the survivor doesn't know.
inline constexpr uint64_t kIdsSkippedByRecovery = 1'000'000'000;

struct Survivor {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  v1::Roster roster = {};
};

// Reads the directory of a member. Returns NotFound if there is no database. Returns
// FailedPrecondition if the directory is in use, belongs to a single PD, or has never got the
// records of its group. All fields of `environment` must be set, except the executor.
absl::StatusOr<Survivor> ReadSurvivor(const std::string& directory, const Environment& environment);

// Applies the member's log to its records, and to the roster in `state`. Entries that are not known
// to be committed may have been acknowledged, so they are applied too.
absl::Status ApplyWholeLog(PdStorage& storage, v1::MemberState& state);

// Makes the member the only one of its group, under a new ID. The other members must have ended.
// If they come back and reach it, they learn that they were removed.
//
// Sleeps for kRecoveryWait, so that all timestamps of the old group are in the past, and skips
// kIdsSkippedByRecovery IDs. Returns the errors of ReadSurvivor(), and then changes nothing.
absl::StatusOr<Survivor> RecoverGroup(const std::string& directory, const Environment& environment);

}  // namespace nokv::pd
