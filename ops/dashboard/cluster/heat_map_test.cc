#include "ops/dashboard/cluster/heat_map.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>

namespace nokv::dashboard {
namespace {

constexpr uint64_t kRegions = 10'000;
constexpr uint64_t kHotWrites = 5'000;

std::string KeyOfRegion(uint64_t region) {
  return region == 0 ? "" : fmt::format("k{:05}", region);
}

// Each region has 1,000 bytes and 1 write a second. The folded spans have other boundaries for each
// `number`.
pd::v1::OverviewResponse Folded(uint64_t number, const std::set<uint64_t>& hot) {
  std::set<uint64_t> boundaries = {0, kRegions};
  for (uint64_t at = number * 7 % 50; at < kRegions; at += 50) boundaries.insert(at);
  for (const uint64_t region : hot) boundaries.insert({region, region + 1});
  pd::v1::OverviewResponse overview;
  overview.mutable_profile()->set_id(number + 1);
  for (auto at = boundaries.begin(); *at < kRegions; ++at) {
    pd::v1::KeySpan& span = *overview.mutable_profile()->add_spans();
    span.set_start_key(KeyOfRegion(*at));
    span.set_regions(*std::next(at) - *at);
    span.set_writes_per_second(hot.contains(*at) ? kHotWrites : span.regions());
    span.set_size_bytes(span.regions() * 1'000);
    span.set_region_id(*at + 1);
    span.set_leader_store_id(2);
    span.add_store_ids(2);
  }
  return overview;
}

uint64_t SumOf(const nlohmann::ordered_json& column) {
  uint64_t sum = 0;
  for (const auto& value : column) sum += value.get<uint64_t>();
  return sum;
}

size_t OwnRowOf(const nlohmann::ordered_json& map, uint64_t region) {
  size_t row = 0;
  while (row + 1 < map["rows"].size() && map["rows"][row]["start"] != KeyOfRegion(region)) ++row;
  REQUIRE(map["rows"][row]["start"] == KeyOfRegion(region));
  REQUIRE(map["rows"].at(row + 1)["start"] == KeyOfRegion(region + 1));
  REQUIRE(map["rows"][row]["regions"] == 1);
  REQUIRE(map["rows"][row]["region_id"] == region + 1);
  return row;
}

TEST_CASE("a hot region keeps its own row, also half an hour later, and sums stay", "[page]") {
  HeatMap heat;
  for (uint64_t i = 0; i < 400; ++i) {
    std::set<uint64_t> hot;
    if (i == 220) hot = {1'234};
    if (i >= 397) hot = {7'777};
    heat.Observe(i * HeatMap::kSlotMs, Folded(i, hot));
  }
  const auto writes = heat.ToJson(Metric::kWrites, 60, 7);
  REQUIRE(writes["rows"].size() == 128);
  REQUIRE(writes["values"].size() == 120);
  REQUIRE(writes["step_ms"] == 30'000);
  REQUIRE(writes["at_ms"].back() == 4'000'007);
  REQUIRE(writes["values"][119][OwnRowOf(writes, 7'777)] == kHotWrites);
  REQUIRE(writes["values"][60][OwnRowOf(writes, 1'234)] > kHotWrites / 3 - 2);
  REQUIRE(writes["values"][119][OwnRowOf(writes, 1'234)] <= 2);
  REQUIRE(SumOf(writes["values"][0]) == kRegions);
  REQUIRE(SumOf(writes["values"][119]) == kRegions + kHotWrites - 1);

  const auto sizes = heat.ToJson(Metric::kSize, 5, 0);
  REQUIRE(sizes["rows"] == writes["rows"]);
  REQUIRE(sizes["values"].size() == 30);
  for (const auto& column : sizes["values"]) REQUIRE(SumOf(column) == kRegions * 1'000);
  for (size_t i = 0; i < sizes["rows"].size(); ++i) {
    const auto& row = sizes["rows"][i];
    REQUIRE(row["regions"] < 400);
    if (row["region_id"].is_null()) continue;
    const std::string key = KeyOfRegion(row["region_id"].get<uint64_t>() - 1);
    REQUIRE(row["start"].get<std::string>() <= key);
    REQUIRE((i == 127 || key < sizes["rows"][i + 1]["start"].get<std::string>()));
  }
}

TEST_CASE("large values have a larger unit", "[page]") {
  pd::v1::OverviewResponse overview;
  overview.mutable_profile()->add_spans()->set_size_bytes(uint64_t{20} << 30);
  HeatMap heat;
  heat.Observe(0, overview);
  const auto map = heat.ToJson(Metric::kSize, 1, 0);
  REQUIRE(map["unit"] == 1 << 20);
  REQUIRE(map["values"].dump() == "[[20480]]");
}

TEST_CASE("the records of gateways don't light the map", "[page]") {
  pd::v1::OverviewResponse overview;
  overview.mutable_status()->add_gateways();
  for (const char* key : {"", "\xff", "\xffr"}) {
    pd::v1::KeySpan& span = *overview.mutable_profile()->add_spans();
    span.set_start_key(key);
    span.set_reads_per_second(1);
  }
  HeatMap heat;
  heat.Observe(0, overview);
  REQUIRE(heat.ToJson(Metric::kReads, 1, 0)["values"].dump() == "[[1,0,1]]");
  REQUIRE(heat.ToJson(Metric::kWrites, 1, 0)["values"].dump() == "[[0,0,0]]");
}

TEST_CASE("rows stay from one update to the next", "[page]") {
  HeatMap heat;
  std::set<std::string> before;
  for (uint64_t i = 0; i < 60; ++i) {
    heat.Observe(i * HeatMap::kSlotMs, Folded(i, {i < 30 ? 500u : 9'000u}));
    const auto map = heat.ToJson(Metric::kWrites, 1, 0);
    std::set<std::string> starts;
    for (const auto& row : map["rows"]) starts.insert(row["start"].get<std::string>());
    const auto is_gone = [&starts](const std::string& key) { return !starts.contains(key); };
    REQUIRE(std::count_if(before.begin(), before.end(), is_gone) <= 2);
    before = starts;
  }
}

TEST_CASE("the region that is hot now has a row, however many were hot before", "[page]") {
  HeatMap heat;
  for (uint64_t i = 0; i < 200; ++i) {
    heat.Observe(i * HeatMap::kSlotMs, Folded(i, {10 + i * 40}));
    if (i % 20 == 19) OwnRowOf(heat.ToJson(Metric::kWrites, 1, 0), 10 + i * 40);
  }
}

TEST_CASE("a time without an overview, or without a profile of the leader, is a gap", "[page]") {
  HeatMap heat;
  REQUIRE(heat.ToJson(Metric::kReads, 60, 0).dump() ==
          R"({"metric":"reads","at_ms":[],"step_ms":10000,"rows":[],"unit":1,"values":[]})");
  pd::v1::OverviewResponse overview;
  overview.mutable_profile()->set_id(9);
  // Two long keys were cut to the same start.
  for (const char* key : {"", "<\xff", "<\xff"}) {
    pd::v1::KeySpan& span = *overview.mutable_profile()->add_spans();
    span.set_start_key(key);
    span.set_reads_per_second(4);
  }
  heat.Observe(10'000, overview);
  REQUIRE(heat.known_profile_id() == 9);
  overview.clear_profile();
  heat.Observe(20'000, overview);
  heat.Advance(30'000);
  overview.set_pd_process(2);
  heat.Observe(40'000, overview);
  REQUIRE(heat.known_profile_id() == 0);
  const auto map = heat.ToJson(Metric::kReads, 1, 0);
  REQUIRE(map["values"].dump() == "[[4,8],[4,8],null,null]");
  REQUIRE(map["rows"][1]["start"] == "<\\xff");

  heat.Advance(10'000'000);
  REQUIRE(heat.ToJson(Metric::kReads, 1, 0)["rows"].empty());
}

}  // namespace
}  // namespace nokv::dashboard
