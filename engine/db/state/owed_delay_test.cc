#include "engine/db/state/owed_delay.h"

#include <catch2/catch.hpp>

namespace nokv::owed_delay_test {
namespace {

constexpr uint64_t kDelayNanos = 10'000;
constexpr uint64_t kWrites = 4000;
constexpr uint64_t kSum = OwedDelay::kSumNanosMin;

// Simulates one writer whose writes take `work_nanos` each. Returns how often it slept.
uint64_t Sleeps(uint64_t work_nanos, ManualClock& clock) {
  OwedDelay owed;
  uint64_t sleeps = 0;
  for (uint64_t i = 0; i < kWrites; ++i) {
    clock.Advance(absl::Nanoseconds(work_nanos));
    const uint64_t nanos = owed.Add(kDelayNanos, clock);
    if (nanos > 0) ++sleeps;
    clock.SleepFor(absl::Nanoseconds(nanos));
  }
  return sleeps;
}

}  // namespace

TEST_CASE("few sleeps slow a fast writer down to one write per delay", "[throttle]") {
  const uint64_t work_nanos = GENERATE(0u, 1000u, 9000u);
  ManualClock clock;
  CHECK(Sleeps(work_nanos, clock) == kWrites * kDelayNanos / kSum);
  CHECK(clock.MonotonicNanos() == kWrites * kDelayNanos);
}

TEST_CASE("a writer that is slow enough never sleeps", "[throttle]") {
  ManualClock clock;
  const uint64_t factor = GENERATE(1u, 100u);
  CHECK(Sleeps(factor * kDelayNanos, clock) == 0);
}

TEST_CASE("a long pause saves only one sleep", "[throttle]") {
  ManualClock clock;
  OwedDelay owed;
  clock.Advance(absl::Hours(1));
  CHECK(owed.Add(kSum, clock) == 0);
  CHECK(owed.Add(kSum, clock) == kSum);
}

TEST_CASE("a writer doesn't sleep longer because others sleep", "[throttle]") {
  ManualClock clock;
  OwedDelay owed;
  for (int writer = 0; writer < 16; ++writer) CHECK(owed.Add(kSum, clock) == kSum);
}

}  // namespace nokv::owed_delay_test
