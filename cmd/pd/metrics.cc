#include "cmd/pd/metrics.h"

#include "engine/base/call_results.h"
#include "engine/base/clock.h"
#include "ops/daemon/metrics.h"
#include "ops/daemon/process_health.h"
#include "ops/health/faults.h"
#include "ops/health/findings.h"
#include "ops/health/member_health.h"
#include "ops/health/summary.h"
#include "pd/follow_hold.h"
#include "pd/timestamp.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>
#include <utility>

namespace nokv::placement {
namespace {

using Families = std::vector<prometheus::MetricFamily>;
using Json = nlohmann::ordered_json;

// Maximum number of values for a label. They are limited because each value is a separate time
// series.
constexpr size_t kLeaderlessLabelledMax = 100;
constexpr size_t kRegionsLabelledMax = 500;
constexpr size_t kStoresLabelledMax = 1'000;

struct Figure {
  const char* name;
  const char* help;
  uint64_t value;
};

std::vector<Figure> Counters(const pd::PlacementStats& from) {
  return {
      {"timestamps", "Timestamps issued", from.timestamps},
      {"ids", "IDs allocated", from.ids},
      {"store_heartbeats", "Heartbeats of stores", from.store_heartbeats},
      {"region_reports", "Reports of regions", from.region_reports},
      {"region_reports_refused", "Reports that contradict what is known",
       from.region_reports_refused},
      {"operators_done", "Orders that were carried out", from.operators_done},
      {"operators_failed", "Orders that failed", from.operators_failed},
      {"replicas_replaced", "New replicas that were completed", from.replicas_replaced},
      {"splits", "Regions that were split", from.done.splits},
      {"merges", "Regions that took over their neighbour", from.done.merges},
      {"leader_transfers", "Leaders that moved to another store", from.done.leader_transfers},
      {"moves", "Replicas that moved for the balance or a merge", from.growth.completed.moves},
      {"moved_bytes", "Size of the replicas that moved", from.growth.completed.bytes},
  };
}

std::vector<Figure> Gauges(const pd::PlacementStats& from) {
  const pd::BackupNote backup = from.last_backup.value_or(pd::BackupNote());
  return {
      {"regions", "Regions known", from.regions},
      {"regions_in_repair",
       "Regions with a replica on a store that is down or draining, with an unfinished replica, or "
       "with too few",
       from.regions_in_repair},
      {"replicas_to_replace",
       "Replicas on stores that are down or draining, and regions with too few replicas",
       from.replicas_to_replace},
      {"operators_running", "Orders in progress", from.operators_running},
      {"scheduling_paused", "Whether the balance and merges are paused",
       from.scheduling.settings.is_paused ? 1u : 0u},
      {"moves_running", "Replicas that are moving", from.growth.running_moves},
      {"bytes_to_move", "Estimate of the data that the balance still has to move",
       from.growth.bytes_to_move},
      {"regions_asleep", "Regions that are idle and send no heartbeats", from.regions_asleep},
      {"borders_kept", "Pinned region boundaries", from.kept_boundaries},
      {"cluster_version", "Which log entries and record formats stores may use",
       from.version.version},
      {"gc_lag_seconds", "How long old versions are kept at least", from.gc.lag_ms / 1000},
      {"gc_limit_seconds_behind",
       "By how much the GC safe point is behind PD's time; 0 without one",
       from.gc.limit_behind_ms / 1000},
      {"gc_delete_seconds_behind",
       "By how much the timestamp below which old versions are deleted is behind PD's time",
       from.gc.delete_behind_ms / 1000},
      {"gc_holds", "Service safe points that keep old snapshots readable", from.gc.holds},
      {"gc_stalled",
       "1 if old versions are deleted more than a minute and twice the GC lag late: set an alarm",
       from.gc.is_stalled() ? 1u : 0u},
      {"restore_running", "1 while the cluster is in restore mode",
       from.restore.has_value() ? 1u : 0u},
      {"last_backup_timestamp_seconds", "Unix time of the data in the last backup; 0 without one",
       pd::PhysicalMs(backup.snapshot_ts) / 1000},
      {"continuous_backup_timestamp_seconds",
       "Unix time up to which the slowest continuous backup can restore; 0 without one",
       pd::PhysicalMs(from.gc.SlowestContinuousBackup().start_ts) / 1000},
      {"last_backup_size_bytes", "Size of the files of the last backup", backup.size_bytes},
      {"last_backup_duration_seconds", "How long the last backup took", backup.duration_ms / 1000},
  };
}

// Returns the number of stores in each state. Also returns states without stores, so that their
// metric drops to 0.
std::vector<std::pair<std::string, uint64_t>> StoresByState(const pd::PlacementStats& from) {
  constexpr std::array kStates = {pd::StoreState::kUp, pd::StoreState::kDisconnected,
                                  pd::StoreState::kDown, pd::StoreState::kDraining,
                                  pd::StoreState::kTombstone};
  std::vector<std::pair<std::string, uint64_t>> stores;
  for (const pd::StoreState state : kStates) {
    const auto found = from.stores.find(state);
    stores.emplace_back(ToString(state), found == from.stores.end() ? 0 : found->second);
  }
  return stores;
}

double Number(uint64_t value) { return static_cast<double>(value); }

bool IsWithoutLeader(const pd::Health& health, RegionId id) {
  const auto found = std::lower_bound(
      health.without_leader.begin(), health.without_leader.end(), id,
      [](const pd::RegionWithoutLeader& region, RegionId wanted) { return region.id < wanted; });
  return found != health.without_leader.end() && found->id == id;
}

void AddRegions(pd::PlacementDriver& pd, const pd::Health& health, Families& out) {
  out.push_back(daemon::Gauge({"nokv_pd_regions_without_leader",
                               "Regions that have had no leader for longer than an election takes"},
                              Number(health.regions_without_leader)));
  auto leaderless =
      daemon::GaugeFamily({"nokv_pd_region_without_leader_seconds",
                           "How long a region has had no leader; of the first 100 that have none"});
  for (size_t i = 0; i < std::min(health.without_leader.size(), kLeaderlessLabelledMax); ++i) {
    const pd::RegionWithoutLeader& region = health.without_leader[i];
    daemon::AddValue(leaderless, Number(health.at_ms - region.since_ms) * 1e-3,
                     {{"region", std::to_string(region.id)}});
  }
  out.push_back(std::move(leaderless));
  auto sizes = daemon::GaugeFamily(
      {"nokv_pd_region_size_bytes",
       "Approximate size of a region's data on one store; of the first 500 in order of keys"});
  auto leaders = daemon::GaugeFamily(
      {"nokv_pd_region_leader_store",
       "Number of the store that leads a region, 0 for none; of the first 500 in order of keys"});
  for (const pd::Route& route : pd.ScanRegions("", "", kRegionsLabelledMax)) {
    const Peer* const leader = route.region.FindPeer(route.leader);
    const bool is_led = leader != nullptr && !IsWithoutLeader(health, route.region.id);
    daemon::AddValue(leaders, is_led ? Number(leader->store) : 0,
                     {{"region", std::to_string(route.region.id)}});
    daemon::AddValue(sizes, Number(route.size_bytes),
                     {{"region", std::to_string(route.region.id)}});
  }
  out.push_back(std::move(leaders));
  out.push_back(std::move(sizes));
}

// An older store reports only the free space and its own files.
double DiskSize(const pd::StoreHealth& store) {
  return Number(store.stats.disk_bytes != 0 ? store.stats.disk_bytes : store.stats.capacity_bytes);
}

void AddStores(const pd::Health& health, Families& out) {
  struct Column {
    const char* name;
    const char* help;
    double (*value)(const pd::StoreHealth& store);
    bool needs_report;  // If true, the metric is left out unless the store reports.
  };

  constexpr std::array kColumns = {
      Column{"up", "Whether the store reports",
             [](const pd::StoreHealth& store) { return store.is_silent ? 0.0 : 1.0; }, false},
      Column{"silent_seconds", "Time since the store's last report",
             [](const pd::StoreHealth& store) { return Number(store.silent_ms) * 1e-3; }, false},
      Column{"regions_led", "Regions that the store was last known to lead",
             [](const pd::StoreHealth& store) { return Number(store.leaders); }, false},
      Column{"replicas", "Regions with a replica on the store",
             [](const pd::StoreHealth& store) { return Number(store.peers); }, false},
      Column{"region_bytes", "Size of the regions with a replica on the store",
             [](const pd::StoreHealth& store) { return Number(store.region_bytes); }, false},
      Column{"keys_per_second", "Keys that are read or written in the regions that the store leads",
             [](const pd::StoreHealth& store) { return Number(store.requests); }, true},
      Column{"replicas_catching_up", "Replicas that lack more than 1,024 entries",
             [](const pd::StoreHealth& store) { return Number(store.peers_catching_up); }, false},
      Column{"replicas_left_behind",
             "Replicas that lack truncated log entries and need a Raft snapshot",
             [](const pd::StoreHealth& store) { return Number(store.peers_left_behind); }, false},
      Column{"disk_full", "1 while the store refuses puts because its disk is full",
             [](const pd::StoreHealth& store) { return store.stats.is_disk_full ? 1.0 : 0.0; },
             true},
      Column{"disk_slow", "1 while the store avoids leading because its disk hangs or is slow",
             [](const pd::StoreHealth& store) { return store.stats.is_disk_slow ? 1.0 : 0.0; },
             true},
      Column{"disk_available_bytes", "Free space of the store's disk",
             [](const pd::StoreHealth& store) { return Number(store.stats.available_bytes); },
             true},
      Column{"disk_capacity_bytes", "Free space and the store's own files",
             [](const pd::StoreHealth& store) { return Number(store.stats.capacity_bytes); }, true},
      Column{"disk_size_bytes", "Used and free space of the store's disk, as df counts them",
             DiskSize, true},
  };
  for (const Column& column : kColumns) {
    auto family = daemon::GaugeFamily({fmt::format("nokv_pd_store_{}", column.name), column.help});
    for (size_t i = 0; i < std::min(health.stores.size(), kStoresLabelledMax); ++i) {
      const pd::StoreHealth& store = health.stores[i];
      if (column.needs_report && (store.is_silent || !store.has_reported)) continue;
      daemon::AddValue(family, column.value(store), {{"store", std::to_string(store.record.id)}});
    }
    out.push_back(std::move(family));
  }
}

std::vector<Figure> MemberGauges(const pd::v1::MembersResponse& view, bool leads) {
  const auto silent =
      std::count_if(view.members().begin(), view.members().end(),
                    [](const pd::v1::MemberStatus& member) { return member.is_silent(); });
  return {
      {"is_leader", "1 if this member leads PD", leads ? 1u : 0u},
      {"has_leader", "1 if this member knows a leader of PD", view.leader_id() != 0 ? 1u : 0u},
      {"term", "Raft term of this member; each election raises it", view.term()},
      {"members", "Members of PD", static_cast<uint64_t>(view.members_size())},
      {"members_silent", "Members that this one can't reach", static_cast<uint64_t>(silent)},
      {"voters", "Members that have a vote", static_cast<uint64_t>(health::CountVoters(view))},
      {"spare_voters", "How many more voters may fail",
       static_cast<uint64_t>(std::max(0, health::CountSpareVoters(view)))},
  };
}

void AddMembers(const pd::v1::MembersResponse& view, Families& out) {
  auto up = daemon::GaugeFamily({"nokv_pd_member_up", "Whether this member reaches a member"});
  auto lag = daemon::GaugeFamily(
      {"nokv_pd_member_lag_entries", "Committed log entries that a member has not applied"});
  auto clock = daemon::GaugeFamily({"nokv_pd_member_clock_ahead_seconds",
                                    "A member's clock minus the median of the voters' clocks"});
  auto disk = daemon::GaugeFamily(
      {"nokv_pd_member_disk_wait_seconds", "How long a member's present write has been waiting"});
  for (const pd::v1::MemberStatus& member : view.members()) {
    const daemon::Labels labels = {{"member", std::to_string(member.member().id())}};
    daemon::AddValue(up, member.is_silent() ? 0 : 1, labels);
    if (member.is_silent()) continue;
    daemon::AddValue(lag, Number(member.entries_behind()), labels);
    daemon::AddValue(clock, static_cast<double>(member.clock_ahead_ms()) * 1e-3, labels);
    daemon::AddValue(disk, Number(member.write_ms()) * 1e-3, labels);
  }
  out.insert(out.end(), {up, lag, clock, disk});
}

void AddGauges(const std::vector<Figure>& figures, Families& out) {
  for (const Figure& figure : figures) {
    out.push_back(
        daemon::Gauge({fmt::format("nokv_pd_{}", figure.name), figure.help}, Number(figure.value)));
  }
}

void AddFollowers(const std::vector<pd::GcHold>& holds, Families& out) {
  auto lags = daemon::GaugeFamily({"nokv_pd_continuous_backup_lag_seconds",
                                   "Age of the newest state that a follower can restore"});
  const uint64_t now_ms = SystemClock().WallMillis();
  for (const pd::GcHold& hold : holds) {
    const pd::BackupFollower follower = pd::FollowerOfHold(hold.name);
    daemon::AddValue(
        lags, Number(now_ms - std::min(now_ms, pd::PhysicalMs(hold.start_ts))) * 1e-3,
        {{"place", std::string(follower.place)}, {"follower", std::string(follower.id)}});
  }
  out.push_back(std::move(lags));
}

void AddCluster(pd::PlacementDriver& pd, Families& out) {
  const pd::PlacementStats stats = pd.GetStats();
  for (const Figure& figure : Counters(stats)) {
    out.push_back(daemon::Counter({fmt::format("nokv_pd_{}_total", figure.name), figure.help},
                                  Number(figure.value)));
  }
  AddGauges(Gauges(stats), out);
  AddFollowers(stats.gc.continuous_backups, out);
  auto stores = daemon::GaugeFamily({"nokv_pd_stores", "Stores by their state"});
  for (const auto& [state, count] : StoresByState(stats)) {
    daemon::AddValue(stores, Number(count), {{"state", state}});
  }
  out.push_back(std::move(stores));
  auto holders = daemon::GaugeFamily(
      {"nokv_pd_cluster_version_holder",
       "Stores that keep the cluster version from rising: what they support, 0 if not heard yet"});
  for (const pd::VersionHolder& holder : stats.version.holders) {
    daemon::AddValue(holders, holder.supports, {{"store", std::to_string(holder.store)}});
  }
  out.push_back(std::move(holders));
  out.push_back(daemon::Gauge(
      {"nokv_pd_timestamp_lead_seconds", "By how much timestamps are ahead of the wall clock"},
      Number(stats.timestamp_lead_ms) * 1e-3));
  const pd::Health health = pd.GetHealth();
  AddRegions(pd, health, out);
  AddStores(health, out);
}

void AddStoreFaults(const pd::v1::StatusResponse& status, Families& out) {
  health::Faults found = health::FaultsOf(status);
  auto faults = daemon::GaugeFamily(
      {"nokv_pd_store_fault", "1 for each cause that `nokv status` names for the store"});
  auto probes = daemon::GaugeFamily(
      {"nokv_pd_store_probe_failing", "1 while no write and read through the store works"});
  size_t labelled = 0;
  for (const pd::v1::StoreStatus& store : status.stores()) {
    if (labelled++ == kStoresLabelledMax) break;
    const std::string id = std::to_string(store.store().id());
    for (const std::string_view cause : found.of_store[store.store().id()]) {
      daemon::AddValue(faults, 1, {{"store", id}, {"cause", std::string(cause)}});
    }
    if (store.is_silent() || !store.stats().has_probe()) continue;
    daemon::AddValue(probes, store.stats().probe().failure().empty() ? 0 : 1, {{"store", id}});
  }
  out.push_back(std::move(faults));
  out.push_back(std::move(probes));
}

// Adds the answers of `nokv status` that no other metric has, so that a dashboard need not judge.
void AddAnswers(pd::Member& member, const pd::v1::MembersResponse& view, Families& out) {
  const CallResults<absl::StatusOr<pd::v1::StatusResponse>> answer;
  pd::v1::StatusRequest request;
  request.set_lists_gateways(true);
  member.Call(&pd::Service::GetStatus, std::move(request), answer.callback());
  // The call waits only if this member has just lost its leadership.
  const auto arrived = answer.Take(absl::Seconds(1));
  if (arrived.empty() || !arrived.front().ok()) return;
  const auto& status = arrived.front();
  const health::Summary judged = health::Judge(*status, view, SystemClock().WallMillis());
  out.push_back(daemon::Gauge(
      {"nokv_pd_health_level", "0 if all is well, 1 with a warning, 2 a problem, 3 an outage"},
      static_cast<int>(judged.health.level)));
  if (judged.spare_stores.number) {
    out.push_back(daemon::Gauge(
        {"nokv_pd_spare_stores", "How many more stores may fail; negative if a majority is lost"},
        *judged.spare_stores.number));
  }
  auto gateways = daemon::GaugeFamily({"nokv_pd_gateways", "Gateways by their state"});
  for (const std::string_view state : {"up", "not_ready", "silent"}) {
    const auto count = std::count_if(
        status->gateways().begin(), status->gateways().end(),
        [state](const auto& gateway) { return health::GatewayState(gateway) == state; });
    daemon::AddValue(gateways, static_cast<double>(count), {{"state", std::string(state)}});
  }
  out.push_back(std::move(gateways));
  AddStoreFaults(*status, out);
}

void AddClusterJson(pd::PlacementDriver& pd, Json& out) {
  const pd::PlacementStats stats = pd.GetStats();
  for (const Figure& figure : Counters(stats)) out[figure.name] = figure.value;
  out["timestamp_lead_milliseconds"] = stats.timestamp_lead_ms;
  for (const Figure& figure : Gauges(stats)) out[figure.name] = figure.value;
  out["regions_without_leader"] = pd.GetHealth().regions_without_leader;
  Json stores = Json::object();
  for (const auto& [state, count] : StoresByState(stats)) stores[state] = count;
  out["stores"] = std::move(stores);
  out["cluster_version_explanation"] = stats.version.Explain();
  out["gc_explanation"] = stats.gc.Explain();
  const pd::Diagnosis diagnosis = pd.Diagnose();
  out["repair_explanation"] = diagnosis.repair;
  out["balance_explanation"] = diagnosis.growth;
}

}  // namespace

Families Metrics::Collect() const {
  const pd::v1::MembersResponse view =
      sources_.member.GetMembers().value_or(pd::v1::MembersResponse());
  Families out;
  bool leads = false;
  if (const std::shared_ptr<pd::PlacementDriver> driver = sources_.member.driver()) {
    leads = true;
    AddCluster(*driver, out);
  }
  if (leads) AddAnswers(sources_.member, view, out);
  AddGauges(MemberGauges(view, leads), out);
  AddMembers(view, out);
  out.push_back(daemon::HealthMetric(pd::OwnFaults(view)));
  out.push_back(
      daemon::Counter({"nokv_pd_clock_steps_back_total", "Times that the wall clock went back"},
                      Number(sources_.clock_steps_back)));
  if (const absl::StatusOr<uint64_t> free = sources_.free_bytes(); free.ok()) {
    out.push_back(daemon::Gauge({"nokv_pd_disk_available_bytes", "Free space of PD's own disk"},
                                Number(*free)));
  }
  for (auto& family : sources_.security.Metrics()) out.push_back(std::move(family));
  for (auto& family : sources_.scrub.Metrics()) out.push_back(std::move(family));
  out.push_back(daemon::BuildInfo());
  for (auto& family : daemon::ProcessMetrics()) out.push_back(std::move(family));
  return out;
}

std::string Metrics::ToJson() const {
  const pd::v1::MembersResponse view =
      sources_.member.GetMembers().value_or(pd::v1::MembersResponse());
  const std::shared_ptr<pd::PlacementDriver> driver = sources_.member.driver();
  Json out = {{"cluster_id", fmt::format("{:016x}", view.cluster_id())},
              {"member_id", view.member_id()},
              {"leader_id", view.leader_id()},
              {"clock_steps_back", sources_.clock_steps_back.load()}};
  for (const Figure& figure : MemberGauges(view, driver != nullptr)) {
    out[figure.name] = figure.value;
  }
  if (driver != nullptr) AddClusterJson(*driver, out);
  return Json{{"NoKV.Pd", std::move(out)}}.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace nokv::placement
