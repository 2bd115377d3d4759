#include "percolator/mvcc/commit.h"

#include "percolator/mvcc/reader.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::mvcc {
namespace {

struct OwnLock {
  std::string_view key;
  LockRecord lock;
};

}  // namespace

absl::StatusOr<CommitAnswer> EvaluateCommit(const Snapshot& snapshot, const Commit& request) {
  const TransactionName& transaction = request.transaction;
  std::vector<OwnLock> locks;
  std::optional<Timestamp> committed;  // The commit timestamp of an earlier request.
  Timestamp commit = request.commit;
  uint64_t records = 0;
  for (const std::string_view key : request.keys) {
    ASSIGN_OR_RETURN(std::optional<LockRecord> lock, GetLock(snapshot, key));
    if (lock.has_value() && lock->start == transaction.start) {
      if (!lock->IsOf(transaction)) return OtherMutations{std::string(key)};
      const bool is_primary = lock->primary == key;
      if (lock->min_commit > request.commit && (request.is_exact || !is_primary)) {
        return CommitTooEarly{.key = std::string(key), .min_commit = lock->min_commit};
      }
      if (is_primary) commit = std::max(commit, lock->min_commit);
      locks.push_back({.key = key, .lock = *std::move(lock)});
      continue;
    }
    ASSIGN_OR_RETURN(const KeyPast past,
                     LookBack(snapshot, key, transaction.start, Since::kConflicts, records));
    if (!past.own_commit.has_value()) {
      return NoLock{.key = std::string(key), .is_rolled_back = past.is_rolled_back};
    }
    // `key` may be a secondary key, whose record has no hash.
    if (past.own_hash != 0 &&
        (past.own_hash != transaction.mutations_hash || !transaction.MayBeBy(past.own_author))) {
      return OtherMutations{std::string(key)};
    }
    committed = past.own_commit;
  }
  CommitChanges answer{.changes = {}, .commit = committed.value_or(commit)};
  for (const OwnLock& own : locks) {
    RETURN_IF_ERROR(AppendCommit(snapshot, own.key, own.lock, answer.commit, answer.changes));
  }
  return answer;
}

}  // namespace nokv::mvcc
