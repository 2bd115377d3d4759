// Lets threads that scan values on the disk give way to the one that puts them into key order.
//
// If many scans keep the disk busy, the sorting thread gets one share among theirs, and its steps
// end late. Then all scans pause until the step has ended.
//
// No scan pauses while the steps end in time, or while only one thread scans. Each pause has a
// limit, and so has their share of a thread's time.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"

#include <absl/time/time.h>

#include <atomic>
#include <cstdint>

namespace nokv {

class SortingPace {
 public:
  // A step moves about 1 MiB. It takes longer than this only if it waits for a processor or for the
  // disk, and scans compete for both.
  static constexpr uint64_t kStepNanos = 3'000'000;

  static constexpr uint64_t kSleepNanos = 1'000'000;
  static constexpr uint64_t kPauseNanosMax = 30'000'000;  // No further sleep begins after this.

  // A pause is at most so many times as long as the time until the next one.
  static constexpr uint64_t kPausePerRun = 4;

  // The state of one thread that scans.
  struct Scanner {
    uint64_t counted_step = 0;      // The step for which `scanners_` includes this thread.
    uint64_t next_pause_nanos = 0;  // No pause begins before this time.
  };

  explicit SortingPace(Clock& clock) : clock_(clock) {}

  // Call after each step of a compaction. `sorts_on`: its next step sorts values.
  void NoteStep(bool sorts_on) {
    scanners_.store(0);
    due_nanos_.store(sorts_on ? clock_.MonotonicNanos() + kStepNanos : 0);
  }

  bool is_sorting() const { return due_nanos_.load() != 0; }

  // Call now and then during a scan of values on the disk that wait to be sorted.
  void GiveWay(Scanner& scanner) {
    const uint64_t due = due_nanos_.load();
    if (due == 0) return;
    if (scanner.counted_step != due) scanners_.fetch_add(1);
    scanner.counted_step = due;
    const uint64_t now = clock_.MonotonicNanos();
    if (scanners_.load() < 2 || now < due || now < scanner.next_pause_nanos) return;
    uint64_t end = now;  // A sleep takes longer than asked for if the processors are busy.
    while (end - now < kPauseNanosMax && due_nanos_.load() == due) {
      clock_.SleepFor(absl::Nanoseconds(kSleepNanos));
      end = clock_.MonotonicNanos();
    }
    scanner.next_pause_nanos = end + (end - now) / kPausePerRun;
  }

 private:
  Clock& clock_;
  std::atomic<uint64_t> due_nanos_{0};  // When the running step should end. 0 if there is none.
  std::atomic<uint32_t> scanners_{0};   // Threads that have scanned during this step.
};

}  // namespace nokv
