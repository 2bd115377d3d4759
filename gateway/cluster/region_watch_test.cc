#include "gateway/cluster/region_watch.h"

#include "percolator/client/testing/test_world.h"

#include <catch2/catch.hpp>

namespace nokv::cluster::region_watch_test {
namespace {

// Five regions: one of raw keys, three of Redis keys, one of other system keys.
struct Fixture {
  ClusterState Look() {
    return watch.Look([] { return false; });
  }

  client::TestWorld world{
      {"\xff", std::string("\xffr\0\x20", 4), std::string("\xffr\0\x30", 4), "\xffs"}};
  client::Client client{{.network = world,
                         .pd = world,
                         .timer = world.time,
                         .clock = world.time,
                         .executor = world.time},
                        {.key_owner = mvcc::KeyOwner::kSystem}};
  RegionWatch watch{client, world, world.time};
};

TEST_CASE("regions without a leader are found, and found again", "[cluster]") {
  Fixture f;
  CHECK(f.Look().has_pd);
  CHECK(f.Look().lost_regions.empty());

  f.world.regions[0].leader_store = 0;  // Raw keys: the gateway doesn't use them.
  f.world.regions[1].leader_store = 0;
  f.world.regions[3].leader_store = 0;
  const ClusterState state = f.Look();
  CHECK(state.has_pd);
  CHECK(state.lost_regions == std::vector<uint64_t>{2, 4});

  f.world.regions[1].leader_store = 2;
  f.world.regions[3].leader_store = 2;
  CHECK(f.Look().lost_regions.empty());
}

TEST_CASE("the watch lets regions sleep once all has been well", "[cluster]") {
  Fixture f;
  CHECK(f.Look().lost_regions.empty());
  const int commands = f.world.commands;
  const int routes = f.world.route_calls;
  for (int i = 0; i < 20; ++i) CHECK(f.Look().has_pd);
  CHECK(f.world.route_calls == routes);
  CHECK(f.world.commands == commands);
  f.world.regions[2].leader_store = 0;
  CHECK(f.Look().lost_regions == std::vector<uint64_t>{3});
  CHECK(f.world.commands > commands);  // It reads a key of the lost region.
  f.world.is_pd_down = true;
  CHECK_FALSE(f.Look().has_pd);
}

TEST_CASE("a new gateway is not ready before it has routes and reaches a store", "[cluster]") {
  Fixture f;
  const auto first = f.world.regions.begin();
  for (const int known : {1, 2, 3}) {
    f.world.stale_routes.emplace(first, first + known);
    CHECK(f.Look().lacks_regions);
  }
  f.world.stale_routes.reset();
  for (const uint64_t store : {1, 2, 3}) f.world.is_down[store] = true;
  CHECK(f.Look().lost_regions == std::vector<uint64_t>{2});
  f.world.is_down.clear();
  const ClusterState state = f.Look();
  CHECK(state.has_pd);
  CHECK(state.lost_regions.empty());
}

TEST_CASE("a look ends when the process does", "[cluster]") {
  Fixture f;
  f.world.is_pd_silent = true;
  const uint64_t before = f.world.time.MonotonicNanos();
  f.watch.Look([] { return true; });
  CHECK(f.world.time.MonotonicNanos() == before);
}

}  // namespace
}  // namespace nokv::cluster::region_watch_test
