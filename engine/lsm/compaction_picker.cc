#include "engine/lsm/compaction_picker.h"

#include "engine/lsm/seek_cost.h"
#include "engine/lsm/small_files.h"

#include <algorithm>
#include <utility>

namespace nokv::lsm {
namespace {

constexpr uint64_t kFanOut = 10;

uint64_t EntriesOf(const TableList& level) {
  uint64_t entries = 0;
  for (const TableRef& table : level) entries += table->summary.entries;
  return entries;
}

TableList OverlappingIn(const TableList& level, const TableList& inputs) {
  const std::span<const TableRef> tables = Overlapping(level, inputs);
  return {tables.begin(), tables.end()};
}

Compaction MakeCompaction(const Family& family, uint16_t id, uint32_t level, TableList inputs,
                          uint32_t output_level) {
  Compaction compaction;
  compaction.column_family = id;
  compaction.level = level;
  compaction.output_level = output_level;
  // A range tombstone may end at the key where the next table of a sorted level begins. So tables
  // that share a boundary key must move together.
  compaction.inputs = level == 0 ? std::move(inputs) : OverlappingIn(family.levels[level], inputs);
  compaction.overlapping = OverlappingIn(family.levels[output_level], compaction.inputs);
  return compaction;
}

// The table whose merge rewrites the fewest bytes of the next level per byte of its own.
TableList CheapestTable(const Family& family, uint32_t level) {
  const TableList& tables = family.levels[level];
  TableRef best;
  double best_cost = 0;
  for (const TableRef& table : tables) {
    const TableList below = OverlappingIn(family.levels[level + 1], {table});
    const double cost =
        static_cast<double>(BytesOf(below)) / static_cast<double>(table->summary.size_bytes + 1);
    if (best == nullptr || cost < best_cost) {
      best = table;
      best_cost = cost;
    }
  }
  return {best};
}

// Whether the fragment's newest tombstone deletes everything in the table, for every reader.
bool Covers(const RangeTombstones::Fragment& fragment, const table::TableSummary& summary,
            const std::vector<Sequence>& snapshots) {
  const Sequence newest = fragment.sequences.front();
  if (summary.smallest_key < fragment.start || summary.largest_key >= fragment.end ||
      summary.sequence_max >= newest) {
    return false;
  }
  const auto between = std::lower_bound(snapshots.begin(), snapshots.end(), summary.sequence_min);
  return between == snapshots.end() || *between >= newest;
}

// Tables that a newer range tombstone deletes as a whole, for every reader.
std::vector<DeletedTable> CoveredTables(const Family& family, uint16_t id,
                                        const PickerOptions& options) {
  std::vector<DeletedTable> covered;
  for (uint32_t from = 0; from < kLevels; ++from) {
    for (const TableRef& source : family.levels[from]) {
      if (source->range_tombstones == nullptr) continue;
      for (const RangeTombstones::Fragment& fragment : source->range_tombstones->fragments()) {
        for (uint32_t level = from; level < kLevels; ++level) {
          for (const TableRef& table : family.levels[level]) {
            if (table == source || !Covers(fragment, table->summary, options.snapshots)) continue;
            const DeletedTable deleted{id, level, table->number};
            const bool is_new = std::find(covered.begin(), covered.end(), deleted) == covered.end();
            if (is_new) covered.push_back(deleted);
          }
        }
      }
    }
  }
  return covered;
}

// Rewrites one bottom table in place.
Compaction MakeRewrite(uint16_t id, const TableRef& table) {
  Compaction compaction;
  compaction.column_family = id;
  compaction.level = kBottomLevel;
  compaction.output_level = kBottomLevel;
  compaction.inputs = {table};
  return compaction;
}

// The fullest level from `base` to the one above the bottom. Sets `score` to its size / target.
std::optional<uint32_t> FullestLevel(const Family& family, uint32_t base, double* score) {
  std::optional<uint32_t> fullest;
  uint64_t target = std::max<uint64_t>(BytesOf(family.levels[kBottomLevel]), 1);
  for (uint32_t level = kBottomLevel - 1; level >= base && level > 0; --level) {
    target = std::max<uint64_t>(target / kFanOut, 1);
    const double level_score =
        static_cast<double>(BytesOf(family.levels[level])) / static_cast<double>(target);
    if (level_score > *score) {
      *score = level_score;
      fullest = level;
    }
  }
  return fullest;
}

// Above 1 if level 0 has enough tables for a merge into `base`.
double Level0Score(const Family& family, uint32_t base, const PickerOptions& options) {
  const TableList& level0 = family.levels[0];
  const bool may_wait = options.saves_merges && BytesOf(level0) < BytesOf(family.levels[base]);
  const uint32_t tables_max = options.level0_tables_max * (may_wait ? 2 : 1);
  const double score = static_cast<double>(level0.size()) / tables_max;
  return score >= 1.0 ? score + 1e-6 : score;
}

Compaction MakeSort(uint16_t id, const TableRef& table, const PickerOptions& options) {
  Compaction compaction = MakeRewrite(id, table);
  compaction.sorted_bytes = options.sorted_bytes_max;
  return compaction;
}

// Limit for `upper_share_max` while the values of a bottom table wait to be sorted. If each level
// has a tenth of the next one's size, the share is lower.
constexpr double kUpperShareMaxToSort = 0.15;

constexpr uint64_t kDroppableShare = 8;  // Rewrite a table if 1/8 of its entries can be dropped.

// One late expiry would keep all expired values of its table. So they wait only this long.
constexpr uint64_t kExpiredMillisMax = uint64_t{24} * 60 * 60 * 1000;

bool HasExpired(const table::TableSummary& summary, uint64_t now_ms) {
  return summary.expiring > 0 && summary.expiry_ms_min <= now_ms;
}

// Reason 5 of the header.
bool NeedsRewrite(const TableRef& table, const PickerOptions& options) {
  const table::TableSummary& summary = table->summary;
  const uint64_t droppable = DroppableEntries(summary, options);
  if (droppable > 0 && droppable * kDroppableShare >= summary.entries) return true;
  if (!HasExpired(summary, options.now_ms)) return droppable > 0 && IsWorthRewriting(table);
  const bool is_overdue = options.now_ms - summary.expiry_ms_min >= kExpiredMillisMax;
  // A few of its entries may have most of the values.
  const bool may_free_much = summary.expiring * kDroppableShare >= summary.entries ||
                             table->value_bytes() >= summary.size_bytes;
  return (may_free_much && (is_overdue || summary.expiry_ms_max <= options.now_ms)) ||
         IsWorthRewriting(table);
}

// True if the deletions and expired values in `tables` free more bytes than their merge into
// `below` reads.
bool FreesMuch(const TableList& tables, const TableList& below, uint64_t now_ms) {
  uint64_t freed = 0;
  for (const TableRef& table : tables) {
    const table::TableSummary& summary = table->summary;
    freed += table->deleted_value_bytes;
    if (summary.expiring == 0 || summary.expiry_ms_max > now_ms) continue;
    freed += table->value_bytes() / summary.entries * summary.expiring;
  }
  return freed >= kMergeOverheadBytes &&
         freed >= BytesOf(tables) + BytesOf(Overlapping(below, tables));
}

std::optional<Compaction> PickForSpace(const Version& version, const PickerOptions& options) {
  for (const auto& [id, family] : version.families()) {
    const uint32_t base = BaseLevel(family, options.level_base_bytes);
    if (FreesMuch(family.levels[0], family.levels[base], options.now_ms)) {
      return MakeCompaction(family, id, 0, family.levels[0], base);
    }
    for (uint32_t level = 1; level < kBottomLevel; ++level) {
      for (const TableRef& table : family.levels[level]) {
        if (!FreesMuch({table}, family.levels[level + 1], options.now_ms)) continue;
        return MakeCompaction(family, id, level, {table}, level + 1);
      }
    }
  }
  return std::nullopt;
}

// A compaction that writers don't depend on: the end of reason 4, and reasons 5 to 8 of the header.
std::optional<Compaction> PickOptional(const Version& version, const PickerOptions& options) {
  if (std::optional<Compaction> merge = PickForSpace(version, options)) return merge;
  for (const auto& [id, family] : version.families()) {
    for (const TableRef& table : family.levels[kBottomLevel]) {
      if (NeedsRewrite(table, options)) return MakeRewrite(id, table);
    }
  }
  for (const auto& [id, family] : version.families()) {
    for (const TableRef& table : family.levels[kBottomLevel]) {
      if (IsWorthSorting(*table, options.sorted_after_scans)) return MakeSort(id, table, options);
    }
  }
  // Other merges wait meanwhile, so this one is no larger than a merge of level 0 can be.
  const uint64_t bytes_max =
      std::min(options.seek_merge_bytes_max / kFanOut, options.level_base_bytes) * kFanOut;
  for (const auto& [id, family] : version.families()) {
    const uint32_t base = BaseLevel(family, options.level_base_bytes);
    if (std::optional<SeekMerge> merge = FindSeekMerge(family, base, bytes_max)) {
      const uint32_t output_level = merge->level == 0 ? base : merge->level + 1;
      return MakeCompaction(family, id, merge->level, std::move(merge->tables), output_level);
    }
  }
  return PickSmallTables(version, options);
}

// The first neighbours in a sorted level that are worth a merge, or none. Their values count,
// because sorting divides tables by the size of their values.
TableList SmallNeighbours(const TableList& level, uint64_t small_bytes) {
  TableList run;
  uint64_t run_bytes = 0;
  for (const TableRef& table : level) {
    const uint64_t size = table->summary.size_bytes;
    if (size < small_bytes && size + table->value_bytes() < small_bytes) {
      run.push_back(table);
      run_bytes += size;
      if (run_bytes + small_bytes > kSmallMergeFactor * small_bytes) break;
    } else if (run.size() >= kSmallFilesToMerge) {
      break;
    } else {
      run.clear();
      run_bytes = 0;
    }
  }
  return run.size() >= kSmallFilesToMerge ? run : TableList();
}

}  // namespace

std::optional<Compaction> PickSmallTables(const Version& version, const PickerOptions& options) {
  for (const auto& [id, family] : version.families()) {
    size_t small = 0;
    for (const TableRef& table : family.levels[0]) {
      if (table->summary.size_bytes < options.small_table_bytes) ++small;
    }
    if (small >= kSmallFilesToMerge) {
      return MakeCompaction(family, id, 0, family.levels[0],
                            BaseLevel(family, options.level_base_bytes));
    }
    for (uint32_t level = 1; level < kLevels; ++level) {
      Compaction merge;
      merge.inputs = SmallNeighbours(family.levels[level], options.small_table_bytes);
      if (merge.inputs.empty()) continue;
      merge.column_family = id;
      merge.level = merge.output_level = level;
      return merge;
    }
  }
  return std::nullopt;
}

uint64_t DroppableEntries(const table::TableSummary& summary, const PickerOptions& options) {
  const bool is_let_go =
      options.snapshots.empty() || options.snapshots.front() >= summary.sequence_max;
  uint64_t entries = 0;
  if (is_let_go) entries += summary.superseded + summary.tombstones + summary.range_tombstones;
  if (is_let_go && summary.expiring > 0 && summary.expiry_ms_max <= options.now_ms) {
    entries += summary.expiring;
  }
  return entries;
}

uint32_t BaseLevel(const Family& family, uint64_t level_base_bytes) {
  uint32_t base = kBottomLevel;
  uint64_t target = BytesOf(family.levels[kBottomLevel]) / kFanOut;
  while (base > 1 && target >= level_base_bytes) {
    --base;
    target /= kFanOut;
  }
  // Don't skip a level that is in use: newer versions would end up below the older ones in that
  // level.
  for (uint32_t level = 1; level < base; ++level) {
    if (!family.levels[level].empty()) return level;
  }
  return base;
}

bool IsBottomFor(const Family& family, uint32_t level, std::string_view start,
                 std::string_view end) {
  for (uint32_t below = level + 1; below < kLevels; ++below) {
    const auto [first, last] = OverlappingRange(family.levels[below], start, end);
    if (first != last) return false;
  }
  return true;
}

std::optional<Compaction> PickCompaction(const Version& version, const PickerOptions& options) {
  for (const auto& [id, family] : version.families()) {
    std::vector<DeletedTable> covered = CoveredTables(family, id, options);
    if (!covered.empty()) {
      Compaction compaction;
      compaction.column_family = id;
      compaction.dropped = std::move(covered);
      return compaction;
    }
  }
  std::optional<Compaction> best;
  double best_score = 1.0;
  for (const auto& [id, family] : version.families()) {
    const TableList& level0 = family.levels[0];
    const uint32_t base = BaseLevel(family, options.level_base_bytes);

    double score = 0;
    const std::optional<uint32_t> fullest = FullestLevel(family, base, &score);
    if (fullest.has_value() && score > best_score) {
      best_score = score;
      best = MakeCompaction(family, id, *fullest, CheapestTable(family, *fullest), *fullest + 1);
    }

    uint64_t upper = 0;
    uint64_t deletions = 0;
    uint64_t range_tombstones = 0;
    for (uint32_t level = 0; level < kBottomLevel; ++level) {
      upper += EntriesOf(family.levels[level]);
      for (const TableRef& table : family.levels[level]) {
        deletions += table->summary.tombstones;
        range_tombstones += table->summary.range_tombstones;
      }
    }
    const auto bottom = static_cast<double>(EntriesOf(family.levels[kBottomLevel]) + 1);
    const double upper_share_max = HasTableToSort(family, options.sorted_after_scans)
                                       ? std::min(options.upper_share_max, kUpperShareMaxToSort)
                                       : options.upper_share_max;
    double upper_score =
        std::max(static_cast<double>(upper) / bottom / upper_share_max,
                 static_cast<double>(deletions) / bottom / options.deletion_share_max);
    if (range_tombstones > 0) upper_score = std::max(upper_score, 1.5);
    double level0_score = Level0Score(family, base, options);
    if (!level0.empty()) level0_score = std::max(level0_score, upper_score);
    if (level0_score > best_score) {
      best_score = level0_score;
      best = MakeCompaction(family, id, 0, level0, base);
    } else if (level0.empty() && upper_score > best_score) {
      for (uint32_t level = 1; level < kBottomLevel; ++level) {
        if (family.levels[level].empty()) continue;
        best_score = upper_score;
        best = MakeCompaction(family, id, level, CheapestTable(family, level), level + 1);
        break;
      }
    }
  }
  return best.has_value() ? best : PickOptional(version, options);
}

std::optional<Compaction> PickManual(const Version& version, uint16_t column_family,
                                     std::string_view start, std::string_view end,
                                     const PickerOptions& options) {
  const Family* family = version.family(column_family);
  if (family == nullptr) return std::nullopt;
  const auto meets = [&](const TableRef& table) {
    return table->summary.largest_key >= start &&
           (end.empty() || table->summary.smallest_key <= end);
  };
  const TableList& level0 = family->levels[0];
  if (std::any_of(level0.begin(), level0.end(), meets)) {
    uint32_t output = kBottomLevel;
    for (uint32_t level = kBottomLevel; level > 0; --level) {
      if (!family->levels[level].empty()) output = level;
    }
    return MakeCompaction(*family, column_family, 0, level0, output);
  }
  for (uint32_t level = 1; level < kBottomLevel; ++level) {
    for (const TableRef& table : family->levels[level]) {
      if (meets(table)) return MakeCompaction(*family, column_family, level, {table}, level + 1);
    }
  }
  for (const TableRef& table : family->levels[kBottomLevel]) {
    const table::TableSummary& summary = table->summary;
    const bool has_expired = HasExpired(summary, options.now_ms);
    if (meets(table) && (DroppableEntries(summary, options) > 0 || has_expired)) {
      return MakeRewrite(column_family, table);
    }
  }
  for (const TableRef& table : family->levels[kBottomLevel]) {
    if (meets(table) && IsWorthSorting(*table, options.sorted_after_scans)) {
      return MakeSort(column_family, table, options);
    }
  }
  return std::nullopt;
}

}  // namespace nokv::lsm
