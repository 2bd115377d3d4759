// A service safe point: keeps GC from deleting the versions of one timestamp. The client's timer
// renews the hold, so this goes on while the owner sleeps or waits for a disk.
//
// Client::KeepSnapshot() is not enough for a backup: it doesn't tell whether the hold came in time.
//
// Thread-safety: safe.
#pragma once

#include "ops/backup/cluster/cluster_calls.h"
#include "percolator/mvcc/timestamp.h"

#include <absl/time/time.h>

#include <memory>
#include <utility>

namespace nokv::backup {

class SnapshotHold {
 public:
  static constexpr absl::Duration kLifetime = absl::Seconds(30);
  static constexpr absl::Duration kRenewalPeriod = absl::Seconds(3);

  // Gets a new timestamp and holds it.
  static absl::StatusOr<std::unique_ptr<SnapshotHold>> Take(const ClusterCalls& calls);

  // Releases the hold. If PD doesn't answer, the hold ends after kLifetime.
  ~SnapshotHold();

  SnapshotHold(const SnapshotHold&) = delete;
  SnapshotHold& operator=(const SnapshotHold&) = delete;

  mvcc::Timestamp timestamp() const;

  // True if a renewal has come too late.
  bool is_lost() const;

 private:
  class Renewal;

  explicit SnapshotHold(std::shared_ptr<Renewal> renewal) : renewal_(std::move(renewal)) {}

  const std::shared_ptr<Renewal> renewal_;
};

}  // namespace nokv::backup
