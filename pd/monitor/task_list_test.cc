#include "pd/monitor/task_list.h"

#include "pd/monitor/test_cluster.h"

#include <catch2/catch.hpp>

namespace nokv::pd::task_list_test {
namespace {

struct World : ReportedCluster {
  World() : ReportedCluster(4) {}

  const RegionTasks& Run() {
    PassSeconds(1);
    cluster.FindLeavingStores(now_ms);
    list.Observe(cluster, operators, now_ms);
    return list.latest();
  }

  RegionTask OnlyTask() {
    REQUIRE(Run().count == 1);
    return list.latest().running.at(0);
  }

  OperatorBook operators{OperatorLimits{}};
  TaskList list;
};

TEST_CASE("a task without progress says what it waits for", "[pd][tasks]") {
  World world;
  RegionReport& report = world.AddRegion({1, 2, 3});
  REQUIRE(world.cluster.SetIntent(StoreId{3}, StoreIntent::kDraining, world.now_ms).ok());
  for (int i = 0; i < 10; ++i) REQUIRE_FALSE(world.Run().do_repairs_wait);
  REQUIRE(world.Run().do_repairs_wait);

  std::vector<Peer> peers = report.region.peers;
  peers.push_back({World::PeerOf(4), StoreId{4}, PeerRole::kLearner});
  report.pending_peers = report.down_peers = {World::PeerOf(4)};
  world.ChangePeers(report, peers);
  REQUIRE_FALSE(world.Run().do_repairs_wait);
  for (int i = 0; i < 9; ++i) REQUIRE(world.OnlyTask().waits_for.empty());
  CHECK(world.OnlyTask().waits_for == "store 4, which does not answer the leader on store 1");
  world.stores[4].stats.health.faults = {{.cause = HealthCause::kDiskFull}};
  CHECK(world.OnlyTask().waits_for == "store 4, which has a full disk");
  ++world.stores[4].stats.copied_bytes;
  CHECK(world.OnlyTask().waits_for.empty());
}

TEST_CASE("a move or a repair is one task through all its steps", "[pd][tasks]") {
  World world;
  RegionReport& report = world.AddRegion({1, 2, 3});
  report.stats.size_bytes = 100;
  REQUIRE(world.Run().count == 0);
  const TaskKind kind = GENERATE(TaskKind::kMove, TaskKind::kRepair);
  if (kind == TaskKind::kMove) {
    world.cluster.BeginMove(report.region.id, {.from = StoreId{3}, .to = StoreId{4}});
  } else {
    REQUIRE(world.cluster.SetIntent(StoreId{3}, StoreIntent::kDraining, world.now_ms).ok());
  }
  const auto step = [&] {
    const RegionTask task = world.OnlyTask();
    REQUIRE((task.kind == kind && task.from == 3 && task.to == 4));
    return fmt::format("{} {}/{}", task.step, task.done_bytes, task.total_bytes);
  };
  const Peer learner{World::PeerOf(4), StoreId{4}, PeerRole::kLearner};
  const Operator add{.region = report.region.id, .step = pd::ChangePeers{.add = {learner}}};
  REQUIRE(world.operators.Add(add, world.now_ms).ok());
  REQUIRE(step() == "adding a replica 0/0");
  world.operators.EndAll(OperatorEnd::kDone, world.now_ms);

  std::vector<Peer> peers = report.region.peers;
  peers.push_back(learner);
  report.pending_peers = {learner.id};
  world.ChangePeers(report, peers);
  REQUIRE(step() == "waiting for the copy 0/100");
  world.stores[4].stats.copies = {{.region = report.region.id, .received_bytes = 40}};
  REQUIRE(step() == "copying 40/100");
  world.stores[4].stats.copies[0].received_bytes = 120;
  REQUIRE(step() == "copying 120/120");
  report.pending_peers = {};
  world.Report(report);
  REQUIRE(step() == "waiting for the vote 100/100");
  peers[2].role = PeerRole::kDemotingVoter;
  peers[3].role = PeerRole::kIncomingVoter;
  world.ChangePeers(report, peers);
  REQUIRE(step() == "replacing the old replica 100/100");
  peers[2].role = PeerRole::kLearner;
  peers[3].role = PeerRole::kVoter;
  world.ChangePeers(report, peers);
  world.cluster.EndMove(report.region.id);
  REQUIRE(world.Run().count == 0);
}

TEST_CASE("splits and merges are tasks, the oldest first, and transfers are none", "[pd][tasks]") {
  World world;
  for (int i = 0; i < 4; ++i) world.AddRegion({1, 2, 3});
  const auto order = [&world](uint64_t region, const OperatorStep& step) {
    REQUIRE(world.operators.Add({.region = region, .step = step}, world.now_ms).ok());
  };
  order(4, SplitRegion{});
  order(3, TransferLeader{.from_store = 1, .to_store = 2});
  REQUIRE(world.OnlyTask().kind == TaskKind::kSplit);
  order(1, MergeRegions{.right = world.regions[2].region});
  const RegionTasks& tasks = world.Run();
  REQUIRE(tasks.running.size() == 2);
  REQUIRE(tasks.running[1].kind == TaskKind::kMerge);
}

TEST_CASE("thousands of replicas that need copies are counted, and few are listed", "[pd][tasks]") {
  World world;
  for (int i = 0; i < 3'000; ++i) {
    RegionReport& report = world.AddRegion({1, 2, 3});
    report.left_behind_peers = {World::PeerOf(3)};
    world.Report(report);
  }
  world.stores[3].stats.copies = {{.region = RegionId{2'900}, .received_bytes = 1}};
  const RegionTasks& tasks = world.Run();
  REQUIRE(tasks.count == 3'000);
  REQUIRE(tasks.running.size() == kTasksShownMax);
  REQUIRE(tasks.running[0].region == 2'900);
  REQUIRE(tasks.running[0].kind == TaskKind::kCopy);
  world.stopped = {3};
  world.PassSeconds(20);
  REQUIRE(world.Run().count == 0);
}

}  // namespace
}  // namespace nokv::pd::task_list_test
