#include "pd/monitor/store_stop.h"

#include "pd/monitor/test_cluster.h"

#include <catch2/catch.hpp>

namespace nokv::pd::store_stop_test {
namespace {

using Catch::Contains;
using Stores = std::vector<StoreId>;

struct World : ReportedCluster {
  using ReportedCluster::ReportedCluster;

  StoreStop Check(uint64_t store) {
    StoreStopCheck check(cluster, StoreId{store}, {.pd_started_ms = started_ms, .now_ms = now_ms});
    for (pages = 1; !check.Continue(cluster, 2);) ++pages;
    return check.Finish();
  }

  const uint64_t started_ms = now_ms;
  int pages = 0;
};

TEST_CASE("in a rolling restart, the next store waits for the last one", "[pd][stop]") {
  World world(3);
  for (int i = 0; i < 150; ++i) world.AddRegion({1, 2, 3});
  REQUIRE(world.Check(2).is_safe);
  REQUIRE(world.Check(2).regions == 150);
  REQUIRE(world.pages == 75);

  SECTION("it says that it ends") {
    world.stores[3].is_leaving = true;
    world.PassSeconds(1);
  }
  SECTION("it is killed") {
    world.stopped = {3};
    world.PassSeconds(3);
  }
  SECTION("it dies while PD is paused") {
    world.stopped = {3};
    world.PassSeconds(10);
    world.cluster.ExcuseSilence(10'000, world.now_ms);
  }
  StoreStop stop = world.Check(2);
  REQUIRE_FALSE(stop.is_safe);
  REQUIRE(stop.regions_at_risk == 150);
  REQUIRE(stop.at_risk.size() == kRisksShownMax);
  REQUIRE(stop.at_risk[0].silent_stores == Stores{3});
  REQUIRE_THAT(stop.explanation, Contains("store 3 is stopped or unreachable"));

  world.stopped = {};
  world.stores[3].is_leaving = false;
  world.stores[3].stats.replicas_behind = 1;
  world.PassSeconds(1);
  stop = world.Check(2);
  REQUIRE_FALSE(stop.is_safe);
  REQUIRE(stop.at_risk[0].behind_stores == Stores{3});
  REQUIRE_THAT(stop.explanation, Contains("store 3 is still catching up"));
  REQUIRE(world.Check(3).is_safe);

  world.stores[3].stats.replicas_behind = 0;
  world.PassSeconds(1);
  REQUIRE(world.Check(2).is_safe);
}

TEST_CASE("a store with an older program counts once its leaders have reported", "[pd][stop]") {
  World world(3);
  world.AddRegion({1, 2, 3});
  world.stores[3].stats.replicas_behind.reset();
  world.PassSeconds(11);
  REQUIRE_FALSE(world.Check(2).is_safe);
  world.PassSeconds(1);
  REQUIRE(world.Check(2).is_safe);
}

TEST_CASE("a stopped store adds no risk, unless a leader still hears it", "[pd][stop]") {
  World world(3);
  RegionReport& report = world.AddRegion({1, 2, 3});
  world.stopped = {2, 3};
  world.PassSeconds(5);
  REQUIRE_FALSE(world.Check(3).is_safe);
  report.down_peers = {World::PeerOf(2), World::PeerOf(3)};
  world.Report(report);
  REQUIRE(world.Check(3).is_safe);
  REQUIRE_THAT(world.Check(3).explanation, Contains("adds no risk"));
  REQUIRE_FALSE(world.Check(1).is_safe);
}

TEST_CASE("a store that PD doesn't hear may still be needed", "[pd][stop]") {
  World world(3);
  world.AddRegion({1, 2, 3});
  SECTION("PD is cut off from all stores") { world.stopped = {1, 2, 3}; }
  SECTION("it leads, and another store is lost") { world.stopped = {1, 2}; }
  SECTION("it has ended, and now runs again without PD") {
    world.stores[3].is_leaving = true;
    world.PassSeconds(1);
    world.stopped = {2, 3};
  }
  world.PassSeconds(60);
  for (uint64_t store = 1; store <= 3; ++store) REQUIRE_FALSE(world.Check(store).is_safe);
}

TEST_CASE("a region with one or two voters needs each of them", "[pd][stop]") {
  World world(4);
  world.AddRegion({1});
  world.AddRegion({2, 3});
  REQUIRE_FALSE(world.Check(1).is_safe);
  REQUIRE_THAT(world.Check(1).explanation, Contains("region 1 has only one voter"));
  REQUIRE_THAT(world.Check(3).explanation, Contains("region 2 has only two voters"));
  REQUIRE(world.Check(4).is_safe);
}

TEST_CASE("no store may stop while PD has not heard enough", "[pd][stop]") {
  World world(4);
  REQUIRE_FALSE(world.Check(4).is_safe);
  const RegionReport report = World(3).AddRegion({1, 2, 3});
  world.cluster.Load(report.region);
  REQUIRE_THAT(world.Check(4).explanation, Contains("just started"));
  world.PassSeconds(12);
  REQUIRE(world.Check(4).is_safe);
  REQUIRE_THAT(world.Check(3).explanation, Contains("no leader"));
  world.Report(report);
  REQUIRE(world.Check(3).is_safe);
  world.stores[1].leaderless = {report.region.id};
  world.PassSeconds(1);
  REQUIRE_FALSE(world.Check(3).is_safe);

  // The store of an earlier PD shows that the directory was lost. So the gaps may hide regions.
  world.stores[5] = {.id = StoreId{5}, .identity = 5, .address = "s5:1", .incarnation = 7};
  world.PassSeconds(1);
  REQUIRE_THAT(world.Check(4).explanation, Contains("doesn't know all regions"));
}

std::vector<uint64_t> RisksByTrial(const World& world, uint64_t store) {
  std::vector<uint64_t> risks;
  for (const auto& [id, report] : world.regions) {
    const Peer* const own = report.region.PeerOn(StoreId{store});
    if (own == nullptr || own->role == PeerRole::kLearner) continue;
    std::set<uint64_t> serving;
    for (const auto& [other, state] : world.stores) {
      const PeerId peer = World::PeerOf(other);
      const bool is_out =
          other == store || world.stopped.contains(other) || state.is_leaving ||
          state.stats.replicas_behind != 0u || World::Has(report.pending_peers, peer) ||
          World::Has(report.down_peers, peer) || World::Has(report.left_behind_peers, peer) ||
          World::Has(report.quarantined_peers, peer);
      if (!is_out) serving.insert(other);
    }
    if (!World::HasMajority(report.region, serving)) risks.push_back(id);
  }
  return risks;
}

TEST_CASE("a store may stop exactly if each of its regions keeps a majority", "[pd][stop]") {
  std::map<bool, int> answers;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    World world(7);
    for (int i = 0; i < 5; ++i) world.Scramble(world.AddRegion({1, 2, 3, 4, 5}), random);
    for (uint64_t id = 2; id <= 7; ++id) {
      world.stores[id].is_leaving = random.OneIn(20);
      world.stores[id].stats.replicas_behind = random.OneIn(20) ? 1 : 0;
      if (random.OneIn(20)) world.stopped.insert(id);
    }
    world.PassSeconds(3);
    for (const auto& [id, store] : world.stores) {
      if (store.is_leaving && !world.stopped.contains(id)) continue;
      const StoreStop stop = world.Check(id);
      std::vector<uint64_t> risks;
      for (const RegionAtRisk& risk : stop.at_risk) risks.push_back(risk.id);
      REQUIRE(risks == RisksByTrial(world, id));
      REQUIRE(stop.is_safe == risks.empty());
      ++answers[stop.is_safe];
    }
  }
  REQUIRE(std::min(answers[true], answers[false]) > 100);
}

}  // namespace
}  // namespace nokv::pd::store_stop_test
