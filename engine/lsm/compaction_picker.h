// Chooses what to merge next. Pure: a function of a version and the options.
//
// Levels are sized from the bottom up. The bottom level holds most of the data, and the target of
// each level above it is a tenth of the next level's. Levels whose target would be below
// level_base_bytes are not used. Level 0 is merged into the highest level in use (O'Neil et al.
// 1996; dynamic level sizes as in Dong et al., CIDR 2017).
//
// Reasons to merge:
// 1. A newer range tombstone covers a whole table: the table is dropped without being read.
// 2. Level 0 has too many tables, or another level is larger than its target.
// 3. The entries above the bottom level exceed a share of those in it. An overwritten or deleted
//    value is known to be dead only after one merge has read both entries of its key. So this
//    limits the dead values on disk.
// 4. The deletions exceed their own share, which may be lower. A store process writes a batch as
//    one log record, so one value that isn't known to be dead can keep many others on disk. One
//    range tombstone above the bottom level is always enough. So are a few deletions that free more
//    bytes of large values than their merge reads.
// 5. Snapshots were released or values have expired: a bottom table with many droppable entries is
//    rewritten alone. A few such entries are enough if scans often pass them.
// 6. The values of a bottom table are scanned, but are not in key order (value_order.h): the table
//    is rewritten alone, with its values. Before that, most entries above it are merged into the
//    bottom level, because only values in one table can be in order.
// 7. Seeks, or scans that pass deletions, have lost as much time in tables above the bottom level
//    as their merge takes, or more if it moves little down (seek_cost.h).
// 8. A level has many small tables next to each other (small_files.h).
//
// Thread-safety: pure functions.
#pragma once

#include "engine/lsm/value_order.h"
#include "engine/lsm/version.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv::lsm {

struct PickerOptions {
  uint64_t level_base_bytes = 64 << 20;
  uint32_t level0_tables_max = 4;
  // Allows twice as many while level 0 is smaller than the level that it is merged into.
  bool saves_merges = false;
  double upper_share_max = 0.15;    // Entries above the bottom level per entry in it.
  double deletion_share_max = 1e9;  // Deletions above the bottom level per entry in it.
  std::vector<Sequence> snapshots;  // Ascending.
  uint64_t now_ms = 0;
  uint32_t sorted_after_scans = kNeverSorted;  // See IsWorthSorting().
  uint64_t sorted_bytes_max = UINT64_MAX;      // Bytes of values to sort in one compaction.
  uint64_t seek_merge_bytes_max = UINT64_MAX;  // Bytes to read in one merge because of seeks.
  uint64_t small_table_bytes = 0;              // See SmallTableBytes().
};

struct Compaction {
  uint16_t column_family = 0;
  uint32_t level = 0;  // The level of `inputs`.
  uint32_t output_level = 0;
  TableList inputs;                   // Level 0: newest first.
  TableList overlapping;              // Tables of output_level to merge with, in key order.
  std::vector<DeletedTable> dropped;  // Covered by range tombstones: deleted without being read.
  // If not 0: move about this many bytes of the first values into key order.
  uint64_t sorted_bytes = 0;

  // Whether the inputs can move down without a rewrite. Tables with deletions can't move to the
  // bottom level, because the deletions would stay there for good.
  bool IsMove() const {
    if (inputs.empty() || !overlapping.empty() || (level == 0 && inputs.size() > 1)) return false;
    if (level == output_level) return false;
    if (output_level < kBottomLevel) return true;
    for (const TableRef& table : inputs) {
      if (table->summary.tombstones + table->summary.range_tombstones > 0) return false;
    }
    return true;
  }

  bool IsDrop() const { return inputs.empty(); }
};

// The next compaction, or nothing if none is due.
std::optional<Compaction> PickCompaction(const Version& version, const PickerOptions& options);

// Like PickCompaction(), but only for reason 8.
std::optional<Compaction> PickSmallTables(const Version& version, const PickerOptions& options);

// The next step of a manual compaction of [start, end] to the bottom level. Empty `end`: to the
// last key. Returns nothing if all data is already in the bottom level, and none of it can be
// dropped or needs sorting.
std::optional<Compaction> PickManual(const Version& version, uint16_t column_family,
                                     std::string_view start, std::string_view end,
                                     const PickerOptions& options);

// Entries of a bottom table that a rewrite would certainly drop: old versions and deletions that no
// snapshot needs, and the expiring values if all of them have expired.
uint64_t DroppableEntries(const table::TableSummary& summary, const PickerOptions& options);

// Whether no table below `level` can hold a key in [start, end].
bool IsBottomFor(const Family& family, uint32_t level, std::string_view start,
                 std::string_view end);

// The level that level 0 is merged into: the highest one that the family uses below level 0.
uint32_t BaseLevel(const Family& family, uint64_t level_base_bytes);

}  // namespace nokv::lsm
