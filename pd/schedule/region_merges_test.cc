#include "pd/schedule/region_merges.h"

#include "pd/schedule/test_world.h"

#include <catch2/catch.hpp>

namespace nokv::pd::region_merges_test {
namespace {

constexpr uint64_t kRegionBytes = 32 << 20;

RepairWorld MakeWorld(uint64_t stores, std::optional<uint64_t> merge_after_ms = 10'000) {
  RepairWorld world;
  for (uint64_t id = 1; id <= stores; ++id) world.AddStore(id);
  world.Grow({.region_bytes = kRegionBytes, .merge_after_ms = merge_after_ms});
  return world;
}

TEST_CASE("after 95 % of the data is deleted, a fifth of the regions is left at most",
          "[pd][schedule]") {
  RepairWorld world = MakeWorld(5);
  for (uint64_t i = 0; i < 60; ++i) {
    world.AddNeighbours(1, {1 + i % 5, 1 + (i + 1) % 5, 1 + (i + 2) % 5}, kRegionBytes);
  }
  world.Step(20);
  REQUIRE(world.reports.size() == 60);
  const bool is_one_range = GENERATE(true, false);
  for (size_t i = 0; i < world.reports.size(); ++i) {
    const uint64_t left_bytes = i < 3 ? kRegionBytes : 0;
    world.reports[i].stats.size_bytes = is_one_range ? left_bytes : kRegionBytes / 20;
  }
  world.Step(300);
  REQUIRE(world.reports.size() <= 12);
  REQUIRE(world.pd->book.done().splits == 0);
  REQUIRE(world.AreAllWell());
  const uint64_t done = world.pd->book.done_count();
  world.Step(60);
  REQUIRE(world.pd->book.done_count() == done);
}

TEST_CASE("no merge removes a kept border until it is released", "[pd][schedule]") {
  RepairWorld world = MakeWorld(3);
  world.AddNeighbours(4, {1, 2, 3}, 0);
  world.Step();
  const std::string boundary = world.reports[2].region.start_key;
  REQUIRE(world.pd->cluster.KeepBoundary(boundary).ok());
  world.Step(30);
  REQUIRE(world.reports.size() == 2);
  REQUIRE(world.pd->cluster.ReleaseBoundary(boundary).ok());
  world.Step(5);
  REQUIRE(world.reports.size() == 1);
}

TEST_CASE("no replica moves for a merge to a store without room", "[pd][schedule]") {
  RepairWorld world;
  for (uint64_t id = 1; id <= 4; ++id) world.AddStore(id);
  world.Grow({.region_bytes = kRegionBytes, .merge_after_ms = 10'000, .balances_replicas = false});
  world.AddNeighbours(1, {1, 2, 4}, 2 << 20);
  world.AddNeighbours(1, {1, 2, 3}, 1 << 20);
  StoreStats& disk = world.hosts[StoreId{4}].stats;
  disk.capacity_bytes = uint64_t{100} << 30;
  disk.available_bytes = uint64_t{18} << 30;
  world.Step(60);
  REQUIRE(world.copied_bytes == 0);
  REQUIRE(world.reports.size() == 2);
  disk.available_bytes = uint64_t{50} << 30;
  world.Step(60);
  REQUIRE(world.reports.size() == 1);
}

TEST_CASE("the search rests while many small regions can't merge", "[pd][schedule]") {
  RepairWorld world;
  world.AddStore(1);
  world.Grow({.region_bytes = kRegionBytes, .merge_after_ms = 100'000, .examined_max = 2});
  world.AddNeighbours(6, {1}, 0);
  world.Step();
  for (size_t i = 1; i < 6; ++i) {
    REQUIRE(world.pd->cluster.KeepBoundary(world.reports[i].region.start_key).ok());
  }
  world.Step(110);
  REQUIRE(world.pd->cluster.ReleaseBoundary(world.reports[3].region.start_key).ok());
  world.Step(30);
  REQUIRE(world.reports.size() == 6);
  world.Step(80);
  REQUIRE(world.reports.size() == 5);
}

TEST_CASE("regions don't merge soon after a split, also if PD restarts", "[pd][schedule]") {
  RepairWorld world = MakeWorld(3, 60'000);
  world.AddNeighbours(1, {1, 2, 3}, kRegionBytes);
  world.Step(100);
  world.after_split = [](RegionStats& left, RegionStats& right) {
    left.size_bytes = 0;
    right.size_bytes = 0;
  };
  ++world.reports[0].stats.size_bytes;
  world.Step(10);
  if (GENERATE(true, false)) world.RestartPd();
  world.Step(45);
  REQUIRE(world.reports.size() == 2);
  world.Step(20);
  REQUIRE(world.reports.size() == 1);
}

TEST_CASE("nothing merges while merges are off or paused, or while a replica is away",
          "[pd][schedule]") {
  const int reason = GENERATE(0, 1, 2);
  RepairWorld world = reason == 0 ? MakeWorld(3, std::nullopt) : MakeWorld(3);
  world.AddNeighbours(2, {1, 2, 3}, 0);
  world.Step();
  world.settings.is_paused = reason == 1;
  world.hosts[StoreId{3}].is_alive = reason != 2;
  world.Step(25);
  REQUIRE(world.reports.size() == 2);
}

TEST_CASE("a small range with many requests is not split and merged in turns", "[pd][schedule]") {
  RepairWorld world = MakeWorld(3, 1'000);
  world.AddNeighbours(1, {1, 2, 3}, 0);
  world.reports[0].stats.reads_per_second = 300;
  // The leaders of both halves begin to count at 0.
  world.after_split = [](RegionStats& left, RegionStats& right) {
    left.reads_per_second = 0;
    right.reads_per_second = 0;
  };
  for (int i = 0; i < 30 && world.reports.size() == 1; ++i) world.Step();
  world.Step(10);
  for (RegionReport& report : world.reports) report.stats.reads_per_second = 150;
  world.Step(300);
  REQUIRE(world.pd->book.done().splits == 1);
  REQUIRE(world.pd->book.done().merges == 0);
  for (RegionReport& report : world.reports) report.stats.reads_per_second = 10;
  world.Step(5);
  REQUIRE(world.reports.size() == 1);
}

}  // namespace
}  // namespace nokv::pd::region_merges_test
