// Tests of stores that are away while a region splits.
#include "raftstore/store/storage/records.h"
#include "raftstore/store/test_log_limit.h"
#include "raftstore/store/test_split_cluster.h"
#include "raftstore/store/test_split_faults.h"

namespace nokv::store::store_missed_splits_test {
namespace {

constexpr uint64_t kValueBytes = 64 << 10;
constexpr int kParentKeys = 100;
constexpr int kChildKeys = 40;

// Region 1 has split at "m" while one store was isolated. That store has old rows of both halves.
struct MissedSplit : SplitCluster {
  MissedSplit() : SplitCluster({Region(1, "", "")}, {.ownerless_rows_wait = absl::Seconds(20)}) {
    SetLogLimit(*this, 2 << 20);
    MustPut("a", "old");
    for (int i = 0; i < kChildKeys; ++i) {
      MustPut(fmt::format("x{}", i), std::string(kValueBytes, 'v'));
    }
    Pass(absl::Seconds(3));
    leader = Leader();
    away = leader % 3 + 1;
    Isolate(away);
    MustSplit(1, "m", 2);
  }

  // Afterwards the store can learn of the split only from a copy of the parent.
  void OutrunLog() {
    for (int i = 0; i < kParentKeys; ++i) {
      MustPutIn(1, fmt::format("a{}", i), std::string(kValueBytes, 'v'));
    }
    Pass(absl::Seconds(3));
  }

  bool HasRows(std::string_view start) {
    return DataOf(away).find(fmt::format("write {}", start)) != std::string::npos;
  }

  StoreId leader = 0;
  StoreId away = 0;
};

}  // namespace

TEST_CASE("a store that has missed a split copies the parent, and only what differs of the child",
          "[store][splits][copies]") {
  MissedSplit cluster;
  cluster.OutrunLog();
  cluster.MustPutIn(2, "y", "new");
  cluster.Rejoin(cluster.away);
  cluster.Pass(absl::Seconds(8));
  const Statistics statistics = cluster.StatisticsOf(cluster.away);
  REQUIRE(statistics.splits == 0);
  REQUIRE(statistics.copies_done == 2);
  REQUIRE(statistics.copied_in_bytes < (kParentKeys + kChildKeys / 2) * kValueBytes);
  cluster.Pass(absl::Seconds(22));  // The child's rows have an owner again, so they stay.
  REQUIRE(cluster.DataOf(cluster.away) == cluster.DataOf(cluster.leader));
}

TEST_CASE("rows without an owner are deleted, also after a restart", "[store][splits][copies]") {
  MissedSplit cluster;
  cluster.MustRemove(2, 10 + cluster.away);
  cluster.OutrunLog();
  cluster.Rejoin(cluster.away);
  cluster.Pass(absl::Seconds(8));
  REQUIRE(cluster.StatusOf(cluster.away, 1)->region.end_key == "m");
  REQUIRE(cluster.HasRows("x"));
  if (GENERATE(false, true)) {
    cluster.Kill(cluster.away, /*is_power_cut=*/true);
    cluster.Open(cluster.away);
  }
  cluster.Pass(absl::Seconds(22));
  REQUIRE_FALSE(cluster.HasRows("x"));
  REQUIRE(cluster.HasRows("a"));
  DB& db = *cluster.node(cluster.away).db;
  REQUIRE(LoadOwnerless(db, db.FindColumnFamily("meta").value()).value().empty());
}

TEST_CASE("copies of a region and of its later child don't overwrite each other",
          "[store][splits][copies]") {
  REQUIRE_FALSE(MixesCopiesOfParentAndChild());
}

TEST_CASE("a store that has missed a split gets the child from a candidate, and keeps its vote",
          "[store][splits][copies]") {
  MissedSplit cluster;
  cluster.OutrunLog();
  cluster.pd(cluster.away).store_reply.set_copies_max(2);
  cluster.SetCopyRule([](StoreId, StoreId, const raft::v1::CopyRequest& request) {
    return request.region_id() == 2 ? CopyFate::kWait : CopyFate::kDeliver;
  });
  cluster.Pass(absl::Seconds(2));
  cluster.Rejoin(cluster.away);
  cluster.Pass(absl::Seconds(8));
  REQUIRE(cluster.StatusOf(cluster.away, 1)->region.end_key == "m");
  REQUIRE_FALSE(cluster.StatusOf(cluster.away, 2).has_value());
  cluster.Stop(cluster.leader);
  cluster.SetCopyRule([](auto...) { return CopyFate::kDeliver; });
  cluster.Pass(absl::Seconds(10));
  cluster.MustPutIn(2, "y", "new");

  // Nothing creates the child again: neither the parent's log nor the topology.
  const PeerStatus before = cluster.StatusOf(cluster.away, 2).value();
  cluster.Kill(cluster.away, /*is_power_cut=*/true);
  cluster.Open(cluster.away);
  REQUIRE(cluster.StatusOf(cluster.away, 2).value().term == before.term);
  REQUIRE(cluster.StatusOf(cluster.away, 2)->last == before.last);
  REQUIRE(cluster.GetIn(2, "y").found().value() == "new");
}

TEST_CASE("an abandoned copy of a child makes room for its parent from before the split",
          "[store][splits][copies]") {
  constexpr StoreId kNewStore = 4;
  SplitCluster cluster;
  cluster.MustPut("x", "old");
  cluster.OpenEmpty(kNewStore);
  nokv::Region child = TestCluster::Region(2, "m", "");
  child.peers.push_back({50, kNewStore, PeerRole::kLearner});
  const RegionCopy begun{.region = RegionMeta{child}, .index = 5, .term = 2};
  WriteBatch batch;
  batch.Set(CopyKey(2), Encode(begun),
            cluster.node(kNewStore).db->FindColumnFamily("meta").value());
  REQUIRE(cluster.node(kNewStore).db->Write(batch).ok());
  cluster.Stop(kNewStore);
  cluster.OpenEmpty(kNewStore);
  cluster.MustAdd(1, {50, kNewStore, PeerRole::kLearner});
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.StatusOf(kNewStore, 1).has_value());
  DB& db = *cluster.node(kNewStore).db;
  REQUIRE(LoadCopies(db, db.FindColumnFamily("meta").value()).value().empty());
  cluster.MustSplit(1, "m", 2);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(cluster.StatusOf(kNewStore, 2).has_value());
  REQUIRE(cluster.DataOf(kNewStore) == cluster.DataOf(cluster.Leader()));
}

TEST_CASE("a late split does not bring back a peer of the child that was removed",
          "[store][splits]") {
  MissedSplit cluster;
  cluster.MustRemove(2, 10 + cluster.away);
  // The store has had this peer, has removed it, and has then got an old copy of the parent.
  DB& db = *cluster.node(cluster.away).db;
  WriteBatch batch;
  batch.Set(RemovedKey(2), EncodeRemoved(10 + cluster.away), db.FindColumnFamily("meta").value());
  REQUIRE(db.Write(batch).ok());
  cluster.Stop(cluster.away);
  cluster.Open(cluster.away);
  cluster.Rejoin(cluster.away);
  cluster.Pass(absl::Seconds(25));
  REQUIRE(cluster.StatisticsOf(cluster.away).splits == 1);
  REQUIRE_FALSE(cluster.StatusOf(cluster.away, 2).has_value());
  REQUIRE_FALSE(cluster.HasRows("x"));
}

TEST_CASE("a child's replica is removed and added again before its parent splits on that store",
          "[store][splits][members]") {
  MissedSplit cluster;
  cluster.MustRemove(2, 10 + cluster.away);
  cluster.MustAdd(2, {60, cluster.away, PeerRole::kLearner});
  cluster.MustPutIn(2, "y", "new");
  const raft::Term term = cluster.StatusOf(cluster.leader, 2)->term;
  cluster.Rejoin(cluster.away);
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.StatusOf(cluster.away, 2).value().peer == 10 + cluster.away);
  cluster.Tell(cluster.away, 2);
  cluster.Pass(absl::Seconds(8));
  REQUIRE(cluster.StatusOf(cluster.away, 2).value().peer == 60);
  REQUIRE(cluster.StatusOf(cluster.leader, 2)->term == term);
  REQUIRE(cluster.DataOf(cluster.away) == cluster.DataOf(cluster.leader));
}

TEST_CASE("a removed replica that has missed a split makes room for the child",
          "[store][splits][members]") {
  MissedSplit cluster;
  cluster.MustRemove(1, 10 + cluster.away);
  cluster.Rejoin(cluster.away);
  cluster.Pass(absl::Seconds(3));
  REQUIRE_FALSE(cluster.StatusOf(cluster.away, 2).has_value());
  cluster.Tell(cluster.away, 1);
  cluster.Pass(absl::Seconds(8));
  REQUIRE_FALSE(cluster.StatusOf(cluster.away, 1).has_value());
  REQUIRE(cluster.StatusOf(cluster.away, 2).has_value());
  REQUIRE_FALSE(cluster.HasRows("a"));
  REQUIRE(cluster.HasRows("x"));
}

}  // namespace nokv::store::store_missed_splits_test
