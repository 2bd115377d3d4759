// Translates the messages of proto/pd.proto that only serve monitoring. See translate.h.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/model/spare_voters.h"
#include "pd/model/store.h"
#include "pd/monitor/gateway_list.h"
#include "pd/monitor/overview.h"
#include "pd/monitor/store_stop.h"
#include "pd/monitor/tolerance_watch.h"
#include "proto/pd.pb.h"

#include <cstdint>

namespace nokv::pd {

// These two handle the health, the probe, the traffic, the copies and the replicas that are behind.
// A malformed histogram is dropped. Lists and texts are cut at their limits.
void TakeActivity(const v1::StoreStats& proto, StoreStats& stats);
void FillActivity(const StoreStats& stats, v1::StoreStats* proto);

GatewayReport GatewayReportFrom(const v1::GatewayReport& proto);

void Fill(const Concerns& concerns, v1::StatusResponse* proto);
void Fill(const Tolerance& tolerance, v1::Tolerance* proto);
void Fill(const GatewayStatus& gateway, v1::GatewayStatus* proto);
void Fill(const StoreStop& stop, v1::StoreStopResponse* proto);

// Leaves out the profile if it has the ID `known_profile_id`.
void Fill(const Overview& overview, uint64_t known_profile_id, v1::OverviewResponse* proto);

}  // namespace nokv::pd
