// Fills an empty cluster. From Begin() to Finish() the cluster is closed to all other clients, also
// if this process dies. A later restore of the same source then continues.
//
// Thread-safety: none. Calls block.
#pragma once

#include "ops/backup/cluster/cluster_access.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace nokv::backup {

struct RestoreOptions {
  uint64_t id = 0;  // Random, and the same as the client's ClientOptions::restore_id.
  // Identifies the data, in at most 256 bytes. Equal sources must have equal rows.
  std::string source = {};
  std::string description = {};  // For people, such as "backup 3 of /mnt/backups".
  // The data may have collections whose IDs are timestamps up to this. So PD must be past it.
  uint64_t timestamp = 0;
  // Deletes what an unfinished restore has written, instead of continuing it or refusing.
  bool starts_over = false;
};

// The outcome for the users of a source. All fields are empty if it has none.
struct RestoredUsers {
  uint64_t restored = 0;                     // The cluster has so many exactly as in the source.
  std::vector<std::string> kept_names = {};  // The cluster keeps other users with these names.
  bool is_checking = false;
  std::string why_not_checking = {};  // PD's reason, if only the source has authentication enabled.
};

class ClusterRestore : public RowTarget {
 public:
  // Returns the status of Begin() as far as it is known beforehand. Changes nothing.
  static absl::Status Check(const ClusterAccess& access, const RestoreOptions& options);

  // Closes the cluster. AlreadyExists if it is open and has data: its clients are then not
  // disturbed. FailedPrecondition if it has an unfinished restore of another source. The objects of
  // `access` must outlive the restore.
  static absl::StatusOr<std::unique_ptr<ClusterRestore>> Begin(const ClusterAccess& access,
                                                               const RestoreOptions& options,
                                                               Progress& progress);

  // True if an earlier run has begun this restore.
  virtual bool is_continued() const = 0;

  // Gives the source's users to PD (cluster_users.h). Creates and spreads regions for the data, and
  // then writes the rows that earlier runs have not written.
  virtual absl::Status Copy(RowSource& source, Progress& progress) = 0;

  // Call this after Copy().
  virtual RestoredUsers restored_users() const { return {}; }

  // Opens the cluster, and waits until its stores serve clients again.
  virtual absl::Status Finish(Progress& progress) = 0;
};

}  // namespace nokv::backup
