// Writes the parts of /api/v1/cluster, as docs/reference/http-api.md describes them. All names are
// escaped.
//
// Thread-safety: pure functions.
#pragma once

#include "ops/dashboard/cluster/progress.h"
#include "ops/dashboard/cluster/traffic.h"
#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <map>
#include <string>

namespace nokv::dashboard {

nlohmann::ordered_json ClusterIdJson(uint64_t cluster_id);

nlohmann::ordered_json StoresJson(const pd::v1::StatusResponse& status, const Progress& progress,
                                  const Traffic& traffic);

nlohmann::ordered_json MembersJson(const pd::v1::MembersResponse& view,
                                   const std::map<uint64_t, std::string>& page_urls);

nlohmann::ordered_json GatewaysJson(const pd::v1::StatusResponse& status);

nlohmann::ordered_json RegionsWithoutLeaderJson(const pd::v1::StatusResponse& status);

// `now_ms` is monotonic.
nlohmann::ordered_json TasksJson(const pd::v1::OverviewResponse& overview, const Progress& progress,
                                 uint64_t now_ms);

// Leaves out keys without load, and the keys that gateways keep for themselves.
nlohmann::ordered_json HotKeysJson(const pd::v1::HotResponse& hot);

}  // namespace nokv::dashboard
