// Formats the members of PD for `nokv pd-member list` and `nokv status`.
//
// Thread-safety: pure functions.
#pragma once

#include "proto/pd_group.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::cli {

// Returns one line for each problem, the worst first.
std::vector<std::string> MemberProblems(const pd::v1::MembersResponse& view);

// Returns the ID of a member that may be unable to read the number of replicas, or 0.
uint64_t MemberWithoutReplicasSetting(const pd::v1::MembersResponse& view);

// Returns a table with a row for each member. A line below it explains members without a vote.
std::string MembersText(const pd::v1::MembersResponse& view);

// Returns an array with an object for each member.
nlohmann::ordered_json MembersJson(const pd::v1::MembersResponse& view);

}  // namespace nokv::cli
