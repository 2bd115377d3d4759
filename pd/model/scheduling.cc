#include "pd/model/scheduling.h"

namespace nokv::pd {

absl::Status CheckScheduling(const SchedulingSettings& settings) {
  const uint64_t rate = settings.copy_bytes_per_second;
  if (rate != 0 && rate < kCopyBytesPerSecondMin) {
    return InvalidArgumentError(
        "a copy rate of {} bytes a second is too low; choose at least 1MiB, or 0 for each store's "
        "own setting",
        rate);
  }
  if (settings.copies_max == 0 || settings.copies_max > kCopiesPerStoreMax) {
    return InvalidArgumentError("a store can't receive {} copies at a time; choose 1 to {}",
                                settings.copies_max, kCopiesPerStoreMax);
  }
  if (settings.replicas > kReplicasMax) {
    return InvalidArgumentError("a region can't have {} replicas; choose 1 to {}",
                                settings.replicas, kReplicasMax);
  }
  return absl::OkStatus();
}

}  // namespace nokv::pd
