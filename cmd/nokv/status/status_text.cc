#include "cmd/nokv/status/status_text.h"

#include "cmd/nokv/balance_text.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_member_text.h"
#include "cmd/nokv/status/security_text.h"
#include "ops/health/faults.h"
#include "ops/health/findings.h"
#include "ops/text/text.h"
#include "pd/follow_hold.h"
#include "pd/timestamp.h"

#include <absl/strings/ascii.h>
#include <absl/time/time.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace nokv::cli {
namespace {

using Json = nlohmann::ordered_json;
using health::Level;
using pd::v1::MembersResponse;
using pd::v1::StatusResponse;
using pd::v1::StoreStatus;

constexpr int kRowsShownMax = 10;             // Maximum number of rows in a table of regions.
constexpr uint64_t kRowsReportedMax = 1'000;  // As in pd.proto.

std::string AgeText(uint64_t ms) {
  return absl::FormatDuration(absl::Seconds(static_cast<int64_t>(ms / 1'000)));
}

std::string StateText(const StoreStatus& store) {
  if (store.is_silent()) return "silent";
  if (store.store().state() == meta::v1::STORE_STATE_DRAINING) return "draining";
  return "up";
}

std::string DiskText(const StoreStatus& store) {
  if (health::IsFull(store)) return "full";
  if (health::IsSlow(store)) return "slow";
  return health::IsNearlyFull(store) ? "nearly full" : "";
}

std::string BytesText(const StoreStatus& store, uint64_t bytes) {
  return store.has_stats() && bytes != UINT64_MAX ? HumanBytes(bytes) : "?";
}

std::string StoresText(const StatusResponse& status) {
  TextTable table({{"STORE"},
                   {"ADDRESS", Align::kLeft},
                   {"STATE", Align::kLeft},
                   {"SILENT"},
                   {"DISK FREE"},
                   {"OF"},
                   {"DISK", Align::kLeft},
                   {"LEADERS"},
                   {"REPLICAS"},
                   {"DATA"}});
  for (const StoreStatus& store : status.stores()) {
    table.AddRow({std::to_string(store.store().id()), Escape(store.store().address()),
                  StateText(store), store.is_silent() ? AgeText(store.silent_ms()) : "",
                  BytesText(store, store.stats().available_bytes()),
                  BytesText(store, health::DiskBytes(store.stats())), DiskText(store),
                  std::to_string(store.leaders()), std::to_string(store.peers()),
                  HumanBytes(store.region_bytes())});
  }
  return table.ToString();
}

std::string WithoutLeaderText(const StatusResponse& status) {
  TextTable table({{"REGION WITHOUT LEADER"}, {"FOR"}, {"LAST LED BY STORE"}});
  for (int i = 0; i < std::min(status.without_leader_size(), kRowsShownMax); ++i) {
    const pd::v1::RegionWithoutLeader& region = status.without_leader(i);
    table.AddRow({std::to_string(region.region_id()), AgeText(region.since_ms()),
                  region.last_store_id() == 0 ? "?" : std::to_string(region.last_store_id())});
  }
  return table.ToString();
}

std::string ReplicasBehindText(const StatusResponse& status) {
  TextTable table({{"REPLICA BEHIND, OF REGION"}, {"ON STORE"}, {"IT", Align::kLeft}});
  for (int i = 0; i < std::min(status.replicas_behind_size(), kRowsShownMax); ++i) {
    const pd::v1::ReplicaBehind& replica = status.replicas_behind(i);
    const bool waits =
        std::any_of(status.stores().begin(), status.stores().end(), [&](const auto& store) {
          return store.store().id() == replica.store_id() && store.is_silent();
        });
    const char* const state = waits ? "waits for its store" : "is catching up";
    table.AddRow({std::to_string(replica.region_id()), std::to_string(replica.store_id()),
                  replica.is_left_behind() ? "needs a new copy" : state});
  }
  return table.ToString();
}

// Returns a line with the number of rows that the table doesn't show. Empty if it shows all.
std::string MoreText(uint64_t count) {
  if (count <= kRowsShownMax) return "";
  return fmt::format("and {} more; --json lists {}\n", count - kRowsShownMax,
                     count < kRowsReportedMax ? "all" : "1,000");
}

// A single store is a valid cluster, so this is no problem. But its operator must know it.
std::string SingleReplicasText(const StatusResponse& status) {
  uint64_t replicas = 0;
  for (const StoreStatus& store : status.stores()) replicas += store.peers();
  if (replicas == 0 || replicas >= 2 * status.regions()) return "";
  return fmt::format("at least {} only one replica, so a lost disk loses data\n",
                     Counted(std::min(2 * status.regions() - replicas, status.regions()),
                             "region has", "regions have"));
}

uint64_t MsSince(uint64_t then_ms, uint64_t now_ms) { return now_ms - std::min(now_ms, then_ms); }

Json RestoreJson(const StatusResponse& status, uint64_t now_ms) {
  if (!status.has_restore()) return nullptr;
  const pd::v1::Restore& restore = status.restore();
  return {{"description", restore.description()},
          {"began_ms", restore.began_ms()},
          {"age_seconds", MsSince(restore.began_ms(), now_ms) / 1'000}};
}

Json LastBackupJson(const StatusResponse& status, uint64_t now_ms) {
  if (!status.has_last_backup()) return nullptr;
  const pd::v1::BackupNote& backup = status.last_backup();
  const uint64_t created_ms = pd::PhysicalMs(backup.snapshot_ts());
  return {{"timestamp", backup.snapshot_ts()},
          {"created_ms", created_ms},
          {"age_seconds", MsSince(created_ms, now_ms) / 1'000},
          {"size_bytes", backup.size_bytes()},
          {"duration_ms", backup.duration_ms()}};
}

Json ContinuousBackupJson(const pd::v1::GcHold& hold, uint64_t now_ms) {
  if (hold.start_ts() == 0) return nullptr;
  const pd::BackupFollower follower = pd::FollowerOfHold(hold.name());
  return {{"backups", follower.place},
          {"follower", follower.id},
          {"timestamp", hold.start_ts()},
          {"lag_seconds", MsSince(pd::PhysicalMs(hold.start_ts()), now_ms) / 1'000}};
}

Json ContinuousBackupsJson(const StatusResponse& status, uint64_t now_ms) {
  Json all = Json::array();
  for (const pd::v1::GcHold& hold : health::ContinuousBackupsOf(status)) {
    all.push_back(ContinuousBackupJson(hold, now_ms));
  }
  return all;
}

std::string ContinuousBackupsText(const StatusResponse& status, uint64_t now_ms) {
  TextTable table({{"CONTINUOUS BACKUP", Align::kLeft}, {"FOLLOWER", Align::kLeft}, {"LAG"}});
  for (const pd::v1::GcHold& hold : status.continuous_backups()) {
    const pd::BackupFollower follower = pd::FollowerOfHold(hold.name());
    table.AddRow({std::string(follower.place),
                  std::string(follower.id.empty() ? "none" : follower.id),
                  AgeText(MsSince(pd::PhysicalMs(hold.start_ts()), now_ms))});
  }
  return table.ToString();
}

std::string GatewaysText(const StatusResponse& status) {
  TextTable table({{"GATEWAY", Align::kLeft},
                   {"HOST", Align::kLeft},
                   {"STATE", Align::kLeft},
                   {"SILENT"},
                   {"CLIENTS"},
                   {"COMMANDS/S"},
                   {"VERSION", Align::kLeft}});
  for (const pd::v1::GatewayStatus& gateway : status.gateways()) {
    const pd::v1::GatewayReport& report = gateway.report();
    const bool is_silent = gateway.is_silent();
    std::string state(health::GatewayState(gateway));
    std::replace(state.begin(), state.end(), '_', ' ');
    table.AddRow({Escape(report.address()), health::GatewayHost(report), state,
                  is_silent ? AgeText(gateway.silent_ms()) : "",
                  is_silent ? "" : std::to_string(report.clients()),
                  is_silent ? "" : fmt::format("{:.0f}", report.commands_per_second()),
                  Escape(report.version())});
  }
  return table.ToString();
}

Json GatewaysJson(const StatusResponse& status) {
  Json rows = Json::array();
  for (const pd::v1::GatewayStatus& gateway : status.gateways()) {
    const pd::v1::GatewayReport& report = gateway.report();
    rows.push_back({{"address", Escape(report.address())},
                    {"host", health::GatewayHost(report)},
                    {"version", Escape(report.version())},
                    {"state", health::GatewayState(gateway)},
                    {"faults", health::FaultNames(gateway)},
                    {"problem", Escape(report.problem())},
                    {"silent_seconds", gateway.silent_ms() / 1'000},
                    {"uptime_seconds", report.uptime_ms() / 1'000},
                    {"clients", report.clients()},
                    {"commands_per_second", report.commands_per_second()}});
  }
  return rows;
}

// The terminal begins its lines in lower case, but "PD" stays.
std::string ValueText(const health::Indicator& indicator) {
  std::string value = indicator.value;
  if (value.size() > 1 && !absl::ascii_isupper(static_cast<unsigned char>(value[1]))) {
    value[0] = absl::ascii_tolower(static_cast<unsigned char>(value[0]));
  }
  return value;
}

// Scripts look for the whole line "all is well". So the exceptions follow in a line of their own.
std::string VerdictText(const health::Summary& summary, bool has_single_replicas) {
  if (summary.health.level > Level::kWarning) return ValueText(summary.health) + "\n";
  std::vector<std::string> exceptions;
  if (!summary.findings.empty()) {
    exceptions.push_back(Counted(summary.findings.size(), "warning", "warnings"));
  }
  if (has_single_replicas) exceptions.emplace_back("data that has only one replica");
  if (exceptions.empty()) return "all is well\n";
  return fmt::format("all is well\n  EXCEPT for {}: see below\n", fmt::join(exceptions, " and "));
}

}  // namespace

std::vector<std::string> ProblemTexts(const health::Summary& summary) {
  std::vector<std::string> texts;
  for (const health::Finding& finding : summary.findings) {
    if (finding.level > Level::kWarning) texts.push_back(finding.text);
  }
  return texts;
}

std::string SummaryText(const health::Summary& summary, bool has_single_replicas) {
  std::string text = VerdictText(summary, has_single_replicas);
  const auto add = [&text](const char* question, const health::Indicator& indicator) {
    text += fmt::format("{:<22}{} ({})\n", question, ValueText(indicator), indicator.detail);
  };
  add("stores that may fail", summary.spare_stores);
  add("fullest disk", summary.fullest_disk);
  add("last backup", summary.last_backup);
  add("last scrub", summary.last_scrub);
  add("last probe", summary.last_probe);
  if (summary.watches) add("watches", *summary.watches);
  if (!summary.findings.empty()) text += "\n";
  for (const health::Finding& finding : summary.findings) {
    text += fmt::format("{}: {}\n   next: {}\n",
                        finding.level > Level::kWarning ? "PROBLEM" : "WARNING", finding.text,
                        finding.next_step);
  }
  return text;
}

Json SummaryJson(const health::Summary& summary, uint64_t now_ms) {
  const std::vector<std::string> problems = ProblemTexts(summary);
  std::vector<std::string> warnings;
  for (const health::Finding& finding : summary.findings) {
    if (finding.level == Level::kWarning) warnings.push_back(finding.text);
  }
  return {{"is_well", problems.empty()},
          {"problems", problems},
          {"warnings", warnings},
          {"answers", health::ToJson(summary)},
          {"now_ms", now_ms}};
}

std::string StatusText(const StatusResponse& status, const std::string& pd_address,
                       const MembersResponse& members, uint64_t now_ms) {
  const bool is_group = members.members_size() > 1;
  std::string pd = fmt::format("PD at {} is up", pd_address);
  if (is_group) {
    pd = fmt::format("member {} of PD has led", members.leader_id());
  } else if (members.members_size() == 1 && pd_address.find(',') != std::string::npos) {
    pd = fmt::format("PD's only member, at {}, is up",
                     Escape(members.members(0).member().address()));
  }
  std::string text =
      fmt::format("cluster {:016x} of version {}, {}; {} for {}\n", status.cluster_id(),
                  status.cluster_version(), Counted(status.regions(), "region", "regions"), pd,
                  AgeText(status.uptime_ms()));
  const std::string single_replicas = SingleReplicasText(status);
  text += SummaryText(health::Judge(status, members, now_ms), !single_replicas.empty());
  text += "\n" + SecurityText(status, members);
  text += single_replicas;
  text += BalanceText(status.balance());
  if (is_group) text += "\n" + MembersText(members);
  text += "\n" + StoresText(status);
  if (status.gateways_size() > 0) text += "\n" + GatewaysText(status);
  if (status.continuous_backups_size() > 1) text += "\n" + ContinuousBackupsText(status, now_ms);
  if (status.regions_without_leader() > 0) {
    text += "\n" + WithoutLeaderText(status) + MoreText(status.regions_without_leader());
  }
  if (status.replicas_behind_size() > 0) {
    text += "\n" + ReplicasBehindText(status) +
            MoreText(static_cast<uint64_t>(status.replicas_behind_size()));
  }
  return text;
}

Json StatusJson(const StatusResponse& status, const std::string& pd_address,
                const MembersResponse& members, uint64_t now_ms) {
  Json out = SummaryJson(health::Judge(status, members, now_ms), now_ms);
  out.update(Json{{"security", SecurityJson(status, members)},
                  {"cluster_id", fmt::format("{:016x}", status.cluster_id())},
                  {"cluster_version", status.cluster_version()},
                  {"pd",
                   {{"address", pd_address},
                    {"is_up", true},
                    {"uptime_seconds", status.uptime_ms() / 1'000},
                    {"gives_timestamps", status.gives_timestamps()},
                    {"members", MembersJson(members)}}},
                  {"regions", status.regions()},
                  {"regions_without_leader", status.regions_without_leader()},
                  {"regions_not_heard", status.regions_not_heard()},
                  {"regions_in_repair", status.regions_in_repair()},
                  {"balance", BalanceJson(status.balance())},
                  {"restore", RestoreJson(status, now_ms)},
                  {"last_backup", LastBackupJson(status, now_ms)},
                  {"continuous_backup", ContinuousBackupJson(status.continuous_backup(), now_ms)},
                  {"continuous_backups", ContinuousBackupsJson(status, now_ms)},
                  {"stores", Json::array()},
                  {"gateways", GatewaysJson(status)},
                  {"without_leader", Json::array()},
                  {"replicas_behind", Json::array()}});
  health::Faults faults = health::FaultsOf(status);
  for (const StoreStatus& store : status.stores()) {
    Json row = {{"id", store.store().id()},
                {"address", store.store().address()},
                {"state", StateText(store)},
                {"faults", faults.of_store[store.store().id()]},
                {"silent_seconds", store.silent_ms() / 1'000},
                {"leaders", store.leaders()},
                {"replicas", store.peers()},
                {"region_bytes", store.region_bytes()},
                {"disk", nullptr}};
    if (store.has_stats()) {
      row["disk"] = {{"capacity_bytes", store.stats().capacity_bytes()},
                     {"size_bytes", health::DiskBytes(store.stats())},
                     {"available_bytes", store.stats().available_bytes()},
                     {"reserve_bytes", store.stats().disk_reserve_bytes()},
                     {"is_full", store.stats().is_disk_full()},
                     {"is_nearly_full", health::IsNearlyFull(store)},
                     {"is_slow", store.stats().is_disk_slow()},
                     {"sync_milliseconds", store.stats().sync_ms()}};
    }
    out["stores"].push_back(std::move(row));
  }
  for (const auto& region : status.without_leader()) {
    out["without_leader"].push_back({{"region", region.region_id()},
                                     {"seconds", region.since_ms() / 1'000},
                                     {"last_store", region.last_store_id()}});
  }
  for (const auto& replica : status.replicas_behind()) {
    out["replicas_behind"].push_back({{"region", replica.region_id()},
                                      {"store", replica.store_id()},
                                      {"can_catch_up", !replica.is_left_behind()}});
  }
  return out;
}

}  // namespace nokv::cli
