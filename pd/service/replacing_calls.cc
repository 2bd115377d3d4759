#include "pd/service/replacing_calls.h"

#include "lib/region/region_proto.h"

#include <utility>

namespace nokv::pd {

absl::StatusOr<v1::RecoverRegionsResponse> Recover(PlacementDriver& driver,
                                                   const v1::RecoverRegionsRequest& request) {
  RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  RecoveryRequest recovery{.store = request.store_id(),
                           .identity = request.identity(),
                           .incarnation = request.incarnation(),
                           .is_old_directory = request.is_old_directory()};
  for (const v1::SurvivingReplica& replica : request.replicas()) {
    recovery.replicas.push_back({nokv::FromProto(replica.region()), replica.is_changing()});
  }
  ASSIGN_OR_RETURN(const ReplacementPlan plan,
                   driver.replacer().ReplaceRegions(
                       {std::move(recovery), request.waited_ms(), request.is_dry_run()}));
  v1::RecoverRegionsResponse response;
  response.set_awaited(plan.awaited);
  response.set_refusal(plan.refusal);
  response.set_is_old_directory(plan.is_old_directory);
  for (const Replacement& replacement : plan.replacements) {
    if (!replacement.is_lost) *response.add_recovered() = nokv::ToProto(replacement.region);
  }
  for (const Region& region : plan.alive) *response.add_alive() = nokv::ToProto(region);
  return response;
}

absl::StatusOr<v1::GiveUpRegionResponse> GiveUp(PlacementDriver& driver,
                                                const v1::GiveUpRegionRequest& request) {
  RETURN_IF_ERROR(driver.CheckClusterId(request.cluster_id()));
  const GiveUpRequest lost{.region = request.region_id(), .key = request.key()};
  ASSIGN_OR_RETURN(
      const ReplacementPlan plan,
      driver.replacer().ReplaceRegions({lost, request.waited_ms(), request.is_dry_run()}));
  v1::GiveUpRegionResponse response;
  response.set_awaited(plan.awaited);
  if (plan.awaited.empty()) {
    *response.mutable_empty_region() = nokv::ToProto(plan.replacements.front().region);
  }
  return response;
}

}  // namespace nokv::pd
