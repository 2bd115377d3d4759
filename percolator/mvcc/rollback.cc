#include "percolator/mvcc/rollback.h"

#include "percolator/mvcc/reader.h"

#include <optional>
#include <string>
#include <utility>

namespace nokv::mvcc {

absl::StatusOr<RollbackAnswer> EvaluateRollback(const Snapshot& snapshot, const Rollback& request) {
  const TransactionName& transaction = request.transaction;
  RollbackChanges answer;
  uint64_t records = 0;
  for (const std::string_view key : request.keys) {
    bool gets_mark = request.primary.empty() || key == request.primary;
    ASSIGN_OR_RETURN(const std::optional<LockRecord> lock, GetLock(snapshot, key));
    const bool has_lock = lock.has_value() && lock->start == transaction.start;
    if (has_lock && lock->IsOf(transaction)) {
      AppendUnlock(key, *lock, answer.changes);
      // The lock of a primary key always leaves a record, whatever the request calls its primary.
      // EvaluateStatus() relies on this when it ends another transaction with the same start.
      gets_mark |= lock->primary == key;
    } else if (has_lock && gets_mark && lock->primary == key) {
      return OtherMutations{std::string(key)};
    }
    if (!gets_mark) continue;
    ASSIGN_OR_RETURN(const KeyPast past,
                     LookBack(snapshot, key, transaction.start, Since::kConflicts, records));
    if (past.own_commit.has_value()) {
      const bool may_be_secondary = request.primary.empty() && past.own_hash == 0;
      const bool is_own = may_be_secondary || past.IsCommitOf(transaction, /*is_primary=*/true);
      if (!is_own) return OtherMutations{std::string(key)};
      return Committed{.commit = *past.own_commit};
    }
    if (past.is_rolled_back) continue;
    ASSIGN_OR_RETURN(Change mark, MarkRolledBack(snapshot, key, transaction.start));
    answer.changes.push_back(std::move(mark));
  }
  return answer;
}

}  // namespace nokv::mvcc
