// Stores with a disk that hangs or is slow, and the timestamps that stores choose.
#include "percolator/mvcc/timestamp.h"
#include "raftstore/store/test_cluster.h"

namespace nokv::store::store_disk_test {

TEST_CASE("a write doesn't wait for the leader's disk, and survives its loss", "[store][disk]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  cluster.Freeze(leader);
  cluster.MustPut("k", "v");
  REQUIRE(cluster.MustGet("k") == "v");
  cluster.Kill(leader, /*is_power_cut=*/GENERATE(true, false));
  cluster.Thaw(leader);
  cluster.Open(leader);
  cluster.Pass(absl::Seconds(5));
  CHECK(cluster.MustGet("k") == "v");
  for (const StoreId id : {2, 3}) CHECK(cluster.DataOf(id) == cluster.DataOf(1));
}

TEST_CASE("a store whose disk hangs leads nothing until it has recovered", "[store][disk]") {
  TestCluster cluster({TestCluster::Region(1, "", "m"), TestCluster::Region(2, "m", "")});
  const StoreId victim = LeaderOfBoth(cluster);
  cluster.Freeze(victim);
  cluster.MustPut("k", "v");
  cluster.Pass(absl::Seconds(6));
  CHECK(cluster.Leader(1) != victim);
  CHECK(cluster.Leader(2) != victim);
  CHECK(cluster.pd(victim).store_heartbeats.back().stats().is_disk_slow());

  // Region 2 has no new entries, so the victim could win its election.
  for (int i = 0; i < 4; ++i) {
    const StoreId leader = cluster.Leader(2);
    cluster.node(leader).store->HandOver([](size_t) {});
    cluster.Pass(absl::Seconds(3));
    REQUIRE(cluster.Leader(2) != victim);
    cluster.Stop(leader);
    cluster.Open(leader);
    cluster.Pass(absl::Seconds(3));
  }
  cluster.Thaw(victim);
  cluster.Pass(absl::Seconds(15));
  const pd::v1::StoreStats& stats = cluster.pd(victim).store_heartbeats.back().stats();
  CHECK_FALSE(stats.is_busy());
  CHECK(stats.sync_ms() == 0);
}

TEST_CASE("a store gives up its leaderships when PD finds it slow for long", "[store][disk]") {
  TestCluster cluster;
  const StoreId victim = cluster.Leader();
  for (int second = 0; second < 12; ++second) {
    cluster.pd(victim).store_reply.set_is_disk_slow(second % 4 < 2);
    cluster.Pass(absl::Seconds(1));
    REQUIRE(cluster.Leader() == victim);
  }
  cluster.pd(victim).store_reply.set_is_disk_slow(true);
  cluster.Pass(absl::Seconds(8));
  CHECK(cluster.Leader() != victim);
  CHECK(cluster.pd(victim).store_heartbeats.back().stats().is_busy());
}

TEST_CASE("a store reports the oldest commit in progress when PD asks", "[store][gc]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  const uint64_t start = cluster.GetTimestamp();
  kv::v1::Command prewrite = cluster.PutCommand(leader, "k", "v", start);
  prewrite.mutable_prewrite()->set_is_one_phase(false);
  prewrite.mutable_prewrite()->set_mutations_hash(1);
  prewrite.mutable_prewrite()->set_primary_key("k");
  prewrite.mutable_prewrite()->set_lock_ttl_ms(3'000);
  cluster.Submit(leader, prewrite);
  const auto reported = [&] {
    cluster.Pass(absl::Seconds(4));
    return cluster.pd(leader).store_heartbeats.back().stats().oldest_commit_ts();
  };
  CHECK(reported() == 0);
  cluster.pd(leader).store_reply.set_wants_oldest_commit(true);
  CHECK(reported() == start);
  cluster.next_timestamp() += mvcc::Timestamp::FromParts(4'000, 0).bits();
  CHECK(reported() > start);
}

TEST_CASE("commit timestamps are different, and fit into a double", "[store]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  std::vector<ReplyPtr> replies(600);
  for (size_t i = 0; i < replies.size(); ++i) {
    replies[i] = cluster.Put(leader, std::to_string(i), "v");
  }
  cluster.Settle();
  std::set<uint64_t> commits;
  for (const ReplyPtr& reply : replies) {
    const uint64_t commit = reply->prewrite().done().one_phase_commit_ts();
    REQUIRE(static_cast<uint64_t>(static_cast<double>(commit)) == commit);
    REQUIRE(commit < cluster.next_timestamp());
    commits.insert(commit);
  }
  CHECK(commits.size() == replies.size());
}

}  // namespace nokv::store::store_disk_test
