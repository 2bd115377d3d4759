#include "percolator/mvcc/change.h"

#include "engine/base/check.h"
#include "percolator/mvcc/injected_fault.h"
#include "percolator/mvcc/version_walk.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::mvcc {

absl::StatusOr<Change> SetWrite(std::string_view key, Timestamp at, const WriteRecord& record) {
  ASSIGN_OR_RETURN(std::string bytes, EncodeWrite(record));
  return Change{.kind = Change::Kind::kSet,
                .family = Family::kWrite,
                .key = VersionKey(key, at),
                .value = std::move(bytes)};
}

absl::StatusOr<Change> SetLock(std::string_view key, const LockRecord& lock) {
  ASSIGN_OR_RETURN(std::string bytes, EncodeLock(lock));
  return Change{.kind = Change::Kind::kSet,
                .family = Family::kLock,
                .key = KeyPrefix(key),
                .value = std::move(bytes)};
}

Change DeleteLock(std::string_view key) {
  return {.kind = Change::Kind::kDelete, .family = Family::kLock, .key = KeyPrefix(key)};
}

absl::StatusOr<Change> SetValue(std::string_view key, Timestamp start, std::string_view value) {
  ASSIGN_OR_RETURN(std::string bytes, EncodeValue(value));
  return Change{.kind = Change::Kind::kSet,
                .family = Family::kDefault,
                .key = VersionKey(key, start),
                .value = std::move(bytes)};
}

absl::StatusOr<Change> MarkRolledBack(const Snapshot& snapshot, std::string_view key,
                                      Timestamp start) {
  uint64_t records = 0;
  VersionWalk walk(snapshot, key, records);
  ASSIGN_OR_RETURN(const std::optional<Version> version, walk.Seek(start));
  if (!version.has_value() || version->commit != start) {
    if (Injected(Fault::kNoRollbackRecord)) {
      return Change{.kind = Change::Kind::kDelete, .key = VersionKey(key, start)};
    }
    return SetWrite(key, start, {.kind = WriteKind::kRollback, .start = start});
  }
  ASSIGN_OR_RETURN(WriteRecord record, walk.Whole());
  if (record.kind != WriteKind::kRollback) record.overlaps_rollback = true;
  return SetWrite(key, start, record);
}

absl::Status AppendCommit(const Snapshot& snapshot, std::string_view key, const LockRecord& lock,
                          Timestamp commit, std::vector<Change>& changes) {
  NOKV_CHECK(lock.start < commit);
  commit = std::max(commit, lock.min_commit);
  WriteRecord record{.kind = static_cast<WriteKind>(lock.kind),
                     .start = lock.start,
                     .expiry_ms = lock.expiry_ms,
                     .mutations_hash = lock.primary == key ? lock.mutations_hash : 0,
                     .author = lock.primary == key ? lock.author : 0};
  if (lock.short_value.has_value()) record.value = *lock.short_value;
  // Readers can raise `commit` to the start timestamp of another transaction, which may have left
  // its rollback record there.
  ASSIGN_OR_RETURN(const std::optional<std::string> there,
                   snapshot.Get(Family::kWrite, VersionKey(key, commit)));
  if (there.has_value()) {
    ASSIGN_OR_RETURN(const WriteHead head, DecodeWriteHead(*there));
    if (head.kind != WriteKind::kRollback) {
      return FailedPreconditionError("key {}: another transaction committed at {}", ShowKey(key),
                                     commit.bits());
    }
    record.overlaps_rollback = true;
  }
  ASSIGN_OR_RETURN(Change change, SetWrite(key, commit, record));
  changes.push_back(std::move(change));
  changes.push_back(DeleteLock(key));
  return absl::OkStatus();
}

void AppendUnlock(std::string_view key, const LockRecord& lock, std::vector<Change>& changes) {
  if (lock.kind == LockKind::kPut && !lock.short_value.has_value()) {
    changes.push_back({.kind = Change::Kind::kDelete,
                       .family = Family::kDefault,
                       .key = VersionKey(key, lock.start)});
  }
  changes.push_back(DeleteLock(key));
}

}  // namespace nokv::mvcc
