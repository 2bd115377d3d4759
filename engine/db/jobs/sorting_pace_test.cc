#include "engine/db/jobs/sorting_pace.h"

#include <catch2/catch.hpp>

#include <functional>

namespace nokv::sorting_pace_test {
namespace {

// A clock that lets the sorting thread run while a scan sleeps.
struct Bench final : Clock {
  uint64_t WallMillis() override { return 0; }

  uint64_t MonotonicNanos() override { return now_nanos; }

  void SleepFor(absl::Duration duration) override {
    now_nanos += static_cast<uint64_t>(absl::ToInt64Nanoseconds(duration));
    while_asleep();
  }

  uint64_t PauseOf(SortingPace::Scanner& scanner) {
    const uint64_t before = now_nanos;
    pace.GiveWay(scanner);
    return now_nanos - before;
  }

  uint64_t now_nanos = 0;
  std::function<void()> while_asleep = [] {};
  SortingPace pace{*this};
  SortingPace::Scanner first;
  SortingPace::Scanner second;
};

}  // namespace

TEST_CASE("scans pause only while a step of sorting is late and several threads scan", "[order]") {
  Bench bench;
  bench.pace.NoteStep(true);
  SECTION("the step is in time") {
    bench.now_nanos += SortingPace::kStepNanos - 1;
    REQUIRE(bench.PauseOf(bench.first) + bench.PauseOf(bench.second) == 0);
  }
  SECTION("sorting has ended") {
    bench.pace.NoteStep(false);
    bench.now_nanos += SortingPace::kStepNanos;
    REQUIRE(bench.PauseOf(bench.first) + bench.PauseOf(bench.second) == 0);
  }
  SECTION("the step is late") {
    bench.now_nanos += SortingPace::kStepNanos;
    REQUIRE(bench.PauseOf(bench.first) + bench.PauseOf(bench.first) == 0);
    bench.while_asleep = [&] { bench.pace.NoteStep(true); };
    const uint64_t pause = bench.PauseOf(bench.second);
    REQUIRE(pause > 0);
    REQUIRE(pause < SortingPace::kPauseNanosMax);  // It ended with the step.
  }
}

TEST_CASE("a step of sorting that never ends leaves a scan its share of the time", "[order]") {
  Bench bench;
  bench.pace.NoteStep(true);
  bench.pace.GiveWay(bench.second);
  const uint64_t late_nanos = GENERATE(0, 1'500'000);  // The delay of each wake-up.
  bench.while_asleep = [&] { bench.now_nanos += late_nanos; };
  uint64_t paused = 0;
  while (bench.now_nanos < 1'000'000'000) {
    bench.now_nanos += 25'000;
    const uint64_t pause = bench.PauseOf(bench.first);
    REQUIRE(pause <= SortingPace::kPauseNanosMax);
    paused += pause;
  }
  REQUIRE(paused > bench.now_nanos / 3);
  constexpr uint64_t kPerRun = SortingPace::kPausePerRun;
  REQUIRE(paused <= bench.now_nanos / (kPerRun + 1) * kPerRun + SortingPace::kPauseNanosMax);
}

}  // namespace nokv::sorting_pace_test
