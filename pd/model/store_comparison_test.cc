#include "pd/model/store_comparison.h"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace nokv::pd::store_comparison_test {
namespace {

constexpr uint64_t kWallMs = 1'700'000'000'000;

// Stores 1, 2, ... have reported these figures at time 0.
void Report(Cluster& cluster, const std::vector<StoreStats>& all) {
  uint64_t id = 0;
  for (const StoreStats& stats : all) {
    ++id;
    const StoreReport report{.id = StoreId{id},
                             .identity = id,
                             .address = "s" + std::to_string(id) + ":1",
                             .stats = stats,
                             .cluster_version_max = 3};
    REQUIRE(cluster.Apply(report, 0).ok());
  }
}

bool IsFirstSlow(uint64_t first_ms, uint64_t second_ms, uint64_t third_ms) {
  Cluster cluster({});
  Report(cluster, {{.sync_ms = first_ms, .clock_ms = kWallMs},
                   {.sync_ms = second_ms, .clock_ms = kWallMs},
                   {.sync_ms = third_ms, .clock_ms = kWallMs}});
  return IsMuchSlower(cluster, StoreId{1}, 0);
}

}  // namespace

TEST_CASE("a disk is slow only beside much faster ones", "[pd][model]") {
  CHECK(IsFirstSlow(700, 2, 60));
  CHECK_FALSE(IsFirstSlow(50, 0, 0));
  CHECK_FALSE(IsFirstSlow(700, 2, 600));
  CHECK_FALSE(IsFirstSlow(700, 700, 700));
}

TEST_CASE("the clocks of the stores count if most of them agree", "[pd][model]") {
  Cluster cluster({});
  Report(cluster, {{.clock_ms = kWallMs}, {.clock_ms = kWallMs + 500}, {.clock_ms = 2 * kWallMs}});
  CHECK(CompareClocks(cluster, 1'000).wall_ms == kWallMs + 1'500);
  CHECK(CompareClocks(cluster, 60'000).are_awaited);
  Report(cluster, {{.clock_ms = 1}});
  CHECK_FALSE(CompareClocks(cluster, 0).wall_ms.has_value());
  CHECK_FALSE(CompareClocks(cluster, 0).are_awaited);
}

TEST_CASE("the oldest commit is known only if every store says it", "[pd][model]") {
  Cluster cluster({});
  Report(cluster, {{.oldest_commit_ts = 9}, {.oldest_commit_ts = 7}});
  CHECK(OldestCommit(cluster, 0) == 7);
  Report(cluster, {{.oldest_commit_ts = 0}});
  CHECK(OldestCommit(cluster, 0) == 0);
}

}  // namespace nokv::pd::store_comparison_test
