// Commits or removes locks of a transaction whose outcome is known. Also finds the locks in a range
// of keys.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/change.h"
#include "percolator/mvcc/record.h"
#include "percolator/mvcc/snapshot.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::mvcc {

struct Resolve {
  TransactionName transaction = {};
  Timestamp commit = {};  // 0: the transaction was rolled back.
  std::vector<std::string_view> keys = {};
};

struct Resolved {
  std::vector<Change> changes;
  uint64_t locks = 0;
};

// Skips keys on which the transaction has no lock.
absl::StatusOr<Resolved> EvaluateResolve(const Snapshot& snapshot, const Resolve& request);

// User keys [start, end); an empty end has no bound.
struct LockScan {
  std::string start = {};
  std::string end = {};
  std::optional<TransactionName> transaction = {};  // If set, only locks of this transaction.
  std::string primary = {};  // If not empty, only locks with this primary key.
  // Only locks of transactions that started at or before this timestamp.
  Timestamp start_max = Timestamp::Max();
  size_t locks_max = 1024;
  size_t records_max = 64 << 10;  // Limit of lock records to read.
};

struct FoundLock {
  std::string key;
  LockRecord lock;
};

struct LockPage {
  std::vector<FoundLock> locks;
  std::optional<std::string> resume;  // Set if there may be more locks: `start` of the next scan.
};

absl::StatusOr<LockPage> ScanLocks(const Snapshot& snapshot, const LockScan& scan);

}  // namespace nokv::mvcc
