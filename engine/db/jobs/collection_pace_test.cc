#include "engine/db/jobs/collection_pace.h"

#include "engine/db/test_database.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <atomic>
#include <thread>

namespace nokv::collection_pace_test {
namespace {

constexpr uint64_t kStepBytes = 1 << 20;
constexpr uint64_t kMilli = 1'000'000;

// A collection beside clients whose speed doesn't change.
struct Bench {
  void Pass(uint64_t nanos) {
    totals.nanos += nanos;
    totals.written_bytes += written_per_micro * nanos / 1000;
    totals.operations += has_clients ? nanos / 1000 : 0;
  }

  // Makes a step and rests. Returns the nanoseconds of the rest.
  uint64_t Step(uint64_t nanos, uint64_t bytes = kStepBytes) {
    const uint64_t begin = totals.nanos;
    Pass(nanos);
    totals.collected_bytes += bytes;
    const auto rest =
        static_cast<uint64_t>(absl::ToInt64Nanoseconds(pace.RestAfter(begin, totals)));
    Pass(rest);
    return rest;
  }

  uint64_t written_per_micro = 0;
  bool has_clients = true;
  CollectionPace::Totals totals;
  CollectionPace pace;
};

TEST_CASE("collection rests three quarters of its time beside slow clients", "[collection_pace]") {
  Bench bench;
  bench.written_per_micro = GENERATE(0, 1, 10);
  for (int i = 0; i < 10; ++i) CHECK(bench.Step(2 * kMilli) == 6 * kMilli);
  // After a minute with writes but without collection, it still rests.
  bench.Pass(60'000 * kMilli);
  CHECK(bench.Step(2 * kMilli) == 6 * kMilli);
}

TEST_CASE("a slow step is followed by a limited rest", "[collection_pace]") {
  Bench bench;
  CHECK(bench.Step(500 * kMilli) == 10 * kMilli);
}

TEST_CASE("collection doesn't rest without clients, or if it copied nothing", "[collection_pace]") {
  Bench bench;
  CHECK(bench.Step(2 * kMilli, 0) == 0);
  bench.has_clients = false;
  CHECK(bench.Step(2 * kMilli) == 0);
}

TEST_CASE("collection that rests stays ahead of the writers", "[collection_pace]") {
  Bench bench;
  bench.written_per_micro = GENERATE(5, 20, 40, 80, 100, 1000);
  uint64_t rested = 0;
  for (int i = 0; i < 100; ++i) rested += bench.Step(2 * kMilli);
  CHECK((rested > 0) == (bench.written_per_micro <= 80));
  if (rested > 0) CHECK(bench.totals.collected_bytes >= 59 * bench.totals.written_bytes / 10);
}

// Counts the sleeps of background threads. It also slows these threads down, so that the test's
// thread reads between their steps.
struct WatchingClock final : Clock {
  uint64_t WallMillis() override { return SystemClock().WallMillis(); }

  uint64_t MonotonicNanos() override {
    if (std::this_thread::get_id() != client) SystemClock().SleepFor(absl::Milliseconds(2));
    return SystemClock().MonotonicNanos();
  }

  void SleepFor(absl::Duration duration) override {
    if (std::this_thread::get_id() != client) ++rests;
    SystemClock().SleepFor(duration);
  }

  const std::thread::id client = std::this_thread::get_id();
  std::atomic<int> rests{0};
};

TEST_CASE("collection rests beside readers, but not in the program's own executor",
          "[collection_pace]") {
  constexpr int kRows = 2000;
  const bool has_own_executor = GENERATE(false, true);
  const std::string value(16 << 10, 'v');
  WatchingClock clock;
  const std::unique_ptr<Executor> pool = has_own_executor ? NewThreadPool(2) : nullptr;
  TestDatabase test;
  test.options.segment_bytes_max = 64 << 20;
  test.options.environment = {&test.files, &clock, pool.get()};
  test.Open();
  for (int i = 0; i < kRows; ++i) REQUIRE_OK(test.db->Set(std::to_string(i), value));
  for (int i = 0; i < kRows; i += 2) REQUIRE_OK(test.db->Del(std::to_string(i)));
  REQUIRE_OK(test.db->CompactRange(kDefaultColumnFamily, "", ""));

  test.options.background_work = true;
  test.Open();
  const uint64_t deadline = SystemClock().MonotonicNanos() + 120'000 * kMilli;
  while (test.db->GetStats().collected_bytes_written < kRows * value.size() / 4) {
    REQUIRE(SystemClock().MonotonicNanos() < deadline);
    REQUIRE(test.Get("1") == value);
  }
  CHECK((clock.rests > 0) == !has_own_executor);
}

}  // namespace
}  // namespace nokv::collection_pace_test
