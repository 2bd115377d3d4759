// The work of the calls that replace lost regions. They may wait for the disk.
//
// Thread-safety: safe.
#pragma once

#include "pd/server/placement_driver.h"
#include "proto/pd.pb.h"

namespace nokv::pd {

absl::StatusOr<v1::RecoverRegionsResponse> Recover(PlacementDriver& driver,
                                                   const v1::RecoverRegionsRequest& request);

absl::StatusOr<v1::GiveUpRegionResponse> GiveUp(PlacementDriver& driver,
                                                const v1::GiveUpRegionRequest& request);

}  // namespace nokv::pd
