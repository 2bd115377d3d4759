// The first phase of a transaction: locks its keys in one region, and writes the new values.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/change.h"
#include "percolator/mvcc/key_past.h"
#include "percolator/mvcc/mutation.h"
#include "percolator/mvcc/reader.h"
#include "percolator/mvcc/snapshot.h"

#include <cstdint>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::mvcc {

struct Prewrite {
  TransactionName transaction = {};
  std::string_view primary = {};
  uint32_t ttl_ms = 0;                   // See LockRecord.
  Timestamp min_commit = {};             // See LockRecord.
  uint32_t txn_size = 0;                 // See LockRecord.
  std::vector<Mutation> mutations = {};  // Must have passed CheckMutations(). Adds are not allowed.
};

// All keys can be locked. `changes` locks those that the transaction has not locked before.
struct Prewritten {
  std::vector<Change> changes;
  Timestamp min_commit;  // The lowest timestamp at which the transaction may commit.
};

using PrewriteAnswer =
    std::variant<Prewritten, Blocked, Conflict, Exists, Committed, RolledBack, OtherMutations>;

// The first key whose answer is not Prewritten decides, and then nothing is written. Requests can
// be repeated, because the transaction's own locks and records are looked for first.
absl::StatusOr<PrewriteAnswer> EvaluatePrewrite(const Snapshot& snapshot, const Prewrite& prewrite);

// Whether the key has a value for a reader at `at`.
absl::StatusOr<bool> HasValue(const Snapshot& snapshot, std::string_view key, Timestamp at);

// Whether the key's value at `at` expires later.
absl::StatusOr<bool> WillExpire(const Snapshot& snapshot, std::string_view key, Timestamp at);

}  // namespace nokv::mvcc
