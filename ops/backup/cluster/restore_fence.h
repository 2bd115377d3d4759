// PD's record of a restore. While it exists, the cluster is closed to all clients without its ID.
//
// Thread-safety: none. Calls block.
#pragma once

#include "ops/backup/cluster/cluster_calls.h"
#include "ops/backup/cluster/cluster_restore.h"
#include "ops/backup/cluster/restore_state.h"

#include <cstdint>
#include <optional>

namespace nokv::backup {

// Returns nullopt if the cluster is open.
absl::StatusOr<std::optional<pd::v1::Restore>> ReadRestore(const ClusterCalls& calls);

class RestoreFence {
 public:
  // `calls` must outlive the fence. `id` is that of this run.
  RestoreFence(const ClusterCalls& calls, uint64_t id) : calls_(calls), id_(id) {}

  // Closes the cluster with `first` as its state. If it is closed for the same source and
  // `options.starts_over` is not set, takes that restore over. Returns the state that PD has now.
  absl::StatusOr<RestoreState> Close(const RestoreOptions& options,
                                     const RestoreState& first) const;

  // These two return FailedPrecondition if another run has taken the restore over.
  absl::Status CheckIsOwn() const;
  absl::Status Save(const RestoreState& state) const;

  // Saves `state`, and waits until the stores know that this run changes data.
  absl::Status BeginWriting(const RestoreState& state) const;

  absl::Status Open() const;

  // Waits until the stores have confirmed PD's record. Unavailable if some don't.
  absl::Status AwaitStores() const;

  // The same after Open(). Repeats it if PD has restarted before any store learned of the end.
  absl::Status AwaitOpenStores() const;

 private:
  // Replaces PD's refusal by a message for the user if another run is its cause.
  absl::Status Change(const pd::v1::SetRestoreRequest& request) const;

  const ClusterCalls& calls_;
  const uint64_t id_;
};

}  // namespace nokv::backup
