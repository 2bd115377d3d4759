// Iterates over the write records of one key, newest first, and checks each record.
//
// The walk moves a cursor of the write family. It reads records without their values; only Whole()
// reads a value.
//
// Thread-safety: none; a walk belongs to the cursor's thread.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/record.h"
#include "percolator/mvcc/snapshot.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::mvcc {

struct Version {
  Timestamp commit;  // For a rollback record: the transaction's start.
  WriteHead write;
};

// Adds the family, key and timestamp of an invalid record to the message of `status`.
absl::Status AboutRecord(const absl::Status& status, Family family, std::string_view user_key,
                         Timestamp timestamp);

class VersionWalk {
 public:
  using Answer = absl::StatusOr<std::optional<Version>>;  // Unset: the key has no more records.

  // For a lookup of one key, with a cursor that can't leave this key. `records` counts the records
  // read. A record read together with a large value counts as several.
  VersionWalk(const Snapshot& snapshot, std::string_view user_key, uint64_t& records);

  // For a scan, which owns `cursor`. `prefix` is the key's KeyPrefix(), and must outlive the walk.
  VersionWalk(const Snapshot& snapshot, Cursor& cursor, std::string_view prefix, uint64_t& records)
      : snapshot_(snapshot), cursor_(cursor), prefix_(prefix), records_(records) {}

  VersionWalk(const VersionWalk&) = delete;
  VersionWalk& operator=(const VersionWalk&) = delete;

  // The newest record at or before `timestamp`.
  Answer Seek(Timestamp timestamp);

  // Like Seek(), but the cursor must be at the key's newest record. Steps to a near record instead
  // of seeking, which is faster.
  Answer SeekFromNewest(Timestamp timestamp);

  // The next older record.
  Answer Next();

  // The oldest record above `timestamp`, which must not be Max().
  Answer SeekAbove(Timestamp timestamp);

  // The next newer record.
  Answer Previous();

  // The newest put or delete at or before `from`. Skips rollback and lock-only records.
  Answer SkipToVersion(Answer from);

  // The record returned last, with its value. The value points into the cursor's memory.
  absl::StatusOr<WriteRecord> Whole() const;

  // Moves the cursor to the first record of the next key.
  void Leave();

 private:
  bool is_on_key() const { return cursor_.Valid() && cursor_.key().starts_with(prefix_); }

  Answer Current();

  // Like SkipToVersion(), for a record that is no version.
  Answer SkipOthers(Answer from);

  // Remembers that a walk has passed no version between `gap.up_to` and `gap.above`. `lock_only` is
  // the newest lock-only record among those that it passed, or 0.
  absl::Status NoteGap(VersionGap gap, Timestamp lock_only) const;

  absl::Status About(const absl::Status& status, Timestamp timestamp) const;

  // Checks the record at which the walk has ended. Returns Unimplemented if it belongs to this key,
  // too, but has a newer format.
  absl::Status CheckEnd() const;

  const Snapshot& snapshot_;
  const std::string own_prefix_;  // Only in a lookup, like `own_cursor_`.
  const std::unique_ptr<Cursor> own_cursor_;
  Cursor& cursor_;
  const std::string_view prefix_;
  uint64_t& records_;
};

}  // namespace nokv::mvcc
