// The durable part of PD's scheduling: an administrator's settings, and the replicas that PD moves.
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/region/region.h"

#include <cstdint>
#include <optional>

namespace nokv::pd {

inline constexpr uint32_t kCopiesPerStoreMax = 16;
inline constexpr uint32_t kReplicasMax = 9;
inline constexpr uint64_t kCopyBytesPerSecondMin = 1 << 20;

struct SchedulingSettings {
  bool is_paused = false;  // PD neither balances, nor merges, nor splits by load.
  // For all copies to one store together. 0: the store's own setting.
  uint64_t copy_bytes_per_second = 0;
  uint32_t copies_max = 4;  // The copies that one store receives at a time.
  uint32_t replicas = 0;    // Of each region. 0: each region keeps its own number.

  friend bool operator==(const SchedulingSettings&, const SchedulingSettings&) = default;
};

// Fields without a value keep theirs.
struct SchedulingChange {
  std::optional<bool> is_paused = {};
  std::optional<uint64_t> copy_bytes_per_second = {};
  std::optional<uint32_t> copies_max = {};
  std::optional<uint32_t> replicas = {};

  friend bool operator==(const SchedulingChange&, const SchedulingChange&) = default;
};

struct SchedulingStatus {
  SchedulingSettings settings = {};
  uint64_t region_bytes = 0;
  std::optional<uint64_t> merge_after_ms = {};  // nullopt: regions never merge.
  uint64_t regions_with_too_few = 0;
  uint64_t regions_with_too_many = 0;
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
