// The rows of a running cluster at one timestamp. Its spans are the regions. It also has the rows
// of the users that PD had when the snapshot was taken.
//
// The snapshot holds back garbage collection, and renews this hold while it exists. The hold ends
// with the destructor, or by itself soon after the process has died. Scans outlast elections,
// splits and merges.
//
// Thread-safety: safe. Calls block.
#pragma once

#include "ops/backup/cluster/cluster_access.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"

#include <cstdint>
#include <memory>

namespace nokv::backup {

class ClusterSnapshot : public RowSource {
 public:
  // The objects of `access` must outlive the snapshot. FailedPrecondition if a restore has closed
  // the cluster, PermissionDenied unless the caller is an administrator. Take(), Spans() and Scan()
  // call `progress` only while they wait for the cluster. `at_ts` is a past timestamp, or 0 for
  // now. OutOfRange if its versions are gone.
  static absl::StatusOr<std::unique_ptr<ClusterSnapshot>> Take(const ClusterAccess& access,
                                                               Progress& progress = NoProgress(),
                                                               uint64_t at_ts = 0);

  virtual uint64_t cluster_id() const = 0;

  virtual uint64_t timestamp() const = 0;

  // PD's time when the snapshot was taken, in Unix milliseconds.
  virtual uint64_t time_ms() const = 0;

  virtual bool has_users() const = 0;

  // Tells PD that a backup of this snapshot is complete. Succeeds if PD is too old for this.
  virtual absl::Status NoteBackup(uint64_t size_bytes) = 0;
};

}  // namespace nokv::backup
