#include "pd/service/translate_monitoring.h"

#include "pd/health_report.h"
#include "pd/model/scheduling.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <string>

namespace nokv::pd {
namespace {

constexpr double kCommandRateMax = 1e9;
constexpr int kUnreachableMax = 256;
constexpr int kFailingRegionsMax = 16;

ReportedHealth HealthFrom(const meta::v1::ProcessHealth& proto) {
  const auto& ids = proto.unreachable_ids();
  const std::set<StoreId> sorted(ids.begin(), ids.begin() + std::min(ids.size(), kUnreachableMax));
  return {.faults = HealthFaultsOf(proto), .unreachable = {sorted.begin(), sorted.end()}};
}

void FillHealth(const ReportedHealth& health, meta::v1::ProcessHealth* proto) {
  *proto = HealthReportOf(health.faults);
  proto->mutable_unreachable_ids()->Add(health.unreachable.begin(), health.unreachable.end());
}

StoreProbe ProbeFrom(const v1::ProbeReport& proto) {
  const auto& ids = proto.failing_region_ids();
  return {.has_worked = proto.has_worked(),
          .age_ms = proto.age_ms(),
          .failure = proto.failure().substr(0, kFaultDetailBytesMax),
          .failing_regions = {ids.begin(), ids.begin() + std::min(ids.size(), kFailingRegionsMax)},
          .region_failure = proto.region_failure().substr(0, kFaultDetailBytesMax)};
}

void FillProbe(const StoreProbe& probe, v1::ProbeReport* proto) {
  proto->set_has_worked(probe.has_worked);
  proto->set_age_ms(probe.age_ms);
  proto->set_failure(probe.failure);
  for (const RegionId region : probe.failing_regions) proto->add_failing_region_ids(region);
  proto->set_region_failure(probe.region_failure);
}

Durations DurationsFrom(const v1::Durations& proto) {
  const auto& limits = proto.limits_us();
  const bool is_valid =
      static_cast<size_t>(limits.size()) <= kDurationLimitsMax &&
      proto.counts_size() == limits.size() + 1 &&
      std::adjacent_find(limits.begin(), limits.end(), std::greater_equal<>()) == limits.end();
  if (!is_valid) return {};
  return {.limits_us = {limits.begin(), limits.end()},
          .counts = {proto.counts().begin(), proto.counts().end()}};
}

void FillDurations(const Durations& durations, v1::Durations* proto) {
  proto->mutable_limits_us()->Add(durations.limits_us.begin(), durations.limits_us.end());
  proto->mutable_counts()->Add(durations.counts.begin(), durations.counts.end());
}

void FillTraffic(const StoreTraffic& traffic, v1::StoreTraffic* proto) {
  proto->set_process(traffic.process);
  proto->set_reads(traffic.reads);
  proto->set_writes(traffic.writes);
  proto->set_conflicts(traffic.conflicts);
  if (!traffic.read_durations.counts.empty()) {
    FillDurations(traffic.read_durations, proto->mutable_read_durations());
  }
  if (!traffic.write_durations.counts.empty()) {
    FillDurations(traffic.write_durations, proto->mutable_write_durations());
  }
}

v1::TaskKind ProtoOfKind(TaskKind kind) {
  switch (kind) {
    case TaskKind::kRepair:
      return v1::TASK_KIND_REPAIR;
    case TaskKind::kMove:
      return v1::TASK_KIND_MOVE;
    case TaskKind::kCopy:
      return v1::TASK_KIND_COPY;
    case TaskKind::kSplit:
      return v1::TASK_KIND_SPLIT;
    case TaskKind::kMerge:
      return v1::TASK_KIND_MERGE;
  }
  return v1::TASK_KIND_UNSPECIFIED;
}

void FillTask(const RegionTask& task, v1::Task* proto) {
  proto->set_kind(ProtoOfKind(task.kind));
  proto->set_region_id(task.region);
  proto->set_from_store_id(task.from);
  proto->set_to_store_id(task.to);
  proto->set_done_bytes(task.done_bytes);
  proto->set_total_bytes(task.total_bytes);
  proto->set_step(std::string(task.step));
  proto->set_stalled_ms(task.stalled_ms);
  proto->set_waits_for(task.waits_for);
}

void FillSpan(const KeySpan& span, v1::KeySpan* proto) {
  proto->set_start_key(span.start_key);
  proto->set_regions(span.regions);
  proto->set_reads_per_second(span.load.reads_per_second);
  proto->set_writes_per_second(span.load.writes_per_second);
  proto->set_size_bytes(span.load.size_bytes);
  proto->set_region_id(span.region);
  proto->set_leader_store_id(span.leader_store);
  for (const StoreId store : span.stores) proto->add_store_ids(store);
}

}  // namespace

void TakeActivity(const v1::StoreStats& proto, StoreStats& stats) {
  if (proto.has_traffic()) {
    const v1::StoreTraffic& traffic = proto.traffic();
    stats.traffic = std::make_shared<const StoreTraffic>(
        StoreTraffic{.process = traffic.process(),
                     .reads = traffic.reads(),
                     .writes = traffic.writes(),
                     .conflicts = traffic.conflicts(),
                     .read_durations = DurationsFrom(traffic.read_durations()),
                     .write_durations = DurationsFrom(traffic.write_durations())});
  }
  for (const v1::CopyProgress& copy : proto.copies()) {
    if (stats.copies.size() == kCopiesPerStoreMax) break;
    stats.copies.push_back(
        {.region = RegionId{copy.region_id()}, .received_bytes = copy.received_bytes()});
  }
  if (proto.has_catch_up()) stats.replicas_behind = proto.catch_up().replicas_behind();
  stats.awaits_redundancy = proto.catch_up().awaits_redundancy();
  stats.health = HealthFrom(proto.health());
  if (proto.has_probe()) stats.probe = ProbeFrom(proto.probe());
  if (proto.has_watches()) {
    stats.watches = {.count = proto.watches().count(),
                     .lag_ms = proto.watches().lag_ms(),
                     .stuck_ms = proto.watches().stuck_ms(),
                     .obstacle = proto.watches().obstacle().substr(0, kFaultDetailBytesMax)};
  }
}

void FillActivity(const StoreStats& stats, v1::StoreStats* proto) {
  if (stats.traffic != nullptr) FillTraffic(*stats.traffic, proto->mutable_traffic());
  FillHealth(stats.health, proto->mutable_health());
  if (stats.probe.has_value()) FillProbe(*stats.probe, proto->mutable_probe());
  if (stats.watches.has_value()) {
    v1::WatchReport* const watches = proto->mutable_watches();
    watches->set_count(stats.watches->count);
    watches->set_lag_ms(stats.watches->lag_ms);
    watches->set_stuck_ms(stats.watches->stuck_ms);
    watches->set_obstacle(stats.watches->obstacle);
  }
  for (const CopyProgress& copy : stats.copies) {
    v1::CopyProgress* const shown = proto->add_copies();
    shown->set_region_id(copy.region);
    shown->set_received_bytes(copy.received_bytes);
  }
  if (stats.replicas_behind.has_value()) {
    proto->mutable_catch_up()->set_replicas_behind(*stats.replicas_behind);
    proto->mutable_catch_up()->set_awaits_redundancy(stats.awaits_redundancy);
  }
}

GatewayReport GatewayReportFrom(const v1::GatewayReport& proto) {
  const double rate = proto.commands_per_second();  // It may be no number.
  return {.process = proto.process(),
          .address = proto.address(),
          .host = proto.host(),
          .version = proto.version(),
          .uptime_ms = proto.uptime_ms(),
          .clients = proto.clients(),
          .commands_per_second = rate > 0 ? std::min(rate, kCommandRateMax) : 0,
          .problem = proto.problem(),
          .health = HealthFrom(proto.health())};
}

void Fill(const Concerns& concerns, v1::StatusResponse* proto) {
  for (const CrowdedPlace& place : concerns.crowded_places) {
    v1::CrowdedPlace* const shown = proto->add_crowded_places();
    shown->set_is_zone(place.is_zone);
    shown->set_name(place.name);
    shown->set_regions(place.regions);
    shown->set_region_id(place.region);
    shown->set_places(place.places);
  }
  for (const RegionTask& task : concerns.stalled_tasks) FillTask(task, proto->add_stalled_tasks());
  proto->set_repairs_wait_for(concerns.repairs_wait_for);
}

void Fill(const Tolerance& tolerance, v1::Tolerance* proto) {
  proto->set_spare_stores(tolerance.spare_stores);
  proto->set_weakest_regions(tolerance.weakest_regions);
  proto->set_weakest_region_id(tolerance.weakest_region);
}

void Fill(const GatewayStatus& gateway, v1::GatewayStatus* proto) {
  v1::GatewayReport* const report = proto->mutable_report();
  report->set_process(gateway.report.process);
  report->set_address(gateway.report.address);
  report->set_host(gateway.report.host);
  report->set_version(gateway.report.version);
  report->set_uptime_ms(gateway.report.uptime_ms);
  report->set_clients(gateway.report.clients);
  report->set_commands_per_second(gateway.report.commands_per_second);
  report->set_problem(gateway.report.problem);
  FillHealth(gateway.report.health, report->mutable_health());
  proto->set_is_silent(gateway.is_silent);
  proto->set_silent_ms(gateway.silent_ms);
}

void Fill(const StoreStop& stop, v1::StoreStopResponse* proto) {
  proto->set_is_safe(stop.is_safe);
  proto->set_explanation(stop.explanation);
  proto->set_regions(stop.regions);
  proto->set_regions_at_risk(stop.regions_at_risk);
  for (const RegionAtRisk& risk : stop.at_risk) {
    v1::RegionAtRisk* const shown = proto->add_at_risk();
    shown->set_region_id(risk.id);
    shown->set_voters(static_cast<uint32_t>(risk.voters));
    for (const StoreId store : risk.silent_stores) shown->add_silent_store_ids(store);
    for (const StoreId store : risk.behind_stores) shown->add_behind_store_ids(store);
  }
}

void Fill(const Overview& overview, uint64_t known_profile_id, v1::OverviewResponse* proto) {
  proto->set_pd_process(overview.process);
  v1::Tasks* const tasks = proto->mutable_tasks();
  for (const RegionTask& task : overview.tasks.running) FillTask(task, tasks->add_running());
  tasks->set_running_count(overview.tasks.count);
  tasks->set_replicas_to_replace(overview.replicas_to_replace);
  tasks->set_replicas_replaced(overview.replicas_replaced);
  tasks->set_repair_explanation(overview.repair_explanation);
  tasks->set_balance_explanation(overview.balance_explanation);
  for (const MemberPage& page : overview.pages) {
    v1::MemberPage* const shown = proto->add_pages();
    shown->set_member_id(page.member_id);
    shown->set_url(page.url);
  }
  if (overview.profile == nullptr || overview.profile->id == known_profile_id) return;
  v1::KeyProfile* const profile = proto->mutable_profile();
  profile->set_id(overview.profile->id);
  for (const KeySpan& span : overview.profile->spans) FillSpan(span, profile->add_spans());
}

}  // namespace nokv::pd
