// Formats the stores of a cluster for `nokv store`.
//
// Thread-safety: pure functions.
#pragma once

#include "proto/pd.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <string>

namespace nokv::cli {

// Returns null if there is no such store, or if it was removed.
const pd::v1::StoreStatus* FindStore(const pd::v1::StatusResponse& status, uint64_t store);

// Returns one row for each store, with its address, state, location, free disk space and number of
// replicas.
std::string StoreListText(const pd::v1::StatusResponse& status);

nlohmann::ordered_json StoreListJson(const pd::v1::StatusResponse& status);

// Returns one line: whether the store may stop, and why.
std::string StopVerdict(uint64_t store, const pd::v1::StoreStopResponse& answer);

// Returns a table of the first regions at risk, or nothing if there is none.
std::string RegionsAtRiskText(const pd::v1::StoreStopResponse& answer);

nlohmann::ordered_json StopJson(uint64_t store, const pd::v1::StoreStopResponse& answer);

}  // namespace nokv::cli
