#include "benchmark/ycsb/engine.h"

#include "benchmark/ycsb/engines/engines.h"

namespace nokv::bench {
namespace {

struct Entry {
  const char* name;
  EngineOr (*open)(const EngineOptions&);
};

// "rocksdb" is the variant that is fastest overall. benchmark/README.md has the figures.
constexpr Entry kEngines[] = {
#ifdef NOKV_BENCH_ENGINE
    {"nokv", OpenNokv},
#endif
    {"rocksdb", [](const EngineOptions& o) { return OpenRocksDB(o, RocksVariant::kMapped); }},
    {"rocksdb-cache", [](const EngineOptions& o) { return OpenRocksDB(o, RocksVariant::kCached); }},
    {"rocksdb-blob", [](const EngineOptions& o) { return OpenRocksDB(o, RocksVariant::kBlob); }},
    {"leveldb", OpenLevelDB},
    {"lmdb", OpenLmdb},
    {"array", [](const EngineOptions& o) { return OpenArray(o, ArrayOrder::kScattered); }},
    {"array-sorted", [](const EngineOptions& o) { return OpenArray(o, ArrayOrder::kSorted); }},
    {"null", OpenNull},
};

}  // namespace

std::vector<std::string> EngineNames() {
  std::vector<std::string> names;
  for (const Entry& entry : kEngines) names.emplace_back(entry.name);
  return names;
}

absl::StatusOr<std::unique_ptr<Engine>> OpenEngine(std::string_view name,
                                                   const EngineOptions& options) {
  for (const Entry& entry : kEngines) {
    if (name == entry.name) return entry.open(options);
  }
  return InvalidArgumentError("there is no engine '{}'", name);
}

}  // namespace nokv::bench
