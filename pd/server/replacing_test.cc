// Tests which regions PD lets a store recover or an administrator give up.
#include "engine/vfs/mem_file_system.h"
#include "pd/server/placement_driver.h"

#include <catch2/catch.hpp>

namespace nokv::pd::replacing_test {
namespace {

using Catch::Contains;

Region On(RegionId id, const std::string& start, const std::string& end, uint64_t version,
          const std::vector<uint64_t>& stores) {
  Region region{id, start, end, {.version = version, .conf_version = 1}};
  for (const uint64_t store : stores) region.peers.push_back({10 + store, store});
  return region;
}

// Five stores. No region reports, as if all were asleep. Store 1 has been stopped with `own`.
struct Site {
  vfs::MemFileSystem disk;
  ManualClock clock;
  Random random{1};
  ManualExecutor executor;
  std::unique_ptr<PlacementDriver> driver;
  std::set<uint64_t> running = {1, 2, 3, 4, 5};
  std::vector<StoreId> heard;
  std::vector<Region> empty_regions;  // In the replies of the last second.
  RecoveryRequest own{
      .store = 1, .identity = 1, .incarnation = 7, .replicas = {{On(1, "", "", 1, {1, 2, 3})}}};

  explicit Site(const std::vector<Region>& regions = {On(1, "", "", 1, {1, 2, 3})}) {
    CutPower();
    REQUIRE(driver->Bootstrap(regions).ok());
    Pass(20);
    running.erase(1);
  }

  void CutPower() {
    disk.PowerCut(random, vfs::PowerCutMode::kKeepNothing);
    driver.reset();
    executor.Clear();
    driver = PlacementDriver::Open({.directory = "/pd"}, {disk, clock, random, executor, executor})
                 .value();
  }

  void Pass(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      clock.Advance(absl::Seconds(1));
      empty_regions.clear();
      for (const uint64_t id : running) {
        const StoreReport report{.id = id,
                                 .identity = id,
                                 .address = fmt::format("s{}:1", id),
                                 .cluster_version_max = kClusterVersionMax,
                                 .incarnation = 7,
                                 .heard = heard};
        const auto regions = driver->HandleStoreHeartbeat({.report = report}).value().empty_regions;
        empty_regions.insert(empty_regions.end(), regions.begin(), regions.end());
      }
      driver->Tick();
      executor.RunUntilIdle();
    }
  }

  void LeaveOnly(std::set<uint64_t> stores, int seconds = 16) {
    running = std::move(stores);
    Pass(seconds);
  }

  ReplacementPlan Recover() { return driver->replacer().ReplaceRegions({own, 5'000}).value(); }

  absl::StatusOr<ReplacementPlan> GiveUp(RegionId id, const std::string& key) {
    return driver->replacer().ReplaceRegions({GiveUpRequest{id, key}, 5'000});
  }

  RegionOutcome Report(const Region& region) {
    const Peer& leader = region.peers[0];
    return driver
        ->HandleRegionHeartbeats(leader.store, {{.region = region, .leader = leader.id, .term = 9}})
        .value()[0];
  }

  // Each region's range and stores: "-m:123 m-:1 ".
  std::string Layout() {
    std::string text;
    for (const Route& route : driver->ScanRegions("", "", 100)) {
      text += fmt::format("{}-{}:", route.region.start_key, route.region.end_key);
      for (const Peer& peer : route.region.peers) text += std::to_string(peer.store);
      text += " ";
    }
    return text;
  }
};

}  // namespace

TEST_CASE("a replaced region begins a new history, durably", "[pd][server]") {
  Site site;
  REQUIRE(site.Recover().replacements.empty());
  REQUIRE(site.driver->history_ts() == 0);
  site.LeaveOnly({4, 5}, 60);
  SECTION("recovered") { REQUIRE(site.Recover().replacements.size() == 1); }
  SECTION("given up") { REQUIRE(site.GiveUp(1, "").value().replacements.size() == 1); }
  site.CutPower();
  REQUIRE(site.driver->history_ts() != 0);
}

TEST_CASE("no recovered region replaces one that may have a live majority", "[pd][server]") {
  Site site;
  SECTION("the real store restarts, and one other is down") {
    site.LeaveOnly({3});
    CHECK(site.Recover().alive.size() == 1);
  }
  SECTION("the real store runs") {
    site.LeaveOnly({1});
    CHECK_THAT(site.Recover().refusal, Contains("store 1 runs at s1:1"));
  }
  SECTION("another store asks for a recovery too") {
    site.LeaveOnly({});
    RecoveryRequest other = site.own;
    other.store = other.identity = 2;
    CHECK_FALSE(site.driver->replacer().ReplaceRegions({other})->awaited.empty());
    CHECK(site.Recover().alive.size() == 1);
  }
  SECTION("all stores restart") {
    site.LeaveOnly({}, 10);
    CHECK_FALSE(site.Recover().awaited.empty());
  }
  SECTION("PD has just restarted") {
    site.LeaveOnly({});
    site.CutPower();
    CHECK_FALSE(site.Recover().awaited.empty());
  }
  SECTION("only PD doesn't hear the stores") {
    site.heard = {2, 3};
    site.LeaveOnly({4});
    CHECK_FALSE(site.Recover().awaited.empty());
  }
  SECTION("an older program reports it without asking") {
    Region alone = On(1, "", "", 1, {1});
    alone.epoch.conf_version = 2'000;
    CHECK(std::holds_alternative<Refused>(site.Report(alone)));
  }
  CHECK(site.Layout() == "-:123 ");
}

TEST_CASE("an old copy is recovered only on purpose, and if no replica is left", "[pd][server]") {
  Site site;
  site.own.incarnation = 6;
  site.LeaveOnly({});
  CHECK_THAT(site.Recover().refusal, Contains("an old copy"));
  site.own.is_old_directory = true;
  site.LeaveOnly({3});
  CHECK_THAT(site.Recover().refusal, Contains("store 3 runs with a replica"));
  site.LeaveOnly({});
  CHECK(site.Recover().replacements.at(0).region.id == 1);
  CHECK(site.Layout() == "-:1 ");
}

TEST_CASE("a replica that has missed splits gets only the lost keys, durably", "[pd][server]") {
  Site site(
      {On(1, "", "g", 3, {3, 4, 5}), On(2, "g", "m", 3, {1, 2, 3}), On(3, "m", "", 2, {2, 4, 5})});
  site.LeaveOnly({4, 5});
  const Region recovered = site.Recover().replacements.at(0).region;
  site.CutPower();
  CHECK(site.Layout() == "-g:345 g-m:1 m-:245 ");
  site.Pass(16);
  CHECK(site.Recover().replacements.at(0).region == recovered);
  CHECK(site.driver->GetRegionByKey("g")->replicas_wanted == 3);
  CHECK(std::holds_alternative<Stale>(site.Report(On(2, "g", "h", 4, {2, 3}))));
}

TEST_CASE("a removed replica does not beat a member", "[pd][server]") {
  Region moved = On(1, "", "", 1, {2, 4, 5});
  moved.epoch.conf_version = 9;
  Site site({moved});
  site.LeaveOnly({2});
  CHECK_THAT(site.Recover().refusal, Contains("store 2 runs with a replica"));
  site.LeaveOnly({}, 5);
  CHECK_FALSE(site.Recover().awaited.empty());
}

TEST_CASE("a split that only the lost stores knew takes no keys back", "[pd][server]") {
  Site site;
  site.LeaveOnly({});
  site.Recover();
  site.Report(On(7, "m", "", 2, {2, 3}));
  CHECK(site.Layout() == "-:1 ");
}

TEST_CASE("replicas that have missed a merge leave the other keys lost", "[pd][server]") {
  Site site({On(1, "", "", 9, {2, 3, 4})});
  site.own.replicas = {{On(1, "", "g", 3, {1, 2, 3})}, {On(3, "m", "t", 3, {1, 2, 3})}};
  site.LeaveOnly({4});
  CHECK_THAT(site.Recover().refusal, Contains("store 4 runs with a replica"));
  site.LeaveOnly({});
  site.Recover();
  CHECK(site.Layout() == "-g:1 g-m:234 m-t:1 t-:234 ");
}

TEST_CASE("a region is given up only without live replicas, also across a crash", "[pd][server]") {
  Site site;
  site.LeaveOnly({3, 4});
  CHECK_THAT(site.GiveUp(1, "").status().ToString(), Contains("store 3 runs"));
  site.LeaveOnly({4}, 5);
  CHECK_FALSE(site.GiveUp(1, "")->awaited.empty());
  site.Pass(11);
  const Region empty = site.GiveUp(1, "")->replacements.at(0).region;
  site.CutPower();
  site.Pass(1);
  CHECK(site.empty_regions == std::vector{empty});
  CHECK_FALSE(site.GiveUp(1, "").ok());
  CHECK(std::holds_alternative<Stale>(site.Report(On(1, "", "", 1, {1, 2, 3}))));
  site.Report(empty);
  site.Pass(1);
  CHECK(site.empty_regions.empty());
}

TEST_CASE("keys without a known region can be given up", "[pd][server]") {
  Site site({On(1, "", "g", 3, {4}), On(3, "m", "", 2, {4})});
  site.LeaveOnly({4});
  CHECK_FALSE(site.GiveUp(0, "a").ok());
  CHECK(site.GiveUp(0, "h").ok());
  CHECK(site.Layout() == "-g:4 g-m:4 m-:4 ");
}

TEST_CASE("the number of replicas is durable, and a dead voter leaves first", "[pd][server]") {
  const Region region = On(1, "", "", 1, {2, 3, 4});
  Site site({region});
  const uint32_t replicas = GENERATE(2U, 5U);
  CHECK_FALSE(site.driver->growth().SetScheduling({.replicas = kReplicasMax + 1}).ok());
  REQUIRE(site.driver->growth().SetScheduling({.replicas = replicas}).ok());
  site.CutPower();
  CHECK(site.driver->GetRegionByKey("")->replicas_wanted == replicas);
  site.LeaveOnly({2, 3, 5});
  site.Report(region);
  site.Pass(1);
  const auto change = std::get<ChangePeers>(site.driver->Diagnose().running.at(0).step);
  CHECK((replicas == 2 ? change.remove.at(0) == 14 : change.add.at(0).store == 5));
}

}  // namespace nokv::pd::replacing_test
