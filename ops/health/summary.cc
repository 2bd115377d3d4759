#include "ops/health/summary.h"

#include "ops/health/faults.h"
#include "ops/health/findings.h"
#include "ops/health/member_health.h"
#include "ops/health/watches.h"
#include "ops/text/text.h"
#include "pd/follow_hold.h"
#include "pd/timestamp.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <tuple>
#include <utility>

namespace nokv::health {
namespace {

// A restore and the start of PD count as problems, but nothing has failed. So the answer names them
// if they are the only one.
Indicator ClusterHealth(const pd::v1::StatusResponse& status,
                        const std::vector<Finding>& findings) {
  Indicator health = HealthOf(findings);
  if (health.level == Level::kWarning && status.stores().empty()) health.value = "No stores yet";
  if (health.level != Level::kProblem || health.number != 1.0) return health;
  if (status.has_restore()) {
    const std::string& description = status.restore().description();
    // Only the description tells an import from a restore.
    health.value =
        description.starts_with("the import") ? "Closed for an import" : "Closed for a restore";
    health.detail = "clients wait until this is complete: " + cli::Escape(description);
  } else if (status.regions_not_heard() > 0) {
    health.value = "PD is starting";
  }
  return health;
}

// Returns the end of the detail about spare stores.
std::string SpareMembersText(const pd::v1::MembersResponse& members) {
  // A PD that is too old to have members is a single process.
  const int spare = members.members().empty() ? 0 : CountSpareVoters(members);
  if (spare < 0) return "PD has lost its majority";
  if (spare == 0) return "no member of PD may fail";
  return cli::Counted(static_cast<uint64_t>(spare), "member", "members") + " of PD may fail";
}

// The status doesn't give the reason. See pd/monitor/README.md for the possible ones.
std::string WhyNoTolerance(const pd::v1::StatusResponse& status) {
  constexpr uint64_t kFirstReportsMs = 20'000;
  if (status.regions_without_leader() > 0) {
    return cli::Counted(status.regions_without_leader(), "region has", "regions have") +
           " no leader";
  }
  if (status.uptime_ms() < kFirstReportsMs) return "PD waits for the first reports of the stores";
  return "PD is still counting, or is too old to tell";
}

Indicator SpareStores(const pd::v1::StatusResponse& status) {
  if (!status.has_tolerance()) return NotKnown(WhyNoTolerance(status));
  const int spare = status.tolerance().spare_stores();
  const uint64_t weakest = status.tolerance().weakest_regions();
  if (spare < 0) {
    // Only the regions with the fewest voters left are counted.
    return {.level = Level::kOutage,
            .value = "Too many failed",
            .detail = fmt::format("{}{} no majority", spare < -1 ? "at least " : "",
                                  cli::Counted(weakest, "region has", "regions have")),
            .number = spare};
  }
  Indicator indicator{.value = std::to_string(spare), .number = spare};
  if (spare > 0) {
    const auto up = std::count_if(status.stores().begin(), status.stores().end(),
                                  [](const auto& store) { return !store.is_silent(); });
    indicator.detail = fmt::format("{} of {} stores are up", up, CountStores(status));
    return indicator;
  }
  indicator.level = Level::kWarning;
  indicator.detail = CountStores(status) < 3 ? "it takes three stores to survive a failure"
                                             : cli::Counted(weakest, "region has", "regions have") +
                                                   " no spare replica";
  return indicator;
}

Indicator DiskOfStore(const pd::v1::StoreStatus& store) {
  const pd::v1::StoreStats& stats = store.stats();
  Indicator indicator = DiskIndicator(DiskBytes(stats), stats.available_bytes());
  if (!indicator.number) return indicator;
  indicator.detail = fmt::format("store {} has {}", store.store().id(), indicator.detail);
  if (IsNearlyFull(store)) indicator.level = Level::kWarning;
  if (IsFull(store)) {
    // The reserve makes a small disk full at a low percentage.
    indicator.level = Level::kProblem;
    indicator.value = "Full";
  }
  return indicator;
}

Indicator FullestDisk(const pd::v1::StatusResponse& status) {
  Indicator fullest = NotKnown("no store reports its disk");
  for (const pd::v1::StoreStatus& store : status.stores()) {
    if (store.is_silent()) continue;
    Indicator disk = DiskOfStore(store);
    if (!disk.number) continue;
    if (!fullest.number ||
        std::tie(disk.level, disk.number) > std::tie(fullest.level, fullest.number)) {
      fullest = std::move(disk);
    }
  }
  return fullest;
}

Indicator LastFullBackup(const pd::v1::StatusResponse& status, uint64_t now_ms) {
  if (!status.has_last_backup()) return BackupIndicator(0, now_ms);
  const pd::v1::BackupNote& backup = status.last_backup();
  Indicator indicator = BackupIndicator(pd::PhysicalMs(backup.snapshot_ts()), now_ms);
  if (indicator.number) indicator.detail += ", " + cli::HumanBytes(backup.size_bytes());
  return indicator;
}

Indicator LastBackup(const pd::v1::StatusResponse& status, uint64_t now_ms) {
  Indicator full = LastFullBackup(status, now_ms);
  const pd::v1::GcHold& hold = status.continuous_backup();
  if (hold.start_ts() == 0) return full;
  const uint64_t stored_ms = pd::PhysicalMs(hold.start_ts());
  Indicator indicator = BackupIndicator(stored_ms, now_ms);
  if (now_ms > stored_ms + pd::kFollowLagMsMax) indicator.level = Level::kWarning;
  indicator.detail = fmt::format("continuous, to {}; full backup: {}",
                                 pd::FollowerOfHold(hold.name()).place, full.value);
  return indicator;
}

Summary OnlyFindings(const std::vector<Finding>& findings, const std::string& why) {
  return {.health = HealthOf(findings),
          .spare_stores = NotKnown(why),
          .fullest_disk = NotKnown(why),
          .last_backup = NotKnown(why),
          .last_scrub = NotKnown(why),
          .last_probe = NotKnown(why),
          .findings = findings};
}

}  // namespace

Summary Judge(const pd::v1::StatusResponse& status, const pd::v1::MembersResponse& members,
              uint64_t now_ms) {
  Summary summary{.spare_stores = SpareStores(status),
                  .fullest_disk = FullestDisk(status),
                  .last_backup = LastBackup(status, now_ms),
                  .last_scrub = ScrubIndicator(ScrubsOf(status, members), now_ms),
                  .last_probe = ProbeIndicator(status),
                  .watches = WatchIndicator(status),
                  .findings = FindingsOf(status, members, now_ms)};
  summary.health = ClusterHealth(status, summary.findings);
  if (summary.health.level == Level::kOk && summary.last_probe.number.has_value()) {
    summary.health.detail = summary.last_probe.detail;
  }
  summary.spare_stores.detail += "; " + SpareMembersText(members);
  return summary;
}

Summary JudgeBeforeFirstStatus() {
  Summary summary = OnlyFindings({}, "this member of PD has just started");
  summary.health = summary.spare_stores;
  return summary;
}

Summary JudgeWithoutLeader(const pd::v1::MembersResponse& members) {
  if (!members.waits_for().empty()) {
    return OnlyFindings({{Level::kOutage, "PD has no cluster, so nothing can be read or written",
                          "PD waits for " + cli::Escape(members.waits_for())}},
                        "PD has no cluster");
  }
  const bool has_majority = members.members().empty() || CountSpareVoters(members) >= 0;
  std::vector<Finding> findings = {
      {Level::kOutage, "PD does not serve, so nothing can be written",
       has_majority ? "wait a few seconds for an election; then read the logs of PD's members"
                    : "start the members of PD that don't run; if a majority is lost for good, see "
                      "docs/operate/pd.md"}};
  for (Finding& finding : MemberFindings(members)) findings.push_back(std::move(finding));
  Summary summary = OnlyFindings(findings, "PD does not serve");
  if (!members.members().empty()) summary.spare_stores.detail += "; " + SpareMembersText(members);
  return summary;
}

Summary JudgeWithoutPd(std::string_view pd_address) {
  return OnlyFindings(
      {{Level::kOutage,
        fmt::format("PD at {} does not answer; while no member of PD runs, nothing can be written",
                    cli::Escape(pd_address)),
        "start PD, or correct its address (--pd-addr)"}},
      "PD does not answer");
}

nlohmann::ordered_json ToJson(const Summary& summary) {
  return {{"health", ToJson(summary.health)},
          {"spare_stores", ToJson(summary.spare_stores)},
          {"fullest_disk", ToJson(summary.fullest_disk)},
          {"last_backup", ToJson(summary.last_backup)},
          {"last_scrub", ToJson(summary.last_scrub)},
          {"last_probe", ToJson(summary.last_probe)},
          {"watches", summary.watches ? ToJson(*summary.watches) : nlohmann::ordered_json()},
          {"findings", ToJson(summary.findings)}};
}

}  // namespace nokv::health
