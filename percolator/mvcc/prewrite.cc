#include "percolator/mvcc/prewrite.h"

#include "percolator/mvcc/version_walk.h"

#include <algorithm>
#include <string>
#include <utility>

namespace nokv::mvcc {
namespace {

absl::Status AppendLock(const Prewrite& prewrite, const Mutation& mutation,
                        std::vector<Change>& changes) {
  LockRecord lock{.primary = std::string(prewrite.primary),
                  .start = prewrite.transaction.start,
                  .ttl_ms = prewrite.ttl_ms,
                  .min_commit = prewrite.min_commit,
                  .txn_size = prewrite.txn_size,
                  .mutations_hash = prewrite.transaction.mutations_hash,
                  .author = prewrite.transaction.author};
  if (mutation.kind == MutationKind::kPut) {
    lock.kind = LockKind::kPut;
    lock.expiry_ms = mutation.expiry_ms;
    if (mutation.value.size() <= kShortValueBytesMax) {
      lock.short_value = mutation.value;
    } else {
      ASSIGN_OR_RETURN(Change value, SetValue(mutation.key, lock.start, mutation.value));
      changes.push_back(std::move(value));
    }
  } else {
    lock.kind = mutation.kind == MutationKind::kDelete ? LockKind::kDelete : LockKind::kLockOnly;
  }
  ASSIGN_OR_RETURN(Change change, SetLock(mutation.key, lock));
  changes.push_back(std::move(change));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<bool> HasValue(const Snapshot& snapshot, std::string_view key, Timestamp at) {
  uint64_t records = 0;
  VersionWalk walk(snapshot, key, records);
  ASSIGN_OR_RETURN(const std::optional<Version> version, walk.SkipToVersion(walk.Seek(at)));
  if (!version.has_value() || version->write.kind == WriteKind::kDelete) return false;
  return version->write.expiry_ms == 0 || version->write.expiry_ms > at.millis();
}

absl::StatusOr<bool> WillExpire(const Snapshot& snapshot, std::string_view key, Timestamp at) {
  uint64_t records = 0;
  VersionWalk walk(snapshot, key, records);
  ASSIGN_OR_RETURN(const std::optional<Version> version, walk.SkipToVersion(walk.Seek(at)));
  return version.has_value() && version->write.expiry_ms > at.millis();
}

absl::StatusOr<PrewriteAnswer> EvaluatePrewrite(const Snapshot& snapshot,
                                                const Prewrite& prewrite) {
  const TransactionName& transaction = prewrite.transaction;
  Prewritten prewritten{
      .changes = {},
      .min_commit = std::max(prewrite.min_commit, Timestamp(transaction.start.bits() + 1))};
  uint64_t records = 0;
  bool is_undecided = false;  // The primary has no commit record, so no secondary key has one.
  for (const Mutation& mutation : prewrite.mutations) {
    const std::string_view key = mutation.key;
    ASSIGN_OR_RETURN(std::optional<LockRecord> lock, GetLock(snapshot, key));
    if (lock.has_value() && lock->start == transaction.start) {
      if (!lock->IsOf(transaction)) return OtherMutations{std::string(key)};
      is_undecided |= key == prewrite.primary;
      prewritten.min_commit = std::max(prewritten.min_commit, lock->min_commit);
      continue;
    }
    ASSIGN_OR_RETURN(const KeyPast past,
                     LookBack(snapshot, key, transaction.start, Since::kConflicts, records));
    if (past.own_commit.has_value()) {
      if (is_undecided || !past.IsCommitOf(transaction, key == prewrite.primary)) {
        return OtherMutations{std::string(key)};
      }
      return Committed{.commit = *past.own_commit};
    }
    is_undecided |= key == prewrite.primary;
    if (past.is_rolled_back) return RolledBack{};
    // A conflict comes first, so that a transaction that has lost waits for no lock.
    if (past.newest_commit > transaction.start) {
      return Conflict{
          .key = std::string(key), .start = past.newest_commit_start, .commit = past.newest_commit};
    }
    if (lock.has_value()) return Blocked{.key = std::string(key), .lock = *std::move(lock)};
    if (mutation.must_be_absent) {
      ASSIGN_OR_RETURN(const bool exists, HasValue(snapshot, key, transaction.start));
      if (exists) return Exists{std::string(key)};
    }
    RETURN_IF_ERROR(AppendLock(prewrite, mutation, prewritten.changes));
  }
  return prewritten;
}

}  // namespace nokv::mvcc
