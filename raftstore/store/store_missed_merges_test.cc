// Tests of stores that miss a step of a merge.
#include "raftstore/store/test_merge_cluster.h"

namespace nokv::store::store_missed_merges_test {
namespace {

constexpr uint64_t kSmallLogBytes = 2 << 20;

// Afterwards the isolated store can catch up with region 1 only by a copy.
void OutrunLog(MergeCluster& cluster) {
  for (int i = 0; i < 100; ++i) {
    cluster.MustPutIn(1, fmt::format("a{}", i), std::string(64 << 10, 'v'));
  }
  cluster.Pass(absl::Seconds(3));
}

raft::v1::CopyResponse Call(TestCluster& cluster, StoreId id, raft::v1::CopyRequest request) {
  request.set_cluster_id(kCluster);
  absl::StatusOr<raft::v1::CopyResponse> response;
  cluster.node(id).store->Copy(request, [&response](auto reply) { response = reply; });
  cluster.Settle();
  return response.value();
}

}  // namespace

TEST_CASE("a slow replica does not take the seal of a cancelled merge for the next one",
          "[store][merges]") {
  MergeCluster cluster;
  cluster.BeginUnconfirmedMerge(CopyFate::kLose);
  cluster.LoseMessagesTo(20 + cluster.away);
  cluster.Pass(absl::Seconds(4));
  cluster.MustPutIn(2, "x", "new");
  REQUIRE(cluster.StatusOf(cluster.away, 2)->region.is_sealed());
  cluster.SetFateOfQuestions(CopyFate::kDeliver);
  cluster.OrderMerge();
  REQUIRE(cluster.StatusOf(cluster.away, 1)->region.IsAt(MergeStage::kExpecting));
  raft::v1::CopyRequest request;
  request.set_region_id(2);
  request.mutable_merge()->set_left(Encode(cluster.RegionNow(1), kMergesVersion));
  REQUIRE_FALSE(Call(cluster, cluster.away, request).merge_progress().is_sealed());
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.RegionNow(1).end_key == "m");
  cluster.Lose(nullptr);
  cluster.Pass(absl::Seconds(4));
  if (!cluster.RegionNow(1).end_key.empty()) cluster.MustMerge();
  REQUIRE(cluster.GetIn(1, "x").found().value() == "new");
  REQUIRE(cluster.DataOf(cluster.away) == cluster.DataOf(cluster.leader));
}

TEST_CASE("a sealed replica that is cut off neither resumes nor goes, and is absorbed later",
          "[store][merges]") {
  MergeCluster cluster;
  cluster.MissAbsorb();
  cluster.MustPutIn(1, "y", "new");
  cluster.Tell(cluster.away, 1);
  if (GENERATE(false, true)) {
    cluster.Kill(cluster.away, /*is_power_cut=*/true);
    cluster.Open(cluster.away);
    cluster.Tell(cluster.away, 1);
  }
  cluster.Pass(absl::Seconds(10));
  REQUIRE(cluster.StatusOf(cluster.away, 2).value().region.is_sealed());
  cluster.Rejoin(cluster.away);
  cluster.Pass(absl::Seconds(3));
  REQUIRE(cluster.StatisticsOf(cluster.away).merges == 1);
  REQUIRE(cluster.StatisticsOf(cluster.away).copies_done == 0);
  REQUIRE(cluster.DataOf(cluster.away) == cluster.DataOf(cluster.leader));
}

TEST_CASE("the leader of an absorbed region serves no read, even with a lease", "[store][merges]") {
  MergeCluster cluster({.lease_reads = true});
  pd::v1::Order order;
  order.set_id(7);
  order.mutable_transfer_leader()->mutable_to()->set_id(20 + cluster.away);
  cluster.Give(2, order);
  cluster.Pass(absl::Seconds(1));
  cluster.MissAbsorb();
  REQUIRE(cluster.StatusOf(cluster.away, 2)->is_leader);
  cluster.MustPutIn(1, "x", "new");
  kv::v1::Command command = cluster.GetCommand(cluster.away, "x", UINT64_MAX, 2);
  if (GENERATE(false, true)) {
    *command.mutable_get()->mutable_context() = cluster.ContextAt(cluster.away, 2);
  }
  const ReplyPtr read = cluster.Submit(cluster.away, command);
  cluster.Settle();
  REQUIRE(read->get().region_error().has_server_is_busy());
}

TEST_CASE("a store dies while a wider copy replaces its sealed replica",
          "[store][merges][copies][crash]") {
  MergeCluster cluster({}, kSmallLogBytes);
  cluster.MissAbsorb();
  cluster.MustPutIn(1, "x", "new");
  OutrunLog(cluster);
  cluster.SetCopyRule([](StoreId, StoreId, const raft::v1::CopyRequest& request) {
    return request.has_open() ? CopyFate::kDeliver : CopyFate::kWait;
  });
  cluster.Rejoin(cluster.away);
  cluster.Pass(absl::Seconds(3));
  REQUIRE(cluster.StatusOf(cluster.away, 1)->is_frozen);
  REQUIRE_FALSE(cluster.StatusOf(cluster.away, 2).has_value());
  const bool is_power_cut = GENERATE(false, true);
  cluster.Kill(cluster.away, is_power_cut);
  cluster.Open(cluster.away);
  REQUIRE(cluster.StatusOf(cluster.away, 1)->is_frozen !=
          cluster.StatusOf(cluster.away, 2).has_value());
  cluster.SetCopyRule([](auto...) { return CopyFate::kDeliver; });
  cluster.Pass(absl::Seconds(8));
  REQUIRE(cluster.ReportOf(cluster.away).peers.size() == 1);
  REQUIRE(cluster.StatusOf(cluster.away, 1)->region.end_key.empty());
  REQUIRE(cluster.DataOf(cluster.away) == cluster.DataOf(cluster.leader));
}

TEST_CASE("a store that has missed a merge and a split gets both new regions",
          "[store][merges][copies]") {
  MergeCluster cluster({}, kSmallLogBytes);
  cluster.MissAbsorb();
  const char* const boundary = GENERATE("f", "m", "t");
  cluster.MustSplit(1, boundary, 3);
  cluster.MustPutIn(3, "x", "new");
  OutrunLog(cluster);
  cluster.Rejoin(cluster.away);
  cluster.Pass(absl::Seconds(10));
  REQUIRE_FALSE(cluster.StatusOf(cluster.away, 2).has_value());
  REQUIRE(cluster.StatusOf(cluster.away, 3).has_value());
  REQUIRE(cluster.DataOf(cluster.away) == cluster.DataOf(cluster.leader));
}

TEST_CASE("a sealed replica is deleted when its neighbour has left the store",
          "[store][merges][members]") {
  MergeCluster cluster;
  cluster.MissAbsorb();
  cluster.MustRemove(1, 10 + cluster.away);
  cluster.Tell(cluster.away, 1);
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.ReportOf(cluster.away).peers.empty());
  REQUIRE(cluster.DataOf(cluster.away).empty());
}

TEST_CASE("a new leader learns from the receiver of a copy that an entry is committed",
          "[store][merges][copies]") {
  TestCluster cluster;
  cluster.MustPut("k", "old");
  const StoreId old = cluster.Leader();
  // Only the old leader learns that the next entry is committed, and the new one commits nothing.
  cluster.Lose([old](StoreId from, StoreId, const raft::Message& message) {
    return message.type == raft::MessageType::kAppend && (from != old || message.entries.empty());
  });
  cluster.MustPut("k", "new");
  const PeerStatus lost = cluster.StatusOf(old, 1).value();
  cluster.Stop(old);
  StoreId next = old % 3 + 1;
  for (int i = 0; i < 500 && !cluster.StatusOf(next, 1)->is_leader; ++i) {
    cluster.Pass(absl::Milliseconds(20));
    next = 6 - old - next;
  }
  REQUIRE(cluster.StatusOf(next, 1)->is_leader);
  raft::v1::CopyRequest request;
  request.set_region_id(1);
  request.set_store_id(6 - old - next);
  request.mutable_open()->set_committed_index(lost.applied);
  request.mutable_open()->set_committed_term(lost.term - 1);
  Call(cluster, next, request);
  REQUIRE(cluster.StatusOf(next, 1)->applied < lost.applied);
  request.mutable_open()->set_committed_term(lost.term);
  Call(cluster, next, request);
  REQUIRE(Call(cluster, next, request).opened().index() == lost.applied);
}

}  // namespace nokv::store::store_missed_merges_test
