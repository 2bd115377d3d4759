// Lets many threads wait for a fast disk by yielding to each other, instead of sleeping.
//
// If all threads sleep, their processors halt, and waking them can take longer than the disk,
// above all in a virtual machine. Polling keeps the processors busy instead. So threads poll only
// if many of them share each processor, and only so long that one wait uses at most
// kProcessorNanosMax of processor time.
//
// If many waits take longer than that, the disk is slow, or other work gets a whole time
// slice for each yield. Then the next kWaitsWithoutPolling waits sleep at once.
//
// Thread-safety: safe. Threads may overwrite each other's counts, which only changes a decision.
#pragma once

#include "engine/base/clock.h"

#include <atomic>
#include <cstdint>
#include <thread>

namespace nokv {

class Poller {
 public:
  static constexpr uint32_t kWaitersPerProcessorMin = 4;
  static constexpr uint64_t kProcessorNanosMax = 100'000;
  static constexpr uint32_t kWaitsWithoutPolling = 16'384;

  // With 0 `processors`, nobody polls.
  Poller(Clock& clock, uint32_t processors) : clock_(clock), processors_(processors) {}

  // Returns true once `is_done()` does, or false if the caller should sleep instead, perhaps
  // without any call. `waiters` is the number of threads that wait at the same time.
  template <typename IsDone>
  bool Await(uint32_t waiters, const IsDone& is_done) {
    const uint64_t nanos_max = Begin(waiters);
    if (nanos_max == 0) return false;
    if (is_done()) return true;
    const uint64_t start = clock_.MonotonicNanos();
    for (;;) {
      std::this_thread::yield();
      const bool has_ended = is_done();
      const uint64_t nanos = clock_.MonotonicNanos() - start;
      if (!has_ended && nanos < nanos_max) continue;
      // A wait that goes on is taken to be twice as long.
      End((has_ended ? 100 : 200) * nanos / nanos_max);
      return has_ended;
    }
  }

  // How many waits have polled so far, in all pollers of the process.
  static uint64_t PolledWaits();

 private:
  // Returns how long this wait may poll.
  uint64_t Begin(uint32_t waiters);
  void End(uint64_t percent_of_limit);

  Clock& clock_;
  const uint32_t processors_;
  std::atomic<uint64_t> excess_percent_{0};  // By how much recent waits exceeded their limits.
  std::atomic<uint32_t> waits_without_polling_{0};
};

// The processors of the machine, since other threads may run on more of them than this one. 0 if a
// container limits the processor time, because polling would use it up.
uint32_t ProcessorsForPolling();

}  // namespace nokv
