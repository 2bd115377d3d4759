#include "cmd/nokv/hot_text.h"

#include "cmd/nokv/layout.h"
#include "ops/text/text.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::cli {
namespace {

using Json = nlohmann::ordered_json;

struct HotColumn {
  const char* title;
  const char* field;
  Align align = Align::kRight;
};

// The rows may come from another program, so a field may be missing or have any type.
std::string HotCell(const Json& row, const char* field) {
  const auto found = row.find(field);
  if (found == row.end()) return "";
  if (found->is_number_float()) return fmt::format("{:.0f}", found->get<double>());
  if (!found->is_string()) return JsonText(*found, -1);
  const std::string& text = found->get_ref<const std::string&>();
  const bool is_printable =
      std::all_of(text.begin(), text.end(), [](char c) { return c >= ' ' && c <= '~'; });
  return is_printable ? text : Escape(text);
}

// Leaves out columns that no row has.
std::string HotTable(const Json& rows, std::vector<HotColumn> columns) {
  std::erase_if(columns, [&](const HotColumn& column) {
    return std::none_of(rows.begin(), rows.end(),
                        [&](const Json& row) { return row.contains(column.field); });
  });
  std::vector<TextTable::Column> titles;
  titles.reserve(columns.size());
  for (const HotColumn& column : columns) titles.push_back({column.title, column.align});
  TextTable table(std::move(titles));
  for (const Json& row : rows) {
    std::vector<std::string> cells;
    cells.reserve(columns.size());
    for (const HotColumn& column : columns) cells.push_back(HotCell(row, column.field));
    table.AddRow(std::move(cells));
  }
  return table.ToString();
}

std::vector<HotColumn> HotKeyColumns(const char* title) {
  return {{"READS/S", "reads_per_second"},
          {"WRITES/S", "writes_per_second"},
          {"REGION", "region_id"},
          {"STORE", "store_id"},
          {"REDIS DB", "redis_database"},
          {"DATABASE", "database"},
          {"COLLECTION IN SLOT", "redis_slot"},
          {title, "key", Align::kLeft}};
}

// A rate that would be shown as 0 is the fading rest of earlier traffic.
bool IsZeroRate(const Json& row, const char* field) {
  const auto rate = row.find(field);
  return rate != row.end() && rate->is_number() && rate->get<double>() <= 0.5;
}

bool IsWorthShowing(const std::string& list, const Json& row) {
  if ((list == "most_written" || IsZeroRate(row, "reads_per_second")) &&
      (list == "most_read" || IsZeroRate(row, "writes_per_second"))) {
    return false;
  }
  // Gateways find each other through these raw keys, also while no client does anything.
  const bool is_redis_key = row.contains("redis_database") || row.contains("database");
  return is_redis_key || !HotCell(row, "key").starts_with("\\xffm");
}

}  // namespace

Json FirstHotRows(const Json& lists, size_t limit) {
  Json out = Json::object();
  if (!lists.is_object()) return out;
  for (const auto& list : lists.items()) {
    if (!list.value().is_array()) continue;
    Json rows = Json::array();
    for (const Json& row : list.value()) {
      if (rows.size() == limit) break;
      if (row.is_object() && IsWorthShowing(list.key(), row)) rows.push_back(row);
    }
    out[list.key()] = std::move(rows);
  }
  return out;
}

std::string HotText(const Json& lists) {
  std::string text;
  const auto add = [&](const char* name, std::vector<HotColumn> columns) {
    const auto rows = lists.find(name);
    if (rows == lists.end() || rows->empty()) return;
    text += (text.empty() ? "" : "\n") + HotTable(*rows, std::move(columns));
  };
  add("most_read", HotKeyColumns("MOST READ KEY"));
  add("most_written", HotKeyColumns("MOST WRITTEN KEY"));
  add("busiest_regions", {{"READS/S", "reads_per_second"},
                          {"WRITES/S", "writes_per_second"},
                          {"BUSIEST REGION", "id"},
                          {"LEADER", "leader_store_id"},
                          {"START", "start_key", Align::kLeft},
                          {"END", "end_key", Align::kLeft}});
  return text.empty() ? "no keys were read or written lately\n" : text;
}

}  // namespace nokv::cli
