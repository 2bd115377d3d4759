#include "pd/monitor/tolerance_watch.h"

#include "pd/monitor/test_cluster.h"

#include <catch2/catch.hpp>

#include <bit>
#include <limits>

namespace nokv::pd::tolerance_test {
namespace {

constexpr int kUnknown = 99;

struct World : ReportedCluster {
  explicit World(uint64_t store_count, size_t recounted_max = kRecountedPerTickMax)
      : ReportedCluster(store_count), watch(recounted_max) {}

  // Returns the number of spare stores after some seconds.
  int Run(int seconds = 1) {
    for (int i = 0; i < seconds; ++i) {
      PassSeconds(1);
      health.Observe(cluster, now_ms);
      watch.Observe(cluster, health.latest(), now_ms);
      cluster.FindHosts(now_ms);
    }
    return watch.latest().has_value() ? watch.latest()->spare_stores : kUnknown;
  }

  HealthWatch health{HealthOptions{}};
  ToleranceWatch watch;
};

TEST_CASE("the weakest region decides how many stores may fail", "[pd][tolerance]") {
  World world(5);
  REQUIRE(world.Run() == kUnknown);
  world.AddRegion({1, 2, 3, 4, 5});
  REQUIRE(world.Run() == 2);
  world.AddRegion({1, 2, 3});
  world.AddRegion({1, 2, 4});
  REQUIRE(world.Run() == 1);
  REQUIRE(world.watch.latest()->weakest_regions == 2);

  world.stopped = {4};
  REQUIRE(world.Run(4) == 1);
  REQUIRE(world.Run() == 0);
  REQUIRE(world.watch.latest()->weakest_region == 3);
  world.stores[2].is_leaving = true;
  REQUIRE(world.Run() == -1);
  world.cluster.RemoveRegion(RegionId{3});
  REQUIRE(world.Run() == 0);
  world.stores[2].is_leaving = false;
  REQUIRE(world.Run() == 1);
}

TEST_CASE("elections, pending peers and moves don't lower the tolerance", "[pd][tolerance]") {
  World world(4);
  RegionReport& report = world.AddRegion({1, 2, 3});
  REQUIRE(world.Run() == 1);
  report.pending_peers = {World::PeerOf(2)};
  for (int election = 0; election < 5; ++election) {
    report.down_peers = {World::PeerOf(3)};  // A new leader has not heard this peer yet.
    world.Report(report);
    REQUIRE(world.Run(2) == 1);
    report.down_peers = {};
    world.Report(report);
  }
  std::vector<Peer> peers = report.region.peers;
  peers.push_back({World::PeerOf(4), StoreId{4}, PeerRole::kLearner});
  report.down_peers = report.left_behind_peers = {World::PeerOf(4)};
  world.ChangePeers(report, peers);
  REQUIRE(world.Run(10) == 1);
  report.down_peers = report.left_behind_peers = {};
  peers[2].role = PeerRole::kDemotingVoter;
  peers[3].role = PeerRole::kIncomingVoter;
  world.ChangePeers(report, peers);
  REQUIRE(world.Run() == 1);
}

TEST_CASE("a voter that stays down doesn't count, even if its region sleeps", "[pd][tolerance]") {
  World world(3);
  RegionReport& report = world.AddRegion({1, 2, 3});
  REQUIRE(world.Run() == 1);
  report.down_peers = {World::PeerOf(3)};
  report.is_asleep = true;
  world.Report(report);
  REQUIRE(world.Run(3) == 0);
  REQUIRE(world.Run(60) == 0);
  world.ChangePeers(report, report.region.peers);
  REQUIRE(world.Run() == 0);
}

TEST_CASE("a PD that has just started names no tolerance that it may take back",
          "[pd][tolerance]") {
  World world(3);
  RegionReport report = World(3).AddRegion({1, 2, 3});
  SECTION("a region has not reported") {
    world.cluster.Load(report.region);
    REQUIRE(world.Run(30) == kUnknown);
    world.Report(report);
    REQUIRE(world.Run() == 1);
  }
  SECTION("a store has not reported") {
    report.region.peers.back().store = StoreId{4};
    world.Report(report);
    for (int i = 0; i < 12; ++i) REQUIRE(world.Run() == kUnknown);
    REQUIRE(world.Run() == 0);
  }
  SECTION("the first report has a voter that is down") {
    report.down_peers = {World::PeerOf(3)};
    world.Report(report);
    for (int i = 0; i < 2; ++i) REQUIRE(world.Run() == kUnknown);
    REQUIRE(world.Run() == 0);
  }
}

TEST_CASE("a large store is recounted page by page, without a wrong answer", "[pd][tolerance]") {
  World world(3, /*recounted_max=*/10);
  for (int i = 0; i < 25; ++i) world.AddRegion({1, 2, 3});
  REQUIRE(world.Run() == 1);
  world.stores[3].is_leaving = true;
  for (int i = 0; i < 2; ++i) REQUIRE(world.Run() == kUnknown);
  REQUIRE(world.Run() == 0);
  REQUIRE(world.watch.latest()->weakest_regions == 25);
}

// Tries all sets of stores. Returns the size of the smallest one whose failure costs the majority,
// minus 1. So the result is never below -1.
int SpareByTrial(const World& world, const RegionReport& report) {
  int smallest = std::numeric_limits<int>::max();
  for (unsigned failed = 0; failed < 1u << world.stores.size(); ++failed) {
    std::set<uint64_t> serving;
    for (const Peer& peer : report.region.peers) {
      const bool is_out =
          (failed >> (peer.store - 1) & 1) != 0 || world.stopped.contains(peer.store) ||
          world.stores.at(peer.store).is_leaving || World::Has(report.down_peers, peer.id) ||
          World::Has(report.left_behind_peers, peer.id) ||
          World::Has(report.quarantined_peers, peer.id);
      if (!is_out) serving.insert(peer.store);
    }
    if (!World::HasMajority(report.region, serving)) {
      smallest = std::min(smallest, std::popcount(failed));
    }
  }
  return smallest - 1;
}

TEST_CASE("the tolerance is what trying all failures finds", "[pd][tolerance]") {
  std::set<int> seen;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    World world(7, /*recounted_max=*/2);
    for (int i = 0; i < 4; ++i) world.AddRegion({1, 2, 3, 4, 5});
    for (int round = 0; round < 12; ++round) {
      for (int change = 0; change < 4; ++change) {  // These also interrupt recounts.
        world.Scramble(world.regions[1 + random.Uniform(4)], random);
        world.stopped = {2 + random.Uniform(12)};
        world.stores[2 + random.Uniform(2)].is_leaving = random.OneIn(5);
        world.Run(static_cast<int>(random.Uniform(7)));
      }
      const int spare = std::max(world.Run(20), -1);
      std::map<int, std::set<uint64_t>> expected;
      for (const auto& [id, report] : world.regions) {
        expected[SpareByTrial(world, report)].insert(id);
      }
      REQUIRE(spare == expected.begin()->first);
      const std::set<uint64_t>& weakest = expected.begin()->second;
      REQUIRE(weakest.contains(world.watch.latest()->weakest_region));
      if (spare >= 0) REQUIRE(world.watch.latest()->weakest_regions == weakest.size());
      seen.insert(spare);
    }
  }
  REQUIRE(seen.size() >= 3);
}

}  // namespace
}  // namespace nokv::pd::tolerance_test
