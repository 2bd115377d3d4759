// Reads one table. Its index and filter stay in memory while the table is open. Its blocks are read
// through the block cache. Every byte is checked against its checksum when it is read from the
// file, and each error names the file, the offset and both checksums.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/status.h"
#include "engine/table/block_cache.h"
#include "engine/table/entry.h"
#include "engine/table/table_builder.h"
#include "engine/vfs/file_system.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::table {

class BlockCursor;
class TableFile;

// Iterates over the versions of a table in the order of CompareVersions. The iterator keeps its
// block alive. So entry() needs no EpochGuard, and stays valid until the position changes. After an
// error, Valid() is false and status() has the error; another Seek tries again. The table must
// outlive the iterator. Thread-safety: none.
//
// Valid() and entry() are not virtual, because merges call them more often than Next().
class TableIterator {
 public:
  virtual ~TableIterator() = default;

  bool Valid() const { return here_ != nullptr; }

  virtual void SeekToFirst() = 0;
  virtual void SeekToLast() = 0;
  // First version at or after (key, sequence) in the order of CompareVersions: with kSequenceMax,
  // the newest version of the first key >= `key`.
  virtual void Seek(std::string_view key, Sequence sequence) = 0;
  virtual void Next() = 0;
  virtual void Prev() = 0;

  const Entry& entry() const { return *here_; }

  virtual absl::Status status() const = 0;

  // The cursor that has entry(), or null. If its TryNext() succeeds, this iterator has moved as by
  // Next(). This lets loops avoid the virtual call. Ask again after any other move.
  BlockCursor* cursor() const { return cursor_; }

 protected:
  // Sets what Valid() and entry() use: null, or the iterator's only Entry object, whose address
  // never changes.
  void StandAt(const Entry* entry, BlockCursor* cursor = nullptr) {
    here_ = entry;
    cursor_ = cursor;
  }

 private:
  const Entry* here_ = nullptr;
  BlockCursor* cursor_ = nullptr;
};

class Table {
 public:
  // Reads footer, index, filter, tombstones and summary. `cache` outlives the table. `name` is
  // used in errors. If the file was built without sequences, all its versions and range tombstones
  // have `sequence`. For other files it has no effect.
  static absl::StatusOr<std::shared_ptr<const Table>> Open(std::unique_ptr<vfs::ReadableFile> file,
                                                           std::string name, BlockCache& cache,
                                                           Sequence sequence = 0);

  // For a file that Open() has refused because of `damage`. `summary` is the manifest's copy. If
  // more than its filter and summary is damaged, the table behaves like one unreadable block.
  static std::shared_ptr<const Table> OpenDamaged(std::unique_ptr<vfs::ReadableFile> file,
                                                  std::string name, BlockCache& cache,
                                                  const TableSummary& summary,
                                                  const absl::Status& damage);

  ~Table();

  // The hash of a key for Get() and MayContain(). It is the same for all tables.
  static uint64_t HashKey(std::string_view key);

  // False only if no key with this hash is in the table. Doesn't read the file.
  bool MayContain(uint64_t key_hash) const;

  // Finds the newest version of `key` with sequence <= `bound`. False if the table has none.
  // Ignores range tombstones. The caller must hold an EpochGuard as long as it uses `entry`. The
  // entry's key is the view `key`.
  absl::StatusOr<bool> Get(std::string_view key, uint64_t key_hash, Sequence bound,
                           Entry* entry) const;

  // The parts of Get(), for lookups that load into the CPU cache ahead what they will read.
  void PrefetchFilter(uint64_t key_hash) const;
  // Returns the only block that can have the key, or null if the table doesn't have it. Returns
  // nothing if the block is not in memory. Valid as long as the caller's EpochGuard.
  std::optional<const Block*> FindCachedBlock(std::string_view key, uint64_t key_hash,
                                              Sequence bound) const;
  bool GetFrom(const Block& block, std::string_view key, Sequence bound, Entry* entry) const;

  std::unique_ptr<TableIterator> NewIterator(bool fill_cache = true) const;

  // The table's range tombstones, sorted by start, then newest first.
  const std::vector<RangeTombstone>& range_tombstones() const;

  const TableSummary& summary() const;

  // Ordinals of the values in `segment` that entries of this table refer to, ascending. Reads the
  // file.
  absl::StatusOr<std::vector<uint32_t>> LiveOrdinals(uint32_t segment) const;

  // Estimates the bytes of the entries of [start, end), with the values that they refer to. An
  // empty `end` means no end. Reads at most a few blocks.
  absl::StatusOr<uint64_t> ApproximateSize(std::string_view start, std::string_view end) const;

  // Reads every block and checks checksums, order, filter and summary.
  absl::Status Verify(const std::function<void(uint64_t bytes)>& progress = {}) const;

  struct LostBlock {
    std::string first;  // Bounds of its keys, both included.
    std::string last;
    absl::Status cause;
  };

  // Calls `visit` for each version that the cache or the file still has, in order, and `lose` for
  // each other block. Stops if one of them returns an error.
  absl::Status Salvage(const std::function<absl::Status(const Entry&)>& visit,
                       const std::function<absl::Status(const LostBlock&)>& lose) const;

 private:
  explicit Table(std::unique_ptr<const TableFile> file);

  const std::unique_ptr<const TableFile> file_;
};

}  // namespace nokv::table
