#include "pd/schedule/region_splits.h"

#include "pd/schedule/test_world.h"

#include <catch2/catch.hpp>

namespace nokv::pd::region_splits_test {
namespace {

constexpr uint64_t kRegionBytes = 32 << 20;

// Three stores and one region.
RepairWorld MakeWorld(uint64_t size_bytes, uint64_t reads_per_second = 0) {
  RepairWorld world;
  for (uint64_t id = 1; id <= 3; ++id) world.AddStore(id);
  world.Grow({.region_bytes = kRegionBytes, .merge_after_ms = 1'000});
  world.AddNeighbours(1, {1, 2, 3}, size_bytes);
  world.reports[0].stats.reads_per_second = reads_per_second;
  return world;
}

TEST_CASE("a large region is split until its parts fit, also during a pause", "[pd][schedule]") {
  RepairWorld world = MakeWorld(13 * kRegionBytes);
  world.settings.is_paused = GENERATE(false, true);
  world.Step(30);
  REQUIRE(world.reports.size() == 16);
  REQUIRE(world.pd->cluster.regions().size() == 16);
  REQUIRE(world.pd->book.done().splits == 15);
  REQUIRE(world.pd->book.done().merges == 0);
}

TEST_CASE("regions with one large key don't keep others from being split", "[pd][schedule]") {
  RepairWorld world;
  world.AddStore(1);
  world.Grow({.region_bytes = kRegionBytes, .examined_max = 2});
  world.AddNeighbours(9, {1}, 5 * kRegionBytes);
  for (RegionReport& report : world.reports) report.stats.has_one_key = true;
  world.AddNeighbours(1, {1}, kRegionBytes + 1);
  world.Step(20);
  REQUIRE(world.reports.size() == 11);
}

TEST_CASE("many borders of one region are split in a few ticks, although PD restarts",
          "[pd][schedule]") {
  RepairWorld world = MakeWorld(0);
  world.Step();
  for (uint64_t i = 1; i < 64; ++i) {
    REQUIRE(world.pd->cluster.KeepBoundary(RepairWorld::KeyAt(i)).ok());
  }
  world.Step(2);
  world.RestartPd();
  world.Step(15);
  REQUIRE(world.reports.size() == 64);
  REQUIRE(world.pd->cluster.boundaries().unmet().empty());
}

TEST_CASE("a busy range is split, gets leaders on all stores, and stays so", "[pd][schedule]") {
  RepairWorld world = MakeWorld(1'000, 4'000);
  world.Step(15);
  REQUIRE(world.reports.size() == 1);
  world.Step(75);
  REQUIRE(world.reports.size() == 4);
  for (uint64_t id = 1; id <= 3; ++id) REQUIRE(world.pd->cluster.LoadOf(StoreId{id}).requests > 0);
  const uint64_t done = world.pd->book.done_count();
  world.Step(300);
  REQUIRE(world.pd->book.done_count() == done);
}

TEST_CASE("a little load, a short one and one on a single store split nothing", "[pd][schedule]") {
  RepairWorld world = MakeWorld(1'000, 4'000);
  SECTION("a little") { world.reports[0].stats.reads_per_second = 150; }
  SECTION("short") {
    world.Step(5);
    world.reports[0].is_asleep = true;
  }
  SECTION("a single store") {
    world.reports[0].region.peers.resize(1);
    for (const uint64_t id : {2, 3}) world.hosts.erase(StoreId{id});
  }
  world.Step(60);
  REQUIRE(world.reports.size() == 1);
}

TEST_CASE("a single hot key causes no endless splitting", "[pd][schedule]") {
  RepairWorld world;
  for (uint64_t id = 1; id <= 3; ++id) world.AddStore(id);
  world.Grow({.merge_after_ms = std::nullopt});
  world.AddNeighbours(1, {1, 2, 3}, 1'000);
  world.reports[0].stats.reads_per_second = 4'000;
  const bool leader_knows = GENERATE(true, false);
  world.after_split = [leader_knows](RegionStats& left, RegionStats& right) {
    left.reads_per_second = 0;
    right.reads_per_second = 4'000;
    right.has_one_hot_key = leader_knows;
  };
  world.Step(600);
  REQUIRE(world.reports.size() >= 2);
  REQUIRE(world.reports.size() <= (leader_knows ? 2u : 6u));
}

}  // namespace
}  // namespace nokv::pd::region_splits_test
