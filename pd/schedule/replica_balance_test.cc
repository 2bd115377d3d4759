#include "pd/schedule/replica_balance.h"

#include "pd/schedule/test_world.h"

#include <catch2/catch.hpp>

#include <set>

namespace nokv::pd::replica_balance_test {
namespace {

using Catch::Contains;

constexpr uint64_t kRegionBytes = 32 << 20;

// Three stores with `regions` regions of different sizes. They are in `zones` if that is not empty.
RepairWorld MakeWorld(size_t regions, const std::vector<std::string>& zones = {}) {
  RepairWorld world;
  for (uint64_t id = 1; id <= 3; ++id) {
    world.AddStore(id, {.zone = zones.empty() ? "" : zones[id - 1]});
  }
  world.next_id = 100;
  world.Grow({.region_bytes = kRegionBytes, .merge_after_ms = std::nullopt});
  for (size_t i = 0; i < regions; ++i) {
    world.AddNeighbours(1, {1, 2, 3}, kRegionBytes / 2 + world.random.Uniform(kRegionBytes / 2));
  }
  world.Step(3);
  return world;
}

const StoreLoad& LoadOn(const RepairWorld& world, uint64_t store) {
  return world.pd->cluster.LoadOf(StoreId{store});
}

void Settle(RepairWorld& world) {
  int quiet = 0;
  for (int i = 0; i < 1'000 && quiet < 10; ++i) {
    world.Step();
    const bool is_quiet = world.pd->cluster.moves().empty() && world.pd->book.running().empty();
    quiet = is_quiet ? quiet + 1 : 0;
  }
  INFO(world.growth_status().Explain());
  REQUIRE(quiet == 10);
  REQUIRE(world.AreAllWell());
}

size_t CountZones(RepairWorld& world, const Region& region) {
  std::set<std::string> zones;
  for (const Peer& peer : region.peers) zones.insert(world.hosts[peer.store].location.zone);
  return zones.size();
}

TEST_CASE("two new stores get their share with little copying, and then nothing moves",
          "[pd][schedule]") {
  RepairWorld world = MakeWorld(60);
  const auto even_bytes = static_cast<double>(3 * LoadOn(world, 1).bytes) / 5;
  world.AddStore(4);
  world.Step(GENERATE(1, 20));
  REQUIRE(world.growth_status().running_moves == world.settings.copies_max);
  REQUIRE(world.growth_status().bytes_to_move > 0);
  REQUIRE(world.decision.regions_in_repair == 0);
  world.AddStore(5);
  Settle(world);
  for (uint64_t id = 1; id <= 5; ++id) {
    REQUIRE(static_cast<double>(LoadOn(world, id).bytes) == Approx(even_bytes).epsilon(0.15));
    REQUIRE(static_cast<double>(LoadOn(world, id).leaders.size()) == Approx(12).epsilon(0.15));
  }
  REQUIRE(static_cast<double>(world.copied_bytes) <= 1.3 * 2 * even_bytes);
  REQUIRE(world.growth_status().completed.bytes == world.copied_bytes);
  REQUIRE(world.growth_status().bytes_to_move == 0);
  const uint64_t done = world.pd->book.done_count();
  world.Step(60);
  REQUIRE(world.pd->book.done_count() == done);
}

TEST_CASE("regions without data are spread too", "[pd][schedule]") {
  RepairWorld world = MakeWorld(12);
  for (RegionReport& report : world.reports) report.stats.size_bytes = 0;
  world.AddStore(4);
  Settle(world);
  for (uint64_t id = 1; id <= 4; ++id) REQUIRE(LoadOn(world, id).regions.size() == 9);
}

TEST_CASE("no copy is lost when PD restarts in the middle of moves", "[pd][schedule]") {
  RepairWorld world = MakeWorld(24);
  world.AddStore(4);
  const int period = GENERATE(2, 3, 7);
  for (int i = 0; i < 20; ++i) {
    world.Step(period);
    world.RestartPd();
  }
  Settle(world);
  REQUIRE(LoadOn(world, 4).regions.size() >= 15);
  REQUIRE(world.copied_bytes <= LoadOn(world, 4).bytes + kRegionBytes);
  for (const RegionReport& report : world.reports) REQUIRE(report.region.peers.size() == 3);
}

TEST_CASE("a pause lets running copies end, and begins no others", "[pd][schedule]") {
  RepairWorld world = MakeWorld(24);
  world.settings.copies_max = 2;
  world.AddStore(4);
  world.Step(2);
  world.settings.is_paused = true;
  Settle(world);
  REQUIRE(LoadOn(world, 4).regions.size() == 2);
  REQUIRE_THAT(world.growth_status().Explain(), Contains("paused"));
  REQUIRE(world.growth_status().bytes_to_move > 0);
  world.settings.is_paused = false;
  Settle(world);
  REQUIRE(LoadOn(world, 4).regions.size() >= 15);
}

TEST_CASE("a repair takes over the copies of moves, and the balance waits", "[pd][schedule]") {
  RepairWorld world = MakeWorld(12);
  world.copy_steps = 10;
  world.AddStore(4);
  world.Step(3);
  REQUIRE_FALSE(world.pd->cluster.moves().empty());
  world.Drain(2);
  world.Step(3);
  REQUIRE(world.pd->cluster.moves().empty());
  REQUIRE(world.growth_status().wait == BalanceWait::kRepairs);
  world.Step(100);
  REQUIRE(world.AreAllWell());
  REQUIRE(LoadOn(world, 4).bytes == world.copied_bytes);
}

TEST_CASE("moves to a store that dies are given up", "[pd][schedule]") {
  RepairWorld world = MakeWorld(12);
  world.copy_steps = 100;
  world.AddStore(4);
  world.Step(3);
  world.hosts[StoreId{4}].is_alive = false;
  Settle(world);
  REQUIRE(world.copied_bytes > 0);
  REQUIRE(LoadOn(world, 4).regions.empty());
}

TEST_CASE("the balance leaves the replicas that an administrator has placed", "[pd][schedule]") {
  RepairWorld world = MakeWorld(12);
  for (const RegionReport& report : world.reports) {
    world.pd->book.Hold(report.region.id, Held::kPlaces, world.now_ms);
  }
  world.AddStore(4);
  world.Step(20);
  REQUIRE(world.copied_bytes == 0);
  REQUIRE(world.growth_status().bytes_to_move == 0);
}

TEST_CASE("a second store of a zone shares the replicas of that zone", "[pd][schedule]") {
  RepairWorld world = MakeWorld(30, {"a", "b", "c"});
  const auto half_bytes = static_cast<double>(LoadOn(world, 1).bytes) / 2;
  world.AddStore(4, {.zone = "a"});
  Settle(world);
  for (const RegionReport& report : world.reports) REQUIRE(CountZones(world, report.region) == 3);
  REQUIRE(static_cast<double>(LoadOn(world, 4).bytes) == Approx(half_bytes).epsilon(0.15));
}

TEST_CASE("a store in a new zone gets a replica of each region that lacks one", "[pd][schedule]") {
  RepairWorld world = MakeWorld(12, {"a", "a", "b"});
  world.AddStore(4, {.zone = "c"});
  Settle(world);
  for (const RegionReport& report : world.reports) REQUIRE(CountZones(world, report.region) == 3);
}

TEST_CASE("a small disk is filled only until a fifth of it is free", "[pd][schedule]") {
  RepairWorld world = MakeWorld(24);
  constexpr uint64_t kCapacity = 5 * kRegionBytes;
  world.AddStore(4);
  for (int i = 0; i < 60; ++i) {
    world.hosts[StoreId{4}].stats = {.capacity_bytes = kCapacity,
                                     .available_bytes = kCapacity - LoadOn(world, 4).bytes};
    world.Step();
  }
  REQUIRE(LoadOn(world, 4).bytes > kCapacity / 2);
  REQUIRE(LoadOn(world, 4).bytes <= kCapacity / 5 * 4);
  REQUIRE(world.copied_bytes <= LoadOn(world, 4).bytes + kRegionBytes);
}

TEST_CASE("a store that is almost full gives replicas away", "[pd][schedule]") {
  RepairWorld world = MakeWorld(24);
  world.AddStore(4);
  Settle(world);
  const uint64_t capacity = LoadOn(world, 1).bytes;
  for (int i = 0; i < 60; ++i) {
    world.hosts[StoreId{1}].stats = {.capacity_bytes = capacity,
                                     .available_bytes = capacity - LoadOn(world, 1).bytes};
    world.Step();
  }
  REQUIRE(LoadOn(world, 1).bytes <= capacity - capacity / 10);
  REQUIRE(LoadOn(world, 1).bytes > capacity / 2);
}

TEST_CASE("busy regions on three of six stores get leaders on the others", "[pd][schedule]") {
  RepairWorld world;
  for (uint64_t id = 1; id <= 6; ++id) world.AddStore(id);
  world.Grow({.region_bytes = kRegionBytes, .merge_after_ms = std::nullopt});
  world.AddNeighbours(12, {1, 2, 3}, kRegionBytes);
  world.AddNeighbours(12, {4, 5, 6}, kRegionBytes);
  for (size_t i = 0; i < 6; ++i) world.reports[i].stats.writes_per_second = 1'000;
  world.Step(300);
  Settle(world);
  for (uint64_t id = 1; id <= 6; ++id) REQUIRE(LoadOn(world, id).requests == 1'000);
}

}  // namespace
}  // namespace nokv::pd::replica_balance_test
