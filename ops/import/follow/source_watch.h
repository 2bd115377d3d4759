// Asks the source for its replication offset five times a second, over a connection of its own.
// A master of a Redis Cluster is also asked for its slots, even if the import doesn't follow.
//
// Thread-safety: safe.
#pragma once

#include "ops/import/follow/follow_options.h"
#include "ops/import/follow/records.h"
#include "ops/import/follow/repeater.h"
#include "ops/import/follow/source_cluster.h"

#include <deque>
#include <memory>
#include <optional>
#include <string>

namespace nokv::backup {

struct OffsetSample {
  uint64_t asked_nanos = 0;  // The offset includes all writes before this monotonic time.
  uint64_t offset = 0;
};

struct Standing {
  OffsetSample newest = {};
  Lag lag = {};
  // For how long the target may have lacked a write. Unset until it has reached a sample.
  std::optional<double> stale_seconds = {};
};

class SourceWatch {
 public:
  // `cluster` is null for a single server.
  SourceWatch(const FollowOptions& options, SourceCluster* cluster, size_t shard);

  // Compares the source with a target that has all before `position`. Returns nullopt if the last
  // question has failed or takes long, or if the source has another history.
  std::optional<Standing> Compare(const Position& position);

 private:
  bool Step();
  absl::StatusOr<SourceInfo> Ask();

  const FollowOptions& options_;
  SourceCluster* const cluster_;
  const size_t shard_;
  std::unique_ptr<SourceLink> link_;
  uint64_t next_nanos_ = 0;
  bool has_tried_ = false;

  Mutex mutex_;
  std::string id_ ABSL_GUARDED_BY(mutex_);
  bool has_answered_ ABSL_GUARDED_BY(mutex_) = false;
  // The newest sample that the target has reached, if there is one, and all later ones.
  std::deque<OffsetSample> samples_ ABSL_GUARDED_BY(mutex_);

  Repeater repeater_;  // Last, so that the steps end first.
};

}  // namespace nokv::backup
