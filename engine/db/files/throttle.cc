#include "engine/db/files/throttle.h"

#include <algorithm>

namespace nokv {
namespace {

// Returns 0 up to `slow`, then rises linearly to 1 at `full`.
double Slope(double value, double slow, double full) {
  if (value <= slow) return 0;
  return std::min(1.0, (value - slow) / (full - slow));
}

constexpr absl::Duration kDelayMaxPerKiB = absl::Microseconds(200);

// How far flushes and compactions are behind, from 0 to 1.
double TablePressure(const Debts& debts) {
  double pressure = 0;
  if (debts.immutable_memtables_max > 1) {
    const auto full = static_cast<double>(debts.immutable_memtables_max);
    pressure = Slope(static_cast<double>(debts.immutable_memtables), full / 2, full);
  }
  if (debts.level0_tables_slow > 0) {
    const auto slow = static_cast<double>(debts.level0_tables_slow);
    pressure = std::max(pressure, Slope(static_cast<double>(debts.level0_tables), slow, 3 * slow));
  }
  return pressure;
}

double SpacePressure(const Debts& debts) {
  if (debts.disk_bytes_target == 0) return 0;
  const auto slow = static_cast<double>(debts.disk_bytes_slow);
  const auto target = static_cast<double>(debts.disk_bytes_target);
  const auto bytes = static_cast<double>(debts.disk_bytes);
  // The early delays hold back one fast writer. Longer ones would slow down bursts of many.
  const double early = slow < target ? 0.3 * Slope(bytes, slow, slow + 0.6 * (target - slow)) : 0;
  return std::max(early, Slope(bytes, target, 1.1 * target));
}

}  // namespace

absl::Duration ThrottleDelay(const Debts& debts, uint64_t bytes) {
  const double pressure = std::max(TablePressure(debts), SpacePressure(debts));
  if (pressure <= 0) return absl::ZeroDuration();
  // The delay grows with the square of the pressure, so the first delays are short.
  const double kib = static_cast<double>(bytes + 256) / 1024.0;
  return kDelayMaxPerKiB * (pressure * pressure * kib);
}

bool IsUrgent(const Debts& debts) {
  const uint64_t target = debts.disk_bytes_target;
  return TablePressure(debts) > 0 || SpacePressure(debts) > 0.2 ||
         (target > 0 && debts.disk_bytes > target - target / 20);
}

uint64_t LikelyLiveBytes(const ValueSpace& space) {
  const uint64_t all = space.live_bytes + space.unflushed_bytes;
  return all - std::min(all, space.replaced_bytes);
}

uint64_t DiskTarget(double space_target, uint64_t live_bytes, uint64_t overshoot_bytes) {
  const auto live = static_cast<double>(live_bytes);
  const auto share = static_cast<uint64_t>(live * space_target);
  return std::max(share, live_bytes + overshoot_bytes);
}

uint64_t DiskBytesSlow(double space_target, uint64_t live_bytes, uint64_t overshoot_bytes) {
  const SpaceBudget budget = DivideSpace(space_target);
  const double garbage = budget.dead_share_known + budget.upper_share_max + budget.log_share;
  return DiskTarget(1 + garbage, live_bytes, overshoot_bytes);
}

SpaceBudget DivideSpace(double space_target) {
  const double overhead = space_target - 1.0;
  return {.dead_share_known = 0.30 * overhead,
          .dead_share_sorting = 0.50 * overhead,
          .upper_share_max = 0.20 * overhead,
          .log_share = 0.15 * overhead};
}

uint64_t MovedBytesMax(uint64_t live_bytes) {
  return std::clamp<uint64_t>(live_bytes / 24, 256 << 10, 64 << 20);
}

}  // namespace nokv
