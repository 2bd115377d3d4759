// Tests that PD lets a cluster begin and grow, and what it keeps of that across power cuts.
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/mem_file_system.h"
#include "pd/server/placement_driver.h"

#include <catch2/catch.hpp>

#include <utility>

namespace nokv::pd::growth_test {
namespace {

using Catch::Contains;

struct Machine {
  vfs::MemFileSystem disk;
  vfs::FaultFileSystem files{disk};
  ManualClock clock;
  Random random{1};
  ManualExecutor executor;
  PlacementOptions options{.directory = "/pd"};
  std::unique_ptr<PlacementDriver> driver;
  uint32_t supported = kClusterVersionMax;
  uint64_t stores = 0;                // The stores 1 to this one report in Step().
  std::vector<RegionReport> reports;  // Their leaders report in Step().

  void Open() {
    auto opened = PlacementDriver::Open(options, {.files = files,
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
    Open();
  }

  absl::StatusOr<StoreId> Join(uint64_t identity) {
    return driver->growth().JoinStore(
        {.identity = identity, .address = fmt::format("s{}:1", identity)});
  }

  StoreHeartbeatReply Greet(uint64_t id, bool has_regions = false) {
    const auto reply = driver->HandleStoreHeartbeat({.report = {.id = StoreId{id},
                                                                .identity = id,
                                                                .address = fmt::format("s{}:1", id),
                                                                .cluster_version_max = supported,
                                                                .has_regions = has_regions}});
    REQUIRE(reply.ok());
    REQUIRE_FALSE(reply->refusal.has_value());
    return *reply;
  }

  // Regions on the stores 1 to 3, whose leaders take turns. They are those of PD's topology.
  void Bootstrap(const std::vector<std::string>& bounds) {
    std::vector<Region> regions;
    for (uint64_t i = 0; i + 1 < bounds.size(); ++i) {
      Region region{.id = RegionId{i + 1}, .start_key = bounds[i], .end_key = bounds[i + 1]};
      for (uint64_t store = 1; store <= 3; ++store) {
        region.peers.push_back({PeerId{100 * store + i}, StoreId{store}});
      }
      reports.push_back({.region = region, .leader = region.peers[i % 3].id, .term = 1});
      regions.push_back(std::move(region));
    }
    REQUIRE(*driver->Bootstrap(regions));
    stores = 3;
    Step();
  }

  // A second passes. Returns the orders that PD has decided on.
  std::vector<Operator> Step() {
    clock.Advance(absl::Seconds(1));
    for (uint64_t id = 1; id <= stores; ++id) Greet(id, /*has_regions=*/true);
    for (const RegionReport& report : reports) {
      const StoreId leader = report.region.FindPeer(report.leader)->store;
      REQUIRE(driver->HandleRegionHeartbeats(leader, {report}).ok());
    }
    driver->Tick();
    executor.RunUntilIdle();
    std::vector<Operator> orders;
    for (uint64_t id = 1; id <= stores; ++id) {
      for (const Operator& order : Greet(id, /*has_regions=*/true).orders) orders.push_back(order);
    }
    return orders;
  }

  // Lets a fourth store join. Returns the index of a region that has got a learner there.
  size_t BeginMove() {
    Bootstrap({"", "g", "m", ""});
    REQUIRE(driver->growth().SetScheduling({.copies_max = 1}).ok());
    stores = 4;
    const std::vector<Operator> orders = Step();
    REQUIRE(orders.size() == 1);
    RegionReport& report = reports.at(orders[0].region - 1);
    const Peer learner = std::get<ChangePeers>(orders[0].step).add.at(0);
    REQUIRE(learner.store == StoreId{4});
    report.region.peers.push_back(learner);
    ++report.region.epoch.conf_version;
    report.pending_peers = {learner.id};
    REQUIRE(Step().empty());
    return orders[0].region - 1;
  }
};

TEST_CASE("more copies at a time speed up repairs too", "[pd][server]") {
  const uint32_t copies = GENERATE(4u, 16u);
  Machine machine;
  machine.Open();
  std::vector<std::string> boundaries = {""};
  for (char key = 'a'; key <= 'z'; ++key) boundaries.emplace_back(1, key);
  boundaries.emplace_back();
  machine.Bootstrap(boundaries);
  REQUIRE(machine.driver->growth().SetScheduling({.is_paused = true, .copies_max = copies}).ok());
  machine.stores = 4;
  REQUIRE(machine.Step().empty());
  REQUIRE(machine.driver->SetStoreIntent(StoreId{3}, StoreIntent::kDraining).ok());
  const std::vector<Operator> orders = machine.Step();
  const auto is_copy = [](const Operator& order) {
    return std::holds_alternative<ChangePeers>(order.step);
  };
  REQUIRE(std::count_if(orders.begin(), orders.end(), is_copy) == static_cast<int>(copies));
}

TEST_CASE("a new store keeps its ID after a power cut, and no other gets it",
          "[pd][server][crash]") {
  Machine machine;
  machine.Open();
  REQUIRE(*machine.Join(70) == StoreId{1});
  REQUIRE(*machine.Join(71) == StoreId{2});
  machine.CutPower();
  REQUIRE(*machine.Join(72) == StoreId{3});
  REQUIRE(*machine.Join(70) == StoreId{1});
  REQUIRE(machine.driver->GetStats().version.version == kClusterVersionMin);
}

TEST_CASE("a store that joins a topology gets an ID above those of the file", "[pd][server]") {
  Machine machine;
  machine.Open();
  machine.Bootstrap({"", ""});
  REQUIRE(*machine.Join(70) == StoreId{301});
  REQUIRE(machine.Greet(4).first_regions.empty());
}

TEST_CASE("a store that joins gets no ID of a topology without regions", "[pd][server]") {
  Machine machine;
  machine.options.highest_store_id = 3;
  machine.Open();
  REQUIRE(*machine.Join(70) == StoreId{4});
  machine.Greet(1);
  REQUIRE(*machine.Join(71) == StoreId{5});
}

TEST_CASE("PD allocates no ID that a region of a store has had", "[pd][server][crash]") {
  Machine machine;
  machine.Open();
  const StoreHeartbeat heartbeat{.report = {.id = StoreId{1}, .identity = 1, .address = "s1:1"},
                                 .highest_region_id = 900'000};
  REQUIRE(machine.driver->HandleStoreHeartbeat(heartbeat).ok());
  machine.CutPower();
  REQUIRE(*machine.driver->AllocateIds(1) > 900'000u);
}

TEST_CASE("only one store creates the first region, although it dies and PD restarts",
          "[pd][server][crash]") {
  Machine machine;
  machine.Open();
  const StoreHeartbeatReply first = machine.Greet(1);
  REQUIRE(first.first_regions == std::vector<Region>{FirstRegionOn(StoreId{1})});
  REQUIRE(first.cluster_version >= kSplitsVersion);
  REQUIRE(first.region_bytes == kRegionBytesDefault);
  machine.CutPower();
  REQUIRE(machine.Greet(2).first_regions.empty());
  REQUIRE(machine.Greet(2).process != first.process);
  REQUIRE_FALSE(machine.driver->GetRegionByKey("a").has_value());
  REQUIRE_THAT(machine.driver->Diagnose().growth, Contains("waits until store 1"));
  SECTION("it comes back") { REQUIRE(machine.Greet(1).first_regions == first.first_regions); }
  SECTION("an administrator removes it") {
    REQUIRE(machine.driver->SetStoreIntent(StoreId{1}, StoreIntent::kDraining).ok());
    REQUIRE(machine.driver->SetStoreIntent(StoreId{1}, StoreIntent::kTombstone).ok());
    REQUIRE(machine.Greet(2).first_regions.size() == 1);
    machine.CutPower();
    REQUIRE(machine.Greet(3).first_regions.empty());
  }
}

TEST_CASE("a PD that may replace a lost one creates no region and gives out no store ID",
          "[pd][server]") {
  Machine machine;
  machine.options.creates_first_region = false;
  machine.Open();
  REQUIRE(absl::IsUnavailable(machine.Join(70).status()));
  REQUIRE(machine.Greet(1).first_regions.empty());
  REQUIRE_THAT(machine.driver->Diagnose().growth, Contains("without --cluster-id"));
}

TEST_CASE("the first region is healthy alone, and gets a replica on the next store",
          "[pd][server][crash]") {
  Machine machine;
  machine.Open();
  const Region first = machine.Greet(1).first_regions.at(0);
  machine.reports.push_back({.region = first, .leader = first.peers.at(0).id, .term = 1});
  machine.stores = 1;
  machine.Step();
  machine.CutPower();
  REQUIRE(machine.Step().empty());
  REQUIRE(machine.Greet(1).first_regions.empty());
  REQUIRE(machine.driver->GetStats().regions_in_repair == 0);
  machine.stores = 2;
  const std::vector<Operator> orders = machine.Step();
  REQUIRE(std::get<ChangePeers>(orders.at(0).step).add.at(0).store == StoreId{2});
}

TEST_CASE("PD splits at a kept border, although it restarts first", "[pd][server][crash]") {
  Machine machine;
  machine.Open();
  machine.Bootstrap({"", ""});
  REQUIRE(machine.driver->growth().KeepBoundary("m").ok());
  machine.CutPower();
  REQUIRE(absl::IsFailedPrecondition(machine.driver->growth().KeepBoundary("m")));
  const SplitRegion split = std::get<SplitRegion>(machine.Step().at(0).step);
  REQUIRE(split.key == "m");
  REQUIRE(split.new_region > 300u);

  RegionReport& report = machine.reports[0];
  ++report.region.epoch.version;
  Region child = report.region;
  child.id = split.new_region;
  child.start_key = "m";
  report.region.end_key = "m";
  report.children = {child};
  REQUIRE(machine.Step().empty());
  REQUIRE(machine.driver->GetStats().done.splits == 1);
  machine.CutPower();
  REQUIRE(machine.driver->GetRegionByKey("x")->is_start_kept);
  REQUIRE(machine.driver->growth().ReleaseBoundary("m").ok());
  machine.CutPower();
  REQUIRE_FALSE(machine.driver->GetRegionByKey("x")->is_start_kept);
}

TEST_CASE("the borders of an older cluster are kept when it reaches version 4",
          "[pd][server][crash]") {
  Machine machine;
  machine.supported = kSplitsVersion - 1;
  machine.options.merge_after = absl::Seconds(1);
  machine.Open();
  machine.Bootstrap({"", "m", ""});
  REQUIRE(absl::IsFailedPrecondition(machine.driver->growth().KeepBoundary("c")));
  REQUIRE(absl::IsFailedPrecondition(
      machine.driver->growth().SetScheduling({.is_paused = true}).status()));
  REQUIRE(machine.driver->growth().SetScheduling({}).ok());
  REQUIRE(machine.Greet(1).region_bytes == 0);
  machine.driver.reset();
  {
    SavedState saved;
    const auto storage =
        PdStorage::Open({.directory = "/pd",
                         .new_cluster_id = 1,
                         .environment = {&machine.files, &machine.clock, &machine.executor}},
                        &saved);
    REQUIRE(storage.ok());
    REQUIRE(saved.boundaries.empty());  // An older PD would refuse the directory.
  }
  machine.executor.Clear();
  machine.Open();
  machine.supported = kClusterVersionMax;
  for (uint64_t id = 1; id <= 3; ++id) machine.Greet(id);
  machine.CutPower();
  for (int i = 0; i < 3; ++i) REQUIRE(machine.Step().empty());
  REQUIRE(machine.driver->growth().ReleaseBoundary("m").ok());
  REQUIRE(std::get<MergeRegions>(machine.Step().at(0).step).right.start_key == "m");
}

TEST_CASE("a pause stops the balance, says so, and survives a power cut", "[pd][server][crash]") {
  Machine machine;
  machine.Open();
  machine.Bootstrap({"", "g", "m", ""});
  machine.reports[1].leader = machine.reports[1].region.peers[0].id;
  ++machine.reports[1].term;
  REQUIRE(machine.Step().size() == 1);
  REQUIRE(machine.driver->growth().SetScheduling({.is_paused = true}).ok());
  REQUIRE(machine.driver->Diagnose().ended.back().end == OperatorEnd::kPaused);
  REQUIRE(machine.driver->growth().SetScheduling({.copy_bytes_per_second = 1 << 20}).ok());
  REQUIRE(absl::IsInvalidArgument(
      machine.driver->growth().SetScheduling({.is_paused = false, .copies_max = 17}).status()));
  machine.CutPower();
  machine.stores = 4;
  REQUIRE(machine.Step().empty());
  REQUIRE(machine.driver->Diagnose().is_paused);
  REQUIRE_THAT(machine.driver->Diagnose().growth, Contains("paused"));
  REQUIRE(machine.Greet(4).scheduling.copy_bytes_per_second == 1 << 20);
  REQUIRE(machine.driver->growth().SetScheduling({.is_paused = false}).ok());
  REQUIRE_FALSE(machine.Step().empty());
}

TEST_CASE("a setting that was not saved is an error", "[pd][server]") {
  Machine machine;
  machine.Open();
  machine.Bootstrap({"", ""});
  machine.files.FailAll(vfs::OperationKind::kSync, absl::InternalError("EIO"));
  REQUIRE(absl::IsUnavailable(machine.driver->growth().KeepBoundary("m")));
  REQUIRE(
      absl::IsUnavailable(machine.driver->growth().SetScheduling({.is_paused = true}).status()));
}

TEST_CASE("a move goes on after a power cut", "[pd][server][crash]") {
  Machine machine;
  machine.Open();
  const size_t moving = machine.BeginMove();
  RegionReport& report = machine.reports[moving];
  machine.CutPower();
  for (int i = 0; i < 3; ++i) REQUIRE(machine.Step().empty());
  REQUIRE(machine.driver->GetStats().growth.running_moves == 1);
  REQUIRE(machine.driver->GetStats().regions_in_repair == 0);
  report.pending_peers.clear();
  REQUIRE(machine.Step().at(0).region == report.region.id);
}

TEST_CASE("an administrator's command ends the move of its region", "[pd][server][crash]") {
  Machine machine;
  machine.Open();
  const size_t moving = machine.BeginMove();
  const RegionReport& report = machine.reports[moving];
  const StoreId leader = report.region.FindPeer(report.leader)->store;
  REQUIRE(
      machine.driver->ChangeRegion({RegionCommand::Kind::kTransferLeader, report.region.id, leader})
          .ok());
  const std::vector<Operator> orders = machine.Step();
  REQUIRE(std::get<ChangePeers>(orders.at(0).step).remove == report.pending_peers);
  machine.CutPower();
  machine.Step();
  REQUIRE(machine.driver->GetStats().growth.running_moves == 0);
}

}  // namespace
}  // namespace nokv::pd::growth_test
