// The shards of a Redis Cluster that is copied. A shard is a fixed set of slots, whose master may
// change. Slots that move end the import: the commands of two masters have no common order.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "ops/backup/rows/progress.h"
#include "ops/import/follow/cluster_nodes.h"
#include "ops/import/follow/source_link.h"

#include <atomic>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace nokv::backup {

// True for the failures below that mean moved slots. The copy may then lack the moved keys.
bool IsMoveOfSlots(const absl::Status& status);

class SourceCluster {
 public:
  // Returns null if `seed` is a single server. `clock` and `progress` must outlive the result.
  static absl::StatusOr<std::unique_ptr<SourceCluster>> Discover(
      const Source& seed, Clock& clock, Progress& progress, const std::atomic<bool>& is_stopped);

  // Shards are numbered in the order of their first slots.
  size_t size() const { return slots_.size(); }

  uint64_t ChecksumOfSlots(size_t shard) const;

  // The source connects to the shard's present master. Its connections break at a failover.
  Source SourceOf(size_t shard);

  // Asks for the nodes, and so learns of failovers in all shards. Fails unless `link` leads to the
  // shard's master, and no slots have moved.
  absl::Status Check(size_t shard, SourceLink& link);

  // Asks one of the shard's replicas for the nodes. Call this if the master doesn't answer.
  absl::Status AskReplica(size_t shard, const std::atomic<bool>& is_stopped);

  // Fails for good once a node has told of moved slots, or has refused to name them.
  absl::Status status() const;

  // These check what the shard's master has sent. Aborted if the command would also change the data
  // of other shards in the copy: only a new full copy has its result.
  absl::Status CheckKey(size_t shard, std::string_view key) const;
  absl::Status CheckCommand(size_t shard, std::span<const std::string_view> words) const;

 private:
  class ShardConnection;

  struct Members {
    ClusterNode master = {};
    std::vector<ClusterNode> replicas = {};
    size_t next_replica = 0;
  };

  SourceCluster(Source seed, Clock& clock, Progress& progress);

  absl::Status Divide(const std::vector<ClusterNode>& nodes);
  void Learn(size_t shard, const std::vector<ClusterNode>& nodes);
  bool IsMaster(size_t shard, std::string_view id) const;
  ClusterNode MasterOf(size_t shard) const;
  absl::StatusOr<std::unique_ptr<Connection>> Connect(const ClusterNode& node, size_t shard,
                                                      const std::string& master_id) const;

  const Source seed_;
  Clock& clock_;
  Progress& progress_;
  std::vector<SlotSet> slots_;  // Constant after Discover().

  mutable Mutex mutex_;
  std::vector<Members> members_ ABSL_GUARDED_BY(mutex_);
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::backup
