// Formats PD's status report and its answers for `nokv status`, as text or as JSON.
//
// Thread-safety: pure functions.
#pragma once

#include "ops/health/summary.h"
#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::cli {

// Returns the texts of the findings that make the exit code 1.
std::vector<std::string> ProblemTexts(const health::Summary& summary);

// Returns the answers, and then each finding with its next step.
std::string SummaryText(const health::Summary& summary, bool has_single_replicas = false);

// Returns the fields "is_well", "problems", "warnings", "answers" and "now_ms".
nlohmann::ordered_json SummaryJson(const health::Summary& summary, uint64_t now_ms);

// In the next two, `members` is empty if PD is too old to have any, and `now_ms` is the wall clock.

// Returns a report for the terminal. It lists all stores and gateways, but at most 10 regions and
// 10 replicas.
std::string StatusText(const pd::v1::StatusResponse& status, const std::string& pd_address,
                       const pd::v1::MembersResponse& members = {}, uint64_t now_ms = 0);

nlohmann::ordered_json StatusJson(const pd::v1::StatusResponse& status,
                                  const std::string& pd_address,
                                  const pd::v1::MembersResponse& members = {}, uint64_t now_ms = 0);

}  // namespace nokv::cli
