// Tests that PD replaces replicas and carries out commands for regions, even across restarts of PD.
#include "engine/vfs/mem_file_system.h"
#include "pd/server/placement_driver.h"

#include <catch2/catch.hpp>

#include <utility>

namespace nokv::pd::repair_test {
namespace {

using Catch::Contains;
using Kind = RegionCommand::Kind;

// Four stores and one region on the first three. Store 1 leads it.
struct World {
  vfs::MemFileSystem disk;
  ManualClock clock;
  Random random{1};
  ManualExecutor executor;
  std::unique_ptr<PlacementDriver> driver;
  RegionReport report;
  std::set<uint64_t> silent;  // Stores that don't report.
  std::string directory = "/pd";
  uint32_t cluster_version_max;

  explicit World(uint32_t supported_version = kClusterVersionMax)
      : cluster_version_max(supported_version) {
    report.region = {
        .id = RegionId{1},
        .peers = {{PeerId{11}, StoreId{1}}, {PeerId{12}, StoreId{2}}, {PeerId{13}, StoreId{3}}}};
    report.leader = PeerId{11};
    report.term = 1;
    Restart();
    REQUIRE(*driver->Bootstrap({report.region}));
    Step();
    Step();
  }

  void Restart() {
    driver.reset();
    auto opened = PlacementDriver::Open(
        {.directory = directory,
         .liveness = {.disconnected_after_ms = 5'000, .down_after_ms = 10'000}},
        {.files = disk,
         .clock = clock,
         .random = random,
         .executor = executor,
         .database_executor = executor});
    REQUIRE(opened.ok());
    driver = *std::move(opened);
  }

  void CutPower() {
    disk.PowerCut(random, vfs::PowerCutMode::kKeepNothing);
    driver.reset();
    executor.Clear();
    Restart();
  }

  StoreHeartbeatReply Report(uint64_t id, uint64_t incarnation = 7) {
    const auto reply =
        driver->HandleStoreHeartbeat({.report = {.id = StoreId{id},
                                                 .identity = id,
                                                 .address = fmt::format("s{}:1", id),
                                                 .cluster_version_max = cluster_version_max,
                                                 .incarnation = incarnation}});
    REQUIRE(reply.ok());
    return *reply;
  }

  // Advances the time by a second: stores report and get orders, the region reports, and PD
  // decides.
  std::vector<Operator> Step() {
    clock.Advance(absl::Seconds(1));
    std::vector<Operator> orders;
    for (uint64_t id = 1; id <= 4; ++id) {
      if (silent.contains(id)) continue;
      const std::vector<Operator> new_orders = Report(id).orders;
      orders.insert(orders.end(), new_orders.begin(), new_orders.end());
    }
    REQUIRE(driver->HandleRegionHeartbeats(StoreId{1}, {report}).ok());
    driver->Tick();
    executor.RunUntilIdle();
    return orders;
  }

  // Repeats Step() until PD orders a change of peers.
  ChangePeers AwaitChange() {
    for (int i = 0; i < 20; ++i) {
      for (const Operator& order : Step()) {
        if (const auto* const change = std::get_if<ChangePeers>(&order.step)) return *change;
      }
    }
    FAIL("PD ordered no change of peers: " << driver->Diagnose().repair);
    return {};
  }

  void CarryOut(const ChangePeers& change) {
    Region& region = report.region;
    for (const Peer& peer : change.add) {
      std::erase_if(region.peers, [&peer](const Peer& other) { return other.id == peer.id; });
      region.peers.push_back(peer);
    }
    for (const PeerId id : change.remove) {
      std::erase_if(region.peers, [id](const Peer& peer) { return peer.id == id; });
    }
    ++region.epoch.conf_version;
  }
};

TEST_CASE("commands succeed at each step of a repair that does the same", "[pd][server]") {
  World world;
  const auto ask = [&world](RegionCommand::Kind kind, uint64_t store) {
    return world.driver->ChangeRegion({kind, RegionId{1}, StoreId{store}});
  };
  REQUIRE(absl::IsFailedPrecondition(ask(RegionCommand::Kind::kRemovePeer, 4)));
  world.silent = {3};
  const ChangePeers add = world.AwaitChange();
  REQUIRE(ask(RegionCommand::Kind::kAddPeer, 4).ok());
  world.CarryOut(add);
  world.report.pending_peers = {add.add[0].id};
  world.Step();
  REQUIRE(ask(RegionCommand::Kind::kAddPeer, 4).ok());
  REQUIRE(absl::IsResourceExhausted(ask(RegionCommand::Kind::kTransferLeader, 4)));

  world.report.pending_peers.clear();
  const ChangePeers replace = world.AwaitChange();
  REQUIRE(ask(RegionCommand::Kind::kAddPeer, 4).ok());
  REQUIRE(ask(RegionCommand::Kind::kRemovePeer, 3).ok());
  REQUIRE_FALSE(ask(RegionCommand::Kind::kAddPeer, 3).ok());
  world.CarryOut(replace);
  world.Step();
  REQUIRE(ask(RegionCommand::Kind::kAddPeer, 4).ok());
  REQUIRE(ask(RegionCommand::Kind::kRemovePeer, 3).ok());
  REQUIRE(world.Step().empty());
}

TEST_CASE("the removal of the leader's replica begins with a transfer", "[pd][server]") {
  World world;
  REQUIRE(absl::IsResourceExhausted(
      world.driver->ChangeRegion({RegionCommand::Kind::kRemovePeer, RegionId{1}, StoreId{1}})));
  const StoreId next = std::get<TransferLeader>(world.Step().at(0).step).to_store;
  REQUIRE(
      world.driver->ChangeRegion({RegionCommand::Kind::kTransferLeader, RegionId{1}, next}).ok());
}

TEST_CASE("a drained store is forgotten after the copy that PD had ordered", "[pd][server]") {
  World world;
  const auto set = [&world](StoreIntent intent) {
    return world.driver->SetStoreIntent(StoreId{4}, intent);
  };
  world.silent = {3};
  const ChangePeers add = world.AwaitChange();
  REQUIRE(set(StoreIntent::kDraining).ok());
  REQUIRE(absl::IsResourceExhausted(set(StoreIntent::kTombstone)));
  world.CarryOut(add);
  world.Step();
  REQUIRE(absl::IsResourceExhausted(set(StoreIntent::kTombstone)));
  world.CarryOut(world.AwaitChange());
  world.Step();
  REQUIRE(set(StoreIntent::kTombstone).ok());
}

TEST_CASE("PD replaces the replica of a lost store, although it restarts in between",
          "[pd][server]") {
  World world;
  world.silent = {3};
  const ChangePeers add = world.AwaitChange();
  REQUIRE(add.add.size() == 1);
  REQUIRE(add.add[0].store == StoreId{4});
  REQUIRE(add.add[0].role == PeerRole::kLearner);
  REQUIRE(add.add[0].id > 13);
  world.CarryOut(add);
  REQUIRE(world.driver->GetStats().regions_in_repair == 1);
  REQUIRE(world.driver->GetStats().replicas_to_replace == 1);

  world.Restart();
  const ChangePeers replace = world.AwaitChange();
  REQUIRE(replace.add == std::vector<Peer>{{add.add[0].id, StoreId{4}, PeerRole::kVoter}});
  REQUIRE(replace.remove == std::vector<PeerId>{PeerId{13}});
  world.CarryOut(replace);
  world.Step();
  REQUIRE(world.driver->GetStats().regions_in_repair == 0);
  REQUIRE(world.driver->GetStats().replicas_replaced == 1);
  REQUIRE(world.driver->SetStoreIntent(StoreId{3}, StoreIntent::kDraining).ok());
  REQUIRE(world.driver->SetStoreIntent(StoreId{3}, StoreIntent::kTombstone).ok());
}

TEST_CASE("an administrator's peer becomes a voter, although PD restarts in between",
          "[pd][server]") {
  World world;
  REQUIRE(world.driver->ChangeRegion({Kind::kAddPeer, RegionId{1}, StoreId{4}}).ok());
  const ChangePeers add = world.AwaitChange();
  world.CarryOut(add);
  world.report.pending_peers = {add.add[0].id};
  world.Restart();
  for (int i = 0; i < 5; ++i) REQUIRE(world.Step().empty());
  world.report.pending_peers.clear();
  const ChangePeers promote = world.AwaitChange();
  REQUIRE(promote.add == std::vector<Peer>{{add.add[0].id, StoreId{4}, PeerRole::kVoter}});
  REQUIRE(promote.remove.empty());
}

TEST_CASE("peers don't change before cluster version 3", "[pd][server]") {
  World world(kPeerChangesVersion - 1);
  const absl::Status status = world.driver->ChangeRegion({Kind::kAddPeer, RegionId{1}, StoreId{4}});
  REQUIRE(absl::IsFailedPrecondition(status));
  REQUIRE_THAT(std::string(StdView(status.message())), Contains("upgrade all stores first"));
  REQUIRE(world.driver->ChangeRegion({Kind::kTransferLeader, RegionId{1}, StoreId{2}}).ok());
  world.silent = {3};
  for (int i = 0; i < 20; ++i) {
    for (const Operator& order : world.Step()) {
      REQUIRE(std::holds_alternative<TransferLeader>(order.step));
    }
  }
  REQUIRE(world.driver->GetStats().regions_in_repair == 1);
  REQUIRE_THAT(world.driver->Diagnose().repair, Contains("upgrade all stores first"));
}

TEST_CASE("after a pause of PD, stores have time to report before they count as down",
          "[pd][server]") {
  World world;
  world.clock.Advance(absl::Minutes(1));
  world.silent = {3};
  for (int i = 0; i < 10; ++i) {
    if (i == 3) world.silent.clear();
    for (const Operator& order : world.Step()) {
      REQUIRE(std::holds_alternative<TransferLeader>(order.step));
    }
  }
}

TEST_CASE("a pause of PD does not count as silence of stores", "[pd][server]") {
  World world;
  world.clock.Advance(absl::Minutes(1));
  world.silent = {3};  // It takes 8 s to connect again.
  for (int i = 0; i < 12; ++i) {
    if (i == 8) world.silent.clear();
    world.Step();
    REQUIRE(world.driver->GetStats().regions_in_repair == 0);
  }
}

TEST_CASE("a new PD shows its stores and regions before its first tick", "[pd][server]") {
  World world;
  world.Restart();
  const Health health = world.driver->GetHealth();
  REQUIRE(health.stores.size() == 4);
  REQUIRE(health.regions_not_heard == 1);
}

TEST_CASE("a store that was removed is not shown any more", "[pd][server]") {
  World world;
  REQUIRE(world.driver->GetHealth().stores.size() == 4);
  REQUIRE(world.driver->SetStoreIntent(StoreId{4}, StoreIntent::kDraining).ok());
  REQUIRE(world.driver->GetHealth().stores.back().state == StoreState::kDraining);
  REQUIRE(world.driver->SetStoreIntent(StoreId{4}, StoreIntent::kTombstone).ok());
  REQUIRE(world.driver->GetHealth().stores.size() == 3);
}

TEST_CASE("a region that was recovered gets its other replicas back, although PD restarts",
          "[pd][server]") {
  World world;
  world.report.region.peers.resize(1);
  world.report.region.epoch.conf_version += 10;
  world.silent = {2, 3};
  world.Step();
  world.Restart();
  const ChangePeers add = world.AwaitChange();
  REQUIRE(add.add[0].store == StoreId{4});
  world.CarryOut(add);
  world.Step();  // PD repeats its order until the region reports the change.
  const ChangePeers promote = world.AwaitChange();
  REQUIRE(promote.add == std::vector<Peer>{{add.add[0].id, StoreId{4}, PeerRole::kVoter}});
  world.CarryOut(promote);
  world.Step();
  REQUIRE(world.driver->GetRegionByKey("a")->replicas_wanted == 3);
  // There is no store for the third replica.
  REQUIRE(world.driver->GetStats().regions_in_repair == 1);
}

TEST_CASE("a transfer to the store that leads already is done at once", "[pd][server]") {
  World world;
  REQUIRE(world.driver->ChangeRegion({Kind::kTransferLeader, RegionId{1}, StoreId{1}}).ok());
  REQUIRE(world.driver->Diagnose().running.empty());
}

TEST_CASE("a replica can be removed for good, or for a while", "[pd][server]") {
  World world;
  const bool is_for_good = GENERATE(true, false);
  REQUIRE(
      world.driver->ChangeRegion({Kind::kRemovePeer, RegionId{1}, StoreId{3}, is_for_good}).ok());
  world.CarryOut(world.AwaitChange());
  world.Step();
  size_t changes = 0;
  for (uint64_t ms = 0; ms < kHeldMs + 5'000; ms += 1'000) {
    for (const Operator& order : world.Step()) {
      changes += std::holds_alternative<ChangePeers>(order.step) ? 1 : 0;
    }
    if (ms < kHeldMs - 5'000) REQUIRE(changes == 0);
  }
  REQUIRE((changes == 0) == is_for_good);
}

TEST_CASE("a region needs fewer replicas only when one was removed for good",
          "[pd][server][crash]") {
  const bool has_crashed = GENERATE(true, false);
  const bool is_carried_out = GENERATE(true, false);
  World world;
  const auto wanted = [&world] { return world.driver->GetRegionByKey("a")->replicas_wanted; };
  REQUIRE(world.driver->ChangeRegion({Kind::kRemovePeer, RegionId{1}, StoreId{3}, true}).ok());
  const ChangePeers change = world.AwaitChange();
  REQUIRE(wanted() == 3);
  if (has_crashed) world.CutPower();
  if (is_carried_out) world.CarryOut(change);
  for (uint64_t ms = 0; ms < kRemovalMsMax + 5'000; ms += 1'000) {
    world.Step();
    REQUIRE(wanted() == (is_carried_out ? 2 : 3));
  }
  if (is_carried_out) return;
  REQUIRE(world.driver->ChangeRegion({Kind::kRemovePeer, RegionId{1}, StoreId{3}}).ok());
  world.CarryOut(world.AwaitChange());
  world.Step();
  REQUIRE(wanted() == 3);
}

TEST_CASE("a removal for a while takes back one for good", "[pd][server]") {
  World world;
  REQUIRE(world.driver->ChangeRegion({Kind::kRemovePeer, RegionId{1}, StoreId{3}, true}).ok());
  for (int i = 0; i < 35; ++i) world.Step();  // The order expires.
  REQUIRE(world.driver->ChangeRegion({Kind::kRemovePeer, RegionId{1}, StoreId{3}}).ok());
  world.CarryOut(world.AwaitChange());
  world.Step();
  REQUIRE(world.driver->GetRegionByKey("a")->replicas_wanted == 3);
}

TEST_CASE("a store that was lost together with PD's directory is replaced", "[pd][server]") {
  World world;
  world.silent = {3};
  world.directory = "/new";
  world.Restart();
  world.Step();
  REQUIRE(world.Report(3, kIncarnationFirst).refusal.has_value());
  REQUIRE_THAT(world.driver->Diagnose().repair, !Contains("upgrade all stores first"));
  REQUIRE(
      absl::IsFailedPrecondition(world.driver->SetStoreIntent(StoreId{3}, StoreIntent::kDraining)));
  for (int i = 0; i < 5; ++i) world.Step();
  world.CutPower();
  REQUIRE(world.Report(3, kIncarnationFirst).refusal.has_value());
  for (int i = 0; i < 5; ++i) world.Step();
  REQUIRE(world.driver->SetStoreIntent(StoreId{3}, StoreIntent::kDraining).ok());
  REQUIRE(world.Report(3).refusal.has_value());
  world.CarryOut(world.AwaitChange());
  world.Step();
  world.CarryOut(world.AwaitChange());
  world.Step();
  REQUIRE(world.report.region.PeerOn(StoreId{4}) != nullptr);
  REQUIRE(world.driver->SetStoreIntent(StoreId{3}, StoreIntent::kTombstone).ok());
}

TEST_CASE("a store is drained only if the others can take its replicas", "[pd][server]") {
  World world;
  REQUIRE(world.driver->SetStoreIntent(StoreId{1}, StoreIntent::kDraining).ok());
  const absl::Status status = world.driver->SetStoreIntent(StoreId{2}, StoreIntent::kDraining);
  REQUIRE(absl::IsFailedPrecondition(status));
  REQUIRE_THAT(std::string(StdView(status.message())), Contains("add a store first"));
  REQUIRE(absl::IsNotFound(world.driver->SetStoreIntent(StoreId{9}, StoreIntent::kDraining)));
}

}  // namespace
}  // namespace nokv::pd::repair_test
