#include "cmd/nokv/status/status_text.h"

#include "cmd/nokv/balance_text.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/pd_member_text.h"
#include "cmd/nokv/status/security_text.h"
#include "cmd/text/text.h"
#include "pd/timestamp.h"

#include <absl/time/time.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>

namespace nokv::cli {
namespace {

using Json = nlohmann::ordered_json;
using pd::v1::MembersResponse;
using pd::v1::StatusResponse;
using pd::v1::StoreStatus;

constexpr size_t kIdsShownMax = 10;           // Maximum number of IDs in one line.
constexpr int kRowsShownMax = 10;             // Maximum number of rows in a table of regions.
constexpr uint64_t kRowsReportedMax = 1'000;  // As in pd.proto.
// A disk is nearly full if less than one tenth of it is free, or less than twice the reserve.
constexpr uint64_t kNearlyFullPart = 10;
// A restart of PD puts timestamps a few seconds ahead.
constexpr uint64_t kLeadShownMs = 10'000;

std::string AgeText(uint64_t ms) {
  return absl::FormatDuration(absl::Seconds(static_cast<int64_t>(ms / 1'000)));
}

// Returns a list of IDs: "store 3", "stores 3, 4" or "stores 1, 2, ... and 90 more". `count` is the
// total number, which may be larger than the list.
std::string IdsText(std::string_view noun, const std::vector<uint64_t>& ids, uint64_t count) {
  const size_t shown = std::min(ids.size(), kIdsShownMax);
  std::string text = fmt::format("{}{} {}", noun, count == 1 ? "" : "s",
                                 fmt::join(ids.data(), ids.data() + shown, ", "));
  if (count > shown) text += fmt::format(" and {} more", count - shown);
  return text;
}

// Returns the IDs of the stores for which `holds` returns true.
template <typename Predicate>
std::vector<uint64_t> StoresThat(const StatusResponse& status, const Predicate& holds) {
  std::vector<uint64_t> ids;
  for (const StoreStatus& store : status.stores()) {
    if (holds(store)) ids.push_back(store.store().id());
  }
  return ids;
}

bool IsFull(const StoreStatus& store) { return !store.is_silent() && store.stats().is_disk_full(); }

bool IsSlow(const StoreStatus& store) { return !store.is_silent() && store.stats().is_disk_slow(); }

bool IsNearlyFull(const StoreStatus& store) {
  const pd::v1::StoreStats& stats = store.stats();
  if (store.is_silent() || !store.has_stats() || stats.is_disk_full()) return false;
  return stats.available_bytes() <
         std::max(2 * stats.disk_reserve_bytes(), stats.capacity_bytes() / kNearlyFullPart);
}

std::string StateText(const StoreStatus& store) {
  if (store.is_silent()) return "silent";
  if (store.store().state() == meta::v1::STORE_STATE_DRAINING) return "draining";
  return "up";
}

std::string DiskText(const StoreStatus& store) {
  if (IsFull(store)) return "full";
  if (IsSlow(store)) return "slow";
  return IsNearlyFull(store) ? "nearly full" : "";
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
    table.AddRow({std::to_string(store.store().id()), store.store().address(), StateText(store),
                  store.is_silent() ? AgeText(store.silent_ms()) : "",
                  BytesText(store, store.stats().available_bytes()),
                  BytesText(store, store.stats().capacity_bytes()), DiskText(store),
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
    table.AddRow({std::to_string(replica.region_id()), std::to_string(replica.store_id()),
                  replica.is_left_behind() ? "needs a new copy" : "is catching up"});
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

std::string ClosedText(const pd::v1::Restore& restore, uint64_t now_ms) {
  return fmt::format(
      "the cluster has been closed for {}, because a restore or an import is not complete: {}; if "
      "its command has ended, run it again",
      AgeText(MsSince(restore.began_ms(), now_ms)), Escape(restore.description()));
}

std::string LastBackupText(const StatusResponse& status, uint64_t now_ms) {
  if (!status.has_last_backup()) return "";
  const pd::v1::BackupNote& backup = status.last_backup();
  return fmt::format("the last backup is {} old, and has {}\n",
                     AgeText(MsSince(pd::PhysicalMs(backup.snapshot_ts()), now_ms)),
                     HumanBytes(backup.size_bytes()));
}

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

void AddTimeProblems(const StatusResponse& status, std::vector<std::string>& problems) {
  if (status.short_gc_lag_ms() > 0) {
    problems.push_back(
        fmt::format("old versions are kept for only {} while a disk is full, so that deletes free "
                    "space; older snapshots need a hold",
                    AgeText(status.short_gc_lag_ms())));
  }
  if (!status.gives_timestamps()) {
    problems.emplace_back("PD gives no timestamps, because its disk hangs");
  }
  if (status.timestamp_lead_ms() >= kLeadShownMs) {
    problems.push_back(
        fmt::format("timestamps are {} ahead of PD's clock; writes work, but keys that expire at a "
                    "given date do so that much too early",
                    AgeText(status.timestamp_lead_ms())));
  }
  if (status.clock_ahead_ms() > 0) {
    problems.push_back(fmt::format("PD's clock is {} ahead of the cluster's time; check it",
                                   AgeText(status.clock_ahead_ms())));
  }
}

}  // namespace

std::vector<std::string> StatusProblems(const StatusResponse& status,
                                        const MembersResponse& members, uint64_t now_ms) {
  std::vector<std::string> problems;
  if (status.regions_without_leader() > 0) {
    std::vector<uint64_t> regions;
    for (const auto& region : status.without_leader()) regions.push_back(region.region_id());
    const uint64_t count = status.regions_without_leader();
    problems.push_back(fmt::format("{} {} no leader", IdsText("region", regions, count),
                                   count == 1 ? "has" : "have"));
  }
  if (status.has_restore()) problems.push_back(ClosedText(status.restore(), now_ms));
  const auto add_stores = [&](const std::vector<uint64_t>& stores, const char* one,
                              const char* many) {
    if (stores.empty()) return;
    problems.push_back(fmt::format("{} {}", IdsText("store", stores, stores.size()),
                                   stores.size() == 1 ? one : many));
  };
  const auto is_missed = [](const StoreStatus& store) {
    return store.is_silent() && store.peers() > 0;
  };
  add_stores(StoresThat(status, is_missed), "is silent", "are silent");
  add_stores(StoresThat(status, IsFull), "has a full disk", "have full disks");
  add_stores(StoresThat(status, IsSlow),
             "has a disk that hangs or is slow, so others lead its regions",
             "have disks that hang or are slow, so others lead their regions");
  std::set<uint64_t> left;
  for (const auto& replica : status.replicas_behind()) {
    if (replica.is_left_behind()) left.insert(replica.store_id());
  }
  add_stores({left.begin(), left.end()}, "has replicas that need a new copy",
             "have replicas that need a new copy");
  if (status.regions_not_heard() > 0) {
    problems.push_back(fmt::format("PD has just started, and does not know the leaders of {} yet",
                                   Counted(status.regions_not_heard(), "region", "regions")));
  }
  for (std::string& problem : MemberProblems(members)) problems.push_back(std::move(problem));
  AddTimeProblems(status, problems);
  return problems;
}

std::string StatusText(const StatusResponse& status, const std::string& pd_address,
                       const MembersResponse& members, uint64_t now_ms) {
  const bool is_group = members.members_size() > 1;
  std::string pd = fmt::format("PD at {} is up", pd_address);
  if (is_group) {
    pd = fmt::format("member {} of PD has led", members.leader_id());
  } else if (members.members_size() == 1 && pd_address.find(',') != std::string::npos) {
    pd = fmt::format("PD's only member, at {}, is up", members.members(0).member().address());
  }
  std::string text =
      fmt::format("cluster {:016x} of version {}, {}; {} for {}\n", status.cluster_id(),
                  status.cluster_version(), Counted(status.regions(), "region", "regions"), pd,
                  AgeText(status.uptime_ms()));
  const std::vector<std::string> problems = StatusProblems(status, members, now_ms);
  if (problems.empty()) text += "all is well\n";
  for (const std::string& problem : problems) text += "PROBLEM: " + problem + "\n";
  for (const std::string& warning : SecurityWarnings(status, members, now_ms)) {
    text += "WARNING: " + warning + "\n";
  }
  text += SecurityText(status, members);
  text += SingleReplicasText(status);
  if (status.regions_in_repair() > 0) {
    text += fmt::format("PD repairs {}; `nokv region list` shows their replicas\n",
                        Counted(status.regions_in_repair(), "region", "regions"));
  }
  text += BalanceText(status.balance());
  text += LastBackupText(status, now_ms);
  if (is_group) text += "\n" + MembersText(members);
  text += "\n" + StoresText(status);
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
  const std::vector<std::string> problems = StatusProblems(status, members, now_ms);
  Json out = {{"is_well", problems.empty()},
              {"problems", problems},
              {"warnings", SecurityWarnings(status, members, now_ms)},
              {"security", SecurityJson(status, members)},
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
              {"stores", Json::array()},
              {"without_leader", Json::array()},
              {"replicas_behind", Json::array()}};
  for (const StoreStatus& store : status.stores()) {
    Json row = {{"id", store.store().id()},
                {"address", store.store().address()},
                {"state", StateText(store)},
                {"silent_seconds", store.silent_ms() / 1'000},
                {"leaders", store.leaders()},
                {"replicas", store.peers()},
                {"region_bytes", store.region_bytes()},
                {"disk", nullptr}};
    if (store.has_stats()) {
      row["disk"] = {{"capacity_bytes", store.stats().capacity_bytes()},
                     {"available_bytes", store.stats().available_bytes()},
                     {"reserve_bytes", store.stats().disk_reserve_bytes()},
                     {"is_full", store.stats().is_disk_full()},
                     {"is_nearly_full", IsNearlyFull(store)},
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
