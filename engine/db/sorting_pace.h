// Lets threads that scan give way to the one that puts the scanned values into key order.
//
// If many scans keep the processors or the disk busy, the sorting thread gets one share among
// theirs, and its steps end late. Then all scans pause until the step has ended. A yield would not
// do: the scheduler would mostly choose another scan.
//
// No scan pauses while the steps end in time, or while only one thread scans. Each pause has a
// limit, and so has their share of a thread's time.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"

#include <absl/time/time.h>

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace nokv {

class SortingPace {
 public:
  // A step moves about 1 MiB. It takes longer than this only if it waits for a processor or for the
  // disk, and scans compete for both.
  static constexpr uint64_t kStepNanos = 3'000'000;

  struct Pauses {
    uint64_t nanos_max;  // No further sleep begins after this time.
    uint64_t sleep_nanos;
    uint64_t per_run;  // A pause is at most so many times as long as the time until the next one.
  };

  // The sorter can use only one processor, but the whole disk.
  static constexpr Pauses kInMemory{.nanos_max = 4'000'000, .sleep_nanos = 500'000, .per_run = 1};
  static constexpr Pauses kOnDisk{.nanos_max = 30'000'000, .sleep_nanos = 1'000'000, .per_run = 4};

  // The state of one thread that scans.
  struct Scanner {
    uint64_t counted_step = 0;      // The step for which `scanners_` includes this thread.
    uint64_t next_pause_nanos = 0;  // No pause begins before this time.
  };

  SortingPace(Clock& clock, uint32_t processors)
      : clock_(clock), processors_for_scans_(std::max(processors, 2u) - 1) {}

  // Pauses in memory that leave one processor to the sorter, and the others to the scans. They are
  // longer than kInMemory only if there are many more scans than processors.
  Pauses FreeingOneProcessor() const {
    constexpr uint64_t kPerRunMax = 16;
    const uint64_t per_processor = scanners_most_.load() / processors_for_scans_;
    if (per_processor <= 2) return kInMemory;
    return {.nanos_max = kOnDisk.nanos_max,
            .sleep_nanos = kOnDisk.sleep_nanos,
            .per_run = std::min(per_processor - 1, kPerRunMax)};
  }

  // Call after each step of a compaction. `sorts_on`: its next step sorts values.
  void NoteStep(bool sorts_on) {
    const uint32_t scanners = scanners_.exchange(0);
    scanners_most_.store(sorts_on ? std::max(scanners_most_.load(), scanners) : 0);
    due_nanos_.store(sorts_on ? clock_.MonotonicNanos() + kStepNanos : 0);
  }

  bool is_sorting() const { return due_nanos_.load() != 0; }

  // Call now and then during a scan of values that wait to be sorted.
  void GiveWay(Scanner& scanner, const Pauses& pauses) {
    const uint64_t due = due_nanos_.load();
    if (due == 0) return;
    if (scanner.counted_step != due) scanners_.fetch_add(1);
    scanner.counted_step = due;
    const uint64_t now = clock_.MonotonicNanos();
    if (scanners_.load() < 2 || now < due || now < scanner.next_pause_nanos) return;
    uint64_t end = now;  // A sleep takes longer than asked for if the processors are busy.
    while (end - now < pauses.nanos_max && due_nanos_.load() == due) {
      clock_.SleepFor(absl::Nanoseconds(pauses.sleep_nanos));
      end = clock_.MonotonicNanos();
    }
    scanner.next_pause_nanos = end + (end - now) / pauses.per_run;
  }

 private:
  Clock& clock_;
  const uint32_t processors_for_scans_;
  std::atomic<uint64_t> due_nanos_{0};      // When the running step should end. 0 if there is none.
  std::atomic<uint32_t> scanners_{0};       // Threads that have scanned during this step.
  std::atomic<uint32_t> scanners_most_{0};  // The most in any earlier step of this compaction.
};

}  // namespace nokv
