#include "ops/dashboard/cluster/state_json.h"

#include "gateway/backend/key_encoding.h"
#include "ops/dashboard/site/series.h"
#include "ops/health/faults.h"
#include "ops/health/findings.h"
#include "ops/health/indicator.h"
#include "ops/text/stored_key.h"
#include "ops/text/text.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

namespace nokv::dashboard {
namespace {

using Json = nlohmann::ordered_json;

constexpr size_t kListedMax = 100;
constexpr size_t kHotKeysMax = 10;
constexpr double kHotRateMin = 0.5;  // One or two uses of a key give a lower rate.

Json SecondsJson(uint64_t ms) { return static_cast<double>(ms) / 1000; }

Json IdJson(uint64_t id) { return id == 0 ? Json() : Json(id); }

Json DiskJson(const pd::v1::StoreStatus& store) {
  if (!store.has_stats() || store.is_silent()) return nullptr;
  if (health::IsFull(store)) return "full";
  if (health::IsSlow(store)) return "slow";
  return health::IsNearlyFull(store) ? "nearly_full" : "ok";
}

Json KindJson(pd::v1::TaskKind kind) {
  const std::string_view name = health::TaskKindName(kind);
  return name.empty() ? Json() : Json(name);
}

bool IsBookkeeping(std::string_view key) {
  if (key.size() < 2 || key[0] != backend::kSystemByte) return false;
  if (key[1] == backend::kObjectSpace) {
    return key.size() > 2 && backend::DatabaseOf(key) == backend::kSystemDatabase;
  }
  return key[1] == backend::kGatewaySpace || key[1] == backend::kDueSpace ||
         key[1] == backend::kOwnerSpace || key[1] == backend::kDueHashSpace;
}

template <typename Keys>
Json KeysJson(const Keys& keys, double (pd::v1::HotKey::*rate)() const) {
  Json list = Json::array();
  for (const pd::v1::HotKey& key : keys) {
    if ((key.*rate)() < kHotRateMin || IsBookkeeping(key.key())) continue;
    Json row = cli::StoredKeyJson(key.key());
    row["reads_per_second"] = site::Rounded(key.reads_per_second());
    row["writes_per_second"] = site::Rounded(key.writes_per_second());
    row["region_id"] = IdJson(key.region_id());
    row["store_id"] = IdJson(key.store_id());
    list.push_back(std::move(row));
    if (list.size() == kHotKeysMax) break;
  }
  return list;
}

// PD's own text would only say that no region needs a repair.
std::string RepairExplanation(const pd::v1::OverviewResponse& overview) {
  const auto& stores = overview.status().stores();
  const bool waits = overview.status().regions_in_repair() == 0 &&
                     std::any_of(stores.begin(), stores.end(), [](const auto& store) {
                       return store.is_silent() && store.peers() > 0;
                     });
  return waits ? "PD replaces the replicas of a store once it was unreachable for "
                 "`--store-down-after`"
               : cli::Escape(overview.tasks().repair_explanation());
}

}  // namespace

Json ClusterIdJson(uint64_t cluster_id) {
  return cluster_id == 0 ? Json() : Json(fmt::format("{:016x}", cluster_id));
}

Json StoresJson(const pd::v1::StatusResponse& status, const Progress& progress,
                const Traffic& traffic) {
  health::Faults faults = health::FaultsOf(status);
  Json list = Json::array();
  for (const pd::v1::StoreStatus& store : status.stores()) {
    const uint64_t id = store.store().id();
    const std::optional<Rates> rates = store.is_silent() ? std::nullopt : traffic.RatesOf(id);
    const auto reported = [&](uint64_t value) { return store.has_stats() ? Json(value) : Json(); };
    list.push_back({{"id", id},
                    {"address", cli::Escape(store.store().address())},
                    {"zone", cli::Escape(store.location().zone())},
                    {"rack", cli::Escape(store.location().rack())},
                    {"host", cli::Escape(store.location().host())},
                    {"state", progress.StateOf(id)},
                    {"faults", faults.of_store[id]},
                    {"silent_seconds", SecondsJson(store.silent_ms())},
                    {"disk", DiskJson(store)},
                    {"capacity_bytes", reported(health::DiskBytes(store.stats()))},
                    {"available_bytes", reported(store.stats().available_bytes())},
                    {"data_bytes", store.region_bytes()},
                    {"leaders", store.leaders()},
                    {"replicas", store.peers()},
                    {"reads_per_second", rates ? site::Rounded(rates->reads) : Json()},
                    {"writes_per_second", rates ? site::Rounded(rates->writes) : Json()}});
  }
  return list;
}

Json MembersJson(const pd::v1::MembersResponse& view,
                 const std::map<uint64_t, std::string>& page_urls) {
  Json list = Json::array();
  for (const pd::v1::MemberStatus& row : view.members()) {
    const uint64_t id = row.member().id();
    const auto url = page_urls.find(id);
    const std::string_view role = id == view.leader_id()      ? "leader"
                                  : row.member().is_learner() ? "learner"
                                                              : "follower";
    list.push_back(
        {{"id", id},
         {"address", cli::Escape(row.member().address())},
         {"role", role},
         {"is_self", id == view.member_id()},
         {"is_silent", row.is_silent()},
         {"silent_seconds", SecondsJson(row.silent_ms())},
         {"entries_behind", row.entries_behind()},
         {"page_url", url == page_urls.end() ? Json() : Json(cli::Escape(url->second))}});
  }
  return list;
}

Json GatewaysJson(const pd::v1::StatusResponse& status) {
  Json list = Json::array();
  for (const pd::v1::GatewayStatus& row : status.gateways()) {
    const pd::v1::GatewayReport& report = row.report();
    list.push_back({{"address", cli::Escape(report.address())},
                    {"host", health::GatewayHost(report)},
                    {"version", cli::Escape(report.version())},
                    {"state", health::GatewayState(row)},
                    {"faults", health::FaultNames(row)},
                    {"problem", cli::Escape(report.problem())},
                    {"silent_seconds", SecondsJson(row.silent_ms())},
                    {"uptime_seconds", report.uptime_ms() / 1000},
                    {"clients", report.clients()},
                    {"commands_per_second", site::Rounded(report.commands_per_second())}});
  }
  return list;
}

Json RegionsWithoutLeaderJson(const pd::v1::StatusResponse& status) {
  Json list = Json::array();
  for (const pd::v1::RegionWithoutLeader& region : status.without_leader()) {
    list.push_back({{"id", region.region_id()},
                    {"age_seconds", SecondsJson(region.since_ms())},
                    {"last_store_id", IdJson(region.last_store_id())}});
    if (list.size() == kListedMax) break;
  }
  return {{"count", status.regions_without_leader()}, {"list", std::move(list)}};
}

Json TasksJson(const pd::v1::OverviewResponse& overview, const Progress& progress,
               uint64_t now_ms) {
  const pd::v1::Tasks& tasks = overview.tasks();
  const pd::v1::BalanceStatus& balance = overview.status().balance();
  Json running = Json::array();
  for (const pd::v1::Task& task : tasks.running()) {
    running.push_back({{"kind", KindJson(task.kind())},
                       {"region_id", task.region_id()},
                       {"from_store_id", IdJson(task.from_store_id())},
                       {"to_store_id", IdJson(task.to_store_id())},
                       {"done_bytes", task.done_bytes()},
                       {"total_bytes", task.total_bytes()},
                       {"step", cli::Escape(task.step())},
                       {"waits_for", cli::Escape(task.waits_for())}});
    if (running.size() == kListedMax) break;
  }
  const Work done = progress.WithinHour(now_ms);
  Json json = Json::object();
  json["running"] = std::move(running);
  json["running_count"] = tasks.running_count();
  json["repair"] = {
      {"regions", progress.is_repairing() ? overview.status().regions_in_repair() : 0},
      {"replicas_left", tasks.replicas_to_replace()},
      {"replicas_done", progress.is_repairing() ? progress.replicas_done() : 0},
      {"explanation", RepairExplanation(overview)}};
  json["balance"] = {{"is_paused", balance.scheduling().is_paused()},
                     {"bytes_left", balance.bytes_to_move()},
                     {"bytes_done", progress.is_balancing() ? progress.bytes_done() : 0},
                     {"explanation", cli::Escape(tasks.balance_explanation())}};
  json["done"] = {{"splits", done.splits},
                  {"merges", done.merges},
                  {"moves", done.moves},
                  {"repairs", done.repairs}};
  return json;
}

Json HotKeysJson(const pd::v1::HotResponse& hot) {
  return {{"most_read", KeysJson(hot.most_read(), &pd::v1::HotKey::reads_per_second)},
          {"most_written", KeysJson(hot.most_written(), &pd::v1::HotKey::writes_per_second)}};
}

}  // namespace nokv::dashboard
