// Decides how long garbage collection rests between two of its steps.
//
// A merge finds many dead values at once. If they were collected at full speed, a processor and the
// disk would be busy for seconds, and reads and writes would take longer meanwhile. So collection
// rests, as long as it stays well ahead of the writers.
//
// Thread-safety: none; it belongs to the step that runs.
#pragma once

#include <absl/time/time.h>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace nokv {

class CollectionPace {
 public:
  // Collection copies at least this many times as fast as clients write. With the default space
  // target, it must copy two to three bytes for each byte written.
  static constexpr double kLead = 6;
  static constexpr double kRestPerWork = 3;
  static constexpr double kRestNanosMax = 10'000'000;

  // The time, and totals since the database was opened.
  struct Totals {
    uint64_t nanos = 0;
    uint64_t operations = 0;
    uint64_t written_bytes = 0;
    uint64_t collected_bytes = 0;
  };

  // Call after each step, which began at `begin_nanos`.
  absl::Duration RestAfter(uint64_t begin_nanos, const Totals& now) {
    const Totals last = std::exchange(last_, now);
    const auto collected = static_cast<double>(now.collected_bytes - last.collected_bytes);
    if (collected == 0 || now.operations == last.operations) return absl::ZeroDuration();
    const auto work = static_cast<double>(now.nanos - begin_nanos);
    double rest = std::min(kRestPerWork * work, kRestNanosMax);
    if (const auto written = static_cast<double>(now.written_bytes - last.written_bytes);
        written > 0) {
      const double nanos_per_byte = static_cast<double>(now.nanos - last.nanos) / written;
      rest = std::min(rest, collected * nanos_per_byte / kLead - work);
    }
    return absl::Nanoseconds(static_cast<int64_t>(std::max(rest, 0.0)));
  }

 private:
  Totals last_;
};

}  // namespace nokv
