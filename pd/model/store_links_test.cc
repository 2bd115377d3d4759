#include "pd/model/store_links.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::pd::store_links_test {
namespace {

StoreReport ReportOf(uint64_t id, const std::vector<StoreId>& unreachable = {}) {
  return {.id = id,
          .identity = id,
          .address = "s" + std::to_string(id) + ":1",
          .stats = {.health = {.unreachable = unreachable}},
          .cluster_version_max = 4};
}

void ReportAll(Cluster& cluster, uint64_t stores, uint64_t now_ms) {
  for (uint64_t id = 1; id <= stores; ++id) REQUIRE(cluster.Apply(ReportOf(id), now_ms).ok());
}

}  // namespace

TEST_CASE("a store of a large cluster watches all others in turns", "[pd][model]") {
  Cluster cluster({});
  std::set<StoreId> seen;
  for (uint64_t now_ms = 0; now_ms < 7 * kWatchTurnMs; now_ms += kWatchTurnMs) {
    ReportAll(cluster, 100, now_ms);
    REQUIRE(cluster.Apply(ReportOf(40, {7}), now_ms).ok());
    const std::vector<StoreId> watched = StoresToWatch(cluster, 40, now_ms);
    REQUIRE(watched.size() == kWatchedStoresMax + 1);
    CHECK(watched.front() == 7);
    seen.insert(watched.begin(), watched.end());
  }
  CHECK(seen.size() == 99);
}

TEST_CASE("dead stores and isolated callers make no store count as cut off", "[pd][model]") {
  Cluster cluster({});
  ReportAll(cluster, 4, 0);
  ReportAll(cluster, 3, 10'000);
  CHECK(FindCutOffStores(cluster, {{.unreachable = {1, 2}}}, 10'000).empty());
  CHECK(FindCutOffStores(cluster, {{.unreachable = {2, 4}}}, 10'000) == std::set<StoreId>{2});
}

TEST_CASE("one gateway can move the leaders of few stores only", "[pd][model]") {
  Cluster cluster({});
  ReportAll(cluster, 9, 0);
  ReportAll(cluster, 9, 10'000);
  // A gateway has this fault as soon as it misses one leader.
  ReportedHealth gateway{.faults = {{.cause = HealthCause::kNoPeers}}, .unreachable = {1}};
  CHECK(FindCutOffStores(cluster, {gateway}, 10'000).size() == 1);
  gateway.unreachable = {1, 2, 3};
  CHECK(FindCutOffStores(cluster, {gateway}, 10'000).empty());
  CHECK(FindCutOffStores(cluster, {gateway, gateway}, 10'000).size() == 3);
}

TEST_CASE("PD takes relayed faults only for a store that doesn't report", "[pd][model]") {
  Cluster cluster({});
  ReportAll(cluster, 2, 0);
  StoreReport report = ReportOf(1);
  report.relayed[2] = report.relayed[9] = {{.cause = HealthCause::kNoPd}};
  REQUIRE(cluster.Apply(report, 1'000).ok());
  CHECK(cluster.FindStore(2)->stats.health.faults.empty());
  REQUIRE(cluster.Apply(report, 5'000).ok());
  CHECK(cluster.FindStore(2)->stats.health.faults.size() == 1);
}

}  // namespace nokv::pd::store_links_test
