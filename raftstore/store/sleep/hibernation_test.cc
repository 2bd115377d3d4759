// Tests of sleep: idle regions do nothing, and wake for everything that needs them.
#include "raftstore/store/sleep/hibernation.h"

#include "raftstore/store/test_merge_cluster.h"

namespace nokv::store::hibernation_test {
namespace {

// Enough for a leader to measure its region, to fall asleep and to report it.
constexpr absl::Duration kFallingAsleep = absl::Seconds(4);

StoreOptions Sleepy() { return {.sleep_after = absl::Seconds(1)}; }

std::vector<Region> Regions(uint64_t count) {
  const auto boundary = [count](uint64_t i) {
    return i == 0 || i == count ? std::string() : fmt::format("r{:04}", i);
  };
  std::vector<Region> regions;
  for (uint64_t i = 0; i < count; ++i) {
    regions.push_back(TestCluster::Region(i + 1, boundary(i), boundary(i + 1)));
  }
  return regions;
}

StoreId After(StoreId id) { return id % 3 + 1; }

bool Sleeps(TestCluster& cluster, StoreId id) { return cluster.StatusOf(id, 1)->is_asleep; }

// Returns the store of region 1's leader.
StoreId AwaitSleep(TestCluster& cluster) {
  cluster.Leader();
  cluster.Pass(kFallingAsleep);
  for (const StoreId id : {1, 2, 3}) REQUIRE(Sleeps(cluster, id));
  return cluster.Leader();
}

void SetLimits(TestCluster& cluster, uint64_t limit_ts, uint64_t delete_ts) {
  for (const StoreId id : {1, 2, 3}) {
    cluster.pd(id).store_reply.set_gc_limit_ts(limit_ts);
    cluster.pd(id).store_reply.set_gc_delete_ts(delete_ts);
  }
  cluster.Pass(absl::Seconds(2) + kFallingAsleep);
}

ReplyPtr Lock(TestCluster& cluster, StoreId leader, uint64_t start) {
  kv::v1::Command command = cluster.PutCommand(leader, "k", "v", start);
  command.mutable_prewrite()->set_is_one_phase(false);
  command.mutable_prewrite()->set_mutations_hash(1);
  command.mutable_prewrite()->set_primary_key("k");
  ReplyPtr reply = cluster.Submit(leader, command);
  cluster.Settle();
  return reply;
}

}  // namespace

TEST_CASE("a sleeping region sends no messages and no reports until a command wakes it",
          "[store][sleep]") {
  TestCluster cluster(Regions(1), Sleepy());
  const StoreId leader = AwaitSleep(cluster);
  const pd::v1::RegionReport last = cluster.pd(leader).reports.back();
  REQUIRE(last.is_asleep());
  REQUIRE(last.has_stats());
  REQUIRE(last.down_peer_ids().empty());

  size_t messages = 0;
  cluster.Lose([&messages](StoreId, StoreId, const raft::Message& message) {
    if (message.from != raft::kNobody) ++messages;
    return false;
  });
  const ReplyPtr redirected = cluster.Get(After(leader), "k");
  cluster.Pass(absl::Seconds(25));
  REQUIRE(redirected->get().region_error().not_leader().leader().store_id() == leader);
  REQUIRE(messages == 0);
  REQUIRE(cluster.pd(leader).reports.back().sequence() == last.sequence());

  cluster.MustPut("k", "v");
  cluster.Pass(absl::Milliseconds(200));
  REQUIRE_FALSE(cluster.pd(leader).reports.back().is_asleep());
  REQUIRE(AwaitSleep(cluster) == leader);
  REQUIRE(cluster.MustGet("k") == "v");
  REQUIRE(cluster.StatusOf(leader, 1)->term == last.term());
}

TEST_CASE("no region sleeps before the cluster version allows it", "[store][sleep]") {
  TestCluster cluster(Regions(1), Sleepy(), kSleepVersion - 1);
  size_t signals = 0;
  cluster.Lose([&signals](StoreId, StoreId, const raft::Message& message) {
    if (message.from == raft::kNobody) ++signals;
    return false;
  });
  const StoreId leader = cluster.Leader();
  cluster.Pass(kFallingAsleep);
  REQUIRE_FALSE(Sleeps(cluster, leader));
  REQUIRE(signals == 0);
}

TEST_CASE("of many regions that lose their leader, the one with a client elects first",
          "[store][sleep]") {
  constexpr uint64_t kRegions = 6 * Hibernation::kWokenPerTickMax;
  TestCluster cluster(Regions(kRegions), Sleepy());
  cluster.Pass(absl::Seconds(20));  // Some regions need several elections.
  const StoreId lost = cluster.Leader(kRegions);
  const StoreId asked = After(lost);
  const StoreId other = After(asked);
  REQUIRE(cluster.ReportOf(asked).asleep.peers == kRegions);
  const auto count_led = [&] {
    uint64_t led = 0;
    for (const StoreId id : {asked, other}) {
      for (const PeerStatus& peer : cluster.ReportOf(id).peers) led += peer.is_leader ? 1 : 0;
    }
    return led;
  };

  cluster.Kill(lost, /*is_power_cut=*/false);
  for (uint32_t tick = 0; tick <= StoreOptions().election_ticks; ++tick) {
    cluster.Pass(StoreOptions().tick);
    cluster.Submit(asked, cluster.GetCommand(asked, "z", UINT64_MAX, kRegions));
    cluster.Settle();
  }
  REQUIRE(cluster.StatusOf(asked, kRegions)->may_evaluate);
  REQUIRE(count_led() < kRegions);

  cluster.Pass(absl::Seconds(25));
  REQUIRE(count_led() == kRegions);
  REQUIRE(cluster.ReportOf(asked).asleep.peers == kRegions);
}

TEST_CASE("a region sleeps while a store is down, and wakes when it returns", "[store][sleep]") {
  TestCluster cluster(Regions(1), Sleepy());
  const StoreId leader = AwaitSleep(cluster);
  const StoreId away = After(leader);
  cluster.Kill(away, /*is_power_cut=*/false);
  cluster.Pass(absl::Seconds(2) + kFallingAsleep);
  REQUIRE(cluster.pd(leader).reports.back().is_asleep());
  REQUIRE(cluster.pd(leader).reports.back().down_peer_ids_size() == 1);
  cluster.MustPut("k", "v");
  cluster.Pass(kFallingAsleep);
  REQUIRE(Sleeps(cluster, leader));

  cluster.Open(away);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(AwaitSleep(cluster) == leader);
  REQUIRE(cluster.DataOf(away) == cluster.DataOf(leader));
  REQUIRE(cluster.pd(leader).reports.back().down_peer_ids().empty());
}

TEST_CASE("followers wake when their leader's store restarts at once", "[store][sleep]") {
  TestCluster cluster(Regions(1), Sleepy());
  const StoreId leader = AwaitSleep(cluster);
  cluster.Kill(leader, /*is_power_cut=*/false);
  cluster.Open(leader);
  cluster.Pass(absl::Milliseconds(400));  // Its own peer has not campaigned yet.
  REQUIRE_FALSE(Sleeps(cluster, After(leader)));
  cluster.MustPut("k", "v");
}

TEST_CASE("a follower notices that it has missed the end of the sleep", "[store][sleep]") {
  TestCluster cluster(Regions(1), Sleepy());
  const StoreId deaf = After(AwaitSleep(cluster));
  cluster.Lose([deaf](StoreId, StoreId to, const raft::Message&) { return to == deaf; });
  cluster.MustPut("k", "v");
  REQUIRE(Sleeps(cluster, deaf));
  cluster.Lose([deaf](StoreId, StoreId to, const raft::Message& message) {
    return to == deaf && message.from != raft::kNobody;
  });
  cluster.Pass(absl::Milliseconds(500));
  REQUIRE_FALSE(Sleeps(cluster, deaf));
}

TEST_CASE("a leader has no lease when it wakes", "[store][sleep]") {
  TestCluster cluster(Regions(1), {.lease_reads = true, .sleep_after = absl::Seconds(1)});
  const StoreId leader = AwaitSleep(cluster);
  cluster.Pass(absl::Seconds(1));
  cluster.Isolate(leader);
  const ReplyPtr read = cluster.Get(leader, "k");
  cluster.Settle();
  REQUIRE_FALSE(read->is_there());
}

TEST_CASE("a region takes no lock before PD knows that it is awake", "[store][sleep][gc]") {
  TestCluster cluster(Regions(1), Sleepy());
  const StoreId leader = AwaitSleep(cluster);
  const uint64_t old_start = cluster.GetTimestamp();
  const uint64_t limit = cluster.GetTimestamp();
  SetLimits(cluster, limit, 0);
  REQUIRE(cluster.StatusOf(leader, 1)->region.gc_limit_ts == 0);
  REQUIRE(Lock(cluster, leader, old_start)
              ->prewrite()
              .key_errors()
              .errors(0)
              .outcome_forgotten()
              .gc_limit_ts() == limit);

  cluster.Pass(absl::Seconds(2));
  AwaitSleep(cluster);
  cluster.pd(leader).region_refusal = "not now";
  const ReplyPtr locked = Lock(cluster, leader, cluster.GetTimestamp());
  cluster.Pass(absl::Seconds(1));
  REQUIRE_FALSE(locked->is_there());
  cluster.pd(leader).region_refusal.clear();
  cluster.Pass(absl::Milliseconds(300));
  REQUIRE(locked->prewrite().has_done());

  cluster.Pass(2 * kFallingAsleep);
  REQUIRE_FALSE(Sleeps(cluster, leader));  // It has a lock.
}

TEST_CASE("GC limits wake a region only if it has garbage below them", "[store][sleep][gc]") {
  TestCluster cluster(Regions(1), Sleepy());
  const uint64_t first = cluster.GetTimestamp();
  const uint64_t second = cluster.GetTimestamp();
  cluster.MustPut("k", "old");
  cluster.MustPut("k", "new");
  SetLimits(cluster, first, first);
  const StoreId leader = AwaitSleep(cluster);
  const uint64_t sleeps = cluster.StatisticsOf(leader).sleeps;
  SetLimits(cluster, second, second);
  REQUIRE(cluster.StatisticsOf(leader).sleeps == sleeps);
  REQUIRE(cluster.StatusOf(leader, 1)->region.gc_limit_ts == first);

  const uint64_t third = cluster.GetTimestamp();
  SetLimits(cluster, third, third);
  REQUIRE(cluster.StatisticsOf(leader).versions_deleted > 0);
  AwaitSleep(cluster);
  const uint64_t fourth = cluster.GetTimestamp();
  SetLimits(cluster, fourth, fourth);
  REQUIRE(cluster.StatusOf(leader, 1)->region.gc_limit_ts == third);
}

TEST_CASE("a sleeping region reports to a new PD, until PD applies it", "[store][sleep]") {
  TestCluster cluster(Regions(1), Sleepy());
  const StoreId leader = AwaitSleep(cluster);
  FakePd& driver = cluster.pd(leader);
  driver.reports.clear();
  driver.store_reply.set_pd_process(7);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(driver.reports.size() == 1);
  REQUIRE(driver.reports.back().is_asleep());

  driver.region_refusal = "not now";
  driver.store_reply.set_pd_process(8);
  cluster.Pass(absl::Seconds(2));
  driver.region_refusal.clear();
  driver.reports.clear();
  cluster.Pass(kFallingAsleep);
  REQUIRE_FALSE(driver.reports.empty());
  REQUIRE(driver.reports.back().is_asleep());
}

TEST_CASE("sleeping regions merge and split on orders", "[store][sleep]") {
  MergeCluster cluster(Sleepy());
  AwaitSleep(cluster);
  REQUIRE(cluster.StatusOf(cluster.leader, 2)->is_asleep);
  cluster.MustMerge();
  AwaitSleep(cluster);
  cluster.MustSplit(1, "p", 3);
  REQUIRE(cluster.GetIn(3, "x").found().value() == "old");
}

TEST_CASE("a report can leave out sleeping peers, and still counts them", "[store][sleep]") {
  TestCluster cluster(Regions(10), Sleepy());
  cluster.Pass(absl::Seconds(20));
  const StoreId leader = cluster.Leader(10);
  uint64_t led = 0;
  for (const PeerStatus& peer : cluster.ReportOf(leader).peers) led += peer.is_leader ? 1 : 0;
  cluster.Submit(leader, cluster.GetCommand(leader, "z", UINT64_MAX, 10));
  cluster.Settle();
  Report report;
  cluster.node(leader).store->Inspect([&report](const Report& made) { report = made; }, 0);
  cluster.Settle();
  REQUIRE(report.peers.size() == 1);
  REQUIRE(report.peers[0].region.id == 10);
  REQUIRE(report.asleep.omitted_peers == 9);
  REQUIRE(report.asleep.omitted_leaders == led - 1);
  REQUIRE(report.stores.size() == 3);
}

}  // namespace nokv::store::hibernation_test
