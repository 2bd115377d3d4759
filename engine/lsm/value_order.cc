#include "engine/lsm/value_order.h"

#include "engine/log/value_file.h"

#include <algorithm>

namespace nokv::lsm {
namespace {

// 1 - 1/e: the share of a table's values that is new after as many random writes as it has values.
constexpr double kUnsortedShareMin = 0.63;

// Values with larger records, on average, are not sorted: scans lose little time between them.
constexpr uint64_t kRecordBytesMax = 8 << 10;

bool HasUnsortedValues(const table::TableSummary& summary) {
  uint64_t values = 0;
  uint64_t all = 0;
  uint64_t unsorted = 0;
  for (const table::SegmentReference& reference : summary.segments) {
    values += reference.values;
    all += reference.record_bytes;
    if (reference.segment < log::kFirstOwnSegment) unsorted += reference.record_bytes;
  }
  return unsorted > 0 && all <= values * kRecordBytesMax &&
         static_cast<double>(unsorted) >= kUnsortedShareMin * static_cast<double>(all);
}

// Scans ask all the time while a table waits to be sorted, and it may have thousands of segments.
bool HasUnsortedValues(const TableFile& table) {
  if (table.is_known_unsorted.load(std::memory_order_relaxed)) return true;
  if (!HasUnsortedValues(table.summary)) return false;
  table.is_known_unsorted.store(true, std::memory_order_relaxed);
  return true;
}

}  // namespace

bool IsWorthSorting(const TableFile& table, uint32_t scans) {
  return scans != kNeverSorted &&
         table.scattered_reads.load(std::memory_order_relaxed) >= scans * table.summary.entries &&
         HasUnsortedValues(table);
}

bool IsNearlyWorthSorting(const TableFile& table, uint32_t scans, uint32_t quarters) {
  const uint64_t reads = table.scattered_reads.load(std::memory_order_relaxed);
  return scans != kNeverSorted && reads >= scans * table.summary.entries / 4 * quarters &&
         HasUnsortedValues(table);
}

void MakeWorthSorting(const TableFile& table, uint32_t scans) {
  const uint64_t wanted = scans * table.summary.entries * 3 / 2;
  const uint64_t reads = table.scattered_reads.load(std::memory_order_relaxed);
  if (reads < wanted) table.scattered_reads.fetch_add(wanted - reads, std::memory_order_relaxed);
}

bool HasTableToSort(const Family& family, uint32_t scans) {
  const TableList& bottom = family.levels[kBottomLevel];
  return std::any_of(bottom.begin(), bottom.end(),
                     [scans](const TableRef& table) { return IsWorthSorting(*table, scans); });
}

bool HasTableToSort(const Version& version, uint32_t scans) {
  const auto& families = version.families();
  return std::any_of(families.begin(), families.end(),
                     [scans](const auto& entry) { return HasTableToSort(entry.second, scans); });
}

uint64_t BytesToSort(const Version& version, uint32_t scans) {
  uint64_t bytes = 0;
  for (const auto& [id, family] : version.families()) {
    for (const TableRef& table : family.levels[kBottomLevel]) {
      if (IsWorthSorting(*table, scans)) bytes += table->value_bytes();
    }
  }
  return bytes;
}

bool WaitsForSorting(const Family& family, std::string_view key, uint32_t scans) {
  const TableList& bottom = family.levels[kBottomLevel];
  const size_t index = FirstTableFor(bottom, key);
  return index < bottom.size() && IsWorthSorting(*bottom[index], scans);
}

bool CountScatteredReads(const Family& family, std::string_view key, uint32_t reads,
                         uint32_t scans) {
  const TableList& bottom = family.levels[kBottomLevel];
  const size_t index = FirstTableFor(bottom, key);
  if (index == bottom.size()) return false;
  const TableFile& table = *bottom[index];
  const uint64_t before = table.scattered_reads.fetch_add(reads, std::memory_order_relaxed);
  return before < scans * table.summary.entries && IsWorthSorting(table, scans);
}

}  // namespace nokv::lsm
