#include "ops/health/answers.h"

#include "ops/health/faults.h"
#include "ops/health/findings.h"
#include "ops/health/member_health.h"
#include "ops/text/text.h"
#include "pd/timestamp.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <tuple>
#include <utility>

namespace nokv::answers {
namespace {

// A restore and the start of PD count as problems, but nothing has failed. So the answer names them
// if they are the only one.
Answer ClusterHealth(const pd::v1::StatusResponse& status, const std::vector<Finding>& findings) {
  Answer health = HealthOf(findings);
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

Answer SpareStores(const pd::v1::StatusResponse& status) {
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
  Answer answer{.value = std::to_string(spare), .number = spare};
  if (spare > 0) {
    const auto up = std::count_if(status.stores().begin(), status.stores().end(),
                                  [](const auto& store) { return !store.is_silent(); });
    answer.detail = fmt::format("{} of {} stores are up", up, CountStores(status));
    return answer;
  }
  answer.level = Level::kWarning;
  answer.detail = CountStores(status) < 3
                      ? "it takes three stores to survive a failure"
                      : cli::Counted(weakest, "region has", "regions have") + " no spare replica";
  return answer;
}

Answer DiskOfStore(const pd::v1::StoreStatus& store) {
  const pd::v1::StoreStats& stats = store.stats();
  Answer answer = DiskAnswer(DiskBytes(stats), stats.available_bytes());
  if (!answer.number) return answer;
  answer.detail = fmt::format("store {} has {}", store.store().id(), answer.detail);
  if (IsNearlyFull(store)) answer.level = Level::kWarning;
  if (IsFull(store)) {
    // The reserve makes a small disk full at a low percentage.
    answer.level = Level::kProblem;
    answer.value = "Full";
  }
  return answer;
}

Answer FullestDisk(const pd::v1::StatusResponse& status) {
  Answer fullest = NotKnown("no store reports its disk");
  for (const pd::v1::StoreStatus& store : status.stores()) {
    if (store.is_silent()) continue;
    Answer disk = DiskOfStore(store);
    if (!disk.number) continue;
    if (!fullest.number ||
        std::tie(disk.level, disk.number) > std::tie(fullest.level, fullest.number)) {
      fullest = std::move(disk);
    }
  }
  return fullest;
}

Answer LastBackup(const pd::v1::StatusResponse& status, uint64_t now_ms) {
  if (!status.has_last_backup()) return BackupAnswer(0, now_ms);
  const pd::v1::BackupNote& backup = status.last_backup();
  Answer answer = BackupAnswer(pd::PhysicalMs(backup.snapshot_ts()), now_ms);
  if (answer.number) answer.detail += ", " + cli::HumanBytes(backup.size_bytes());
  return answer;
}

Answers OnlyFindings(const std::vector<Finding>& findings, const std::string& why) {
  return {.health = HealthOf(findings),
          .spare_stores = NotKnown(why),
          .fullest_disk = NotKnown(why),
          .last_backup = NotKnown(why),
          .last_scrub = NotKnown(why),
          .last_probe = NotKnown(why),
          .findings = findings};
}

}  // namespace

Answers Judge(const pd::v1::StatusResponse& status, const pd::v1::MembersResponse& members,
              uint64_t now_ms) {
  Answers answers{.spare_stores = SpareStores(status),
                  .fullest_disk = FullestDisk(status),
                  .last_backup = LastBackup(status, now_ms),
                  .last_scrub = ScrubAnswer(ScrubsOf(status, members), now_ms),
                  .last_probe = ProbeAnswer(status),
                  .findings = FindingsOf(status, members, now_ms)};
  answers.health = ClusterHealth(status, answers.findings);
  if (answers.health.level == Level::kOk && answers.last_probe.number.has_value()) {
    answers.health.detail = answers.last_probe.detail;
  }
  answers.spare_stores.detail += "; " + SpareMembersText(members);
  return answers;
}

Answers JudgeBeforeFirstStatus() {
  Answers answers = OnlyFindings({}, "this member of PD has just started");
  answers.health = answers.spare_stores;
  return answers;
}

Answers JudgeWithoutLeader(const pd::v1::MembersResponse& members) {
  const bool has_majority = members.members().empty() || CountSpareVoters(members) >= 0;
  std::vector<Finding> findings = {
      {Level::kOutage, "PD does not serve, so nothing can be written",
       has_majority ? "wait a few seconds for an election; then read the logs of PD's members"
                    : "start the members of PD that don't run; if a majority is lost for good, see "
                      "docs/operate/pd.md"}};
  for (Finding& finding : MemberFindings(members)) findings.push_back(std::move(finding));
  Answers answers = OnlyFindings(findings, "PD does not serve");
  if (!members.members().empty()) answers.spare_stores.detail += "; " + SpareMembersText(members);
  return answers;
}

Answers JudgeWithoutPd(std::string_view pd_address) {
  return OnlyFindings(
      {{Level::kOutage,
        fmt::format("PD at {} does not answer; while no member of PD runs, nothing can be written",
                    cli::Escape(pd_address)),
        "start PD, or correct its address (--pd-addr)"}},
      "PD does not answer");
}

nlohmann::ordered_json ToJson(const Answers& answers) {
  return {{"health", ToJson(answers.health)},
          {"spare_stores", ToJson(answers.spare_stores)},
          {"fullest_disk", ToJson(answers.fullest_disk)},
          {"last_backup", ToJson(answers.last_backup)},
          {"last_scrub", ToJson(answers.last_scrub)},
          {"last_probe", ToJson(answers.last_probe)},
          {"findings", ToJson(answers.findings)}};
}

}  // namespace nokv::answers
