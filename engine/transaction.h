// Reads and writes that take effect together, or not at all.
//
//   auto transaction = db->BeginTransaction();
//   auto stock = transaction->Get("apples");
//   if (!stock.ok()) return stock.status();
//   transaction->Set("apples", OneLess(*stock));
//   absl::Status status = transaction->Commit();
//
// A transaction reads one state of the database, plus its own writes. It holds no locks. Commit()
// returns Aborted, and changes nothing, if another write has since changed a key that the
// transaction read or wrote, or a range that it iterated over. Then begin a new one:
// DB::RunTransaction() does so. A transaction that only reads always commits.
//
// A key that has expired since the transaction began counts as unchanged.
//
// Thread-safety: none; different threads use different transactions. Destroy a transaction before
// the database, and its iterators before the transaction.
#pragma once

#include "engine/base/status.h"
#include "engine/iterator.h"
#include "engine/options.h"
#include "engine/write_batch.h"

#include <absl/time/time.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace nokv {

struct TransactionOptions {
  // Limit for the keys and values that a transaction writes, with about 64 bytes for each key.
  // Above it, Commit() returns ResourceExhausted. Reads may use as much memory again. Above that,
  // close reads are joined to ranges, so the commit also conflicts with writes between them.
  uint64_t bytes_max = 64ull << 20;
};

class Transaction {
 public:
  // Discards the writes unless Commit() has succeeded.
  virtual ~Transaction() = default;

  // --- Reading.

  virtual absl::StatusOr<std::optional<std::string>> Get(
      std::string_view key, ColumnFamilyHandle column_family = kDefaultColumnFamily) = 0;

  // The iterator also returns rows that the transaction has written, even those written while the
  // iterator is in use. Ignores IteratorOptions::snapshot.
  virtual std::unique_ptr<Iterator> NewIterator(const IteratorOptions& options = {}) = 0;

  // The state that the transaction reads. Reads of the database at this snapshot are not checked by
  // Commit() and don't see the transaction's writes.
  virtual const Snapshot& snapshot() const = 0;

  // --- Writing. Other readers see the writes only after Commit(), which also returns errors of
  // these functions.

  void Set(std::string_view key, std::string_view value,
           ColumnFamilyHandle column_family = kDefaultColumnFamily) {
    Add({ChangeKind::kSet, column_family, 0, key, value});
  }

  // The key expires `ttl` after this call.
  void SetWithTTL(std::string_view key, std::string_view value, absl::Duration ttl,
                  ColumnFamilyHandle column_family = kDefaultColumnFamily) {
    Add({ChangeKind::kSet, column_family, 0, key, value, {}, ttl});
  }

  // The key expires at `expiry_ms`, in Unix milliseconds: see WriteBatch::SetWithExpiry().
  void SetWithExpiry(std::string_view key, std::string_view value, uint64_t expiry_ms,
                     ColumnFamilyHandle column_family = kDefaultColumnFamily) {
    Add({ChangeKind::kSet, column_family, expiry_ms, key, value});
  }

  void Delete(std::string_view key, ColumnFamilyHandle column_family = kDefaultColumnFamily) {
    Add({ChangeKind::kDelete, column_family, 0, key, {}});
  }

  // Another name of Delete(), as in DB.
  void Del(std::string_view key, ColumnFamilyHandle column_family = kDefaultColumnFamily) {
    Delete(key, column_family);
  }

  // Adds any kind of change except the deletion of a range. For that, Commit() returns
  // InvalidArgument.
  virtual void Add(const Change& change) = 0;

  // --- The end.

  // Writes all changes as one batch. After OK or Aborted the transaction has ended. After other
  // errors Commit() may be called again. Then nothing was changed, unless a sync has failed.
  virtual absl::Status Commit(const WriteOptions& options = {}) = 0;
};

}  // namespace nokv
