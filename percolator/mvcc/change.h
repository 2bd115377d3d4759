// The changes that a command makes to the three families. The leader proposes them, and every
// replica applies them.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/record.h"
#include "percolator/mvcc/snapshot.h"
#include "percolator/mvcc/timestamp.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::mvcc {

// Sets or deletes one encoded key of one family.
struct Change {
  enum class Kind : uint8_t { kSet, kDelete };

  Kind kind = Kind::kSet;
  Family family = Family::kWrite;
  std::string key = {};
  std::string value = {};

  bool operator==(const Change&) const = default;
};

absl::StatusOr<Change> SetWrite(std::string_view key, Timestamp at, const WriteRecord& record);
absl::StatusOr<Change> SetLock(std::string_view key, const LockRecord& lock);
Change DeleteLock(std::string_view key);

// Writes a value to the default family, because it is too large for a lock or write record.
absl::StatusOr<Change> SetValue(std::string_view key, Timestamp start, std::string_view value);

// Writes the rollback record of the transaction that started at `start`. If another transaction
// committed at exactly that timestamp, that transaction's record gets the flag `overlaps_rollback`
// instead.
absl::StatusOr<Change> MarkRolledBack(const Snapshot& snapshot, std::string_view key,
                                      Timestamp start);

// Replaces the lock of `key` with a commit record at `commit`, but never below the lock's
// `min_commit`: readers and watches have relied on that. It is higher only if the writer has chosen
// its commit timestamp before all keys were locked.
absl::Status AppendCommit(const Snapshot& snapshot, std::string_view key, const LockRecord& lock,
                          Timestamp commit, std::vector<Change>& changes);

// Removes a lock and the value that was written with it.
void AppendUnlock(std::string_view key, const LockRecord& lock, std::vector<Change>& changes);

}  // namespace nokv::mvcc
