// The database that the benchmark of ageing uses: an embedded one, or a cluster.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"

#include <absl/time/time.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::ageing {

// The changes of one transaction.
struct Changes {
  std::vector<std::string> puts = {};
  absl::Duration ttl = absl::InfiniteDuration();  // Of the puts.
  std::vector<std::string> deletes = {};
  std::string locked = {};  // If set, a key that the transaction reads and that must not change.
};

// Figures that only an embedded database has. The stores of a cluster have them in their metrics.
struct Wear {
  uint64_t rows_visited = 0;  // Deleted and expired rows that were passed, since the start.
  uint64_t disk_bytes = 0;
};

class Target {
 public:
  virtual ~Target() = default;

  virtual absl::Status Commit(const Changes& changes) = 0;

  // The first key that begins with `prefix`, or the last one. `prefix` must end with '/'. Empty if
  // there is none.
  virtual absl::StatusOr<std::string> Head(const std::string& prefix, bool is_last) = 0;

  virtual std::optional<Wear> Measure() { return std::nullopt; }
};

// Each put has a value of `value_bytes`.
absl::StatusOr<std::unique_ptr<Target>> OpenEmbedded(const std::string& directory,
                                                     size_t value_bytes);
absl::StatusOr<std::unique_ptr<Target>> OpenCluster(const std::string& pd_address,
                                                    size_t value_bytes);

}  // namespace nokv::ageing
