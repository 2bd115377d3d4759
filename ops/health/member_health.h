// Judges one member's view of PD's group, for its log, its metrics, its dashboard and `nokv
// status`.
//
// Thread-safety: pure functions.
#pragma once

#include "ops/daemon/problems.h"
#include "ops/health/indicator.h"
#include "proto/pd_group.pb.h"

#include <cstdint>
#include <vector>

namespace nokv::health {

// Returns null if the group has no member with this ID.
const pd::v1::MemberStatus* FindMember(const pd::v1::MembersResponse& view, uint64_t id);

int CountVoters(const pd::v1::MembersResponse& view);

// Returns how many more voters may fail. Negative if no majority runs.
int CountSpareVoters(const pd::v1::MembersResponse& view);

// True if the member runs, and lacks at most the log entries of the last moments.
bool IsCurrent(const pd::v1::MemberStatus& member);

// Returns a missing leader first, then silent members, then faults, wrong clocks and broken links.
// Empty for a process that belongs to no cluster yet.
std::vector<Finding> MemberFindings(const pd::v1::MembersResponse& view);

// Returns the same texts with their ages, for PD's log and for /readyz.
std::vector<daemon::Problem> ProblemsOf(const pd::v1::MembersResponse& view);

}  // namespace nokv::health
