// Functions that open the compared engines. engine.cc lists them by name.
//
// Thread-safety: safe.
#pragma once

#include "benchmark/ycsb/engine.h"

namespace nokv::bench {

using EngineOr = absl::StatusOr<std::unique_ptr<Engine>>;

// An engine that stores nothing. It shows how much time the benchmark itself takes.
EngineOr OpenNull(const EngineOptions& options);

// Where the values of neighbouring keys are: anywhere, as in a log, or next to each other.
enum class ArrayOrder { kScattered, kSorted };

// An engine without an index and without writes. It shows how fast the machine can copy values.
EngineOr OpenArray(const EngineOptions& options, ArrayOrder order);

#ifdef NOKV_BENCH_ENGINE
EngineOr OpenNokv(const EngineOptions& options);
#endif

enum class RocksVariant {
  kMapped,  // Reads from mapped files, without a block cache.
  kCached,  // Reads through a block cache that may use all the memory.
  kBlob,    // Like kCached, but stores values in blob files.
};

EngineOr OpenRocksDB(const EngineOptions& options, RocksVariant variant);
EngineOr OpenLevelDB(const EngineOptions& options);
EngineOr OpenLmdb(const EngineOptions& options);

}  // namespace nokv::bench
