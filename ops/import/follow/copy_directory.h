// The directory of an unfinished copy, with its open database.
//
// The database's clock stands still in 1970, so no key expires. Only the source decides that: a
// command that prolongs a key's life may arrive long after the old expiry.
//
// Thread-safety: none.
#pragma once

#include "ops/backup/embedded/new_directory.h"
#include "ops/import/follow/follow_options.h"
#include "ops/import/follow/records.h"

#include <memory>
#include <optional>
#include <string>

namespace nokv::backup {

class CopyDirectory {
 public:
  // Keeps what an earlier run has left, unless the options say otherwise.
  static absl::StatusOr<std::unique_ptr<CopyDirectory>> Open(const FollowOptions& options);

  // The positions at Open() or at the last SetPositions(). Empty until a full copy is complete.
  const Positions& positions() const { return positions_; }

  // There is a database if there are positions, and after Reset().
  CopyDatabase copy() const { return {*db_, family_, options_.cluster.has_value()}; }

  absl::StatusOr<RestoreRecord> ReadRestore() const;

  // True if the directory has nothing that a later run could use.
  bool is_worthless() const;

  Clock& clock() { return clock_; }

  const std::string& scratch_path() const { return directory_->scratch_path(); }

  // Replaces the database by an empty one. The scratch directory keeps its files.
  absl::Status Reset();

  absl::Status SetPositions(const Positions& positions);

  // Makes the directory an ordinary database, without the records of the copy.
  absl::Status Finish();

  absl::Status Remove();

 private:
  class StoppedClock final : public Clock {
   public:
    explicit StoppedClock(Clock& clock) : clock_(clock) {}

    uint64_t WallMillis() override { return 1; }

    uint64_t MonotonicNanos() override { return clock_.MonotonicNanos(); }

    void SleepFor(absl::Duration duration) override { clock_.SleepFor(duration); }

   private:
    Clock& clock_;
  };

  explicit CopyDirectory(const FollowOptions& options);

  Options EngineOptions();
  absl::Status OpenLeftovers();

  const FollowOptions& options_;
  StoppedClock clock_;
  std::unique_ptr<NewDirectory> directory_;
  std::unique_ptr<DB> db_;
  ColumnFamilyHandle family_;
  Positions positions_;
  bool has_leftovers_ = false;  // Files of an earlier run, which may have had other options.
};

}  // namespace nokv::backup
