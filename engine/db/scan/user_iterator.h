// The iterator that users get. Merges the internal iterators of one state, hides deletions and
// expired values, and loads values ahead of the reader.
//
// It prepares rows in batches, so that the cache misses or disk reads for their values overlap. A
// batch grows with the length of the scan, unless the user has told how many rows to expect.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/key_buffer.h"
#include "engine/db/files/cache_bypass.h"
#include "engine/db/files/damage_list.h"
#include "engine/db/scan/ordered_reads.h"
#include "engine/db/scan/read_ahead.h"
#include "engine/db/scan/repeated_scans.h"
#include "engine/db/state/read_state.h"
#include "engine/iterator.h"
#include "engine/log/record_view.h"
#include "engine/log/value_log_reader.h"
#include "engine/lsm/internal_iterator.h"
#include "engine/lsm/level_iterator.h"
#include "engine/options.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <vector>

namespace nokv {

class UserIterator final : public Iterator {
 public:
  struct Context {
    Clock* clock;
    log::ReadChecks checks;
    ReadAhead* read_ahead;
    CacheBypass* bypass;
    RepeatedScans* repeated_scans;
    DamageList* damage;
  };

  // Call inside the EpochGuard under which `state` was loaded.
  UserIterator(const ReadState& state, const Context& context, const IteratorOptions& options,
               Sequence bound);

  bool Valid() const override { return count_ > 0 && !is_lost_; }

  void SeekToFirst() override;
  void SeekToLast() override;
  void Seek(std::string_view target) override;
  void SeekForPrev(std::string_view target) override;
  void Next() override;
  void Prev() override;

  std::string_view key() const override { return rows_[first_].key.view(); }

  std::string_view value() override;
  std::string_view value_head() override;

  uint64_t expiry_ms() const override { return rows_[first_].expiry_ms; }

  absl::Status status() const override { return Valid() ? absl::OkStatus() : status_; }

 private:
  static constexpr size_t kFewRows = 4;
  static constexpr size_t kMemoryRowsMax = 32;   // In a batch of expected rows, in memory.
  static constexpr size_t kGuessedRowsMax = 16;  // The same if no more rows are expected.
  static constexpr size_t kDiskFewRows = 16;     // While values come from the disk.
  static constexpr size_t kDirectRowsMax = 64;   // The same for rows that share their requests.
  static constexpr size_t kDirectExpectedRowsMax = 128;
  static constexpr size_t kDirectRowsFirst = 32;
  static constexpr size_t kManyValues = 8;
  static constexpr uint64_t kBatchBytesMax = 1 << 20;
  static constexpr size_t kKeptBytesMax = 512 << 10;  // In a slot whose row was passed.
  static constexpr size_t kRowsFirst = 2;
  // Rows ahead of the reader are prepared only if at most this many deleted ones lie before them.
  static constexpr uint32_t kSkippedAheadMax = 16;
  static constexpr size_t kPrefetchRows = 6;
  static constexpr uint32_t kNearOrdinals = 16;
  static constexpr uint32_t kScatteredReadsPerNote = 64;
  // A read from disk counts as this many reads from memory, because it takes much longer.
  static constexpr uint32_t kScatteredReadsOnDisk = 12;
  // The same while scans come back to the same rows. Such scans will probably go on.
  static constexpr uint32_t kRepeatedReadsOnDisk = 96;
  // A longer scan is probably an export, even if other scans are repeated.
  static constexpr size_t kExportRows = 4096;

  enum class Direction { kForward, kBackward };
  enum class Loaded : uint8_t { kNothing, kHead, kAll };
  // A read of the record together with others. If kWanted, it will bypass the page cache.
  enum class Direct : uint8_t { kNo, kWanted, kDone };

  // One visible row. Its value is read when the user asks for it, unless it came with the key.
  struct Row {
    KeyBuffer key;
    uint64_t expiry_ms = 0;
    const MemtableSet* memtables = nullptr;  // Where `version` is from, or null.
    const lsm::MemVersion* version = nullptr;
    const log::ValueLogReader* reader = nullptr;
    table::ValueHandle handle;
    log::MappedRecord record;  // Set by Locate().
    ValuePart part;            // Where the value is in that record, if is_part.
    bool is_part = false;
    std::string bytes;       // Holds an inline value, one read by pread, or a head.
    std::string_view value;  // The part that is loaded.
    Loaded loaded = Loaded::kNothing;
    Direct direct = Direct::kNo;  // If kDone, `bytes` has the record.

    void Locate() {
      record = reader != nullptr ? reader->Locate(handle.ordinal, handle.record_bytes)
                                 : memtables->Locate(*version);
    }

    // Verifies the checksum of `record`, which must be mapped.
    bool IsIntact() const {
      const log::Position position =
          reader == nullptr
              ? version->sequence
              : reader->PositionAt(static_cast<uint64_t>(record.bytes - reader->mapped().data()));
      return log::HasRightChecksum({record.bytes, record_bytes()}, position);
    }

    // Size of the bytes that a read of the value needs.
    uint64_t stored_bytes() const {
      if (loaded == Loaded::kAll) return value.size();
      if (version != nullptr) return version->record_bytes;
      return is_part ? part.size : handle.record_bytes;
    }

    uint32_t record_bytes() const {
      return version != nullptr ? version->record_bytes : handle.record_bytes;
    }
  };

  struct Source {
    std::unique_ptr<lsm::InternalIterator> iterator;
    const MemtableSet* memtables;  // For a memtable; null for tables.
    uint32_t level = 0;            // For tables.
  };

  void AddSources(const ReadState& state, uint16_t family);
  // False, with status_ set, if the source failed.
  bool Check(const Source& source);
  bool CheckAll();
  // Call when all sources were moved to the place of `key`.
  void EndSeek(std::string_view key);
  // Goes to the next row in the same direction.
  void Advance();
  // Prepares a batch of rows if none is left. Then prefetches the values of the next few.
  void Fill();
  void PrepareBatch();
  // Finds the records of a new batch in memory.
  void LocateValues();
  // Makes room for so many rows. Requires `count_ == 0`.
  void ReserveRows(size_t rows);

  // How many rows the user expects from the current one on. 0 if that is not known.
  size_t ExpectedRows() const {
    return options_.expected_rows - std::min<size_t>(options_.expected_rows, passed_);
  }

  bool NeedsRecord(const Row& row) const {
    return row.loaded == Loaded::kNothing || (row.loaded == Loaded::kHead && wants_values_);
  }

  // --- user_iterator_disk.cc

  // Like Fill(), for values that come from the disk: prepares rows in batches, and starts to
  // read all of their values.
  void FillFromDisk();
  void BeginFromDisk();  // After a seek.
  // The same for a scan that bypasses the page cache. The reads wait for ReadWantedRows().
  void FillDirectly();
  // If the value is not in memory, plans or starts its read and returns true.
  bool StartRead(Row& row);
  // Calls StartRead(), and passes the answer on to the database's ReadAhead.
  bool AskAbout(Row& row);
  void ReadWantedRows();
  // If the records of the next rows directly follow the current one, copies all with one call.
  void CopyNeighbours();

  // ---

  // Prepares one more row. False at the end of the range and after a failure. If a row is prepared
  // already, also false after kSkippedAheadMax deleted rows.
  bool PrepareRow() {
    return direction_ == Direction::kForward ? PrepareRowTowards<Direction::kForward>()
                                             : PrepareRowTowards<Direction::kBackward>();
  }

  // A template, because a scan calls it for each row: with a variable direction it is slower.
  template <Direction direction>
  bool PrepareRowTowards();
  // The source with the next key in `direction`, or null at the end. If several have this key,
  // returns the one with the newest version and puts the others into tied_.
  Source* PickSource(Direction direction);
  // Moves every source that is at the key of `row` to the next key in `direction`.
  void MovePast(const Row& row, Source* picked, Direction direction);
  // Fills `row` from the current version of `source`. False if it is deleted or expired.
  bool MakeRow(const Source& source, Row* row);
  bool MakeMemRow(const Source& source, Row* row);
  bool MakeTableRow(const Source& source, Row* row);
  // Tells the database that this iterator has passed many rows, of which `row` is the last.
  void NoteSkipped(const Source& source, const Row& row) const;
  // Call after `rows` dead rows in a row, up to `key`. Moves past the gap there, if one is known.
  void JumpOverGap(std::string_view key, uint32_t rows);
  void Prefetch(Row& row);
  log::ReadChecks CurrentChecks() const;
  absl::Status LoadValue(Row* row);
  // Like LoadValue(), for most values in memory. False if LoadValue() must be called.
  bool PeekValue(Row* row);
  // Notices if scans read values from scattered places.
  void NotePlace(const Row& row);
  // Loads at least the head of the value.
  absl::Status LoadHead(Row* row);
  // The current row can't be read: makes the iterator invalid and returns no bytes.
  std::string_view Lose(absl::Status status);

  bool IsBelowLower(std::string_view key) const {
    return !options_.lower_bound.empty() && key < options_.lower_bound;
  }

  bool IsAtUpper(std::string_view key) const {
    return !options_.upper_bound.empty() && key >= options_.upper_bound;
  }

  // Whether the range ends before `key`.
  bool IsOutside(std::string_view key, Direction direction) const {
    return direction == Direction::kForward ? IsAtUpper(key) : IsBelowLower(key);
  }

  Row& RowAt(size_t i) { return rows_[(first_ + i) & (row_slots_ - 1)]; }

  void Reset(Direction direction);

  const ReadStateRef state_;
  const Context context_;
  const IteratorOptions options_;
  const Sequence bound_;
  std::vector<Source> sources_;
  bool has_upper_tables_ = false;  // Some sources are tables above the bottom level.
  uint32_t seeks_ = 0;             // In these tables.
  uint32_t skipped_ = 0;           // Deleted and expired rows.
  std::vector<Source*> tied_;      // Sources with the picked key, besides the picked one.
  // leader_: the source picked last, if no other source had its key and none has moved since.
  // second_: the source with the next key if leader_ is left out.
  Source* leader_ = nullptr;
  Source* second_ = nullptr;
  std::vector<const lsm::RangeTombstones*> range_tombstones_;
  Direction direction_ = Direction::kForward;
  absl::Status unusable_;  // Why the iterator can't be used at all.
  absl::Status status_;    // Since the last seek. May be about rows ahead of the user.
  bool is_lost_ = false;   // The value of the current row could not be read.

  // A ring buffer. rows_[first_] is the current row, count_ rows from there on are prepared, and
  // the values of the first fetched_ of them were prefetched.
  size_t row_slots_ = kFewRows;  // A power of two.
  std::array<Row, kFewRows> few_rows_;
  Row* rows_ = few_rows_.data();
  std::unique_ptr<Row[]> many_rows_;  // Replaces few_rows_ for larger batches.
  size_t first_ = 0;
  size_t count_ = 0;
  size_t fetched_ = 0;
  size_t ahead_ = 1;          // The size of the next batch, before its limits.
  size_t loaded_values_ = 0;  // By LoadValue(), since the last seek.
  size_t passed_ = 0;         // Rows since the last seek.
  bool is_direct_ = false;    // This scan bypasses the page cache.
  bool wants_many_ = false;   // The scan of this thread before this one has read many values.
  bool at_end_ = false;       // The sources have no more rows in this direction.
  // Whether value() was called after the last value_head(). If not, rows with a head need no
  // prefetch.
  bool wants_values_ = false;
  std::string here_;  // A copy of the key to seek to, or of DeadRun::first.

  OrderedReads reads_;
  table::ValueHandle last_read_;  // The last value from the log since the last seek.
  // Whether the last scan of this thread, in any database, has read many values from the disk.
  inline static constinit thread_local bool has_read_many_ = false;
  // Reads of this thread, in any database, that are not reported yet.
  inline static constinit thread_local uint32_t scattered_reads_ = 0;
};

}  // namespace nokv
