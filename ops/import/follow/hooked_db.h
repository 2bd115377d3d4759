// A database that lets its owner add changes to each write batch, so that they are atomic with it.
// Only Write() and Apply() call the hook. All other functions pass on their calls.
//
// Thread-safety: as the hook.
#pragma once

#include "engine/db.h"

#include <functional>
#include <utility>

namespace nokv::backup {

class HookedDB final : public DB {
 public:
  using Hook = std::function<absl::Status(WriteBatch* batch, const WriteOptions& options)>;

  // `write` gets a copy of each batch, and must write it to `db`.
  HookedDB(DB& db, Hook write) : db_(db), write_(std::move(write)) {}

  absl::Status Write(const WriteBatch& batch, const WriteOptions& options) override {
    WriteBatch copy = batch;
    return write_(&copy, options);
  }

  absl::Status Apply(const Change& change, const WriteOptions& options) override {
    WriteBatch batch;
    batch.Add(change);
    return write_(&batch, options);
  }

  absl::Status SetWithTTL(std::string_view key, std::string_view value, absl::Duration ttl,
                          const WriteOptions& options) override {
    return db_.SetWithTTL(key, value, ttl, options);
  }

  absl::StatusOr<std::string> Merge(std::string_view key, std::string_view operand,
                                    const WriteOptions& options,
                                    ColumnFamilyHandle column_family) override {
    return db_.Merge(key, operand, options, column_family);
  }

  std::unique_ptr<Transaction> BeginTransaction(const TransactionOptions& options) override {
    return db_.BeginTransaction(options);
  }

  absl::StatusOr<std::unique_ptr<BulkLoad>> NewBulkLoad() override { return db_.NewBulkLoad(); }

  absl::Duration WriteDelay(uint64_t bytes) const override { return db_.WriteDelay(bytes); }

  void SyncLog(std::function<void(absl::Status)> done) override {
    return db_.SyncLog(std::move(done));
  }

  absl::StatusOr<bool> Get(const ReadOptions& options, std::string_view key,
                           std::string* value) override {
    return db_.Get(options, key, value);
  }

  absl::StatusOr<bool> Get(const ReadOptions& options, std::string_view key,
                           PinnedValue* value) override {
    return db_.Get(options, key, value);
  }

  absl::StatusOr<bool> GetExpiry(const ReadOptions& options, std::string_view key,
                                 uint64_t* expiry_ms) override {
    return db_.GetExpiry(options, key, expiry_ms);
  }

  absl::StatusOr<std::vector<std::optional<std::string>>> MultiGet(
      const ReadOptions& options, std::span<const std::string_view> keys) override {
    return db_.MultiGet(options, keys);
  }

  absl::Status MultiGet(const ReadOptions& options, std::span<Lookup> lookups,
                        PinnedValues* values) override {
    return db_.MultiGet(options, lookups, values);
  }

  std::unique_ptr<Iterator> NewIterator(const IteratorOptions& options) override {
    return db_.NewIterator(options);
  }

  std::unique_ptr<Snapshot> NewSnapshot() override { return db_.NewSnapshot(); }

  absl::StatusOr<ColumnFamilyHandle> CreateColumnFamily(std::string_view name) override {
    return db_.CreateColumnFamily(name);
  }

  absl::Status DropColumnFamily(ColumnFamilyHandle column_family) override {
    return db_.DropColumnFamily(column_family);
  }

  absl::StatusOr<ColumnFamilyHandle> FindColumnFamily(std::string_view name) override {
    return db_.FindColumnFamily(name);
  }

  std::vector<std::pair<std::string, ColumnFamilyHandle>> ListColumnFamilies() override {
    return db_.ListColumnFamilies();
  }

  absl::Status Flush() override { return db_.Flush(); }

  absl::Status CompactRange(ColumnFamilyHandle column_family, std::string_view start,
                            std::string_view end) override {
    return db_.CompactRange(column_family, start, end);
  }

  absl::StatusOr<uint64_t> RunValueLogGC(double dead_ratio) override {
    return db_.RunValueLogGC(dead_ratio);
  }

  absl::Status WaitForBackgroundWork() override { return db_.WaitForBackgroundWork(); }

  absl::Status Checkpoint(const std::string& directory) override {
    return db_.Checkpoint(directory);
  }

  absl::StatusOr<BackupInfo> Backup(const std::string& directory) override {
    return db_.Backup(directory);
  }

  absl::Status Verify(const std::function<void(uint64_t, uint64_t)>& progress) override {
    return db_.Verify(progress);
  }

  absl::StatusOr<uint64_t> ApproximateSize(ColumnFamilyHandle column_family, std::string_view start,
                                           std::string_view end) override {
    return db_.ApproximateSize(column_family, start, end);
  }

  Stats GetStats() override { return db_.GetStats(); }

  std::vector<HotKey> HotKeys() override { return db_.HotKeys(); }

  std::vector<TableInfo> ListTables() override { return db_.ListTables(); }

  std::vector<SegmentInfo> ListSegments() override { return db_.ListSegments(); }

  Groups& groups() override { return db_.groups(); }

  Integrity* integrity() override { return db_.integrity(); }

 private:
  DB& db_;
  const Hook write_;
};

}  // namespace nokv::backup
