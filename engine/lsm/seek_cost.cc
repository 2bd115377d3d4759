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

// The bytes that a merge of `tables` into the level `below` reads.
uint64_t MergedBytes(Tables tables, const TableList& below) {
  uint64_t bytes = 0;
  std::string_view smallest = tables.front()->summary.smallest_key;
  std::string_view largest = tables.front()->summary.largest_key;
  for (const TableRef& table : tables) {
    bytes += table->summary.size_bytes;
    smallest = std::min<std::string_view>(smallest, table->summary.smallest_key);
    largest = std::max<std::string_view>(largest, table->summary.largest_key);
  }
  const auto [first, last] = OverlappingRange(below, smallest, largest);
  for (size_t i = first; i < last; ++i) bytes += below[i]->summary.size_bytes;
  return bytes;
}

uint64_t SeeksToPayFor(uint64_t merged_bytes) {
  return (merged_bytes + kMergeOverheadBytes) / kMergedBytesPerSeek;
}

// True if these seeks are the ones that make the merge pay.
bool Count(Tables tables, const TableList& below, uint32_t seeks) {
  uint64_t before = 0;
  for (const TableRef& table : tables) {
    before += table->seeks.fetch_add(seeks, std::memory_order_relaxed);
  }
  const uint64_t needed = SeeksToPayFor(MergedBytes(tables, below));
  return before < needed && SeeksIn(tables) >= needed;
}

bool IsWorthMerging(Tables tables, const TableList& below, uint64_t bytes_max) {
  const uint64_t seeks = SeeksIn(tables);
  if (seeks == 0) return false;
  const uint64_t bytes = MergedBytes(tables, below);
  return bytes <= bytes_max && seeks >= SeeksToPayFor(bytes);
}

}  // namespace

bool CountSeeks(const Family& family, uint32_t base, std::string_view key, uint32_t seeks) {
  bool is_due = !family.levels[0].empty() && Count(family.levels[0], family.levels[base], seeks);
  for (uint32_t level = 1; level < kBottomLevel; ++level) {
    const TableList& tables = family.levels[level];
    const size_t index = FirstTableFor(tables, key);
    if (index == tables.size()) continue;
    is_due |= Count({&tables[index], 1}, family.levels[level + 1], seeks);
  }
  return is_due;
}

std::optional<SoughtTables> FindSoughtTables(const Family& family, uint32_t base,
                                             uint64_t bytes_max) {
  if (IsWorthMerging(family.levels[0], family.levels[base], bytes_max)) {
    return SoughtTables{.level = 0, .tables = family.levels[0]};
  }
  for (uint32_t level = 1; level < kBottomLevel; ++level) {
    for (const TableRef& table : family.levels[level]) {
      if (IsWorthMerging({&table, 1}, family.levels[level + 1], bytes_max)) {
        return SoughtTables{.level = level, .tables = {table}};
      }
    }
  }
  return std::nullopt;
}

}  // namespace nokv::lsm
