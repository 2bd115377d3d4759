#include "pd/schedule/replica_placement.h"

#include <catch2/catch.hpp>

namespace nokv::pd::replica_placement_test {
namespace {

constexpr uint64_t kGiB = 1ull << 30;

struct Fixture {
  Cluster cluster{LivenessOptions{}};
  CopyLoads loads;

  void AddStore(uint64_t id, StoreLocation location = {}, StoreStats stats = {},
                uint64_t at_ms = 1'000) {
    REQUIRE(cluster
                .Apply({.id = StoreId{id},
                        .identity = id,
                        .address = fmt::format("s{}:1", id),
                        .stats = stats,
                        .location = std::move(location)},
                       at_ms)
                .ok());
  }

  const KnownRegion& AddRegion(uint64_t id, const std::vector<uint64_t>& stores,
                               uint64_t size_bytes = 0) {
    Region region{.id = RegionId{id},
                  .start_key = fmt::format("{:04}", id),
                  .end_key = fmt::format("{:04}", id + 1)};
    for (const uint64_t store : stores) {
      region.peers.push_back({PeerId{id * 100 + store}, StoreId{store}});
    }
    const PeerId leader = region.peers.front().id;
    cluster.Apply(
        {.region = region, .leader = leader, .term = 1, .stats = {.size_bytes = size_bytes}});
    return *cluster.regions().Find(RegionId{id});
  }

  uint64_t Choose(const KnownRegion& known, PeerId replaced = kNoPeer) {
    return ReplicaPlacement(cluster, loads, 2, 1'000)
        .FindStore(known, replaced)
        .value_or(StoreId{});
  }
};

TEST_CASE("a replica goes to a new zone, else a new rack, else a new host", "[pd][schedule]") {
  Fixture fixture;
  fixture.AddStore(1, {"z1", "r1", "h1"});
  fixture.AddStore(2, {"z2", "r1", "h2"});
  fixture.AddStore(3, {"z3", "r1", "h3"});
  const KnownRegion& known = fixture.AddRegion(1, {1, 2, 3});
  fixture.AddStore(4, {"z2", "r1", "h2"});
  REQUIRE(fixture.Choose(known) == 4);
  fixture.AddStore(5, {"z2", "r1", "h5"});
  REQUIRE(fixture.Choose(known) == 5);
  fixture.AddStore(6, {"z2", "r6", "h6"});
  REQUIRE(fixture.Choose(known) == 6);
  fixture.AddStore(7, {"z3", "r1", "h7"});
  REQUIRE(fixture.Choose(known) == 6);
  REQUIRE(fixture.Choose(known, PeerId{103}) == 7);  // Zone z3 has no other free store.
}

TEST_CASE("among equal places the store with the fewest peers gets the replica", "[pd][schedule]") {
  Fixture fixture;
  for (uint64_t id = 1; id <= 5; ++id) fixture.AddStore(id);
  fixture.AddRegion(1, {4});
  REQUIRE(fixture.Choose(fixture.AddRegion(2, {1, 2, 3})) == 5);
}

TEST_CASE("a store that is full, silent, draining or busy gets no replica", "[pd][schedule]") {
  Fixture fixture;
  const StoreStats roomy{.capacity_bytes = 9 * kGiB, .available_bytes = 8 * kGiB};
  fixture.AddStore(1, {}, roomy);
  fixture.AddStore(2, {}, {.is_disk_full = true});
  fixture.AddStore(
      3, {}, {.capacity_bytes = 9 * kGiB, .available_bytes = 3 * kGiB, .disk_reserve_bytes = kGiB});
  fixture.AddStore(5, {}, roomy);
  fixture.AddStore(6, {}, roomy);
  REQUIRE(fixture.cluster.SetIntent(StoreId{5}, StoreIntent::kDraining, 1'000).ok());
  fixture.loads[StoreId{6}].copies = 2;
  const KnownRegion& known = fixture.AddRegion(1, {1}, 2 * kGiB);
  REQUIRE(fixture.Choose(known) == 0);
  const ReplicaPlacement placement(fixture.cluster, fixture.loads, 2, 1'000);
  REQUIRE(
      placement.WhyNone(known) ==
      "store 1 has a replica, store 2 has a full disk, store 3 has not enough free space, store "
      "5 is draining or removed, store 6 is busy with other copies");
  fixture.loads[StoreId{6}] = {.copies = 1, .incoming_bytes = 5 * kGiB};
  REQUIRE(fixture.Choose(known) == 6);
  fixture.loads[StoreId{6}].incoming_bytes = 6 * kGiB;
  REQUIRE(fixture.Choose(known) == 0);
}

TEST_CASE("an unhealthy store gets no replica, and a slow one comes last", "[pd][schedule]") {
  Fixture fixture;
  fixture.AddStore(1);
  const KnownRegion& known = fixture.AddRegion(1, {1});
  fixture.AddStore(2, {}, {.is_busy = true, .health = {.faults = {{HealthCause::kNoPeers}}}});
  REQUIRE(fixture.Choose(known) == 0);
  fixture.AddStore(3, {}, {.is_busy = true, .health = {.faults = {{HealthCause::kDiskSlow}}}});
  REQUIRE(fixture.Choose(known) == 3);
  fixture.AddStore(4);
  REQUIRE(fixture.Choose(known) == 4);
}

TEST_CASE("a restarted PD puts no replica on a store before it has heard of it", "[pd][schedule]") {
  Fixture fixture;
  for (uint64_t id = 1; id <= 3; ++id) fixture.AddStore(id);
  const KnownRegion& known = fixture.AddRegion(1, {1, 2, 3});
  fixture.cluster.Load({.id = StoreId{4}, .identity = 4, .address = "s4:1"}, 1'000);
  REQUIRE(fixture.Choose(known) == 0);
  fixture.AddStore(4);
  REQUIRE(fixture.Choose(known) == 4);
}

}  // namespace
}  // namespace nokv::pd::replica_placement_test
