// For tests: regions 1 and 2, with the boundary "m" and one leader's store, ready to merge.
//
// Thread-safety: none.
#pragma once

#include "raftstore/store/test_log_limit.h"
#include "raftstore/store/test_split_cluster.h"

#include <string>
#include <utility>

namespace nokv::store {

class MergeCluster : public SplitCluster {
 public:
  explicit MergeCluster(StoreOptions options = {}, uint64_t log_bytes_max = 0)
      : SplitCluster({Region(1, "", "m"), Region(2, "m", "")}, std::move(options)) {
    if (log_bytes_max != 0) SetLogLimit(*this, log_bytes_max);
    MustPutIn(1, "a", "old");
    MustPutIn(2, "x", "old");
    Pass(absl::Seconds(1));
    leader = LeaderOfBoth(*this);
    away = leader % 3 + 1;
    Pass(absl::Seconds(1));
  }

  // Returns when the left region has applied Expect, and before the right one is sealed.
  void OrderMerge(RegionId right = 2) {
    pd::v1::Order order;
    *order.mutable_merge()->mutable_right() = nokv::ToProto(RegionNow(right));
    Give(1, order);
  }

  void MustMerge(RegionId right = 2) {
    const std::string end_key = RegionNow(right).end_key;
    OrderMerge(right);
    Pass(absl::Milliseconds(500));
    REQUIRE(RegionNow(1).end_key == end_key);
  }

  // Decides about the questions that `away` gets in a merge.
  void SetFateOfQuestions(CopyFate fate) {
    SetCopyRule([this, fate](StoreId, StoreId to, const raft::v1::CopyRequest& request) {
      return to == away && request.has_merge() ? fate : CopyFate::kDeliver;
    });
  }

  // Afterwards all replicas of region 2 are sealed, but `away` has not confirmed this.
  void BeginUnconfirmedMerge(CopyFate fate) {
    SetFateOfQuestions(fate);
    OrderMerge();
    Pass(absl::Milliseconds(500));
    REQUIRE(StatusOf(away, 2).value().region.is_sealed());
  }

  void LoseMessagesTo(raft::PeerId peer) {
    Lose([peer](StoreId, StoreId, const raft::Message& message) { return message.to == peer; });
  }

  // The regions merge on the other stores. `away` confirms the seal, and is isolated then.
  void MissAbsorb() {
    OrderMerge();
    LoseMessagesTo(10 + away);
    Pass(absl::Milliseconds(500));
    Isolate(away);
    Lose(nullptr);
    REQUIRE(RegionNow(1).end_key.empty());
    REQUIRE(StatusOf(away, 1).value().region.IsAt(MergeStage::kExpecting));
    REQUIRE(StatusOf(away, 2).value().region.is_sealed());
  }

  StoreId leader = 0;
  StoreId away = 0;
};

// Scenario for an injected fault: the sealed region gets a write, which one replica misses. Returns
// true if the replicas of the merged region differ.
inline bool MergesWhileWriting() {
  MergeCluster cluster;
  cluster.BeginUnconfirmedMerge(CopyFate::kWait);
  cluster.LoseMessagesTo(20 + cluster.away);
  cluster.PutAt(cluster.leader, 2, "x", "new");
  cluster.Settle();
  cluster.SetFateOfQuestions(CopyFate::kDeliver);
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.RegionNow(1).end_key.empty());
  return cluster.DataOf(cluster.away) != cluster.DataOf(cluster.leader);
}

}  // namespace nokv::store
