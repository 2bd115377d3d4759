// Runs generated operations against an engine. Each stream of operations has its own thread.
//
// The threads share only the engine. A thread stops at its first error: a failure of the engine, a
// missing record, or a wrong value. One value in a thousand is checked for its length and record
// number.
//
// With an interval between operations, each is due at a certain time. If earlier ones took too
// long, it begins later, and its latency includes the delay.
//
// Thread-safety: none.
#pragma once

#include "benchmark/ycsb/engine.h"
#include "benchmark/ycsb/histogram.h"
#include "benchmark/ycsb/operations.h"

#include <cstdint>
#include <vector>

namespace nokv::bench {

struct ClientsResult {
  double seconds = 0;  // Time from the start of the first operation to the end of the last one.
  uint64_t operations = 0;
  uint64_t user_bytes_written = 0;  // Size of the written keys and values.
  Histogram latency_ticks;
  uint64_t inserted_end = 0;  // Above the highest inserted record. 0 if there is none.
  // Inserts below that which were left out because of Streams::nanos_max.
  std::vector<Operation> gaps;
  uint64_t errors = 0;
  absl::Status first_error;
};

ClientsResult RunClients(Engine& engine, const Streams& streams, uint32_t value_size,
                         uint64_t seed);

}  // namespace nokv::bench
