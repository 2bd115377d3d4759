// Tests that PD can change the peers of a region. New peers get the region's rows, and removed ones
// free their disk space.
#include "lib/region/region_proto.h"
#include "raftstore/store/storage/records.h"
#include "raftstore/store/storage/region_meta.h"
#include "raftstore/store/test_busy_engine.h"
#include "raftstore/store/test_cluster.h"

#include <algorithm>

namespace nokv::store::store_members_test {
namespace {

constexpr StoreId kNew = 4;
constexpr uint64_t kNewPeer = 50;

pd::v1::ChangePeers Add(uint64_t peer, StoreId store, meta::v1::PeerRole role) {
  pd::v1::ChangePeers change;
  meta::v1::Peer& added = *change.add_add();
  added.set_id(peer);
  added.set_store_id(store);
  added.set_role(role);
  return change;
}

pd::v1::ChangePeers Remove(uint64_t peer) {
  pd::v1::ChangePeers change;
  change.add_remove_peer_ids(peer);
  return change;
}

// Four stores. The region has peers on the first three.
struct Members : TestCluster {
  Members() {
    OpenEmpty(kNew);
    for (int i = 0; i < 50; ++i) MustPut(fmt::format("k{}", i), std::string(1000, 'v'));
  }

  nokv::Region RegionNow() { return StatusOf(Leader(), 1)->region; }

  // A voter becomes a learner first, and the leader removes the learner a moment later.
  void MustRemove(uint64_t peer) {
    REQUIRE(Carry(Remove(peer)));
    Pass(absl::Seconds(4));
    REQUIRE(RegionNow().FindPeer(peer) == nullptr);
    SetEpoch(RegionNow().epoch.conf_version, kNew, kNewPeer);
  }

  // Repeats the order to the leader, as PD does, until the region changes or `time` is over.
  bool Carry(const pd::v1::ChangePeers& change, absl::Duration time = absl::Seconds(20)) {
    const nokv::Region before = RegionNow();
    for (absl::Duration passed; passed < time; passed += absl::Milliseconds(500)) {
      const StoreId leader = Leader();
      pd::v1::Order& order = *pd(leader).store_reply.add_orders();
      order.set_region_id(1);
      *order.mutable_epoch() = ToProto(before.epoch);
      *order.mutable_change_peers() = change;
      Pass(absl::Milliseconds(1100));
      pd(leader).store_reply.clear_orders();
      if (RegionNow().epoch == before.epoch) continue;
      SetEpoch(RegionNow().epoch.conf_version, kNew, kNewPeer);
      return true;
    }
    return false;
  }

  void AddVoter() {
    REQUIRE(Carry(Add(kNewPeer, kNew, meta::v1::PEER_ROLE_LEARNER)));
    REQUIRE(RegionNow().FindPeer(kNewPeer)->role == PeerRole::kLearner);
    REQUIRE(Carry(Add(kNewPeer, kNew, meta::v1::PEER_ROLE_VOTER)));
    REQUIRE(RegionNow().FindPeer(kNewPeer)->role == PeerRole::kVoter);
  }

  // Lets PD return the region's present state to every store that asks for it.
  void TellRegion() {
    for (const StoreId id : {1, 2, 3, 4}) {
      pd::v1::ScanRegionsResponse& known = pd(id).known_regions;
      known.clear_routes();
      *known.add_routes()->mutable_region() = ToProto(RegionNow());
    }
  }
};

}  // namespace

TEST_CASE("a new peer gets the region's rows, and then a vote", "[store][members]") {
  Members cluster;
  cluster.AddVoter();
  cluster.Pass(absl::Seconds(2));
  REQUIRE(cluster.DataOf(kNew) == cluster.DataOf(cluster.Leader()));
  // Four voters need a quorum of three, which includes the new peer.
  const StoreId leader = cluster.Leader();
  cluster.Isolate(leader == 1 ? 2 : 1);
  cluster.Pass(absl::Milliseconds(1200));  // Until then, a read may wait for the silent store.
  REQUIRE(cluster.MustGet("k1").has_value());
}

TEST_CASE("a peer replaces another, whose store frees its rows", "[store][members]") {
  Members cluster;
  const StoreId old = cluster.Leader() % 3 + 1;
  const uint64_t old_peer = 10 + old;
  REQUIRE(cluster.Carry(Add(kNewPeer, kNew, meta::v1::PEER_ROLE_LEARNER)));
  pd::v1::ChangePeers swap = Add(kNewPeer, kNew, meta::v1::PEER_ROLE_VOTER);
  swap.add_remove_peer_ids(old_peer);
  REQUIRE(cluster.Carry(swap));
  // The leader leaves the joint configuration and removes the old peer by itself.
  cluster.Pass(absl::Seconds(4));
  cluster.SetEpoch(cluster.RegionNow().epoch.conf_version, kNew, kNewPeer);
  REQUIRE(cluster.RegionNow().FindPeer(kNewPeer)->role == PeerRole::kVoter);
  REQUIRE(cluster.RegionNow().FindPeer(old_peer) == nullptr);
  REQUIRE(cluster.RegionNow().peers.size() == 3);
  cluster.TellRegion();
  cluster.Pass(absl::Seconds(10));
  REQUIRE(cluster.DataOf(old).empty());
  REQUIRE(cluster.ReportOf(old).peers.empty());

  // Restart it with its original topology.
  cluster.Stop(old);
  cluster.Open(old);
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.ReportOf(old).peers.empty());
  REQUIRE(cluster.MustGet("k1").has_value());
}

TEST_CASE("a leader that is to leave hands the region over first", "[store][members]") {
  Members cluster;
  cluster.AddVoter();
  const StoreId leader = cluster.Leader();
  const uint64_t peer = cluster.StatusOf(leader, 1)->peer;
  cluster.MustRemove(peer);
  REQUIRE(cluster.Leader() != leader);
}

TEST_CASE("changes that would stop the region are not made", "[store][members]") {
  Members cluster;
  const StoreId leader = cluster.Leader();
  const StoreId down = leader % 3 + 1;
  const StoreId other = down % 3 + 1;
  cluster.Isolate(down);
  cluster.Pass(absl::Seconds(2));
  SECTION("the rest would have no quorum") {
    REQUIRE_FALSE(cluster.Carry(Remove(10 + other), absl::Seconds(3)));
  }
  SECTION("a voter that was no learner") {
    REQUIRE_FALSE(cluster.Carry(Add(kNewPeer, kNew, meta::v1::PEER_ROLE_VOTER), absl::Seconds(3)));
  }
  SECTION("a learner that has not caught up") {
    cluster.SetCopyRule([](auto...) { return TestCluster::CopyFate::kLose; });
    REQUIRE(cluster.Carry(Add(kNewPeer, kNew, meta::v1::PEER_ROLE_LEARNER)));
    REQUIRE_FALSE(cluster.Carry(Add(kNewPeer, kNew, meta::v1::PEER_ROLE_VOTER), absl::Seconds(3)));
  }
  cluster.MustPut("k", "v");
}

TEST_CASE("a store that was away while its peer was removed hears of it from PD",
          "[store][members]") {
  Members cluster;
  cluster.AddVoter();
  const StoreId away = cluster.Leader() % 3 + 1;
  cluster.Isolate(away);
  cluster.MustRemove(10 + away);
  cluster.Rejoin(away);
  cluster.Pass(absl::Seconds(10));
  REQUIRE(cluster.ReportOf(away).peers.size() == 1);  // PD knows nothing yet.
  REQUIRE(cluster.Leader() != away);
  cluster.TellRegion();
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.ReportOf(away).peers.empty());
  REQUIRE(cluster.DataOf(away).empty());
}

TEST_CASE("a store starts although its engine can't delete the rows of removed peers yet",
          "[store][members]") {
  constexpr RegionId kRegions = 100;
  std::vector<nokv::Region> regions;
  for (RegionId id = 1; id <= kRegions; ++id) {
    regions.push_back(TestCluster::Region(id, id == 1 ? "" : fmt::format("{:03}", id),
                                          id == kRegions ? "" : fmt::format("{:03}", id + 1)));
  }
  TestCluster cluster(regions);
  for (RegionId id = 1; id <= kRegions; ++id) {
    const StoreId leader = cluster.Leader(id);
    cluster.Submit(leader, cluster.PutCommand(leader, fmt::format("{:03}", id), "v",
                                              cluster.GetTimestamp(), id));
  }
  cluster.Pass(absl::Seconds(2));
  REQUIRE(cluster.DataOf(1) == cluster.DataOf(2));

  // A crash came after the change that removed this store's peers, and before their rows were
  // deleted.
  DB& db = *cluster.node(1).db;
  WriteBatch batch;
  for (RegionId id = 2; id <= kRegions; ++id) {
    RegionMeta region{regions[id - 1]};
    region.highest_peer_id = region.peers.back().id;
    region.peers.erase(region.peers.begin());
    ++region.epoch.conf_version;
    batch.Set(RegionKey(id), Encode(region, kClusterVersionMax), *db.FindColumnFamily("meta"));
  }
  REQUIRE(db.Write(batch).ok());
  FillEngine(db);
  cluster.Kill(1, false);
  cluster.Open(1);
  REQUIRE(cluster.DataOf(1).find("100") != std::string::npos);  // The engine was busy.
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.node(1).failure.ok());
  REQUIRE(cluster.ReportOf(1).peers.size() == 1);
  REQUIRE(cluster.DataOf(1).find("100") == std::string::npos);
  REQUIRE(cluster.DataOf(1).find("001") != std::string::npos);
}

TEST_CASE("members survive crashes in the middle of changes", "[store][members]") {
  Members cluster;
  cluster.AddVoter();
  for (const StoreId id : {1, 2, 3, 4}) {
    const bool is_power_cut = id % 2 == 0;
    cluster.Kill(id, is_power_cut);
    id == kNew ? cluster.OpenEmpty(id) : cluster.Open(id);
  }
  REQUIRE(cluster.RegionNow().FindPeer(kNewPeer)->role == PeerRole::kVoter);
  REQUIRE(cluster.MustGet("k1").has_value());
  cluster.MustRemove(kNewPeer);
  REQUIRE(cluster.RegionNow().peers.size() == 3);
}

}  // namespace nokv::store::store_members_test
