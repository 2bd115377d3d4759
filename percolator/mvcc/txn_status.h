// Finds out the status of a transaction at its primary key. If its lock has expired, rolls the
// transaction back. Otherwise prevents it from committing at or before the reader's timestamp.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/change.h"
#include "percolator/mvcc/key_past.h"
#include "percolator/mvcc/snapshot.h"

#include <cstdint>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::mvcc {

struct StatusQuestion {
  std::string_view primary = {};
  TransactionName transaction = {};  // `mutations_hash` 0 matches any hash.
  // The reader's timestamp; 0: no reader. A live transaction will not commit at or before it.
  Timestamp reader = {};
  // The current timestamp of PD, which decides whether the lock has expired.
  Timestamp current = {};
  bool rolls_back_missing = false;  // If there is no lock and no record, write a rollback record.
  bool must_end = false;            // Roll the transaction back even if it is alive or missing.
};

// The lock exists and has not expired.
struct Alive {
  uint32_t ttl_ms = 0;
  Timestamp min_commit;
  std::vector<Change> changes;  // Raise the lock's `min_commit`, if necessary.
};

// The transaction never commits.
struct Ended {
  std::vector<Change> changes;  // Empty if no new rollback record is needed.
};

// There is no lock and no record: the primary is not locked yet, or garbage collection has deleted
// the records.
struct Missing {};

using StatusAnswer = std::variant<Alive, Committed, Ended, Missing>;

absl::StatusOr<StatusAnswer> EvaluateStatus(const Snapshot& snapshot,
                                            const StatusQuestion& question);

// Returns the author in the key's lock or commit record with this start, or 0.
absl::StatusOr<uint64_t> FindAuthor(const Snapshot& snapshot, std::string_view key,
                                    Timestamp start);

}  // namespace nokv::mvcc
