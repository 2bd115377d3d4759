// The set of files that make up one state of the database: tables by column family and level, and
// where the values of each segment are. Immutable; each edit makes a new one.
//
// Invariants
// 1. Level 0 is ordered newest first, and its tables may overlap. In every other level the tables
//    are in key order, and no key has versions in two of them. (If a range tombstone ends at a
//    table's largest key, that key may also be the smallest one of the next table.)
// 2. For one key, every version in a level is newer than every version in the levels below it.
// 3. live_bytes of a segment is exactly the sum, over all tables, of the records they refer to. If
//    several tables refer to parts of one record, it counts several times.
//
// Thread-safety: immutable.
#pragma once

#include "engine/base/status.h"
#include "engine/log/value_log_reader.h"
#include "engine/lsm/memtable.h"
#include "engine/lsm/range_tombstones.h"
#include "engine/lsm/value_reader_index.h"
#include "engine/lsm/version_edit.h"
#include "engine/table/table.h"

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace nokv::lsm {

inline constexpr uint32_t kLevels = 7;
inline constexpr uint32_t kBottomLevel = kLevels - 1;

struct TableFile {
  uint64_t number = 0;
  table::TableSummary summary;
  std::shared_ptr<const table::Table> table;
  std::unique_ptr<const RangeTombstones> range_tombstones;  // Null if there are none.
  // Estimated share of the table's entries that replace an older entry in a lower level. 0 if
  // unknown.
  double replaced_share = 0;
  // Estimated bytes of large values that the table's deletions hide. Lost at a restart.
  uint64_t deleted_value_bytes = 0;
  // Values that scans have read from scattered places, see value_order.h. Lost at a restart.
  mutable std::atomic<uint64_t> scattered_reads{0};
  // The time that readers have lost in this table, in seeks: see seek_cost.h. Lost at a restart.
  mutable std::atomic<uint64_t> seeks{0};
  // Set by value_order.cc once it has found that most values are not in key order.
  mutable std::atomic<bool> is_known_unsorted{false};

  uint64_t value_bytes() const {
    uint64_t bytes = 0;
    for (const table::SegmentReference& reference : summary.segments) {
      bytes += reference.record_bytes;
    }
    return bytes;
  }

  // Whether the keys of the table overlap [start, end], bounds included.
  bool Overlaps(std::string_view start, std::string_view end) const {
    return summary.smallest_key <= end && summary.largest_key >= start;
  }
};

using TableRef = std::shared_ptr<const TableFile>;
using TableList = std::vector<TableRef>;

struct Family {
  std::string name;
  std::array<TableList, kLevels> levels;
};

struct SegmentSpace {
  uint64_t size_bytes = 0;  // Size when the segment was sealed.
  uint32_t value_file = 0;  // The file that has the segment's values; 0: the segment's own file.
  uint64_t live_bytes = 0;
  uint32_t live_values = 0;
  std::shared_ptr<const log::ValueLogReader> reader;
};

struct ValueFileSpace {
  uint64_t size_bytes = 0;
  uint64_t live_bytes = 0;
  uint32_t segments = 0;  // Segments whose values are in this file.
};

// Opens the files that an edit refers to. The database implements it (../db/files/live_files.h).
class FileOpener {
 public:
  virtual ~FileOpener() = default;
  // `sequence` as for table::Table::Open().
  virtual absl::StatusOr<std::shared_ptr<const table::Table>> OpenTable(uint64_t number,
                                                                        Sequence sequence) = 0;
  virtual absl::StatusOr<std::shared_ptr<const log::ValueLogReader>> OpenSegment(
      uint32_t number) = 0;
  virtual absl::StatusOr<std::shared_ptr<const log::ValueLogReader>> OpenInValueFile(
      uint32_t value_file, uint32_t segment) = 0;

  // Called after OpenTable() has failed with `error`. See table::Table::OpenDamaged().
  virtual absl::StatusOr<std::shared_ptr<const table::Table>> OpenDamagedTable(
      const NewTable& /*table*/, const absl::Status& error) {
    return error;
  }
};

class Version {
 public:
  Version() = default;

  // Returns the state after `edit`. DataLoss if the edit contradicts this state or a file is
  // damaged.
  absl::StatusOr<std::shared_ptr<const Version>> Apply(const VersionEdit& edit,
                                                       FileOpener& opener) const;

  // Applies one of a manifest's edits without opening files or checking references. After the last
  // edit, FinishFold() does both.
  absl::Status Fold(const VersionEdit& edit);
  absl::Status FinishFold(FileOpener& opener);

  // An edit that creates this state from an empty one.
  VersionEdit ToEdit() const;

  const std::map<uint16_t, Family>& families() const { return families_; }

  // The highest number that a family has ever had.
  uint16_t highest_family() const { return highest_family_; }

  const Family* family(uint16_t id) const {
    const auto found = families_.find(id);
    return found == families_.end() ? nullptr : &found->second;
  }

  const std::map<uint32_t, SegmentSpace>& segments() const { return segments_; }

  const std::map<uint32_t, ValueFileSpace>& value_files() const { return value_files_; }

  // Reads the values of `segment`. Null if the segment is unknown.
  const log::ValueLogReader* reader(uint32_t segment) const { return readers_.Find(segment); }

  // Segments below the log boundary that are kept for records of groups, with their sizes in bytes.
  const std::map<uint32_t, uint64_t>& held_segments() const { return held_segments_; }

  const std::map<uint64_t, uint64_t>& marks() const { return marks_; }

  // Whether the file of this segment is still needed. The segment must be below the log boundary.
  bool NeedsSegmentFile(uint32_t number) const {
    const auto space = segments_.find(number);
    return (space != segments_.end() && space->second.value_file == 0) ||
           held_segments_.contains(number);
  }

  uint32_t log_boundary() const { return log_boundary_; }

  // The number of entries in all tables.
  uint64_t entries() const;

  // Set if a close wrote the last edit, see VersionEdit. Not part of ToEdit().
  std::optional<uint32_t> closed_log_end() const { return closed_log_end_; }

  uint64_t next_file_number() const { return next_file_number_; }

  uint64_t database_id() const { return database_id_; }

  uint64_t boot_id() const { return boot_id_; }

  // The highest sequence in any table.
  Sequence newest_sequence() const;

  uint64_t table_bytes() const;
  uint64_t live_value_bytes() const;
  uint64_t segment_bytes() const;  // Of segments and value files. Held segments: only live values.

  // Bytes of values on disk that are known to be dead, per live byte. 0 if they are less than 64
  // KiB.
  double dead_value_share() const;

 private:
  void ApplyNumbers(const VersionEdit& edit);
  void ApplyGroups(const VersionEdit& edit);
  absl::Status ApplyFamilies(const VersionEdit& edit);
  absl::Status ApplyTables(const VersionEdit& edit, FileOpener* opener);
  absl::Status ApplySegments(const VersionEdit& edit, FileOpener* opener);
  void AddLive(const table::TableSummary& summary, bool is_added);
  absl::Status CheckReferences() const;
  void IndexHosts();

  std::map<uint16_t, Family> families_;
  uint16_t highest_family_ = 0;
  std::map<uint32_t, SegmentSpace> segments_;
  std::map<uint32_t, ValueFileSpace> value_files_;
  std::map<uint32_t, uint64_t> held_segments_;
  uint32_t held_begin_ = 0;
  std::map<uint64_t, uint64_t> marks_;
  uint32_t log_boundary_ = 1;
  std::optional<uint32_t> closed_log_end_;
  uint64_t next_file_number_ = 1;
  uint64_t database_id_ = 0;
  uint64_t boot_id_ = 0;
  ValueReaderIndex readers_;
};

// The tables of a sorted level that may hold keys in [start, end], in order.
std::pair<size_t, size_t> OverlappingRange(const TableList& level, std::string_view start,
                                           std::string_view end);

// The size of the files of `tables`.
uint64_t BytesOf(std::span<const TableRef> tables);

// The tables of a sorted level that overlap the range from the smallest key of `tables` to their
// largest. `tables` must not be empty.
std::span<const TableRef> Overlapping(const TableList& level, std::span<const TableRef> tables);

// The first table of a sorted level whose largest key is >= `key`.
size_t FirstTableFor(const TableList& level, std::string_view key);

// False only if no table has a version of `key`. Reads nothing from disk. `hash` is
// table::Table::HashKey(key).
bool MayContain(const Family& family, std::string_view key, uint64_t hash);

// Estimated bytes of the large values in the tables whose keys `memtable` deletes or gives small
// values, or with `counts_puts` any values. Looks up a sample of the keys, which may read the disk.
uint64_t DeletedValueBytes(const MemTable& memtable, const Family& family,
                           bool counts_puts = false);

// Estimated share of the keys of `memtable` that the tables or the `older` memtables already have.
// Looks up `sample` keys. In tables it uses only the filters, so it reads nothing from disk.
double ReplacedShare(const MemTable& memtable, const Family& family,
                     const std::vector<const MemTable*>& older = {}, size_t sample = 1024);

}  // namespace nokv::lsm
