// The work of the calls that describe the cluster. `Service` chooses their threads.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/status.h"
#include "pd/server/placement_driver.h"
#include "proto/pd.pb.h"

namespace nokv::pd {

absl::StatusOr<v1::StatusResponse> MakeStatus(PlacementDriver& driver,
                                              const v1::StatusRequest& request);

// Leaves out `hot`.
absl::StatusOr<v1::OverviewResponse> MakeOverview(PlacementDriver& driver,
                                                  const v1::OverviewRequest& request);

absl::StatusOr<v1::StoreStopResponse> JudgeStoreStop(PlacementDriver& driver,
                                                     const v1::StoreStopRequest& request);

absl::StatusOr<v1::GatewayHeartbeatResponse> ReportGateway(
    PlacementDriver& driver, const v1::GatewayHeartbeatRequest& request);

}  // namespace nokv::pd
