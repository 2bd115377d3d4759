// The interface through which the benchmark uses a storage engine, and the list of engines.
//
// Each read copies the value to the caller. When a write returns, it has the durability that the
// options require. Each engine uses the same options for all workloads. They are chosen as an
// expert for this engine would choose them. The engine's file explains them.
//
// Thread-safety: an Engine is safe. A Session belongs to one thread.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::bench {

enum class SyncLevel {
  kProcess = 1,  // L1: survives the death of the process.
  kPower = 2,    // L2: survives a power cut.
};

struct EngineOptions {
  std::string directory;  // An existing, empty directory.
  SyncLevel durability = SyncLevel::kProcess;
  uint64_t memory_bytes = 0;
  // Size of the keys and values of all records, including records that are inserted later.
  uint64_t data_bytes_max = 0;
  uint64_t records = 0;  // After the load.
  uint32_t value_bytes = 0;
  uint32_t threads = 1;
  uint32_t value_threshold_bytes = 0;  // Only for nokv. 0 for its default.
};

class Session {
 public:
  virtual ~Session() = default;

  virtual absl::Status Put(std::string_view key, std::string_view value) = 0;

  // Returns false if the key doesn't exist. Reuses the memory of `value`.
  virtual absl::StatusOr<bool> Get(std::string_view key, std::string* value) = 0;

  // Reads several keys. Returns false if one doesn't exist. Engines that can read many keys in one
  // call override this.
  virtual absl::StatusOr<bool> GetMany(std::span<const std::string_view> keys,
                                       std::span<std::string> values) {
    for (size_t i = 0; i < keys.size(); ++i) {
      ASSIGN_OR_RETURN(const bool found, Get(keys[i], &values[i]));
      if (!found) return false;
    }
    return true;
  }

  // Reads at most `rows` keys in order, beginning at `first`. Replaces the content of `values` by
  // their values, without separators. Returns the number of values.
  virtual absl::StatusOr<uint32_t> Scan(std::string_view first, uint32_t rows,
                                        std::string* values) = 0;
};

class Engine {
 public:
  virtual ~Engine() = default;

  // The session must be destroyed before the engine.
  virtual std::unique_ptr<Session> NewSession() = 0;

  // Returns false for the null engine and the arrays. Their reads are not checked.
  virtual bool keeps_data() const { return true; }
};

// Returns the names that OpenEngine() accepts.
std::vector<std::string> EngineNames();

// Returns InvalidArgument if the name is unknown.
absl::StatusOr<std::unique_ptr<Engine>> OpenEngine(std::string_view name,
                                                   const EngineOptions& options);

}  // namespace nokv::bench
