// Tests of stores whose topology file differs from that of the other stores, or from the regions in
// PD.
#include "lib/raft/raft.h"
#include "raftstore/store/test_cluster.h"

namespace nokv::store::store_mismatch_test {
namespace {

using Catch::Contains;

constexpr StoreId kOdd = 3;

// Before any election, restarts store `kOdd` with an empty disk and with `region` instead of the
// cluster's region.
void MakeOdd(TestCluster& cluster, const Region& region) {
  cluster.Kill(kOdd, true);
  cluster.node(kOdd).disk = std::make_shared<vfs::MemFileSystem>();
  cluster.Open(kOdd, {region});
}

}  // namespace

TEST_CASE("a store with other bounds for a region's epoch acknowledges nothing and elects nobody",
          "[store][mismatch]") {
  TestCluster cluster({TestCluster::Region(1, "", "z")});
  MakeOdd(cluster, TestCluster::Region(1, "", "m"));
  cluster.MustPut("p", "v");  // The other two stores form a quorum.
  cluster.Pass(absl::Seconds(3));
  REQUIRE(cluster.StatusOf(kOdd, 1)->last == raft::kBootstrapIndex);
  REQUIRE(cluster.StatisticsOf(kOdd).messages_of_other_regions > 0);

  // Without `other` there is no quorum, because the odd store doesn't count.
  const StoreId leader = cluster.Leader();
  const StoreId other = 3 - leader;
  cluster.Isolate(other);
  const ReplyPtr write = cluster.Put(leader, "q", "v");
  cluster.Pass(absl::Seconds(20));
  REQUIRE((!write->is_there() || !write->answer->ok() || !write->prewrite().has_done()));
  REQUIRE_FALSE(cluster.StatusOf(leader, 1)->is_leader);
  REQUIRE_FALSE(cluster.StatusOf(kOdd, 1)->is_leader);
  cluster.Rejoin(other);
  REQUIRE(cluster.MustGet("p") == "v");
}

TEST_CASE("a store with other peers or another epoch is not worked with", "[store][mismatch]") {
  Region region = TestCluster::Region(1, "", "z");
  SECTION("other peers") { region.peers[0].role = PeerRole::kLearner; }
  SECTION("another epoch") { ++region.epoch.version; }
  TestCluster cluster({TestCluster::Region(1, "", "z")});
  MakeOdd(cluster, region);
  cluster.Pass(absl::Seconds(20));
  REQUIRE_FALSE(cluster.StatusOf(kOdd, 1)->is_leader);
  REQUIRE(cluster.StatusOf(kOdd, 1)->last == raft::kBootstrapIndex);
  cluster.MustPut("k", "v");
}

TEST_CASE("unlike regions are told on both sides, once a minute, with what is known of both",
          "[store][mismatch]") {
  TestCluster cluster({TestCluster::Region(1, "", "z")});
  MakeOdd(cluster, TestCluster::Region(1, "", "m"));
  const StoreId leader = cluster.Leader();
  cluster.Pass(absl::Seconds(30));
  for (const StoreId id : {kOdd, leader}) {
    const std::vector<std::string>& alarms = cluster.node(id).alarms;
    REQUIRE_FALSE(alarms.empty());
    REQUIRE(alarms.size() <= 2);  // The odd store hears from two other stores.
    const std::string& text = alarms.front();
    REQUIRE_THAT(text, Contains(fmt::format("another region 1 than store {}", id)));
    REQUIRE_THAT(text, Contains(id == kOdd ? "[, 6d) epoch 1/1" : "[, 7a) epoch 1/1"));
    REQUIRE_THAT(text, Contains("peers 11 on store 1, 12 on store 2, 13 on store 3"));
    for (const char* end : {"m", "z"}) {
      const uint64_t hash = PartedHashOf({TestCluster::Region(1, "", end)});
      REQUIRE_THAT(text, Contains(fmt::format("{:016x}", hash)));
    }
  }
  const size_t told = cluster.node(leader).alarms.size();
  cluster.Pass(absl::Minutes(2));
  REQUIRE(cluster.node(leader).alarms.size() >= told + 1);
  REQUIRE(cluster.node(leader).alarms.size() <= told + 3);
  // No store knows which side is wrong, so a correct store stays ready.
  REQUIRE(cluster.ReportOf(leader).why_not_ready.empty());
  cluster.MustPut("p", "v");
}

TEST_CASE("a leader whose region PD refuses is not ready, and says so", "[store][mismatch]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  cluster.pd(leader).region_refusal = "region 1: contradicts region 1";
  cluster.Pass(absl::Seconds(11));
  const std::vector<std::string> why = cluster.ReportOf(leader).why_not_ready;
  REQUIRE(why.size() == 1);
  REQUIRE_THAT(why[0], Contains("refuses region 1") && Contains("contradicts region 1"));
  REQUIRE(cluster.node(leader).alarms == why);
  cluster.Pass(absl::Seconds(30));
  REQUIRE(cluster.node(leader).alarms == why);
  cluster.Pass(absl::Seconds(35));
  REQUIRE(cluster.node(leader).alarms.size() == 2);

  cluster.pd(leader).region_refusal.clear();
  cluster.Pass(absl::Seconds(11));
  REQUIRE(cluster.ReportOf(leader).why_not_ready.empty());
}

}  // namespace nokv::store::store_mismatch_test
