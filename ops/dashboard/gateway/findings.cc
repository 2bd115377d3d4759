#include "ops/dashboard/gateway/findings.h"

#include "ops/health/indicator.h"
#include "ops/health/scrub.h"
#include "ops/text/text.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace nokv::redis {
namespace {

using health::Finding;
using health::Indicator;
using health::Level;

constexpr size_t kClusterFindingsMax = 5;
constexpr size_t kCauseBytesMax = 300;

bool IsNearLimit(uint64_t used, uint64_t limit) { return used >= limit - limit / 10; }

Finding FindingOf(const daemon::Problem& problem) {
  const std::string_view text = problem.text;
  Finding finding{.level = Level::kOutage, .text = cli::Escape(text)};
  if (text.starts_with(kNoPdText)) {
    finding.next_step =
        "Start PD if it is down. Otherwise check the network, and this gateway's `--pd-addr` or "
        "`--config`.";
  } else if (text.starts_with(kRefusedByPdText)) {
    finding.next_step = "Give this gateway a node's certificate. PD's log says why it refuses.";
  } else if (text.starts_with(kClosedClusterText)) {
    finding.next_step = "Wait until it ends. `nokv status` says what to do if it was interrupted.";
  } else {
    if (!text.starts_with("region")) finding.level = Level::kProblem;
    finding.next_step =
        "Run `nokv status`. If it finds nothing, read this gateway's log and check its network.";
  }
  return finding;
}

// A failed store can cause a problem for each of thousands of regions.
void AddClusterFindings(const std::vector<daemon::Problem>& problems, std::vector<Finding>& out) {
  for (size_t i = 0; i < std::min(problems.size(), kClusterFindingsMax); ++i) {
    out.push_back(FindingOf(problems[i]));
  }
  if (problems.size() <= kClusterFindingsMax) return;
  out.push_back({.text = cli::Counted(problems.size() - kClusterFindingsMax, "more problem keeps",
                                      "more problems keep") +
                         " this gateway from being ready",
                 .next_step = "Run `nokv status`, or read `/readyz` of this gateway."});
}

Indicator JudgeDisk(const DatabaseState& database, std::vector<Finding>& findings) {
  Indicator disk = health::DiskIndicator(database.capacity_bytes, database.available_bytes);
  const std::string make_room = "Free some space on the disk, enlarge it, or delete keys.";
  if (database.is_disk_full) {
    disk.level = Level::kOutage;
    findings.push_back({.level = Level::kOutage,
                        .text = "the disk is full: only reads and deletes work",
                        .next_step = make_room + " Writes then work again without a restart."});
  } else if (disk.level != Level::kOk && disk.number) {
    findings.push_back({.level = Level::kWarning,
                        .text = "the disk is nearly full: " + disk.detail,
                        .next_step = make_room});
  }
  if (database.is_read_only) {
    findings.push_back(
        {.level = Level::kOutage,
         .text = "the database is read-only: " +
                 cli::Escape(database.read_only_cause.substr(0, kCauseBytesMax)),
         .next_step = "Look for disk errors in the system log. Remove the cause, then restart "
                      "`nokv-redis`."});
  }
  return disk;
}

// A database that has never had a backup may be a cache, so only its answer warns.
Indicator JudgeBackup(const DatabaseState& database, uint64_t now_ms,
                      std::vector<Finding>& findings) {
  Indicator backup = health::BackupIndicator(database.last_backup_ms, now_ms);
  if (backup.level != Level::kOk && database.last_backup_ms != 0) {
    findings.push_back({.level = Level::kWarning,
                        .text = "the last backup was " + backup.value,
                        .next_step = "Run `nokv backup create`, and check the job that should."});
  }
  return backup;
}

// --memory limits only the engine's buffers and caches. So a process above it is healthy, and only
// the machine's limit causes a warning.
Indicator JudgeMemory(const GatewayState& state, std::vector<Finding>& findings) {
  const uint64_t limit =
      std::max<uint64_t>(state.database ? state.memory_flag_bytes : state.machine_memory_bytes, 1);
  const double part = static_cast<double>(state.memory_bytes) / static_cast<double>(limit);
  Indicator memory{.value = cli::HumanBytes(state.memory_bytes),
                   .detail = fmt::format("{:.0f} % of {} ({})", 100 * part,
                                         state.database ? "`--memory`" : "the machine or container",
                                         cli::HumanBytes(limit)),
                   .number = part};
  if (!IsNearLimit(state.memory_bytes, state.machine_memory_bytes)) return memory;
  memory.level = Level::kWarning;
  findings.push_back(
      {.level = Level::kWarning,
       .text = fmt::format("the process uses {} of the {} that its machine or container has",
                           memory.value, cli::HumanBytes(state.machine_memory_bytes)),
       .next_step = fmt::format("{}, or look for large buffers with `CLIENT LIST`.",
                                state.database ? "Lower `--memory`, add memory" : "Add memory")});
  return memory;
}

void AddProcessFindings(const GatewayState& state, std::vector<Finding>& out) {
  if (state.is_stopping) {
    out.push_back({.level = Level::kWarning,
                   .text = "the gateway is stopping",
                   .next_step = "Use another gateway, or start this one again."});
  }
  if (state.has_last_save_failed) {
    out.push_back({.text = "the last SAVE or BGSAVE has failed",
                   .next_step = "The gateway's log says why. Check the directory of `--rdb-file`, "
                                "then send `BGSAVE` again."});
  }
  if (IsNearLimit(state.clients, state.clients_max)) {
    out.push_back({.level = state.clients < state.clients_max ? Level::kWarning : Level::kProblem,
                   .text = fmt::format("{} of at most {} clients are connected", state.clients,
                                       state.clients_max),
                   .next_step = "Look for unused connections with `CLIENT LIST`, or raise "
                                "`--maxclients` and `ulimit -n`."});
  }
}

}  // namespace

nlohmann::ordered_json SummaryJson(const GatewayState& state, uint64_t now_ms) {
  std::vector<Finding> findings;
  AddClusterFindings(state.cluster_problems, findings);
  AddProcessFindings(state, findings);
  nlohmann::ordered_json json = {{"health", nullptr}};  // This keeps it in the first place.
  json["memory"] = health::ToJson(JudgeMemory(state, findings));
  if (state.database) {
    json["fullest_disk"] = health::ToJson(JudgeDisk(*state.database, findings));
    json["last_backup"] = health::ToJson(JudgeBackup(*state.database, now_ms, findings));
    const std::vector<health::ProcessScrub> scrubs = {
        {"the database", "Check the disk, and restore a backup.", state.database->scrub}};
    json["last_scrub"] = health::ToJson(health::ScrubIndicator(scrubs, now_ms));
    health::AddScrubFindings(scrubs, now_ms, findings);
  }
  health::SortWorstFirst(findings);
  json["health"] = health::ToJson(health::HealthOf(findings));
  json["findings"] = health::ToJson(findings);
  return json;
}

}  // namespace nokv::redis
