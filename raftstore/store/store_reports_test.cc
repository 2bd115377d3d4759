// Tests that a store reports its problems to PD, where operators can see them.
#include "raftstore/store/test_cluster.h"
#include "raftstore/store/test_log_limit.h"

namespace nokv::store::store_reports_test {
namespace {

StoreId NextOf(StoreId id) { return id % 3 + 1; }

const pd::v1::StoreHeartbeatRequest& LastOf(TestCluster& cluster, StoreId id) {
  return cluster.pd(id).store_heartbeats.back();
}

}  // namespace

TEST_CASE("a store tells PD which of its regions have no leader", "[store][reports]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  cluster.Pass(absl::Seconds(2));
  REQUIRE(LastOf(cluster, leader).leaderless_region_ids().empty());
  cluster.Isolate(leader);
  cluster.Pass(absl::Seconds(5));
  REQUIRE(LastOf(cluster, leader).leaderless_region_ids_size() == 1);
  REQUIRE(LastOf(cluster, leader).leaderless_region_ids(0) == 1);
  REQUIRE(LastOf(cluster, cluster.Leader()).leaderless_region_ids().empty());
}

TEST_CASE("a store tells PD that its disk is full", "[store][reports]") {
  TestCluster cluster;
  const StoreId id = cluster.Leader();
  cluster.Pass(absl::Seconds(2));
  REQUIRE_FALSE(LastOf(cluster, id).stats().is_disk_full());
  cluster.node(id).space.available_bytes = 300 << 20;
  cluster.Pass(absl::Seconds(3));
  REQUIRE(LastOf(cluster, id).stats().is_disk_full());
  REQUIRE(LastOf(cluster, id).stats().disk_reserve_bytes() == 512 << 20);
  REQUIRE(cluster.ReportOf(id).disk.is_full);
}

TEST_CASE("the deletion of a range leaves space for garbage collection", "[store][reports]") {
  TestCluster cluster;
  const uint64_t free_mib = GENERATE(300U, 200U);
  cluster.MustPut("a", "1");
  for (const StoreId id : {1, 2, 3}) cluster.node(id).space.available_bytes = free_mib << 20;
  cluster.Pass(absl::Seconds(3));
  const StoreId leader = cluster.Leader();
  kv::v1::Command command = cluster.PutCommand(leader, "a", "", cluster.GetTimestamp());
  command.mutable_prewrite()->set_is_blind(true);
  command.mutable_prewrite()->add_mutations()->set_key("b");
  for (kv::v1::Mutation& mutation : *command.mutable_prewrite()->mutable_mutations()) {
    mutation.set_kind(kv::v1::MUTATION_KIND_DELETE);
  }
  const auto reply = cluster.Submit(leader, command);
  cluster.Settle();
  CHECK(reply->prewrite().has_done() == (free_mib == 300));
}

TEST_CASE("PD that was away is told at once who leads", "[store][reports]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  cluster.Pass(absl::Seconds(11));
  FakePd& pd = cluster.pd(leader);
  for (const StoreId id : {1, 2, 3}) cluster.pd(id).is_away = true;
  cluster.Pass(absl::Seconds(8));
  REQUIRE(cluster.ReportOf(leader).pd_silent_ms > 5'000);
  pd.reports.clear();
  pd.is_away = false;
  cluster.Pass(absl::Seconds(3));
  REQUIRE_FALSE(pd.reports.empty());
  REQUIRE(cluster.ReportOf(leader).pd_silent_ms < 5'000);
}

TEST_CASE("a leader tells PD which peer can't catch up", "[store][reports]") {
  constexpr uint64_t kLogBytesMax = 2 << 20;
  TestCluster cluster;
  SetLogLimit(cluster, kLogBytesMax);
  const StoreId away = NextOf(cluster.Leader());
  cluster.Isolate(away);
  const std::string value(64 << 10, 'v');
  for (uint64_t i = 0; i < 2 * kLogBytesMax / value.size(); ++i) cluster.MustPut("k", value);
  cluster.Pass(absl::Seconds(12));
  const pd::v1::RegionReport& report = cluster.pd(cluster.Leader()).reports.back();
  REQUIRE(report.left_behind_peer_ids_size() == 1);
  REQUIRE(report.left_behind_peer_ids(0) == cluster.StatusOf(away, 1)->peer);
}

TEST_CASE("a leader tells PD soon that a peer is silent, and that it is back", "[store][reports]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  cluster.Pass(absl::Seconds(11));
  const StoreId away = NextOf(leader);
  cluster.Isolate(away);
  cluster.Pass(absl::Seconds(3));
  const std::vector<pd::v1::RegionReport>& reports = cluster.pd(leader).reports;
  REQUIRE(reports.back().down_peer_ids_size() == 1);
  cluster.Rejoin(away);
  cluster.Pass(absl::Seconds(3));
  REQUIRE(reports.back().down_peer_ids_size() == 0);
}

TEST_CASE("a leader tells PD how large its region is, once it knows", "[store][reports]") {
  TestCluster cluster({TestCluster::Region(1, "", "m"), TestCluster::Region(2, "m", "")});
  const StoreId leader = LeaderOfBoth(cluster);
  const std::string value(10'000, 'v');
  for (int i = 0; i < 100; ++i) cluster.MustPut(fmt::format("k{}", i), value);
  cluster.Pass(absl::Seconds(25));
  std::map<RegionId, uint64_t> sizes;
  for (const pd::v1::RegionReport& report : cluster.pd(leader).reports) {
    if (report.has_stats()) sizes[report.region().id()] = report.stats().size_bytes();
  }
  REQUIRE(sizes.at(1) > 1'000'000);
  REQUIRE(sizes.at(1) < 1'200'000);
  REQUIRE(sizes.at(2) < 1'000);
}

TEST_CASE("a store tells PD where it runs", "[store][reports]") {
  StoreOptions options;
  options.location = {.zone = "z", .rack = "r", .host = "h"};
  TestCluster cluster({TestCluster::Region(1, "", "")}, options);
  cluster.Pass(absl::Seconds(2));
  const pd::v1::StoreLocation& location = cluster.pd(1).store_heartbeats.back().location();
  REQUIRE(location.zone() == "z");
  REQUIRE(location.rack() == "r");
  REQUIRE(location.host() == "h");
}

}  // namespace nokv::store::store_reports_test
