// The changes of a running cluster for a continuous backup: a watch of all keys, and PD's users.
//
// Thread-safety: none. Calls block.
#pragma once

#include "ops/backup/changes/segment_writer.h"
#include "ops/backup/cluster/cluster_calls.h"
#include "ops/backup/cluster/follower_hold.h"
#include "percolator/client/watch/watch.h"

#include <cstdint>
#include <optional>

namespace nokv::backup {

class ClusterFeed final : public ChangeFeed {
 public:
  ClusterFeed(const ClusterCalls& calls, FollowerHold& hold)
      : calls_(calls), hold_(hold), since_users_(calls.access().clock) {}

  absl::StatusOr<FeedPosition> Next(const FeedPosition& from, ChangeVisitor visit) override;

  absl::Status Hold(uint64_t ts) override { return hold_.Advance(ts); }

 private:
  absl::StatusOr<client::WatchBatch> NextBatch(const FeedPosition& from);
  absl::Status PollUsers(ChangeVisitor visit);

  const ClusterCalls calls_;
  FollowerHold& hold_;
  std::optional<client::Watcher> watcher_;
  std::optional<uint64_t> users_version_;
  Stopwatch since_users_;
  bool was_batch_small_ = false;
  bool is_stuck_ = false;
};

}  // namespace nokv::backup
