// For tests: scenarios for the injected faults of confirmations and leases. Each returns true if a
// deposed leader has read a value that its successor had already replaced.
//
// Thread-safety: none.
#pragma once

#include "raftstore/store/test_split_cluster.h"

#include <vector>

namespace nokv::store {

// A leader that has told a follower to campaign, and hears nothing from then on. The test delivers
// this order, and the answers of the leader's witness.
class UnheardTransfer : public SplitCluster {
 public:
  UnheardTransfer() {
    MustPut("k", "old");
    Pass(absl::Seconds(1));
    leader_ = Leader();
    witness_ = leader_ == 1 ? 2 : 1;  // The lower ID wins among equally fast stores.
    successor_ = 6 - leader_ - witness_;
    Filter([this](StoreId from, StoreId to, const transport::Envelope& envelope) {
      if (envelope.message.type == raft::MessageType::kTimeoutNow) order_.push_back(envelope);
      const bool is_answer = from == witness_ && envelope.signal == transport::Signal::kAnswer &&
                             envelope.message.sent_tick != 0;
      if (is_answer) answers_.push_back(envelope);
      return !order_.empty() &&
             (to == leader_ || envelope.message.type == raft::MessageType::kTimeoutNow);
    });
    pd::v1::Order order;
    order.mutable_transfer_leader()->mutable_to()->set_id(10 + successor_);
    Give(1, order);
    REQUIRE(order_.size() == 1);
  }

  void WriteAtSuccessor() {
    node(successor_).store->OnMessages(leader_, order_);
    Settle();
    const ReplyPtr write = Put(successor_, "k", "new");
    Settle();
    REQUIRE(write->prewrite().has_done());
  }

  ReplyPtr ReadAtOldLeader() {
    ReplyPtr read = Get(leader_, "k");
    Settle();
    return read;
  }

  void DeliverAnswer() {
    REQUIRE(answers_.size() == 1);
    node(leader_).store->OnMessages(witness_, answers_);
    Settle();
  }

 private:
  StoreId leader_ = 0;
  StoreId witness_ = 0;
  StoreId successor_ = 0;
  std::vector<transport::Envelope> order_;
  std::vector<transport::Envelope> answers_;
};

inline bool HasReadOld(const ReplyPtr& read) {
  return read->is_there() && read->get().found().value() == "old";
}

inline bool TrustsOldMark() {
  UnheardTransfer cluster;
  cluster.WriteAtSuccessor();
  const ReplyPtr read = cluster.ReadAtOldLeader();
  cluster.DeliverAnswer();
  return HasReadOld(read);
}

inline bool TrustsEarlierAnswer() {
  UnheardTransfer cluster;
  const ReplyPtr early = cluster.ReadAtOldLeader();
  cluster.WriteAtSuccessor();
  const ReplyPtr late = cluster.ReadAtOldLeader();
  cluster.DeliverAnswer();
  REQUIRE(HasReadOld(early));  // This read began before the write.
  return HasReadOld(late);
}

// Followers without leases elect a new leader as soon as their connections close.
inline bool TrustsFollowersWithoutLeases() {
  TestCluster cluster({TestCluster::Region(1, "", "")}, {.lease_reads = true});
  cluster.MustPut("k", "old");
  const StoreId old = cluster.Leader();
  const std::vector<StoreId> followers = {old % 3 + 1, (old + 1) % 3 + 1};
  for (const StoreId id : followers) {
    cluster.Stop(id);
    cluster.node(id).lease_reads = false;
    cluster.Open(id);
    cluster.Pass(absl::Seconds(1));
  }
  REQUIRE(cluster.Leader() == old);
  cluster.Isolate(old);
  for (const StoreId id : followers) cluster.node(id).store->OnDisconnected(old);
  cluster.Settle();
  cluster.MustPut("k", "new");
  const ReplyPtr read = cluster.Get(old, "k");
  cluster.Settle();
  return HasReadOld(read);
}

}  // namespace nokv::store
