// The embedded database: a directory, opened by one process (or by several that only read), and
// used by any number of threads.
//
// Keys are byte strings of 1 byte to 64 KiB, ordered bytewise. Values have up to 1 GiB. A call that
// exceeds a limit returns InvalidArgument. While the disk is full, writes return ResourceExhausted,
// but reads and deletes still work; writes work again once there is space. After a failed sync or
// append, or when background work finds damage without Options::repair_damage, every write returns
// FailedPrecondition with the cause until the database is opened again.
//
// Thread-safety: safe, except that the destructor must run alone.
#pragma once

#include "engine/backup.h"
#include "engine/base/status.h"
#include "engine/bulk_load.h"
#include "engine/groups.h"
#include "engine/iterator.h"
#include "engine/options.h"
#include "engine/shared_memory.h"
#include "engine/stats.h"
#include "engine/transaction.h"
#include "engine/write_batch.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv {

class Integrity;

inline constexpr size_t kKeyBytesMax = 64 << 10;
inline constexpr size_t kValueBytesMax = 1 << 30;

// The result of recovery in DB::Open().
struct RecoveryReport {
  uint64_t records_replayed = 0;
  uint64_t bytes_replayed = 0;
  uint64_t bytes_cut = 0;      // Incomplete end of log or manifest. No guaranteed write is lost.
  uint64_t records_cut = 0;    // Valid records dropped because a power cut left a gap before them.
  std::string cut_position;    // For example "segment 12 at 4096". Empty if nothing was cut.
  uint64_t files_removed = 0;  // Files left behind by work that a crash interrupted.
  double seconds = 0;
};

// Keeps one state of the database readable until it is destroyed. Destroy it before the database.
class Snapshot {
 public:
  virtual ~Snapshot() = default;
};

// A value that is read without a copy if possible. Its bytes stay valid until the object is
// destroyed or used for another read. Destroy it before the database.
class PinnedValue {
 public:
  std::string_view value() const { return value_; }

 private:
  friend class DBImpl;

  std::shared_ptr<const void> pin_;
  std::string_view value_;
};

// One key of a MultiGet().
struct Lookup {
  std::string_view key;
  bool wants_value = true;  // False: only looks up existence and expiry, which is cheaper.

  // The result, set by MultiGet().
  bool is_found = false;
  uint64_t expiry_ms = 0;  // Unix milliseconds; 0 for never.
  std::string_view value = {};
};

// Keeps the values that MultiGet() returns valid until it is destroyed or used again. Destroy it
// before the database.
class PinnedValues {
 private:
  friend class DBImpl;

  std::shared_ptr<const void> pin_;
};

class DB {
 public:
  // Opens or creates the database. InvalidArgument for invalid options, NotFound if it doesn't
  // exist and `create_if_missing` is false or `read_only` is true, FailedPrecondition if another
  // process has it open (unless both only read), DataLoss with file and offset if it is damaged,
  // Unimplemented if a newer version wrote it, PermissionDenied if this user may not use its files,
  // AlreadyExists if `directory` is a file. A directory with other files in it is refused and not
  // changed: FailedPrecondition, or DataLoss if it could be a damaged database.
  static absl::StatusOr<std::unique_ptr<DB>> Open(const Options& options,
                                                  RecoveryReport* report = nullptr);

  // Stops background work and syncs every write. Unflushed writes stay in the log. The manifest
  // records where the log ends, so the next Open() returns DataLoss if the end of the log is
  // missing or damaged.
  virtual ~DB() = default;

  // --- Writing. When a call returns, all readers see its changes, and they survive the crashes
  // that their Durability level covers.

  virtual absl::Status Write(const WriteBatch& batch, const WriteOptions& options = {}) = 0;

  absl::Status Set(std::string_view key, std::string_view value, const WriteOptions& options = {});
  // Returns InvalidArgument unless `ttl` is at least a millisecond.
  virtual absl::Status SetWithTTL(std::string_view key, std::string_view value, absl::Duration ttl,
                                  const WriteOptions& options = {}) = 0;
  absl::Status Del(std::string_view key, const WriteOptions& options = {});
  absl::Status Delete(std::string_view key, const WriteOptions& options = {});  // Same as Del().
  absl::Status DeleteRange(std::string_view start, std::string_view end,
                           const WriteOptions& options = {});

  // Writes one change to any column family. The caller needs no WriteBatch. Set(), Del() and
  // DeleteRange() call it.
  virtual absl::Status Apply(const Change& change, const WriteOptions& options = {}) = 0;

  // Calls Options::merge with the key's value and `operand`, stores the result as the new value,
  // and returns it. Concurrent writes of the key are never lost, so threads can share counters. The
  // key keeps its expiry. FailedPrecondition without Options::merge.
  virtual absl::StatusOr<std::string> Merge(
      std::string_view key, std::string_view operand, const WriteOptions& options = {},
      ColumnFamilyHandle column_family = kDefaultColumnFamily) = 0;

  // --- Transactions: see engine/transaction.h.

  virtual std::unique_ptr<Transaction> BeginTransaction(const TransactionOptions& options = {}) = 0;

  // Calls `work` with a new transaction and commits it. After a conflict it repeats both. After
  // three conflicts the transaction gets a turn, in which other writers of its keys wait. It
  // returns Aborted only after 100 attempts, for example if `work` itself writes these keys outside
  // the transaction. If `work` returns an error, nothing is changed and the error is returned.
  absl::Status RunTransaction(const std::function<absl::Status(Transaction& transaction)>& work,
                              const WriteOptions& options = {});

  // --- Bulk loads.

  // Begins to add many rows in key order, see engine/bulk_load.h.
  virtual absl::StatusOr<std::unique_ptr<BulkLoad>> NewBulkLoad() = 0;

  // --- Write delays and durability.

  // The time that a write of `bytes` should take at least, because flushes, compactions or garbage
  // collection are behind. Zero while they keep up. Takes no lock.
  virtual absl::Duration WriteDelay(uint64_t bytes) const = 0;

  // Calls `done` once every write acknowledged before this call survives a power cut, or with the
  // error. `done` runs on an executor thread, never inside this call. It must neither block nor
  // call the database.
  virtual void SyncLog(std::function<void(absl::Status)> done) = 0;

  // --- Reading. Reads wait for the disk if necessary. If the thread has a MemoryReads object
  // (engine/base/memory_reads.h), reads that it forbids fail instead of waiting.

  // Returns true and the value, or false if the key is absent. Reuses the storage of `value`.
  virtual absl::StatusOr<bool> Get(const ReadOptions& options, std::string_view key,
                                   std::string* value) = 0;
  // Like the Get() above, but usually doesn't copy a large value.
  virtual absl::StatusOr<bool> Get(const ReadOptions& options, std::string_view key,
                                   PinnedValue* value) = 0;
  // Returns the value, or nothing if the key is absent.
  absl::StatusOr<std::optional<std::string>> Get(std::string_view key,
                                                 const ReadOptions& options = {});

  // Returns true and the expiry in Unix milliseconds (0: never), or false if the key is absent.
  virtual absl::StatusOr<bool> GetExpiry(const ReadOptions& options, std::string_view key,
                                         uint64_t* expiry_ms) = 0;

  // Reads all keys from one state of the database. The results are in the order of `keys`.
  virtual absl::StatusOr<std::vector<std::optional<std::string>>> MultiGet(
      const ReadOptions& options, std::span<const std::string_view> keys) = 0;

  // Looks up all keys in one state of the database. Usually doesn't copy large values. Much cheaper
  // than one call for each key, because the memory accesses of different keys overlap.
  virtual absl::Status MultiGet(const ReadOptions& options, std::span<Lookup> lookups,
                                PinnedValues* values) = 0;

  // The iterator sees the state at the time of this call, or at IteratorOptions::snapshot. Destroy
  // it before the database.
  virtual std::unique_ptr<Iterator> NewIterator(const IteratorOptions& options = {}) = 0;

  virtual std::unique_ptr<Snapshot> NewSnapshot() = 0;

  // --- Column families. Names have 1 to 255 bytes; "default" is always there. With the handle of a
  // dropped family, reads and writes return InvalidArgument, and a second drop returns NotFound.
  // CreateColumnFamily() returns ResourceExhausted after 65,535 families since Open().

  virtual absl::StatusOr<ColumnFamilyHandle> CreateColumnFamily(std::string_view name) = 0;
  virtual absl::Status DropColumnFamily(ColumnFamilyHandle column_family) = 0;
  virtual absl::StatusOr<ColumnFamilyHandle> FindColumnFamily(std::string_view name) = 0;
  virtual std::vector<std::pair<std::string, ColumnFamilyHandle>> ListColumnFamilies() = 0;

  // --- Maintenance. Flushes, compactions and garbage collection also run in the background.

  // Writes the memtables to tables, so that the next Open() need not replay the writes made so far.
  virtual absl::Status Flush() = 0;

  // Flushes, then compacts every table that overlaps [start, end) down to the last level. An empty
  // `end` means up to the last key.
  virtual absl::Status CompactRange(ColumnFamilyHandle column_family, std::string_view start,
                                    std::string_view end) = 0;

  // Rewrites or frees every segment and value file in which more than `dead_ratio` and at least 10
  // % of the bytes are dead, except segments that groups still need. Returns the bytes freed on
  // disk.
  virtual absl::StatusOr<uint64_t> RunValueLogGC(double dead_ratio = 0.0) = 0;

  // Waits until no background work is left to do.
  virtual absl::Status WaitForBackgroundWork() = 0;

  // Creates a copy of the database, as it is at this call, in `directory`, which must not exist.
  // Files are hard-linked where possible, and read once to verify them. The copy survives a power
  // cut once this returns. Like Backup(), this also works with Options::read_only.
  virtual absl::Status Checkpoint(const std::string& directory) = 0;

  // Adds a backup of the database, as it is at this call, to a directory of backups, which may be
  // on another disk and is created if absent. Reads the files that it shares with earlier backups,
  // and copies those that are missing or damaged, while reads and writes go on. After a crash or an
  // error, the earlier backups are intact. engine/backup.h restores, checks and deletes backups.
  virtual absl::StatusOr<BackupInfo> Backup(const std::string& directory) = 0;

  // Reads all tables, the values that they refer to, and the log segments kept for groups. Checks
  // every checksum and every reference. Doesn't read unflushed writes. Returns the first damage
  // found as DataLoss. `progress`, if set, gets the bytes read so far and the total.
  virtual absl::Status Verify(const std::function<void(uint64_t, uint64_t)>& progress = {}) = 0;

  // Estimates the disk space of the keys in [start, end) with their values. An empty `end` means up
  // to the last key. Values that were deleted or overwritten count until a compaction drops them.
  // Reads only a few blocks, however large the range is. InvalidArgument for an unknown column
  // family.
  virtual absl::StatusOr<uint64_t> ApproximateSize(ColumnFamilyHandle column_family,
                                                   std::string_view start,
                                                   std::string_view end) = 0;

  virtual Stats GetStats() = 0;

  // The keys that are read and written most, the hottest first, at most 256. Reads through
  // iterators aren't counted. Empty unless Options::hot_key_interval is set.
  virtual std::vector<HotKey> HotKeys() = 0;

  // One entry per table and one per segment. Not part of GetStats(), because the lists can be long.
  virtual std::vector<TableInfo> ListTables() = 0;
  virtual std::vector<SegmentInfo> ListSegments() = 0;

  // --- Only for a store that replicates key ranges (groups.h).

  // The replicated logs of a database that was opened with Options::groups. Valid as long as the
  // database.
  virtual Groups& groups() = 0;

  // --- Damaged files and the scrub (engine/integrity.h).

  // Valid as long as the database. Null only in a program's own subclass.
  virtual Integrity* integrity() { return nullptr; }
};

}  // namespace nokv
