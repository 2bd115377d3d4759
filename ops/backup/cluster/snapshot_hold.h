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

// Says that a snapshot at `at_ts` lies beyond `bound_ts`, whose date follows the words of `cause`.
absl::Status UnreadableTimeError(uint64_t at_ts, std::string_view cause, uint64_t bound_ts);

class SnapshotHold {
 public:
  static constexpr absl::Duration kLifetime = absl::Seconds(30);
  static constexpr absl::Duration kRenewalPeriod = absl::Seconds(3);

  // Holds `at_ts`, or a new timestamp if that is 0. OutOfRange if `at_ts` can't be read.
  static absl::StatusOr<std::unique_ptr<SnapshotHold>> Take(const ClusterCalls& calls,
                                                            uint64_t at_ts);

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
