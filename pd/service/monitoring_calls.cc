#include "pd/service/monitoring_calls.h"

#include "pd/service/translate.h"
#include "pd/service/translate_monitoring.h"

#include <utility>

namespace nokv::pd {
namespace {

// The health is read first. So the tolerance is never older than the list of silent stores.
void FillStatus(PlacementDriver& driver, v1::StatusResponse* proto) {
  Fill(driver.GetHealth(), proto);
  Fill(driver.monitor().GetConcerns(), proto);
  const PlacementStats stats = driver.GetStats();
  proto->set_cluster_id(driver.cluster_id());
  proto->set_cluster_version(stats.version.version);
  proto->set_uptime_ms(stats.uptime_ms);
  proto->set_timestamp_lead_ms(stats.timestamp_lead_ms);
  proto->set_gives_timestamps(driver.GivesTimestamps());
  proto->set_clock_ahead_ms(stats.clock_held_back_ms);
  proto->set_short_gc_lag_ms(stats.gc.short_lag_ms);
  proto->set_regions_in_repair(stats.regions_in_repair);
  proto->set_checks_users(driver.user_registry().Current()->is_checking());
  Fill(stats, proto->mutable_balance());
  if (stats.restore.has_value()) {
    Fill(*stats.restore, proto->mutable_restore());
    proto->mutable_restore()->clear_progress();
  }
  if (stats.last_backup.has_value()) Fill(*stats.last_backup, proto->mutable_last_backup());
  for (const GcHold& hold : stats.gc.continuous_backups)
    Fill(hold, proto->add_continuous_backups());
  if (!stats.gc.continuous_backups.empty()) {
    Fill(stats.gc.SlowestContinuousBackup(), proto->mutable_continuous_backup());
  }
  if (stats.tolerance.has_value()) Fill(*stats.tolerance, proto->mutable_tolerance());
}

void FillGateways(PlacementDriver& driver, v1::StatusResponse* proto) {
  for (const GatewayStatus& gateway : driver.gateways().List()) {
    Fill(gateway, proto->add_gateways());
  }
}

}  // namespace

absl::StatusOr<v1::StatusResponse> MakeStatus(PlacementDriver& driver,
                                              const v1::StatusRequest& request) {
  if (request.cluster_id() != 0) RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  v1::StatusResponse response;
  FillStatus(driver, &response);
  if (request.lists_gateways()) FillGateways(driver, &response);
  return response;
}

absl::StatusOr<v1::OverviewResponse> MakeOverview(PlacementDriver& driver,
                                                  const v1::OverviewRequest& request) {
  if (request.cluster_id() != 0) RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  v1::OverviewResponse response;
  FillStatus(driver, response.mutable_status());
  FillGateways(driver, response.mutable_status());
  const MemberPage page{.member_id = request.page().member_id(), .url = request.page().url()};
  Fill(driver.monitor().GetOverview(page), request.known_profile_id(), &response);
  return response;
}

absl::StatusOr<v1::StoreStopResponse> JudgeStoreStop(PlacementDriver& driver,
                                                     const v1::StoreStopRequest& request) {
  if (request.cluster_id() != 0) RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  ASSIGN_OR_RETURN(const StoreStop stop,
                   driver.monitor().CheckStoreStop(StoreId{request.store_id()}));
  v1::StoreStopResponse response;
  Fill(stop, &response);
  return response;
}

absl::StatusOr<v1::GatewayHeartbeatResponse> ReportGateway(
    PlacementDriver& driver, const v1::GatewayHeartbeatRequest& request) {
  if (request.cluster_id() != 0) RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  GatewayReport report = GatewayReportFrom(request.report());
  if (request.is_leaving()) {
    driver.gateways().Forget(report);
  } else {
    RETURN_IF_ERROR(driver.gateways().Note(std::move(report)));
  }
  return v1::GatewayHeartbeatResponse();
}

}  // namespace nokv::pd
