#include "engine/base/poller.h"

#include "engine/base/processors.h"

#include <algorithm>
#include <unistd.h>

namespace nokv {
namespace {

constinit std::atomic<uint64_t> polled_waits{0};

}  // namespace

uint64_t Poller::PolledWaits() { return polled_waits.load(std::memory_order_relaxed); }

uint64_t Poller::Begin(uint32_t waiters) {
  // With more threads, a yield returns so late that a wake-up is faster.
  constexpr uint32_t kWaitersPerProcessorMax = 32;
  if (processors_ == 0) return 0;
  const uint32_t sharing = waiters / processors_;
  if (sharing < kWaitersPerProcessorMin || sharing > kWaitersPerProcessorMax) return 0;
  const uint32_t left = waits_without_polling_.load(std::memory_order_relaxed);
  if (left == 0) {
    polled_waits.fetch_add(1, std::memory_order_relaxed);
    return sharing * kProcessorNanosMax;
  }
  waits_without_polling_.store(left - 1, std::memory_order_relaxed);
  return 0;
}

void Poller::End(uint64_t percent_of_limit) {
  // A single stall of the disk delays all waiters. It must not end the polling.
  constexpr uint64_t kPercentMax = 400;
  constexpr uint64_t kExcessPercentMax = 40'000;
  uint64_t excess = excess_percent_.load(std::memory_order_relaxed);
  excess = std::max<uint64_t>(excess + std::min(percent_of_limit, kPercentMax), 100) - 100;
  if (excess > kExcessPercentMax) {
    excess = kExcessPercentMax / 4 * 3;  // The next attempt gives up sooner.
    waits_without_polling_.store(kWaitsWithoutPolling, std::memory_order_relaxed);
  }
  excess_percent_.store(excess, std::memory_order_relaxed);
}

uint32_t ProcessorsForPolling() {
  static const auto processors = HasProcessorQuota() ? 0 : ::sysconf(_SC_NPROCESSORS_ONLN);
  return static_cast<uint32_t>(std::max(processors, 0L));
}

}  // namespace nokv
