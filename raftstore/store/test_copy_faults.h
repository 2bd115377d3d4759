// Scenarios for the injected faults of region copies, of changes of a region's peers, and of
// restored directories. Each returns true if a guarantee was broken.
//
// Thread-safety: none.
#pragma once

#include "lib/raft/raft.h"
#include "raftstore/store/test_cluster.h"
#include "raftstore/store/test_log_limit.h"

#include <string>

namespace nokv::store {

constexpr uint64_t kLittleLogBytes = 2 << 20;

inline void WriteMoreThanLog(TestCluster& cluster) {
  const std::string value(64 << 10, 'v');
  for (int i = 0; i < 100; ++i) cluster.MustPut(fmt::format("m{}", i), value);
  cluster.Pass(absl::Seconds(2));
}

// The region deletes versions while a store is away. They must not come back when the store gets a
// copy.
inline bool KeepsDeletedRows() {
  TestCluster cluster;
  SetLogLimit(cluster, kLittleLogBytes);
  cluster.MustPut("k", "old");
  cluster.MustPut("k", "new");
  const StoreId away = cluster.Leader() % 3 + 1;
  cluster.Pass(absl::Seconds(1));
  cluster.Isolate(away);
  for (const StoreId id : {1, 2, 3}) {
    const uint64_t now = cluster.GetTimestamp();
    cluster.pd(id).store_reply.set_gc_limit_ts(now);
    cluster.pd(id).store_reply.set_gc_delete_ts(now);
  }
  WriteMoreThanLog(cluster);
  cluster.Pass(absl::Seconds(20));
  cluster.Rejoin(away);
  cluster.Pass(absl::Seconds(30));
  REQUIRE(cluster.StatisticsOf(away).copies_done > 0);
  return cluster.DataOf(away) != cluster.DataOf(cluster.Leader());
}

// A removed peer votes for a peer that doesn't know about the removal yet.
inline bool ElectsWithRemovedPeer() {
  TestCluster cluster;
  cluster.MustPut("k", "v");
  const StoreId leader = cluster.Leader();
  const StoreId removed = leader % 3 + 1;
  pd::v1::Order& order = *cluster.pd(leader).store_reply.add_orders();
  order.set_region_id(1);
  order.mutable_epoch()->set_version(1);
  order.mutable_epoch()->set_conf_version(1);
  order.mutable_change_peers()->add_remove_peer_ids(10 + removed);
  cluster.Pass(absl::Seconds(2));
  cluster.pd(leader).store_reply.clear_orders();
  REQUIRE(cluster.StatusOf(leader, 1)->region.peers.size() == 2);
  // The removed peer asks the leader for its vote.
  const raft::Term term = cluster.StatusOf(leader, 1)->term;
  cluster.node(leader).store->OnMessages(
      removed, {{.region = 1,
                 .epoch = {1, 1},
                 .region_hash = PartedHashOf({TestCluster::Region(1, "", "")}),
                 .message = {.type = raft::MessageType::kHeartbeat,
                             .from = 10 + removed,
                             .to = 10 + leader,
                             .term = term + 5}}});
  cluster.Settle();
  return cluster.StatusOf(leader, 1)->term > term;
}

// A store has got all rows of a copy, but its disk completes no sync. It must not become a replica.
inline bool UsesUnsyncedCopy() {
  StoreOptions options;
  options.copy_bytes_per_second = 1 << 20;
  TestCluster cluster({TestCluster::Region(1, "", "")}, options);
  SetLogLimit(cluster, kLittleLogBytes);
  const StoreId away = cluster.Leader() % 3 + 1;
  cluster.Pass(absl::Seconds(1));
  cluster.Isolate(away);
  WriteMoreThanLog(cluster);
  cluster.Rejoin(away);
  for (int i = 0; i < 1000 && cluster.StatisticsOf(away).copied_in_bytes < (5u << 20); ++i) {
    cluster.Pass(absl::Milliseconds(20));
  }
  cluster.Freeze(away);
  cluster.Pass(absl::Seconds(10));
  return cluster.StatisticsOf(away).copies_done > 0;
}

// Replaces the directory of the stopped store by a copy of a running store's directory.
inline void Restore(TestCluster& cluster, StoreId id, std::shared_ptr<vfs::MemFileSystem> copy) {
  copy->KillProcess();
  cluster.node(id).disk = std::move(copy);
}

// Two stores acknowledge a write. Then one of them is lost. While PD is away, the other starts
// several times from an old copy of its directory. PD answers soon after the last start.
inline bool ElectsWithOldDirectory() {
  TestCluster cluster;
  cluster.MustPut("k", "old");
  const StoreId lost = cluster.Leader();
  const StoreId restored = lost % 3 + 1;
  const StoreId behind = restored % 3 + 1;
  cluster.Pass(absl::Seconds(2));
  std::shared_ptr<vfs::MemFileSystem> copy(cluster.node(restored).disk->Clone());
  cluster.clock().Advance(absl::Minutes(10));
  cluster.Pass(absl::Seconds(5));
  cluster.Isolate(behind);
  cluster.MustPut("k", "new");
  cluster.Pass(absl::Seconds(3));
  cluster.Stop(lost);
  cluster.Stop(restored);
  Restore(cluster, restored, std::move(copy));
  cluster.node(restored).is_driver_away = true;
  for (int start = 0; start < 5; ++start) {
    cluster.Open(restored);
    cluster.Stop(restored);
  }
  cluster.Open(restored);
  cluster.Rejoin(behind);
  cluster.Pass(absl::Milliseconds(2'800));
  // After PD's refusal, the store has no status, and a leader loses its majority.
  const bool has_led = cluster.StatusOf(restored, 1).value().is_leader ||
                       cluster.StatusOf(behind, 1).value().is_leader;
  cluster.pd(restored).is_away = false;
  cluster.Pass(absl::Seconds(5));
  return has_led || cluster.StatusOf(behind, 1).value().is_leader;
}

}  // namespace nokv::store
