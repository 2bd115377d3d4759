// The durable part of PD's scheduling: an administrator's settings, and the replicas that PD moves.
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"
#include "region/region.h"

#include <cstdint>

namespace nokv::pd {

inline constexpr uint32_t kCopiesPerStoreMax = 16;
inline constexpr uint64_t kCopyBytesPerSecondMin = 1 << 20;

struct SchedulingSettings {
  bool is_paused = false;  // PD neither balances, nor merges, nor splits by load.
  // For all copies to one store together. 0: the store's own setting.
  uint64_t copy_bytes_per_second = 0;
  uint32_t copies_max = 4;  // The copies that one store receives at a time.

  friend bool operator==(const SchedulingSettings&, const SchedulingSettings&) = default;
};

// Returns InvalidArgument if a value is out of range.
absl::Status CheckScheduling(const SchedulingSettings& settings);

// A region's replica that moves to another store. How far it is follows from the region's peers.
struct ReplicaMove {
  StoreId from{};
  StoreId to{};
  uint64_t begun_ms = 0;  // Monotonic. Not saved: after a restart it is the time of loading.

  friend bool operator==(const ReplicaMove&, const ReplicaMove&) = default;
};

}  // namespace nokv::pd
