#include "cmd/nokv/store_text.h"

#include "cmd/nokv/layout.h"
#include "ops/text/text.h"

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <string_view>
#include <vector>

namespace nokv::cli {
namespace {

using pd::v1::StoreStatus;

constexpr int kRiskRowsMax = 20;

template <typename Ids>
std::string StoreIdsText(const Ids& ids) {
  return ids.empty() ? "-" : fmt::format("{}", fmt::join(ids, ", "));
}

// Returns the store's state for the table. PD replaces the replicas of stores that are down or
// draining.
std::string_view StoreStateText(const StoreStatus& store) {
  if (store.store().state() == meta::v1::STORE_STATE_DRAINING) {
    return store.is_silent() ? "draining, silent" : "draining";
  }
  if (store.store().state() == meta::v1::STORE_STATE_DOWN) return "down";
  return store.is_silent() ? "silent" : "up";
}

}  // namespace

const StoreStatus* FindStore(const pd::v1::StatusResponse& status, uint64_t store) {
  for (const StoreStatus& known : status.stores()) {
    if (known.store().id() == store) return &known;
  }
  return nullptr;
}

std::string StoreListText(const pd::v1::StatusResponse& status) {
  TextTable table({{"STORE"},
                   {"ADDRESS", Align::kLeft},
                   {"STATE", Align::kLeft},
                   {"ZONE", Align::kLeft},
                   {"RACK", Align::kLeft},
                   {"HOST", Align::kLeft},
                   {"DISK FREE"},
                   {"LEADERS"},
                   {"REPLICAS"}});
  for (const StoreStatus& store : status.stores()) {
    const pd::v1::StoreLocation& location = store.location();
    table.AddRow({std::to_string(store.store().id()), store.store().address(),
                  std::string(StoreStateText(store)), Escape(location.zone()),
                  Escape(location.rack()), Escape(location.host()),
                  store.has_stats() ? HumanBytes(store.stats().available_bytes()) : "?",
                  std::to_string(store.leaders()), std::to_string(store.peers())});
  }
  return table.ToString();
}

nlohmann::ordered_json StoreListJson(const pd::v1::StatusResponse& status) {
  nlohmann::ordered_json stores = nlohmann::ordered_json::array();
  for (const StoreStatus& store : status.stores()) {
    nlohmann::ordered_json row = {
        {"id", store.store().id()},        {"address", store.store().address()},
        {"state", StoreStateText(store)},  {"zone", store.location().zone()},
        {"rack", store.location().rack()}, {"host", store.location().host()},
        {"available_bytes", nullptr},      {"leaders", store.leaders()},
        {"replicas", store.peers()}};
    if (store.has_stats()) row["available_bytes"] = store.stats().available_bytes();
    stores.push_back(std::move(row));
  }
  return {{"stores", std::move(stores)}, {"regions_in_repair", status.regions_in_repair()}};
}

std::string StopVerdict(uint64_t store, const pd::v1::StoreStopResponse& answer) {
  const std::string name = fmt::format("store {} ", store);
  std::string why = Escape(answer.explanation());
  if (why.starts_with(name)) why.replace(0, name.size(), "it ");
  return fmt::format("{}is {} to stop: {}", name, answer.is_safe() ? "safe" : "not safe", why);
}

std::string RegionsAtRiskText(const pd::v1::StoreStopResponse& answer) {
  const int rows = std::min(answer.at_risk_size(), kRiskRowsMax);
  if (rows == 0) return "";
  TextTable table({{"REGION AT RISK"},
                   {"VOTERS"},
                   {"SILENT STORES", Align::kLeft},
                   {"STORES BEHIND", Align::kLeft}});
  for (int i = 0; i < rows; ++i) {
    const pd::v1::RegionAtRisk& region = answer.at_risk(i);
    table.AddRow({std::to_string(region.region_id()), std::to_string(region.voters()),
                  StoreIdsText(region.silent_store_ids()),
                  StoreIdsText(region.behind_store_ids())});
  }
  const auto shown = static_cast<uint64_t>(rows);
  if (answer.regions_at_risk() <= shown) return table.ToString();
  return fmt::format("{}and {} more\n", table.ToString(), answer.regions_at_risk() - shown);
}

nlohmann::ordered_json StopJson(uint64_t store, const pd::v1::StoreStopResponse& answer) {
  const auto list = [](const auto& ids) { return std::vector<uint64_t>(ids.begin(), ids.end()); };
  nlohmann::ordered_json regions = nlohmann::ordered_json::array();
  for (const pd::v1::RegionAtRisk& region : answer.at_risk()) {
    regions.push_back({{"region_id", region.region_id()},
                       {"voters", region.voters()},
                       {"silent_store_ids", list(region.silent_store_ids())},
                       {"behind_store_ids", list(region.behind_store_ids())}});
  }
  return {{"store_id", store},
          {"is_safe", answer.is_safe()},
          {"explanation", Escape(answer.explanation())},
          {"regions", answer.regions()},
          {"regions_at_risk", answer.regions_at_risk()},
          {"at_risk", std::move(regions)}};
}

}  // namespace nokv::cli
