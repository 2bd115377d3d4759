// The GC hold of one run of `nokv backup follow` (pd/follow_hold.h).
//
// The name of a place doesn't identify it: two servers can have the same bucket or path, and a
// place can be copied. So each run has a random ID, and notes it in the place as the empty object
// followers/ID. When its own hold is set, it releases those of the other IDs that it finds there.
//
// Thread-safety: none. Calls block.
#pragma once

#include "ops/backup/cluster/cluster_calls.h"
#include "ops/backup/objects/object_store.h"

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

namespace nokv::backup {

// The empty ID stands for a follower of version 0.1.0.
std::string FollowHoldName(std::string_view place, std::string_view id);

// Returns the IDs of the runs that may have a hold for the changes in `store`.
absl::StatusOr<std::set<std::string>> FollowersOf(ObjectStore& store);

absl::Status ReleaseFollowHold(const ClusterCalls& calls, const std::string& name);

class FollowerHold {
 public:
  // `place` names `store`. The hold keeps at most `history` of old versions.
  FollowerHold(const ClusterCalls& calls, ObjectStore& store, std::string_view place,
               absl::Duration history);

  const std::string& id() const { return id_; }

  // Finds the earlier runs. Call this before the first segment is stored.
  absl::Status Open();

  // Keeps the history above `ts`. After a failure, the next call continues.
  absl::Status Advance(uint64_t ts);

 private:
  absl::Status ReleaseEarlier();

  const ClusterCalls calls_;
  ObjectStore& store_;
  const std::string place_;
  const std::string id_;
  pd::v1::HoldGcRequest hold_;
  std::set<std::string> earlier_;
  bool is_noted_ = false;
};

}  // namespace nokv::backup
