// Statistics of one open database. Counters start at zero when it is opened; sizes are current.
//
// Thread-safety: values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace nokv {

struct Stats {
  // Counters.
  uint64_t writes = 0;       // Changes acknowledged.
  uint64_t write_bytes = 0;  // Keys and values of these changes.
  uint64_t reads = 0;        // Keys looked up.
  uint64_t reads_found = 0;
  uint64_t point_reads = 0;  // Reads answered by the point table, which maps keys to values.
  uint64_t iterators = 0;
  uint64_t log_bytes_written = 0;
  uint64_t table_bytes_written = 0;      // Written by flushes and compactions.
  uint64_t collected_bytes_written = 0;  // Values moved by garbage collection.
  uint64_t sorted_bytes_written = 0;     // Values moved into key order, because they are scanned.
  uint64_t staged_bytes_written = 0;     // Temporary copies of these values, to read fewer pieces.
  uint64_t flushes = 0;
  uint64_t compactions = 0;
  uint64_t collections = 0;         // Runs of garbage collection that moved values.
  uint64_t loads = 0;               // Committed bulk loads. Their rows count as writes.
  uint64_t load_bytes_written = 0;  // Tables and value files of these loads.
  uint64_t syncs = 0;
  uint64_t throttled_writes = 0;
  uint64_t throttle_nanos = 0;
  uint64_t block_cache_hits = 0;  // The figures of a shared cache count all its databases.
  uint64_t block_cache_misses = 0;

  // Sizes and states.
  uint64_t memtable_bytes = 0;
  uint64_t immutable_memtables = 0;
  uint64_t block_cache_bytes = 0;
  uint64_t block_cache_capacity_bytes = 0;
  uint64_t tables = 0;
  uint64_t table_bytes = 0;
  std::vector<uint64_t> level_tables;  // Number of tables in each level, over all column families.
  std::vector<uint64_t> level_bytes;
  uint64_t segments = 0;
  uint64_t segment_bytes = 0;     // Size of the files that have these segments' values.
  uint64_t value_bytes_live = 0;  // Values in segments and value files that tables refer to.
  uint64_t value_bytes_dead = 0;
  uint64_t unflushed_log_bytes = 0;
  uint64_t snapshots = 0;
  uint64_t disk_bytes = 0;  // All files in the directory.
  uint64_t last_sequence = 0;
  bool disk_full = false;
  bool read_only = false;  // Opened read-only, or after a failure.
  std::string read_only_cause;

  // A counter: deleted and expired rows that iterators have passed. Each counts in steps of 128.
  uint64_t skipped_rows = 0;
};

// A key that is read or written often. The numbers are estimates, of recent operations only.
struct HotKey {
  uint16_t column_family = 0;
  std::string key;
  uint64_t reads = 0;
  uint64_t writes = 0;
};

struct TableInfo {
  uint64_t number = 0;
  uint16_t column_family = 0;
  uint32_t level = 0;
  uint64_t size_bytes = 0;
  uint64_t entries = 0;
  uint64_t value_bytes = 0;  // Size of the values that are not in the table itself.
  std::string smallest_key;
  std::string largest_key;
};

struct SegmentInfo {
  uint64_t number = 0;  // From 2^31 on: values in key order, in a value file of their own.
  std::string file;
  uint64_t size_bytes = 0;
  uint64_t values = 0;
  uint64_t live_bytes = 0;
  uint64_t dead_bytes = 0;
  bool sealed = false;
  bool flushed = false;  // The segment's changes are in tables, so recovery doesn't replay it.
};

}  // namespace nokv
