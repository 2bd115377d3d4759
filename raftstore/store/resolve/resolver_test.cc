// Tests of resolved timestamps, as a caller of KvChanges sees them.
#include "raftstore/store/resolve/test_watched_cluster.h"

namespace nokv::store::resolver_test {

TEST_CASE("a write resolves its own timestamp without further messages", "[store][resolve]") {
  WatchedCluster cluster;
  Watcher watcher(cluster, cluster.leader);
  const uint64_t commit = cluster.MustPut("a", "v");
  cluster.Isolate(cluster.leader);
  cluster.pd(cluster.leader).is_away = true;
  REQUIRE(watcher.Reaches(commit));
  REQUIRE(watcher.keys == "a");
}

TEST_CASE("watched regions hibernate, and then cost one roll call", "[store][resolve]") {
  std::vector<Region> regions;
  for (uint64_t id = 1; id <= 300; ++id) {
    const std::string start = regions.empty() ? "" : regions.back().end_key;
    regions.push_back(TestCluster::Region(id, start, fmt::format("r{:03}", id)));
  }
  WatchedCluster cluster(WatchedCluster::Sleepy(), regions);
  Watcher watcher(cluster, cluster.leader);
  cluster.MustPut("a", "wakes");
  for (int i = 0; i < 100; ++i) {
    cluster.Pass(absl::Milliseconds(100));
    REQUIRE(watcher.ReachesNow());
  }
  const uint64_t entries = cluster.StatisticsOf(cluster.leader).entries;
  size_t messages = 0;
  cluster.Filter([&messages](StoreId, StoreId, const transport::Envelope&) {
    ++messages;
    return false;
  });
  REQUIRE(watcher.ReachesNow());
  REQUIRE(messages == 4);
  REQUIRE(cluster.ReportOf(cluster.leader).asleep.peers == regions.size());
  REQUIRE(cluster.StatisticsOf(cluster.leader).entries == entries);

  cluster.Stop(cluster.leader % 3 + 1);
  REQUIRE(watcher.ReachesNow());
  cluster.Pass(absl::Seconds(10));
  REQUIRE(cluster.StatusOf(cluster.leader, 1)->is_asleep);
  REQUIRE(watcher.ReachesNow());
}

TEST_CASE("a follower that a late append wakes tells its hibernated leader", "[store][resolve]") {
  WatchedCluster cluster(WatchedCluster::Sleepy());
  const StoreId follower = cluster.leader % 3 + 1;
  transport::Envelope append;
  cluster.Filter([&](StoreId, StoreId to, const transport::Envelope& envelope) {
    if (to == follower && !envelope.message.entries.empty()) append = envelope;
    return false;
  });
  cluster.MustPut("a", "v");
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.StatusOf(cluster.leader, 1)->is_asleep);
  cluster.Lose([](StoreId, StoreId, const raft::Message& message) { return message.from != 0; });
  cluster.node(follower).store->OnMessages(cluster.leader, {append});
  cluster.Settle();
  REQUIRE_FALSE(cluster.StatusOf(cluster.leader, 1)->is_asleep);
}

TEST_CASE("a new leader's floors are above what the old one has resolved", "[store][resolve]") {
  WatchedCluster cluster;
  const StoreId next = cluster.leader % 3 + 1;
  const uint64_t start = cluster.GetTimestamp();
  cluster.pd(next).is_held = true;
  const Watcher watcher(cluster, cluster.leader);
  pd::v1::Order order;
  order.mutable_transfer_leader()->mutable_to()->set_id(10 + next);
  cluster.Give(1, order);
  cluster.pd(next).is_held = false;
  REQUIRE(cluster.MustLock(next, "a", start) > watcher.through());
}

TEST_CASE("a lock holds back only its key, and only from its floor on", "[store][resolve]") {
  WatchedCluster cluster;
  const uint64_t start = cluster.GetTimestamp();
  Watcher watcher(cluster, cluster.leader);
  kv::v1::Command only_lock = cluster.LockCommand(cluster.leader, "a", start);
  only_lock.mutable_prewrite()->mutable_mutations(0)->set_kind(kv::v1::MUTATION_KIND_LOCK);
  only_lock.mutable_prewrite()->mutable_mutations(0)->clear_value();
  REQUIRE(cluster.Run(cluster.leader, only_lock).prewrite().has_done());
  cluster.MustPut("c", "v");
  const uint64_t floor = cluster.MustLock(cluster.leader, "b", start);
  REQUIRE(Watcher(cluster, cluster.leader, "b").ReachesNow());
  REQUIRE(cluster.MustLock(cluster.leader, "b", start) >= floor);  // A repeat leaves the lock.
  REQUIRE(watcher.Reaches(floor - 1));
  REQUIRE_FALSE(watcher.Reaches(floor));
  cluster.Pass(absl::Seconds(3));
  const kv::v1::ChangesDelay& delay = watcher.call->result().changes().page().delay();
  REQUIRE(delay.lock_key() == "b");
  REQUIRE(delay.lock_start_ts() == start);
  REQUIRE(delay.region_id() == 1);
}

TEST_CASE("a slow transaction is pushed at doubling intervals", "[store][resolve]") {
  WatchedCluster cluster;
  Watcher watcher(cluster, cluster.leader);
  const uint64_t start = cluster.GetTimestamp();
  cluster.MustLock(cluster.leader, "b", start);
  int tenths = 0;
  std::vector<int> pushes;
  uint64_t min_commit = 0;
  cluster.node(cluster.leader).settle_lock = [&](const kv::v1::Command& command, const Done& done) {
    REQUIRE(command.settle_lock().start_ts() == start);
    if (command.settle_lock().caller_start_ts() != 0) {
      pushes.push_back(tenths);
      min_commit = cluster.GetTimestamp();
    }
    kv::v1::CommandResult result;
    result.mutable_settle_lock()->mutable_alive()->set_min_commit_ts(min_commit);
    done(result);
  };
  for (; tenths < 70; ++tenths) {
    watcher.ReachesNow();
    cluster.Pass(absl::Milliseconds(100));
  }
  REQUIRE(pushes.size() == 4);
  REQUIRE(pushes[0] >= 4);
  REQUIRE(pushes[3] - pushes[2] >= 19);
  REQUIRE(watcher.Reaches(min_commit - 1));
  REQUIRE_FALSE(watcher.Reaches(min_commit));

  for (; tenths < 1100; ++tenths) {
    watcher.ReachesNow();
    cluster.Pass(absl::Milliseconds(100));
    REQUIRE(tenths - pushes.back() < 320);  // The doubling has a limit.
  }
}

TEST_CASE("a commit in the future causes no scans after a restart", "[store][resolve]") {
  WatchedCluster cluster;
  const uint64_t start = cluster.GetTimestamp();
  cluster.MustLock(cluster.leader, "y", start);
  cluster.MustResolve(cluster.leader, start, 2 * start);
  cluster.Pass(absl::Seconds(5));
  for (const StoreId id : {1, 2, 3}) {
    cluster.Stop(id);
    cluster.Open(id);
  }
  const StoreId leader = cluster.Leader();
  cluster.Pass(absl::Seconds(2));
  cluster.next_timestamp() += 1000;
  Watcher watcher(cluster, leader, "c");
  REQUIRE(watcher.Reaches(cluster.MustPut("b", "v")));
  REQUIRE(watcher.keys == "b");
  REQUIRE(cluster.StatisticsOf(leader).backlog_scans == 0);
}

TEST_CASE("the lowest floor is found behind thousands of locks", "[store][resolve]") {
  WatchedCluster cluster;
  Watcher watcher(cluster, cluster.leader);
  const uint64_t start = cluster.GetTimestamp();
  cluster.MustLock(cluster.leader, "y", start);
  const uint64_t commit = cluster.GetTimestamp();
  const uint64_t later = cluster.MustPut("x", "v");
  for (int part = 0; part < 5; ++part) {
    kv::v1::Command command = cluster.LockCommand(cluster.leader, fmt::format("b{}", part), later);
    for (int i = 0; i < 1000; ++i) {
      kv::v1::Mutation& mutation = *command.mutable_prewrite()->add_mutations();
      mutation.set_kind(kv::v1::MUTATION_KIND_DELETE);
      mutation.set_key(fmt::format("b{}{:03}", part, i));
    }
    REQUIRE(cluster.Run(cluster.leader, command).prewrite().has_done());
  }
  REQUIRE_FALSE(watcher.Reaches(later));
  cluster.MustResolve(cluster.leader, start, commit);
  cluster.Pass(absl::Milliseconds(200));
  REQUIRE(watcher.Reaches(later));
  REQUIRE(watcher.keys == "yx");
}

TEST_CASE("a timestamp from the future doesn't flood PD", "[store][resolve]") {
  WatchedCluster cluster;
  Watcher watcher(cluster, cluster.leader);
  cluster.pd(cluster.leader).tso_calls.clear();
  REQUIRE_FALSE(watcher.Reaches(cluster.GetTimestamp() + (uint64_t{1} << 40)));
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.pd(cluster.leader).tso_calls.size() < 15);
}

}  // namespace nokv::store::resolver_test
