// Tests the elections that follow when a store's streams end. The clock stands still in most of
// them, so no timeout helps.
#include "raftstore/store/lost_stores.h"

#include "raftstore/store/test_cluster.h"

namespace nokv::store::lost_stores_test {
namespace {

StoreId After(StoreId id) { return id % 3 + 1; }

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

void Disconnect(TestCluster& cluster, StoreId told, StoreId lost) {
  cluster.node(told).store->OnDisconnected(lost);
  cluster.Settle();
}

size_t CountLed(TestCluster& cluster, const std::vector<StoreId>& stores) {
  size_t led = 0;
  for (const StoreId id : stores) {
    for (const PeerStatus& peer : cluster.ReportOf(id).peers) led += peer.may_evaluate ? 1 : 0;
  }
  return led;
}

}  // namespace

TEST_CASE("a killed leader has a successor before the next tick", "[store][lost]") {
  TestCluster cluster;
  cluster.MustPut("k", "old");
  const StoreId lost = cluster.Leader();
  const StoreId behind = After(lost);
  const StoreId ahead = After(behind);
  cluster.Isolate(behind);
  cluster.MustPut("k", "new");
  cluster.Kill(lost, /*is_power_cut=*/false);
  cluster.Rejoin(behind);
  const raft::Term term = cluster.StatusOf(ahead, 1)->term;

  const bool is_behind_first = GENERATE(false, true);
  Disconnect(cluster, is_behind_first ? behind : ahead, lost);
  REQUIRE(CountLed(cluster, {behind, ahead}) == 0);
  Disconnect(cluster, is_behind_first ? ahead : behind, lost);
  REQUIRE(cluster.StatusOf(ahead, 1)->may_evaluate);
  REQUIRE(cluster.StatusOf(ahead, 1)->term == term + 1);
  REQUIRE(cluster.MustGet("k") == "new");
}

TEST_CASE("a closed connection doesn't depose a leader that a majority hears", "[store][lost]") {
  TestCluster cluster(Regions(1), {.sleep_after = absl::Seconds(1)});
  const StoreId leader = cluster.Leader();
  const raft::Term term = cluster.StatusOf(leader, 1)->term;
  const absl::Duration pause = GENERATE(absl::Milliseconds(500), absl::Seconds(4));  // Or asleep.
  for (const StoreId told : {After(leader), After(After(leader)), After(leader)}) {
    cluster.Pass(pause);
    Disconnect(cluster, told, leader);
    Disconnect(cluster, leader, told);
  }
  cluster.Pass(absl::Seconds(3));
  for (const StoreId id : {1, 2, 3}) {
    REQUIRE(cluster.StatusOf(id, 1)->term == term);
    REQUIRE(cluster.StatusOf(id, 1)->leader == 10 + leader);
  }
}

TEST_CASE("all regions of a killed store elect, a limited number in each round", "[store][lost]") {
  constexpr uint64_t kRegions = LostStores::kTouchedPerRoundMax + 20;
  TestCluster cluster(Regions(kRegions));
  cluster.Lose([](StoreId from, StoreId, const raft::Message& message) {
    return from != 1 && message.type == raft::MessageType::kPreVote;
  });
  cluster.Pass(absl::Seconds(6));
  REQUIRE(CountLed(cluster, {1}) == kRegions);
  cluster.Lose(nullptr);
  cluster.Kill(1, /*is_power_cut=*/false);

  cluster.node(2).store->OnDisconnected(1);
  REQUIRE(cluster.node(2).loop.RunOne());  // The report is made at the start of the next round.
  size_t leaderless = 0;
  for (const PeerStatus& peer : cluster.ReportOf(2).peers) leaderless += peer.leader == 0 ? 1 : 0;
  REQUIRE(leaderless == LostStores::kTouchedPerRoundMax);
  Disconnect(cluster, 3, 1);
  REQUIRE(CountLed(cluster, {2, 3}) == kRegions);
}

TEST_CASE("a sleeping region with a client elects at once, and the others in turns",
          "[store][lost][sleep]") {
  constexpr uint64_t kRegions = 12;
  TestCluster cluster(Regions(kRegions), {.sleep_after = absl::Seconds(1)});
  cluster.Pass(absl::Seconds(12));
  const StoreId lost = cluster.Leader(kRegions);
  const StoreId asked = After(lost);
  const StoreId other = After(asked);
  REQUIRE(cluster.ReportOf(asked).asleep.peers == kRegions);
  const size_t led = CountLed(cluster, {asked, other});

  cluster.Kill(lost, /*is_power_cut=*/false);
  Disconnect(cluster, asked, lost);
  Disconnect(cluster, other, lost);
  cluster.Submit(asked, cluster.GetCommand(asked, "z", UINT64_MAX, kRegions));
  cluster.Settle();
  REQUIRE(CountLed(cluster, {asked, other}) == led + 1);
  cluster.Pass(StoreOptions().tick);
  REQUIRE(CountLed(cluster, {asked, other}) == kRegions);
}

TEST_CASE("a leader stops to hand over to a store that is killed", "[store][lost]") {
  TestCluster cluster;
  cluster.MustPut("k", "old");
  const StoreId leader = cluster.Leader();
  const StoreId lost = leader == 1 ? 2 : 1;  // The first of two equal successors.
  cluster.Kill(lost, /*is_power_cut=*/false);
  cluster.node(leader).store->HandOver([](size_t) {});
  cluster.Settle();
  Disconnect(cluster, leader, lost);
  cluster.MustPut("k", "new");
}

}  // namespace nokv::store::lost_stores_test
