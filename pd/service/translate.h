// Translates between the messages of proto/pd.proto and PD's own types.
//
// These functions don't check values, because the model does. An enum number that the model doesn't
// know is converted to a value that it refuses. Statistics are only estimates, so absurd ones are
// limited instead of refused.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/server/placement_driver.h"
#include "proto/pd.pb.h"

#include <cstddef>
#include <vector>

namespace nokv::pd {

StoreReport StoreReportFrom(const v1::StoreHeartbeatRequest& proto);
RegionReport RegionReportFrom(const v1::RegionReport& proto);

// Returns InvalidArgument for an unknown intent.
absl::StatusOr<StoreIntent> IntentFrom(v1::StoreIntent proto);

// Returns InvalidArgument if no change is set.
absl::StatusOr<RegionCommand> CommandFrom(const v1::ChangeRegionRequest& proto);

SchedulingChange SchedulingChangeFrom(const v1::SetSchedulingRequest& proto);
RestoreChange RestoreChangeFrom(const v1::SetRestoreRequest& proto);
BackupNote BackupNoteFrom(const v1::BackupNote& proto);

void Fill(const Route& route, v1::Route* proto);
void Fill(const Operator& op, v1::Order* proto);
void Fill(const StoreHeartbeatReply& reply, v1::StoreHeartbeatResponse* proto);
void Fill(RegionId id, const RegionOutcome& outcome, v1::RegionOutcome* proto);
void Fill(const GcHold& hold, v1::GcHold* proto);
void Fill(const Diagnosis& diagnosis, v1::DiagnoseResponse* proto);
void Fill(const Health& health, v1::StatusResponse* proto);
void Fill(const SchedulingStatus& scheduling, v1::Scheduling* proto);
void Fill(const PlacementStats& stats, v1::BalanceStatus* proto);
void Fill(const HotKey& key, v1::HotKey* proto);
void Fill(const Restore& restore, v1::Restore* proto);
void Fill(const BackupNote& backup, v1::BackupNote* proto);

// Returns the approximate size of a route in a message, in bytes.
size_t SizeOf(const Route& route);

}  // namespace nokv::pd
