// The results of one workload, run once on one engine.
//
// Thread-safety: values.
#pragma once

#include <cstdint>
#include <string>

namespace nokv::bench {

struct Measurement {
  std::string engine;
  std::string workload;
  int run = 0;
  uint32_t threads = 0;
  std::string durability;
  uint64_t operations = 0;  // Fewer than were asked for, if the time ran out.
  double ops_per_s = 0;
  double p50_us = 0;
  double p95_us = 0;
  double p99_us = 0;
  double p999_us = 0;
  double max_us = 0;
  double cpu_us_per_op = 0;               // All threads, including background work.
  double device_bytes_per_user_byte = 0;  // 0 if the workload writes nothing.
  double disk_reads_per_op = 0;           // On the device, including other programs.
  uint64_t space_bytes = 0;               // Allocated disk space at the end of the workload.
  uint64_t peak_rss_bytes = 0;            // Highest resident memory during the workload.
  uint64_t errors = 0;
  uint64_t records = 0;  // Number of records at the end of the workload.
  uint32_t value_size = 0;

  // Average number of processors that other processes used during the workload. The tables show it,
  // because this load distorts the other results.
  double others_processors = 0;
};

}  // namespace nokv::bench
