#include "cmd/nokv/store_text.h"

#include "cmd/nokv/layout.h"
#include "cmd/text/text.h"

#include <nlohmann/json.hpp>

#include <string_view>

namespace nokv::cli {
namespace {

using pd::v1::StoreStatus;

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

}  // namespace nokv::cli
