// Generates the operations of all client threads before the clock starts.
//
// Workloads A to F are those of YCSB's core package. Records are numbered without gaps, and new
// records get the next numbers. A thread reads only records that existed before the workload, and
// records that it has inserted itself. So every read must find its record.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace nokv::bench {

enum class OperationKind : uint8_t { kRead, kUpdate, kInsert, kScan, kReadModifyWrite };

inline constexpr size_t kKeyBytes = 23;  // "user" and 19 digits.
inline constexpr uint32_t kScanRowsMax = 100;
inline constexpr size_t kKeysTogether = 16;  // In workload M.

// An operation takes half a cache line, and operations are stored in the order in which they run.
// So reading them takes almost no time during the measurement.
struct Operation {
  char key_bytes[kKeyBytes];
  OperationKind kind;
  uint32_t record;
  uint32_t rows;  // For scans: the number of keys to read.

  std::string_view key() const { return {key_bytes, kKeyBytes}; }
};

static_assert(sizeof(Operation) == 32);

enum class Distribution { kZipfian, kUniform };

struct Workload {
  char name;  // 'A' to 'F', 'M' for reads of many keys, 'U' for updates alone, or 'L' for the load.
  int read_percent = 0;
  int update_percent = 0;
  int insert_percent = 0;
  int scan_percent = 0;
  int read_modify_write_percent = 0;
  bool reads_latest = false;  // If true, the newest records are the most popular.
  size_t keys_together = 1;   // How many consecutive operations are one call. Only for reads.
};

// Returns null if there is no such workload. The load is called "load".
const Workload* FindWorkload(std::string_view name);

// Writes the key of a record. The order of keys differs from the order of record numbers.
void FormatKey(uint64_t record, std::span<char, kKeyBytes> key);

struct StreamOptions {
  const Workload* workload = nullptr;
  Distribution distribution = Distribution::kZipfian;
  uint64_t records = 0;  // Number of existing records.
  uint64_t operations = 0;
  uint32_t threads = 1;
  uint64_t seed = 0;
};

struct Streams {
  std::vector<std::vector<Operation>> threads;
  uint64_t records_before = 0;
  // Time from one operation of a thread to its next one. 0: as soon as possible.
  uint64_t interval_nanos = 0;
  size_t keys_together = 1;  // As in the workload.
  uint64_t nanos_max = 0;    // No operation begins later than this after the first. 0: no limit.
};

Streams MakeStreams(const StreamOptions& options);

}  // namespace nokv::bench
