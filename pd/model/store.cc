#include "pd/model/store.h"

#include <algorithm>

namespace nokv::pd {

std::string_view ToString(StoreState state) {
  switch (state) {
    case StoreState::kUp:
      return "up";
    case StoreState::kDisconnected:
      return "disconnected";
    case StoreState::kDown:
      return "down";
    case StoreState::kDraining:
      return "draining";
    case StoreState::kTombstone:
      return "tombstone";
  }
  return "unknown";
}

bool IsOnlyHost(const Store& store) { return store.record.identity == 0; }

bool IsJoining(const Store& store) { return !IsOnlyHost(store) && store.record.address.empty(); }

bool IsReplaced(const Store& store) { return store.replaced_by != StoreId{}; }

StoreState StateOf(const Store& store, const LivenessOptions& options, uint64_t now_ms) {
  if (store.record.intent == StoreIntent::kTombstone) return StoreState::kTombstone;
  if (store.record.intent == StoreIntent::kDraining) return StoreState::kDraining;
  if (IsDown(store, options, now_ms)) return StoreState::kDown;
  if (IsSilent(store, options, now_ms) || IsOnlyHost(store) || IsJoining(store)) {
    return StoreState::kDisconnected;
  }
  return StoreState::kUp;
}

bool HasReported(const Store& store) { return store.cluster_version_max != 0; }

bool IsReporting(const Store& store, uint64_t now_ms) {
  constexpr uint64_t kReportingMsMax = 3'000;
  return HasReported(store) && now_ms < store.last_report_ms + kReportingMsMax;
}

bool IsUnhealthy(const Store& store) {
  // A slow replica is better than none.
  const auto is_grave = [](const HealthFault& fault) {
    return fault.cause != HealthCause::kDiskSlow && fault.cause != HealthCause::kCpuStarved;
  };
  const HealthFaults& faults = store.stats.health.faults;
  return store.stats.is_disk_full ||
         (store.stats.is_busy && std::any_of(faults.begin(), faults.end(), is_grave));
}

std::string_view ConfirmedAddress(const Store& store) {
  return HasReported(store) || store.witnessed_ms != 0 ? store.record.address : std::string_view();
}

bool IsAlive(const Store& store, const LivenessOptions& options, uint64_t now_ms) {
  return store.record.intent != StoreIntent::kTombstone && HasReported(store) &&
         !IsSilent(store, options, now_ms);
}

bool IsSilent(const Store& store, const LivenessOptions& options, uint64_t now_ms) {
  return IsReplaced(store) || now_ms - store.last_report_ms >= options.disconnected_after_ms;
}

bool IsDown(const Store& store, const LivenessOptions& options, uint64_t now_ms) {
  return IsReplaced(store) || now_ms - store.last_report_ms >= options.down_after_ms;
}

}  // namespace nokv::pd
