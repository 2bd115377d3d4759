// A transaction of the embedded database: a snapshot, the writes so far, and the keys that were
// read. Commit() uses ConflictCheck to check the keys.
//
// Thread-safety: none.
#pragma once

#include "engine/db/snapshot_impl.h"
#include "engine/db/transaction/conflict_check.h"
#include "engine/transaction.h"

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace nokv {

class TransactionImpl final : public Transaction {
 public:
  TransactionImpl(DBImpl& db, const TransactionOptions& options)
      : db_(db), options_(options), snapshot_(db, SnapshotUse::kTransaction) {}

  absl::StatusOr<std::optional<std::string>> Get(std::string_view key,
                                                 ColumnFamilyHandle column_family) override;
  std::unique_ptr<Iterator> NewIterator(const IteratorOptions& options) override;

  const Snapshot& snapshot() const override { return snapshot_; }

  void Add(const Change& change) override;
  absl::Status Commit(const WriteOptions& options) override;

  // --- For DB::RunTransaction().

  Claims& claims() const { return db_.claims_; }

  // Adds the keys and ranges whose changes make the commit fail.
  void AddUsedKeys(KeyRanges& keys) const;

  // --- For the iterators of the transaction.

  struct Written {
    ChangeKind kind;
    uint64_t expiry_ms;
    std::string value;
  };

  // The last change of each key. Keys are never removed, so iterators into the map stay valid.
  using Writes = std::map<std::string, Written, std::less<>>;

  bool IsVisible(const Written& written) const {
    return written.kind == ChangeKind::kSet &&
           (written.expiry_ms == 0 || written.expiry_ms > db_.clock_.WallMillis());
  }

  // Like Gaps::Pass(), for rows that this transaction has deleted.
  std::optional<Gap> PassDeadRun(uint16_t family, const DeadRun& run) {
    return gaps_[family].Pass(run, db_.clock_);
  }

  // Adds a range that was read. The iterator extends it while it holds the result.
  absl::StatusOr<std::shared_ptr<CheckedRange>> AddRange(CheckedRange range);

 private:
  absl::Status ChargeWrite(uint64_t bytes);
  void ChargeRead(uint64_t bytes);
  absl::Status TryAdd(const Change& given);

  DBImpl& db_;
  const TransactionOptions options_;
  const SnapshotImpl snapshot_;
  std::map<uint16_t, Writes> writes_;
  std::map<uint16_t, Gaps> gaps_;  // Their bounds are keys of `writes_`, which limits them.
  std::map<uint16_t, std::set<std::string, std::less<>>> keys_read_;
  std::vector<std::shared_ptr<CheckedRange>> ranges_read_;
  uint64_t written_bytes_ = 0;
  uint64_t read_bytes_ = 0;     // Since the reads were last joined.
  absl::Status write_failure_;  // Error of the first write that could not be added.
  absl::Status end_;            // Error of all calls after the end of the transaction.
};

}  // namespace nokv
