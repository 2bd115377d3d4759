// Decides how much of the memory budget the point table may take.
//
// Usually that is a seventh. But with many large values, it takes memory from the block cache: a
// slot has about a third of the size of a table's entry, and saves the same read from the disk.
//
// Thread-safety: pure functions.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>

namespace nokv {

// The table takes a power of two. So it has the same size if a program keeps an eighth of a round
// budget for itself.
inline uint64_t UsualPointBytes(uint64_t memory_bytes) { return std::bit_floor(memory_bytes / 7); }

struct PointDemand {
  uint64_t large_values = 0;
  uint64_t table_entries = 0;
};

// At most half of the budget. The memtables keep their quarter, and the block cache an eighth
// besides the filters and indexes of the tables.
inline uint64_t PointBytesFor(uint64_t memory_bytes, const PointDemand& demand) {
  constexpr uint64_t kBytesPerValue = 16;  // Then 2 % of the values find their bucket full.
  constexpr uint64_t kFilterAndIndexBytesPerEntry = 2;
  const uint64_t shared = memory_bytes / 8 * 5;
  const uint64_t free =
      shared - std::min(shared, kFilterAndIndexBytesPerEntry * demand.table_entries);
  const uint64_t wanted = std::bit_ceil(kBytesPerValue * demand.large_values);
  return std::max(UsualPointBytes(memory_bytes),
                  std::bit_floor(std::min({wanted, free, memory_bytes / 2})));
}

// A larger table must shrink, and loses its places. This is further from PointBytesFor() than the
// numbers change with merges.
inline uint64_t PointBytesTolerated(uint64_t memory_bytes, const PointDemand& demand) {
  return PointBytesFor(memory_bytes, {.large_values = 4 * demand.large_values,
                                      .table_entries = demand.table_entries / 8 * 7});
}

}  // namespace nokv
