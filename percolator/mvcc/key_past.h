// Finds what a transaction must know about the past of a key: the transaction's own commit or
// rollback record, and newer commits by others.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/record.h"
#include "percolator/mvcc/snapshot.h"
#include "percolator/mvcc/timestamp.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::mvcc {

// Another transaction has committed the key after this transaction's snapshot. From CheckReads(),
// also: the value that this transaction has read expires before its commit.
struct Conflict {
  std::string key;
  Timestamp start;  // Start of the other transaction.
  Timestamp commit;
};

// The transaction has already committed, for example in an earlier attempt.
struct Committed {
  Timestamp commit;
  std::vector<int64_t> sums = {};  // From CheckOnePhase(): the sum of each add, in request order.
};

// The transaction was rolled back and will never commit.
struct RolledBack {};

// The key has a value, but the mutation requires that it is absent.
struct Exists {
  std::string key;
};

// The start timestamp belongs to a transaction with other mutations, or of another author.
struct OtherMutations {
  std::string key;  // The key with the other transaction's lock or record.
};

struct KeyPast {
  std::optional<Timestamp> own_commit;
  uint64_t own_hash = 0;  // `mutations_hash` in the record of `own_commit`.
  uint64_t own_author = 0;
  bool is_rolled_back = false;
  Timestamp newest_commit;        // The newest commit above the start by another transaction.
  Timestamp newest_commit_start;  // Start of the transaction of `newest_commit`.
  // Rollback records above the start, at least those above all commits.
  std::vector<Timestamp> marks;

  // Whether `own_commit` can belong to `transaction`. Only the primary's record has a hash, which
  // must match. If `transaction` has no hash, any record matches.
  bool IsCommitOf(const TransactionName& transaction, bool is_primary) const {
    return transaction.mutations_hash == 0 ||
           (own_hash == (is_primary ? transaction.mutations_hash : 0) &&
            transaction.MayBeBy(own_author));
  }
};

// Whether versions newer than its start conflict with a transaction.
enum class Since : uint8_t {
  // Newer versions conflict. So the transaction's own commit can only be the first commit above its
  // start, and one lookup finds it.
  kConflicts,
  // Newer versions do not conflict (a blind write). The transaction's own commit can be any record
  // above its start, so all of them are searched.
  kAnything,
};

// Finds the transaction's own record and newer commits. `records` counts the records read for all
// keys of the transaction. With kAnything, FailedPrecondition above 65,536 records: then it is
// unknown whether the transaction has committed.
absl::StatusOr<KeyPast> LookBack(const Snapshot& snapshot, std::string_view key, Timestamp start,
                                 Since since, uint64_t& records);

}  // namespace nokv::mvcc
