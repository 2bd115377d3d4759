// Formats PD's status report for `nokv status`: as a list of problems, as text, or as JSON.
//
// Thread-safety: pure functions.
#pragma once

#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::cli {

// `now_ms` is the wall clock, for the ages of a restore and of the last backup.

// Returns one line for each kind of problem, the worst first: "regions 1, 4 have no leader". Empty
// if there is none. `members` is empty if PD is too old to have any.
std::vector<std::string> StatusProblems(const pd::v1::StatusResponse& status,
                                        const pd::v1::MembersResponse& members = {},
                                        uint64_t now_ms = 0);

// Returns a report for the terminal. It lists all stores, but at most 10 regions and 10 replicas.
std::string StatusText(const pd::v1::StatusResponse& status, const std::string& pd_address,
                       const pd::v1::MembersResponse& members = {}, uint64_t now_ms = 0);

nlohmann::ordered_json StatusJson(const pd::v1::StatusResponse& status,
                                  const std::string& pd_address,
                                  const pd::v1::MembersResponse& members = {}, uint64_t now_ms = 0);

}  // namespace nokv::cli
