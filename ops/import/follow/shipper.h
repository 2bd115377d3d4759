// Fills a cluster from the copy, in the background: first with all rows, then with the outbox.
//
// Thread-safety: safe.
#pragma once

#include "ops/backup/rows/progress.h"
#include "ops/import/follow/follow_options.h"
#include "ops/import/follow/outbox.h"
#include "ops/import/follow/records.h"
#include "ops/import/follow/repeater.h"

#include <atomic>
#include <memory>
#include <optional>

namespace nokv::backup {

// Fails if the cluster has data, or an unfinished restore that this import may not replace.
absl::Status CheckClusterIsFree(const FollowOptions& options, const RestoreRecord& record);

class Shipper : private Progress {
 public:
  // The database is at `offset`. The references must outlive the shipper.
  Shipper(const FollowOptions& options, const CopyDatabase& copy, uint64_t offset,
          Progress& progress);

  // Call this after the writes up to `offset`.
  void NoteApplied(uint64_t offset) { applied_offset_.store(offset); }

  // The cluster has all changes before this offset. Unset until it has got all rows once.
  std::optional<uint64_t> shipped_offset() const;

  // Ships the rest, and opens the cluster. Don't write to the database any more.
  void Finish() { should_finish_.store(true); }

  // Returns true once the cluster is open, or the failure that has ended the shipper.
  absl::StatusOr<bool> is_finished() const;

 private:
  bool Step();
  absl::Status Begin();
  absl::Status CopyRows();
  absl::StatusOr<bool> ShipPage();
  absl::Status ShipKeys(const OutboxPage& page);

  // The cluster's work reports here. Only the destructor cancels it.
  void BeginStep(std::string_view name, uint64_t total_bytes, uint64_t done_bytes) override {
    progress_.BeginStep(name, total_bytes, done_bytes);
  }

  absl::Status Advance(uint64_t bytes) override;

  void Say(std::string_view text) override { progress_.Say(text); }

  const FollowOptions& options_;
  const CopyDatabase copy_;
  Progress& progress_;

  // Only the steps use these.
  RestoreRecord record_;
  std::unique_ptr<ClusterRestore> restore_;
  uint64_t next_record_ = 0;

  std::atomic<uint64_t> applied_offset_;
  std::atomic<uint64_t> shipped_offset_ = 0;
  std::atomic<bool> is_copied_ = false;
  std::atomic<bool> should_finish_ = false;
  std::atomic<bool> has_ended_ = false;
  absl::Status outcome_;  // Constant once `has_ended_` is set.

  Repeater repeater_;  // Last, so that the steps end first.
};

}  // namespace nokv::backup
