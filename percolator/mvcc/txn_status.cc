#include "percolator/mvcc/txn_status.h"

#include "percolator/mvcc/injected_fault.h"
#include "percolator/mvcc/reader.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::mvcc {
namespace {

absl::StatusOr<StatusAnswer> RollBack(const Snapshot& snapshot, const StatusQuestion& question,
                                      const LockRecord* lock) {
  Ended ended;
  if (lock != nullptr) AppendUnlock(question.primary, *lock, ended.changes);
  ASSIGN_OR_RETURN(Change mark,
                   MarkRolledBack(snapshot, question.primary, question.transaction.start));
  ended.changes.push_back(std::move(mark));
  return ended;
}

// `other` is a lock of another transaction with the same start. If the key is also the primary of
// that transaction, its commit or rollback record will stop this transaction. Otherwise this
// transaction gets its own rollback record. Without it, a late prewrite could lock the key after
// the other transaction has failed.
absl::StatusOr<StatusAnswer> EndForOther(const Snapshot& snapshot, const StatusQuestion& question,
                                         const LockRecord& other) {
  if (other.primary == question.primary) return Ended{};
  uint64_t records = 0;
  ASSIGN_OR_RETURN(
      const KeyPast past,
      LookBack(snapshot, question.primary, question.transaction.start, Since::kConflicts, records));
  if (past.is_rolled_back) return Ended{};
  return RollBack(snapshot, question, nullptr);
}

// Raises `min_commit` above the reader's timestamp. Uses `current` if it is high enough, because no
// other transaction has that timestamp.
absl::StatusOr<StatusAnswer> KeepAlive(const StatusQuestion& question, LockRecord lock) {
  Alive alive{.ttl_ms = lock.ttl_ms, .min_commit = lock.min_commit, .changes = {}};
  const bool must_raise = question.reader != Timestamp() && lock.min_commit <= question.reader;
  if (!must_raise) return alive;
  lock.min_commit = std::max(Timestamp(question.reader.bits() + 1), question.current);
  // The transaction commits above its start anyway.
  if (lock.min_commit <= lock.start) return alive;
  alive.min_commit = lock.min_commit;
  ASSIGN_OR_RETURN(Change change, SetLock(question.primary, lock));
  alive.changes.push_back(std::move(change));
  return alive;
}

bool HasRunOut(const LockRecord& lock, Timestamp now) {
  if (Injected(Fault::kLockLifeCountsTimestamps)) {
    return lock.start.bits() + lock.ttl_ms <= now.bits();
  }
  return lock.HasRunOut(now);
}

}  // namespace

absl::StatusOr<StatusAnswer> EvaluateStatus(const Snapshot& snapshot,
                                            const StatusQuestion& question) {
  const TransactionName& transaction = question.transaction;
  const bool has_hash = transaction.mutations_hash != 0;
  ASSIGN_OR_RETURN(std::optional<LockRecord> lock, GetLock(snapshot, question.primary));
  if (lock.has_value() && lock->start == transaction.start) {
    if (has_hash && !lock->IsOf(transaction)) return EndForOther(snapshot, question, *lock);
    if (lock->primary != question.primary && !Injected(Fault::kSecondaryLockPushed)) {
      // The caller has met an expired lock that names this key. Locks that name each other would
      // otherwise stay, and stop garbage collection in the whole cluster.
      if (has_hash && question.rolls_back_missing) return EndForOther(snapshot, question, *lock);
      return InvalidArgumentError(
          "key {} is not the primary key of transaction {}; its primary key is {}",
          ShowKey(question.primary), transaction.start.bits(), ShowKey(lock->primary));
    }
    if (question.must_end || HasRunOut(*lock, question.current)) {
      return RollBack(snapshot, question, &*lock);
    }
    return KeepAlive(question, *std::move(lock));
  }
  uint64_t records = 0;
  ASSIGN_OR_RETURN(const KeyPast past,
                   LookBack(snapshot, question.primary, transaction.start,
                            has_hash ? Since::kConflicts : Since::kAnything, records));
  if (past.own_commit.has_value()) {
    if (!past.IsCommitOf(transaction, /*is_primary=*/true)) return Ended{};
    return Committed{.commit = *past.own_commit};
  }
  if (past.is_rolled_back) return Ended{};
  if (!question.rolls_back_missing && !question.must_end) return Missing{};
  return RollBack(snapshot, question, nullptr);
}

absl::StatusOr<uint64_t> FindAuthor(const Snapshot& snapshot, std::string_view key,
                                    Timestamp start) {
  ASSIGN_OR_RETURN(const std::optional<LockRecord> lock, GetLock(snapshot, key));
  if (lock.has_value() && lock->start == start) return lock->author;
  uint64_t records = 0;
  ASSIGN_OR_RETURN(const KeyPast past, LookBack(snapshot, key, start, Since::kConflicts, records));
  return past.own_author;
}

}  // namespace nokv::mvcc
