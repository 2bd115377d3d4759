// The full backups and the chains of one place, and the times that they can restore together.
//
// Thread-safety: safe. Calls block.
#pragma once

#include "ops/backup/archive/archive.h"
#include "ops/backup/changes/segment_files.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace nokv::backup {

struct TimeRange {
  uint64_t first_ts = 0;
  uint64_t last_ts = 0;  // Included.
};

// Returns "DATE to DATE". Both dates lie in the range.
std::string TimeText(const TimeRange& range);

struct RestorePlan {
  uint32_t backup_id = 0;
  Chain changes = {};  // From the backup's timestamp to the wanted one. They may be equal.
};

class Timeline {
 public:
  // The archive must outlive the result.
  static absl::StatusOr<Timeline> Read(const Archive& archive);

  const SegmentIndex& index() const { return index_; }

  const std::vector<ArchiveInfo>& backups() const { return backups_; }

  // Returns the backups that the chain continues or will continue, oldest first.
  std::vector<ArchiveInfo> BasesOf(const Chain& chain) const;

  // True for the full backup that a follower has made at its start or after a gap.
  bool BeginsChain(uint32_t backup_id) const;

  std::vector<TimeRange> Ranges() const;

  // A `backup_id` other than 0 also chooses the cluster in the next two. Without it, they return
  // FailedPrecondition if several clusters have a backup from that time or before.

  // Returns the newest stored time, even if a gap lies before it. So a restore of the latest state
  // can't silently get an older one.
  absl::StatusOr<uint64_t> Latest(uint32_t backup_id = 0) const;

  // Begins with the newest backup that fits if `backup_id` is 0. NotFound names the ranges.
  absl::StatusOr<RestorePlan> Plan(uint64_t at_ts, uint32_t backup_id = 0) const;

  // Reads the segments after the oldest backup. DataLoss names a missing or damaged one.
  absl::Status Verify(Executor& executor, Progress& progress) const;

  // Like Verify(), for the changes of one chain above `ts`.
  absl::Status VerifyAfter(const Chain& chain, uint64_t ts, Executor& executor,
                           Progress& progress) const;

  // Deletes the segments that no backup needs, except the last one. The archive must be open for
  // deleting. Does nothing while a backup can't be read.
  absl::Status Trim(Executor& executor, Progress& progress) const;

 private:
  explicit Timeline(ObjectStore& store) : files_(store) {}

  absl::Status CheckIsOneCluster(uint64_t at_ts) const;

  // DataLoss if a segment is lost between a backup and this chain.
  absl::Status CheckGapBefore(const Chain& chain) const;

  SegmentFiles files_;
  SegmentIndex index_;
  std::vector<ArchiveInfo> backups_;  // Ascending by timestamp.
};

}  // namespace nokv::backup
