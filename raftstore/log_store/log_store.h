// The durable Raft logs of all regions of a store. The Readies (raft/ready.h) of one round are
// written as one batch.
//
// Invariant: a round is written completely or not at all, and never without all earlier rounds.
//
// Thread-safety: only SyncTo() is thread-safe. One thread at a time may call the other functions.
// Other threads may use the same `groups`.
#pragma once

#include "engine/groups.h"
#include "lib/raft/ready.h"
#include "raftstore/log_store/region_log.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <unordered_map>
#include <vector>

namespace nokv::log_store {

struct RegionReady {
  RegionId region = 0;
  const raft::Ready* ready = nullptr;
};

struct WrittenRound {
  uint64_t position = 0;   // End of the round. Pass it to SyncTo().
  bool must_sync = false;  // False if only commit indexes changed.
};

class LogStore {
 public:
  // Loads the logs of all regions. `groups`, and `snapshots` unless it is null, must outlive the
  // store. Returns DataLoss or Unimplemented if the state of a region can't be read. The message
  // contains the region's ID.
  static absl::StatusOr<std::unique_ptr<LogStore>> Open(Groups& groups, SnapshotSource* snapshots);

  std::vector<RegionId> Regions() const;

  // Returns null if the region has no log. The pointer stays valid until the region is removed.
  RegionLog* Find(RegionId region);

  // Creates the log of a new peer, which must first get a snapshot. Nothing is written to disk
  // before the first Ready of the peer. Returns AlreadyExists if the region has a log.
  absl::StatusOr<RegionLog*> Create(RegionId region);

  // Creates the log of a peer with which a group begins. The log starts after a bootstrap snapshot,
  // which is pending: the peer must still apply it. The log is durable once SyncTo() has completed
  // for the returned position.
  absl::StatusOr<uint64_t> Bootstrap(RegionId region, const raft::Configuration& configuration);

  // Restarts the log after `snapshot`, which replaces all entries. Creates the log if there is
  // none. Keeps the peer's term and vote, unless the snapshot has a higher term. The snapshot is
  // pending until the region's mark (its applied index) has reached it.
  absl::Status Restart(RegionId region, raft::Snapshot snapshot);

  // Writes the Readies of a round atomically. Each region may have at most one. Skips Readies that
  // have nothing to write. After a failure, all regions of the round must stop.
  absl::StatusOr<WrittenRound> Write(std::span<const RegionReady> round);

  // Calls `done` on an executor thread once everything before `position` is durable. See
  // Groups::SyncTo().
  void SyncTo(uint64_t position, std::function<void(absl::Status)> done);

  // Removes the entries up to and including `index`. Returns InvalidArgument if the region's mark
  // (its applied index) is lower, because the region's data doesn't contain these entries yet. The
  // caller need not sync this write.
  absl::Status Compact(RegionId region, raft::Index index);

  // Removes the region's log and mark, and destroys its RegionLog. Returns the position to sync.
  // After an error nothing was removed, so the caller can retry.
  absl::StatusOr<uint64_t> Remove(RegionId region);

 private:
  LogStore(Groups& groups, SnapshotSource* snapshots) : groups_(groups), snapshots_(snapshots) {}

  RegionState StateAfter(const RegionLog& log, const raft::Ready& ready) const;

  Groups& groups_;
  SnapshotSource* const snapshots_;
  std::unordered_map<RegionId, std::unique_ptr<RegionLog>> regions_;
};

}  // namespace nokv::log_store
