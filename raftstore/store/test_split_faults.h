// Scenarios for the injected faults of splits. Each returns true if a guarantee was broken.
//
// Thread-safety: none.
#pragma once

#include "lib/raft/raft.h"
#include "percolator/mvcc/key_codec.h"
#include "raftstore/command/command.h"
#include "raftstore/store/test_split_cluster.h"

#include <span>

namespace nokv::store {

// A scan of the whole region waits for a write while the region splits. Its client would take a
// page without the child's keys for the whole range.
inline bool ScansHalfOfRegion() {
  SplitCluster cluster;
  for (const char* key : {"a", "x"}) cluster.MustPut(key, "v");
  const StoreId leader = cluster.Leader();
  cluster.pd(leader).is_held = true;
  cluster.Put(leader, "a", "held");
  cluster.Settle();
  kv::v1::Command command;
  *command.mutable_scan()->mutable_context() = cluster.ContextFor(leader);
  command.mutable_scan()->set_read_ts(cluster.next_timestamp() + 1'000);
  const ReplyPtr reply = cluster.Submit(leader, command);
  cluster.Settle();
  REQUIRE_FALSE(reply->is_there());
  cluster.MustSplit(1, "m", 2);
  const kv::v1::ScanResponse& scan = reply->result().scan();
  return scan.has_page() && scan.page().pairs_size() < 2 && scan.page().next_key().empty();
}

// A split and a write for the old range are committed together. The write's key belongs to the
// child, so a replica that applies the entries one by one doesn't write it.
inline bool WritesIntoChild() {
  SplitCluster cluster;
  cluster.Isolate(1);
  const nokv::Region region = TestCluster::Region(1, "", "");
  constexpr raft::Term kLeaderTerm = 50;
  raft::Message message{.type = raft::MessageType::kAppend,
                        .from = 12,
                        .to = 11,
                        .term = kLeaderTerm,
                        .log_index = raft::kBootstrapIndex,
                        .log_term = raft::kBootstrapTerm,
                        .commit = 3};
  command::EntryBuilder builder;
  builder.AddSplit(1, "m", 2);
  message.entries.push_back(
      {2, kLeaderTerm, raft::EntryKind::kData, raft::Payload(builder.Take())});
  const mvcc::Change change{
      .family = mvcc::Family::kWrite, .key = mvcc::KeyPrefix("x"), .value = "v"};
  builder.AddWrite(1, std::span(&change, 1));
  message.entries.push_back(
      {3, kLeaderTerm, raft::EntryKind::kData, raft::Payload(builder.Take())});
  cluster.node(1).store->OnMessages(
      2, {{.region = 1, .epoch = region.epoch, .region_hash = HashOf(region), .message = message}});
  cluster.Settle();
  REQUIRE(cluster.StatusOf(1, 1)->applied == 3);
  REQUIRE(cluster.StatusOf(1, 2).has_value());
  return !cluster.DataOf(1).empty();
}

// A slow copy of the region from before its split, and a copy of its child, reach a new store.
inline bool MixesCopiesOfParentAndChild() {
  constexpr StoreId kNewStore = 4;
  SplitCluster cluster;
  cluster.OpenEmpty(kNewStore);
  cluster.pd(kNewStore).store_reply.set_copies_max(2);
  for (const char* key : {"a", "x"}) cluster.MustPut(key, "old");
  bool is_parent_held = false;
  bool is_child_asked_for = false;
  cluster.SetCopyRule([&](StoreId, StoreId, const raft::v1::CopyRequest& request) {
    is_child_asked_for |= request.region_id() == 2;
    if (request.region_id() != 1 || !request.has_read()) return CopyFate::kDeliver;
    is_parent_held = true;
    return CopyFate::kWait;
  });
  cluster.MustAdd(1, {50, kNewStore, PeerRole::kLearner});
  cluster.Pass(absl::Seconds(2));
  REQUIRE(is_parent_held);
  cluster.MustSplit(1, "m", 2);
  cluster.MustPutIn(2, "x", "new");
  cluster.Pass(absl::Seconds(3));
  REQUIRE(is_child_asked_for);
  cluster.SetCopyRule([](auto...) { return CopyFate::kDeliver; });
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.ReportOf(kNewStore).peers.size() == 2);
  return cluster.DataOf(kNewStore) != cluster.DataOf(cluster.Leader());
}

}  // namespace nokv::store
