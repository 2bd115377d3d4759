#include "engine/lsm/seek_cost.h"

#include <algorithm>
#include <span>

namespace nokv::lsm {
namespace {

using Tables = std::span<const TableRef>;

uint64_t SeeksIn(Tables tables) {
  uint64_t seeks = 0;
  for (const TableRef& table : tables) seeks += table->seeks.load(std::memory_order_relaxed);
  return seeks;
}

struct Cost {
  uint64_t bytes;  // What the merge reads.
  uint64_t seeks;  // How many seeks pay for that.
};

Cost CostOfMerge(Tables tables, const TableList& below) {
  const uint64_t moved = BytesOf(tables);
  const uint64_t bytes = moved + BytesOf(Overlapping(below, tables));
  const uint64_t wear = std::max<uint64_t>(bytes / (moved + 1) / kRewrittenPerMovedByte, 1);
  return {.bytes = bytes,
          .seeks = bytes / kMergedBytesPerSeek * wear + kMergeOverheadBytes / kMergedBytesPerSeek};
}

// True at each multiple of the seeks needed, because a full disk may prevent the merge at first.
bool Count(Tables tables, const TableList& below, uint32_t seeks) {
  const uint64_t before = SeeksIn(tables);
  for (const TableRef& table : tables) table->seeks.fetch_add(seeks, std::memory_order_relaxed);
  const uint64_t needed = CostOfMerge(tables, below).seeks;
  return before / needed != SeeksIn(tables) / needed;
}

bool IsWorthMerging(Tables tables, const TableList& below, uint64_t bytes_max) {
  const uint64_t seeks = SeeksIn(tables);
  if (seeks == 0) return false;
  const Cost cost = CostOfMerge(tables, below);
  return cost.bytes <= bytes_max && seeks >= cost.seeks;
}

// The table of a sorted level that the seeks search, or none.
Tables SearchedIn(const TableList& level, const Seeks& seeks) {
  if (level.empty()) return {};
  const size_t index = FirstTableFor(level, seeks.key);
  if (seeks.is_backward && (seeks.key.empty() || index == level.size())) return {&level.back(), 1};
  return index == level.size() ? Tables() : Tables(&level[index], 1);
}

}  // namespace

bool CountSeeks(const Family& family, uint32_t base, const Seeks& seeks) {
  bool is_due = false;
  for (uint32_t level = 0; level < kBottomLevel; ++level) {
    is_due |= CountSkips(family, base, level, seeks);
  }
  return is_due;
}

bool CountSkips(const Family& family, uint32_t base, uint32_t level, const Seeks& seeks) {
  const Tables tables = level == 0 ? family.levels[0] : SearchedIn(family.levels[level], seeks);
  if (tables.empty()) return false;
  if (level == kBottomLevel) return Count(tables, {}, seeks.count);
  return Count(tables, family.levels[level == 0 ? base : level + 1], seeks.count);
}

bool IsWorthRewriting(const TableRef& table) { return IsWorthMerging({&table, 1}, {}, UINT64_MAX); }

std::optional<SeekMerge> FindSeekMerge(const Family& family, uint32_t base, uint64_t bytes_max) {
  if (IsWorthMerging(family.levels[0], family.levels[base], bytes_max)) {
    return SeekMerge{.level = 0, .tables = family.levels[0]};
  }
  for (uint32_t level = 1; level < kBottomLevel; ++level) {
    for (const TableRef& table : family.levels[level]) {
      if (IsWorthMerging({&table, 1}, family.levels[level + 1], bytes_max)) {
        return SeekMerge{.level = level, .tables = {table}};
      }
    }
  }
  return std::nullopt;
}

}  // namespace nokv::lsm
