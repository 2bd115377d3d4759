// Timestamps: 46 bits of milliseconds since the Unix epoch, then an 18-bit counter.
//
// Timestamps define the order of transactions. Their upper part is close to the wall time. So a
// timestamp also tells the age of a lock, and whether a value has expired.
//
// Thread-safety: values.
#pragma once

#include <bit>
#include <cstdint>

namespace nokv::pd {

inline constexpr int kCounterBits = 18;
inline constexpr uint64_t kTimestampsPerMs = uint64_t{1} << kCounterBits;
// When PD's timestamps are far ahead of its clock, PD refuses calls for more timestamps than this.
// So clients combine small calls only up to this number.
inline constexpr uint64_t kSmallCallMax = 16'384;

inline constexpr uint64_t kPhysicalMsMax = (uint64_t{1} << 46) - 1;

constexpr uint64_t MakeTimestamp(uint64_t physical_ms, uint64_t counter) {
  return (physical_ms << kCounterBits) | counter;
}

constexpr uint64_t PhysicalMs(uint64_t timestamp) { return timestamp >> kCounterBits; }

constexpr uint64_t CounterOf(uint64_t timestamp) { return timestamp & (kTimestampsPerMs - 1); }

// JavaScript and many JSON parsers keep integers in doubles, which have only 53 bits. So
// transactions use only *exact* timestamps, which a double can hold. Each ExactStep()th timestamp
// near `timestamp` is exact: one in 64 until the year 2039, and then one in 128.
constexpr uint64_t ExactStep(uint64_t timestamp) { return std::bit_ceil((timestamp >> 53) + 1); }

// The first exact timestamp from `timestamp` on.
constexpr uint64_t NextExact(uint64_t timestamp) {
  const uint64_t step = ExactStep(timestamp);
  return (timestamp + step - 1) / step * step;
}

// Exact timestamps alternate: one can start a transaction, and the next one is *marked* for
// commits. A start identifies its transaction, so it must not be a version that many clients have
// read.
constexpr bool IsCommitMarked(uint64_t timestamp) {
  return timestamp % (2 * ExactStep(timestamp)) == ExactStep(timestamp);
}

// So many consecutive timestamps near `timestamp` have one for a start and one for a commit.
constexpr uint64_t PairStep(uint64_t timestamp) { return 2 * ExactStep(timestamp); }

// The first timestamp for a commit from `timestamp` on.
constexpr uint64_t NextForCommit(uint64_t timestamp) {
  const uint64_t exact = NextExact(timestamp);
  return IsCommitMarked(exact) ? exact : NextExact(exact + 1);
}

// Consecutive timestamps within one millisecond.
struct TimestampRange {
  uint64_t first = 0;
  uint64_t count = 0;

  uint64_t last() const { return first + count - 1; }
};

}  // namespace nokv::pd
