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

TEST_CASE("regions are looked at while the placement driver is away", "[cluster]") {
  Fixture f;
  f.Look();
  f.world.is_pd_down = true;
  ClusterState state = f.Look();
  CHECK_FALSE(state.has_pd);
  CHECK(state.lost_regions.empty());
  f.world.regions[2].leader_store = 0;
  state = f.Look();
  CHECK(state.lost_regions == std::vector<uint64_t>{3});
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
