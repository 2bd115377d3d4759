// Tests that two regions merge, and that each merge ends, whatever happens to its stores.
#include "raftstore/store/test_merge_cluster.h"

#include <algorithm>

namespace nokv::store::store_merges_test {
namespace {

constexpr uint64_t kSplitBytes = 1 << 20;
constexpr int kKeys = 100;

// The merge was completed or cancelled, and the keys of both regions are served.
void RequireEnded(MergeCluster& cluster) {
  const RegionMeta left = cluster.RegionNow(1);
  REQUIRE_FALSE(left.merge.has_value());
  const RegionId right = left.end_key.empty() ? 1 : 2;
  REQUIRE(cluster.GetIn(1, "a").found().value() == "old");
  REQUIRE(cluster.GetIn(right, "x").found().value() == "old");
  cluster.MustPutIn(right, "y", "new");
}

pd::v1::RegionReport LastReport(MergeCluster& cluster, uint64_t region) {
  const std::vector<pd::v1::RegionReport>& reports = cluster.pd(cluster.leader).reports;
  const auto found = std::find_if(reports.rbegin(), reports.rend(), [region](const auto& report) {
    return report.region().id() == region;
  });
  REQUIRE(found != reports.rend());
  return *found;
}

// Runs `visit` with `count` keys of each region.
template <typename Visit>
void ForKeys(int count, const Visit& visit) {
  for (int i = 0; i < count; ++i) {
    visit(RegionId(1), fmt::format("b{}", i));
    visit(RegionId(2), fmt::format("y{}", i));
  }
}

}  // namespace

TEST_CASE("a region takes over the keys of its neighbour, and no row moves", "[store][merges]") {
  MergeCluster cluster;
  cluster.MustMerge();
  REQUIRE(ToString(cluster.RegionNow(1)) == "region 1 [, ) epoch 3/1");
  RequireEnded(cluster);
  const ReplyPtr late =
      cluster.Submit(cluster.leader, cluster.GetCommand(cluster.leader, "x", UINT64_MAX, 2));
  cluster.Pass(absl::Seconds(2));
  REQUIRE(late->get().region_error().has_region_not_found());
  REQUIRE(LastReport(cluster, 1).region().end_key().empty());
  REQUIRE_FALSE(LastReport(cluster, 1).is_merging());
  for (const StoreId id : {1, 2, 3}) {
    const Report report = cluster.ReportOf(id);
    REQUIRE(report.peers.size() == 1);
    REQUIRE(report.statistics.merges == 1);
    REQUIRE(report.statistics.copies_done == 0);
    REQUIRE(report.statistics.messages_of_other_regions == 0);
    REQUIRE(cluster.DataOf(id) == cluster.DataOf(cluster.leader));
  }
}

TEST_CASE("values in the log of an absorbed region outlive this log", "[store][merges][crash]") {
  MergeCluster cluster;
  const std::string value(4 << 10, 'v');
  cluster.MustPutIn(2, "z", value);
  cluster.MustMerge();
  cluster.MustPutIn(1, "b", "synced");
  const bool is_power_cut = GENERATE(false, true);
  for (const StoreId id : {1, 2, 3}) cluster.Kill(id, is_power_cut);
  for (const StoreId id : {1, 2, 3}) cluster.Open(id);  // With the topology from before the merge.
  REQUIRE(cluster.GetIn(1, "z").found().value() == value);
  for (const StoreId id : {1, 2, 3}) REQUIRE(cluster.ReportOf(id).peers.size() == 1);
}

TEST_CASE("a sealed region makes its clients wait, and resumes if a store doesn't confirm",
          "[store][merges]") {
  MergeCluster cluster;
  cluster.BeginUnconfirmedMerge(CopyFate::kLose);
  const ReplyPtr write = cluster.PutAt(cluster.leader, 2, "x", "refused");
  cluster.MustPutIn(1, "b", "new");
  REQUIRE(write->prewrite().region_error().has_server_is_busy());
  REQUIRE(cluster.GetIn(2, "x").region_error().server_is_busy().is_brief());
  for (const uint64_t region : {1, 2}) REQUIRE(LastReport(cluster, region).is_merging());
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.GetIn(2, "x").has_found());
  cluster.Pass(absl::Seconds(3));
  REQUIRE(ToString(cluster.RegionNow(1)) == "region 1 [, 6d) epoch 2/1");
  for (const uint64_t region : {1, 2}) REQUIRE_FALSE(LastReport(cluster, region).is_merging());
  RequireEnded(cluster);
  REQUIRE_FALSE(MergesWhileWriting());
}

TEST_CASE("a merge does not wait for its timeout if a store is silent", "[store][merges]") {
  MergeCluster cluster({.merge_timeout = absl::Minutes(1)});
  cluster.BeginUnconfirmedMerge(CopyFate::kLose);
  cluster.Stop(cluster.away);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(cluster.RegionNow(1).end_key == "m");
  RequireEnded(cluster);
}

TEST_CASE("a request for a seal that arrives after the cancellation seals nothing",
          "[store][merges]") {
  MergeCluster cluster;
  cluster.LoseMessagesTo(20 + cluster.away);  // So region 2 is not fit for a seal.
  cluster.Pass(absl::Seconds(2));
  cluster.OrderMerge();
  raft::v1::CopyRequest request;
  request.set_cluster_id(kCluster);
  request.set_region_id(2);
  request.mutable_merge()->set_left(Encode(cluster.RegionNow(1), kMergesVersion));
  cluster.Pass(absl::Seconds(4));
  cluster.Lose(nullptr);
  cluster.Pass(absl::Seconds(2));
  absl::StatusOr<raft::v1::CopyResponse> response;
  const auto ask = [&] {
    cluster.node(cluster.leader).store->Copy(request, [&](auto reply) { response = reply; });
    cluster.Settle();
  };
  ask();
  REQUIRE(response.value().merge_progress().has_passed());
  RequireEnded(cluster);
  request.mutable_merge()->set_left("damaged");
  ask();
  REQUIRE(absl::IsInvalidArgument(response.status()));
}

TEST_CASE("regions in a merge neither split nor change their peers", "[store][merges]") {
  MergeCluster cluster({.merge_timeout = absl::Minutes(1)});
  cluster.OpenEmpty(4);
  cluster.BeginUnconfirmedMerge(CopyFate::kWait);
  for (const RegionId region : {1, 2}) {
    const RegionMeta before = cluster.RegionNow(region);
    cluster.OrderSplit(region, region == 1 ? "f" : "t", 3);
    pd::v1::Order order;
    *order.mutable_change_peers()->add_add() = nokv::ToProto(nokv::Peer{50, 4, PeerRole::kLearner});
    cluster.Give(region, order);
    REQUIRE(cluster.RegionNow(region) == before);
  }
  cluster.SetFateOfQuestions(CopyFate::kDeliver);
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.RegionNow(1).end_key.empty());
}

TEST_CASE("an order for a merge that can't succeed changes nothing", "[store][merges]") {
  MergeCluster cluster;
  const RegionMeta before = cluster.RegionNow(1);
  SECTION("the regions are no neighbours") {
    cluster.MustSplit(2, "t", 3);
    cluster.OrderMerge(3);
    cluster.OrderMerge(1);
  }
  SECTION("the neighbour has changed") {
    pd::v1::Order order;
    *order.mutable_merge()->mutable_right() = nokv::ToProto(cluster.RegionNow(2));
    cluster.MustSplit(2, "t", 3);
    cluster.Give(1, order);
  }
  SECTION("the neighbour is on other stores") {
    cluster.MustRemove(2, 20 + cluster.away);
    cluster.OrderMerge();
  }
  SECTION("a store is down") {
    cluster.Stop(cluster.away);
    cluster.Pass(absl::Seconds(2));
    cluster.OrderMerge();
  }
  REQUIRE(cluster.RegionNow(1) == before);
}

TEST_CASE("a merge ends although a store is lost at any moment", "[store][merges][crash]") {
  MergeCluster cluster;
  cluster.OrderMerge();
  const int millis = GENERATE(0, 100, 200);
  cluster.Pass(absl::Milliseconds(millis));
  const bool is_leader = GENERATE(false, true);
  cluster.Stop(is_leader ? cluster.leader : cluster.away);
  cluster.Pass(absl::Seconds(8));
  RequireEnded(cluster);
}

TEST_CASE("a merge ends although all stores lose their power at any moment",
          "[store][merges][crash]") {
  MergeCluster cluster;
  cluster.OrderMerge();
  const int millis = GENERATE(0, 100, 200);
  cluster.Pass(absl::Milliseconds(millis));
  for (const StoreId id : {1, 2, 3}) cluster.Kill(id, /*is_power_cut=*/true);
  for (const StoreId id : {1, 2, 3}) cluster.Open(id);
  cluster.Pass(absl::Seconds(8));
  RequireEnded(cluster);
}

TEST_CASE("a range can split and merge again, and a merged child is not reported",
          "[store][merges][splits]") {
  MergeCluster cluster;
  cluster.MustMerge();
  cluster.pd(cluster.leader).region_refusal = "not now";
  for (uint64_t child = 3; child < 6; ++child) {
    cluster.MustSplit(1, "m", child);
    cluster.Pass(absl::Seconds(1));
    cluster.MustPutIn(child, "x", std::to_string(child));
    cluster.MustMerge(child);
    REQUIRE(cluster.GetIn(1, "x").found().value() == std::to_string(child));
    REQUIRE(LastReport(cluster, 1).children().empty());
  }
  REQUIRE(cluster.DataOf(cluster.away) == cluster.DataOf(cluster.leader));
}

TEST_CASE("the ID of an absorbed region is reported, and no split uses it again",
          "[store][merges][splits]") {
  MergeCluster cluster;
  cluster.MustMerge();
  for (const StoreId id : {1, 2, 3}) cluster.Stop(id);
  for (const StoreId id : {1, 2, 3}) cluster.Open(id);
  cluster.OrderSplit(1, "m", 2);
  REQUIRE(cluster.pd(cluster.Leader()).store_heartbeats.back().highest_region_id() == 2);
  REQUIRE(cluster.RegionNow(1).end_key.empty());
  cluster.MustSplit(1, "m", 3);
  REQUIRE(cluster.GetIn(3, "x").found().value() == "old");
}

// Otherwise PD would split the merged region at once, and merge its halves again.
TEST_CASE("deleted rows don't count in the size, before and after a merge", "[store][merges][gc]") {
  MergeCluster cluster;
  pd::v1::StoreHeartbeatResponse& reply = cluster.pd(cluster.leader).store_reply;
  reply.set_region_bytes(kSplitBytes);
  cluster.Pass(absl::Seconds(1));
  ForKeys(kKeys, [&cluster](RegionId region, const std::string& key) {
    cluster.MustPutIn(region, key, std::string(8 << 10, 'v'));
  });
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.ReportedStats(2).size_bytes() > kSplitBytes / 2);
  ForKeys(kKeys - 5, [&cluster](RegionId region, const std::string& key) {
    kv::v1::Command command =
        cluster.PutCommand(cluster.leader, key, "", cluster.GetTimestamp(), region);
    command.mutable_prewrite()->mutable_mutations(0)->set_kind(kv::v1::MUTATION_KIND_DELETE);
    const ReplyPtr deletion = cluster.Submit(cluster.leader, command);
    cluster.Settle();
    REQUIRE(deletion->prewrite().has_done());
  });
  reply.set_gc_limit_ts(cluster.GetTimestamp());
  reply.set_gc_delete_ts(reply.gc_limit_ts());
  cluster.Pass(absl::Seconds(15));
  for (const RegionId region : {1, 2}) {
    REQUIRE(cluster.ReportedStats(region).size_bytes() < kSplitBytes / 4);
  }
  cluster.MustMerge();
  cluster.Pass(absl::Seconds(1));
  REQUIRE(LastReport(cluster, 1).stats().size_bytes() > 0);
  REQUIRE(LastReport(cluster, 1).stats().size_bytes() < kSplitBytes / 2);
}

TEST_CASE("a store reports its regions again when PD has restarted", "[store][reports]") {
  TestCluster cluster({TestCluster::Region(1, "", "")},
                      {.region_heartbeat_interval = absl::Hours(1)});
  FakePd& driver = cluster.pd(cluster.Leader());
  cluster.Pass(absl::Seconds(3));
  driver.reports.clear();
  driver.store_reply.set_pd_process(7);
  cluster.Pass(absl::Seconds(4));
  REQUIRE(driver.reports.size() == 1);
}

TEST_CASE("a store whose topology has regions only elsewhere founds no cluster",
          "[store][joining]") {
  TestCluster cluster(std::vector<Region>(), {.has_topology_regions = true});
  *cluster.pd(1).store_reply.add_first_regions() =
      nokv::ToProto(Region{.id = 1, .peers = {{11, 1}}});
  cluster.Pass(absl::Seconds(2));
  REQUIRE(cluster.pd(1).store_heartbeats.back().has_regions());
  REQUIRE(cluster.ReportOf(1).peers.empty());
}

}  // namespace nokv::store::store_merges_test
