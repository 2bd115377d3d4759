#include "ops/health/findings.h"

#include "lib/region/restore_stage.h"
#include "ops/health/faults.h"
#include "ops/health/member_health.h"
#include "ops/health/security.h"
#include "ops/health/watches.h"
#include "ops/text/text.h"
#include "pd/follow_hold.h"
#include "pd/scrub_report.h"
#include "pd/timestamp.h"

#include <absl/time/time.h>
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

namespace nokv::health {
namespace {

using Findings = std::vector<Finding>;
using pd::v1::GatewayStatus;
using pd::v1::StatusResponse;
using pd::v1::StoreStatus;

constexpr int kPlacesNamedMax = 4;
constexpr size_t kObstaclesNamedMax = 3;
// A restart of PD puts timestamps a few seconds ahead.
constexpr uint64_t kLeadShownMs = 10'000;
// With fewer stores, no placement of the replicas survives a failure.
constexpr int kStoresForASpare = 3;

std::string ExactTime(uint64_t ms) {
  return absl::FormatDuration(absl::Seconds(static_cast<int64_t>(ms / 1'000)));
}

std::vector<uint64_t> StoresThat(const StatusResponse& status, bool (*holds)(const StoreStatus&)) {
  std::vector<uint64_t> ids;
  for (const StoreStatus& store : status.stores()) {
    if (holds(store)) ids.push_back(store.store().id());
  }
  return ids;
}

// The cluster doesn't need a store without replicas.
bool IsMissed(const StoreStatus& store) { return store.is_silent() && store.peers() > 0; }

// A new leader of PD waits some seconds before it calls a store silent.
bool IsAwaited(const StoreStatus& store) {
  return !store.is_silent() && !store.has_stats() && store.peers() > 0;
}

struct StoreTrouble {
  Level level = Level::kProblem;
  std::string_view one = {};   // "has a full disk"
  std::string_view many = {};  // "have full disks"
  std::string next_step = {};
};

void AddStores(const std::vector<uint64_t>& ids, StoreTrouble trouble, Findings& out) {
  if (ids.empty()) return;
  out.push_back({trouble.level,
                 fmt::format("{} {}", IdsText("store", ids, ids.size()),
                             ids.size() == 1 ? trouble.one : trouble.many),
                 std::move(trouble.next_step)});
}

void AddLostRegions(const StatusResponse& status, Findings& out) {
  const std::vector<uint64_t> missed = StoresThat(status, IsMissed);
  const std::string next_step =
      missed.empty()
          ? "wait a few seconds for an election; then read the stores' logs, and check the network "
            "between them"
          : fmt::format(
                "start {}; if the data there is lost for good, use `nokv region recover` on a "
                "store with a replica, or else `nokv region give-up`: see \"If a majority is "
                "lost\" in docs/operate/disaster-recovery.md",
                IdsText("store", missed, missed.size()));
  if (const uint64_t count = status.regions_without_leader(); count > 0) {
    std::vector<uint64_t> regions;
    for (const auto& region : status.without_leader()) regions.push_back(region.region_id());
    out.push_back({Level::kOutage,
                   fmt::format("{} {} no leader", IdsText("region", regions, count),
                               count == 1 ? "has" : "have"),
                   next_step});
  } else if (status.tolerance().spare_stores() < 0 && !missed.empty()) {
    // PD notices the silent stores a little earlier than the missing leaders.
    out.push_back(
        {Level::kOutage,
         fmt::format("region {} has lost its majority", status.tolerance().weakest_region_id()),
         next_step});
  }
}

void AddRestore(const StatusResponse& status, uint64_t now_ms, Findings& out) {
  if (!status.has_restore()) return;
  const pd::v1::Restore& restore = status.restore();
  out.push_back(
      {Level::kProblem,
       fmt::format("the cluster has been in restore mode for {}, because a restore or an import is "
                   "not complete: {}",
                   ExactTime(now_ms - std::min(now_ms, restore.began_ms())),
                   cli::Escape(restore.description())),
       restore.source() == kLostRestoreSource
           ? "start all stores; if the cluster stays in restore mode and the command has ended, "
             "run it again with --start-over"
           : "wait: the cluster opens when it is complete; if its command has ended, run it "
             "again"});
}

std::string StepForSilentStores(const StatusResponse& status, const std::vector<uint64_t>& ids) {
  for (const StoreStatus& store : status.stores()) {
    if (ids.size() > 1 || !IsMissed(store) || store.replaced_by_store_id() == 0) continue;
    return fmt::format(
        "store {} has replaced it: stop no store until PD has restored the replicas; if a volume "
        "was only not mounted, see \"Replacing a disk or a machine\" in docs/operate/stores.md",
        store.replaced_by_store_id());
  }
  const bool is_one = ids.size() == 1;
  return fmt::format(
      "start {}, or repair the network; if {} lost for good, add a store and run `nokv store "
      "decommission {}`",
      is_one ? "it" : "them", is_one ? "it is" : "one is",
      is_one ? std::to_string(ids.front()) : "ID");
}

void AddStoreTroubles(const StatusResponse& status, Findings& out) {
  const std::vector<uint64_t> missed = StoresThat(status, IsMissed);
  AddStores(missed,
            {.one = "is silent (unreachable)",
             .many = "are silent (unreachable)",
             .next_step = StepForSilentStores(status, missed)},
            out);
  AddStores(StoresThat(status, IsFull),
            {.one = "has a full disk",
             .many = "have full disks",
             .next_step = "make room there, delete keys, or add a store with `nokv serve`"},
            out);
  AddStores(StoresThat(status, IsSlow),
            {.one = "has a disk that hangs or is slow, so others lead its regions",
             .many = "have disks that hang or are slow, so others lead their regions",
             .next_step = "read the system's log there, and look for other load on the disk; if it "
                          "does not recover, run `nokv store decommission ID`"},
            out);
  std::set<uint64_t> left;
  for (const auto& replica : status.replicas_behind()) {
    if (replica.is_left_behind()) left.insert(replica.store_id());
  }
  AddStores(
      {left.begin(), left.end()},
      {.one = "has replicas that need a Raft snapshot",
       .many = "have replicas that need a Raft snapshot",
       .next_step =
           "keep all stores running until the snapshots have arrived; they begin by themselves"},
      out);
  AddStores(StoresThat(status, IsNearlyFull),
            {.level = Level::kWarning,
             .one = "has a nearly full disk",
             .many = "have nearly full disks",
             .next_step = "make room there, or add a store with `nokv serve`, before writes fail"},
            out);
}

void AddTimeTroubles(const StatusResponse& status, Findings& out) {
  if (status.short_gc_lag_ms() > 0) {
    out.push_back(
        {Level::kProblem,
         fmt::format("old versions are kept for only {} while a disk is full, so that deletes free "
                     "space; older snapshots need a service safe point (GC hold)",
                     ExactTime(status.short_gc_lag_ms())),
         "make room on the full disk; then the usual time applies again"});
  }
  if (!status.gives_timestamps()) {
    out.push_back({Level::kOutage, "PD gives no timestamps, because its disk hangs",
                   "read the system's log on PD's leader; if PD has other members, stop this one"});
  }
  if (status.timestamp_lead_ms() >= kLeadShownMs) {
    out.push_back(
        {Level::kProblem,
         fmt::format("timestamps are {} ahead of PD's clock; writes work, but keys that "
                     "expire at a given date do so that much too early",
                     ExactTime(status.timestamp_lead_ms())),
         "check NTP on PD's machines; see \"Wrong clocks\" in docs/operate/troubleshooting.md"});
  }
  if (status.clock_ahead_ms() > 0) {
    out.push_back({Level::kProblem,
                   fmt::format("PD's clock is {} ahead of the cluster's time; check it",
                               ExactTime(status.clock_ahead_ms())),
                   "check NTP on the machines of PD and of the stores"});
  }
}

void AddRedundancy(const StatusResponse& status, Findings& out) {
  const pd::v1::Scheduling& settings = status.balance().scheduling();
  if (status.has_tolerance() && status.tolerance().spare_stores() == 0 &&
      CountStores(status) >= kStoresForASpare) {
    std::string next_step = fmt::format(
        "stop no store until region {} has three replicas that are up to date; `nokv region list` "
        "shows them",
        status.tolerance().weakest_region_id());
    if (!StoresThat(status, IsMissed).empty()) {
      next_step = "stop no other store until the unreachable ones are back or replaced";
    } else if (settings.replicas() == 1 || settings.replicas() == 2) {
      next_step = "raise the number of replicas with `nokv region replicas 3`";
    }
    out.push_back({Level::kWarning, "no more stores may fail, or some keys become unavailable",
                   std::move(next_step)});
  }
  const int64_t usable_stores =
      std::count_if(status.stores().begin(), status.stores().end(),
                    [](const StoreStatus& store) { return !store.is_silent() || IsMissed(store); });
  if (settings.regions_with_too_few() > 0 && usable_stores < int64_t{settings.replicas()}) {
    out.push_back(
        {Level::kWarning,
         fmt::format("there are too few stores for {} replicas", settings.replicas()),
         "add stores with `nokv serve`, or lower the number with `nokv region replicas`"});
  }
  if (status.regions_in_repair() > 0) {
    out.push_back(
        {Level::kWarning,
         "PD repairs " + cli::Counted(status.regions_in_repair(), "region", "regions"),
         "wait; `nokv region list` shows the replicas; if nothing changes, add a store or disk "
         "space"});
  }
}

void AddCrowdedPlaces(const StatusResponse& status, Findings& out) {
  for (int i = 0; i < std::min(status.crowded_places_size(), kPlacesNamedMax); ++i) {
    const pd::v1::CrowdedPlace& place = status.crowded_places(i);
    const std::string_view kind = place.is_zone() ? "zone" : "host";
    out.push_back(
        {Level::kWarning,
         fmt::format("{} would have no majority if {} {} failed",
                     IdsText("region", {place.region_id()}, place.regions()), kind,
                     cli::Escape(place.name())),
         place.places() < kStoresForASpare
             ? fmt::format("start a store {} a third {}; PD then spreads the replicas",
                           place.is_zone() ? "in" : "on", kind)
             : fmt::format("PD spreads the replicas if the other {}s have running stores with "
                           "room, and `nokv region balance` is not paused",
                           kind)});
  }
}

void AddGateways(const StatusResponse& status, Findings& out) {
  std::vector<const GatewayStatus*> silent;
  std::vector<const GatewayStatus*> unready;
  for (const GatewayStatus& gateway : status.gateways()) {
    if (gateway.is_silent()) {
      silent.push_back(&gateway);
    } else if (!gateway.report().problem().empty()) {
      unready.push_back(&gateway);
    }
  }
  if (!silent.empty()) {
    const bool is_one = silent.size() == 1;
    out.push_back(
        {Level::kWarning,
         GatewayNames(silent) + (is_one ? " is silent (unreachable)" : " are silent (unreachable)"),
         fmt::format("start {}, check the network to PD, or send the clients to another gateway; "
                     "PD forgets an unreachable gateway after 5 minutes",
                     is_one ? "it" : "them")});
  }
  // No gateway is ready while the cluster is closed, and that has its own finding.
  if (unready.empty() || status.has_restore()) return;
  out.push_back(
      {Level::kWarning,
       fmt::format("{} {} not ready: {}", GatewayNames(unready), unready.size() == 1 ? "is" : "are",
                   cli::Escape(unready.front()->report().problem())),
       "solve the cluster's problems first; the gateway's /readyz and its log say more"});
}

void AddLaggingBackups(const StatusResponse& status, uint64_t now_ms, Findings& out) {
  for (const pd::v1::GcHold& hold : ContinuousBackupsOf(status)) {
    if (now_ms <= pd::PhysicalMs(hold.start_ts()) + pd::kFollowLagMsMax) continue;
    const pd::BackupFollower follower = pd::FollowerOfHold(hold.name());
    const bool has_id = !follower.id.empty();
    out.push_back({Level::kWarning,
                   fmt::format("the continuous backup to {}{} lags by more than {}", follower.place,
                               has_id ? fmt::format(" (follower {})", follower.id) : "",
                               RoughTime(pd::kFollowLagMsMax)),
                   fmt::format("start `nokv backup follow`, or read its log; if it has ended for "
                               "good, run it with --forget{}{}",
                               has_id ? " --follower " : "", follower.id)});
  }
}

void AddOldBackup(const StatusResponse& status, uint64_t now_ms, Findings& out) {
  if (!status.has_last_backup()) return;
  const uint64_t backup_ms = pd::PhysicalMs(status.last_backup().snapshot_ts());
  if (now_ms <= backup_ms + kOldBackupMs) return;
  out.push_back({Level::kWarning, "the last backup is older than " + RoughTime(kOldBackupMs),
                 "run `nokv backup create`, and repair the job that should have run it"});
}

}  // namespace

std::vector<pd::v1::GcHold> ContinuousBackupsOf(const StatusResponse& status) {
  const auto& holds = status.continuous_backups();
  if (holds.empty() && status.has_continuous_backup()) return {status.continuous_backup()};
  return {holds.begin(), holds.end()};
}

bool IsFull(const StoreStatus& store) { return !store.is_silent() && store.stats().is_disk_full(); }

bool IsNearlyFull(const StoreStatus& store) {
  const pd::v1::StoreStats& stats = store.stats();
  if (store.is_silent() || !store.has_stats() || stats.is_disk_full()) return false;
  return stats.available_bytes() <
         std::max(2 * stats.disk_reserve_bytes(), stats.capacity_bytes() / kNearlyFullPart);
}

bool IsSlow(const StoreStatus& store) { return !store.is_silent() && store.stats().is_disk_slow(); }

int CountStores(const StatusResponse& status) {
  return static_cast<int>(
      std::count_if(status.stores().begin(), status.stores().end(), [](const StoreStatus& store) {
        return store.replaced_by_store_id() == 0 || store.peers() > 0;
      }));
}

uint64_t DiskBytes(const pd::v1::StoreStats& stats) {
  if (stats.disk_bytes() != 0) return stats.disk_bytes();
  return stats.capacity_bytes() == UINT64_MAX ? 0 : stats.capacity_bytes();
}

std::string_view GatewayState(const GatewayStatus& gateway) {
  if (gateway.is_silent()) return "silent";
  return gateway.report().problem().empty() ? "up" : "not_ready";
}

Findings StalledTaskFindings(const StatusResponse& status) {
  Findings out;
  std::set<std::string_view> obstacles;
  for (const pd::v1::Task& task : status.stalled_tasks()) {
    if (out.size() == kObstaclesNamedMax || !obstacles.insert(task.waits_for()).second) continue;
    const std::string_view kind = TaskKindName(task.kind());
    out.push_back(
        {Level::kWarning,
         fmt::format("the {} of region {} has made no progress for {}: it waits for {}",
                     kind.empty() ? "change" : kind, task.region_id(), RoughTime(task.stalled_ms()),
                     cli::Escape(task.waits_for())),
         "solve the problems of the region's stores, or read their logs; the task then goes on"});
  }
  if (!status.repairs_wait_for().empty()) {
    out.push_back({Level::kWarning,
                   "the repairs make no progress: " + cli::Escape(status.repairs_wait_for()),
                   "start the unreachable stores, or add a healthy store with `nokv serve`"});
  }
  return out;
}

std::vector<ProcessScrub> ScrubsOf(const StatusResponse& status,
                                   const pd::v1::MembersResponse& members) {
  std::vector<ProcessScrub> scrubs;
  for (const StoreStatus& store : status.stores()) {
    if (store.is_silent() || !store.stats().has_scrub()) continue;
    scrubs.push_back({fmt::format("store {}", store.store().id()),
                      "keep all stores running: it copies the data from a good replica; if this "
                      "lasts, read its log",
                      pd::ScrubStatusOf(store.stats().scrub())});
  }
  for (const pd::v1::MemberStatus& member : members.members()) {
    if (member.is_silent() || !member.has_scrub()) continue;
    scrubs.push_back({fmt::format("PD member {}", member.member().id()),
                      members.members_size() > 1
                          ? "see \"Replace a member\" in docs/operate/pd.md"
                          : "note the cluster ID, and see \"If PD's directory is lost\" in "
                            "docs/operate/disaster-recovery.md",
                      pd::ScrubStatusOf(member.scrub())});
  }
  return scrubs;
}

Findings FindingsOf(const StatusResponse& status, const pd::v1::MembersResponse& members,
                    uint64_t now_ms) {
  Findings out;
  if (status.stores().empty()) {
    // This is no problem, because scripts wait for `nokv status` before they start the stores.
    out.push_back({Level::kWarning, "no store has joined, so nothing can be read or written",
                   "start three stores with `nokv serve`"});
  }
  AddLostRegions(status, out);
  AddRestore(status, now_ms, out);
  for (Finding& finding : FaultsOf(status).findings) out.push_back(std::move(finding));
  AddStoreTroubles(status, out);
  if (status.regions_not_heard() > 0) {
    out.push_back({Level::kProblem,
                   fmt::format("PD has just started, and does not know the leaders of {} yet",
                               cli::Counted(status.regions_not_heard(), "region", "regions")),
                   "wait a few seconds until the stores have reported"});
  } else {
    AddStores(
        StoresThat(status, IsAwaited),
        {.one = "has not reported since PD's leader started",
         .many = "have not reported since PD's leader started",
         .next_step = "wait a few seconds; a store that doesn't run then counts as unreachable"},
        out);
  }
  for (Finding& finding : MemberFindings(members)) out.push_back(std::move(finding));
  AddScrubFindings(ScrubsOf(status, members), now_ms, out);
  AddTimeTroubles(status, out);
  AddWatchFinding(status, out);
  AddRedundancy(status, out);
  AddCrowdedPlaces(status, out);
  for (Finding& finding : StalledTaskFindings(status)) out.push_back(std::move(finding));
  AddGateways(status, out);
  AddLaggingBackups(status, now_ms, out);
  AddOldBackup(status, now_ms, out);
  for (Finding& finding : SecurityFindings(ReportsOf(status, members), now_ms)) {
    out.push_back(std::move(finding));
  }
  SortWorstFirst(out);
  return out;
}

}  // namespace nokv::health
