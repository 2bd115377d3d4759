#include "engine/base/call_results.h"
#include "engine/base/periodic_call.h"
#include "engine/base/retry.h"

#include <catch2/catch.hpp>

namespace nokv::waiting_test {
namespace {

TEST_CASE("a wait for results runs only the tasks that it needs, and may give up", "[base]") {
  ManualExecutor executor;
  {
    const CallResults<int> results;
    for (int i : {1, 2})
      executor.Submit(Priority::kLow, [i, done = results.callback()] { done(i); });
    REQUIRE(results.Await(&executor) == 1);
    REQUIRE(results.Take(absl::Milliseconds(1)).empty());
  }
  REQUIRE(executor.RunOne());
}

TEST_CASE("retries back off, and end at their count or timeout", "[base]") {
  ManualClock clock;
  Retry counted(clock,
                {.pause = absl::Seconds(1), .pause_max = absl::Seconds(3), .retries_max = 4});
  REQUIRE_FALSE(counted.Until([] { return false; }));
  REQUIRE(counted.elapsed() == absl::Seconds(1 + 2 + 3 + 3));

  Retry timed(clock, {.pause = absl::Seconds(2), .timeout = absl::Seconds(5)});
  REQUIRE(timed.Until([&] { return timed.elapsed() == absl::Seconds(5); }));
  REQUIRE_FALSE(timed.Pause());
  timed.NoteProgress();
  REQUIRE(timed.Pause());
}

TEST_CASE("the end of a periodic call interrupts its pause and its step", "[base]") {
  const CallResults<int> calls;
  {
    const PeriodicCall later(absl::Hours(1), [&] { calls.Put(1); });
    const PeriodicCall at_once([&](const auto& is_stopping) {
      calls.Put(2);
      Retry(SystemClock(), {.pause = absl::Milliseconds(1)}).Until(is_stopping);
      return absl::ZeroDuration();
    });
    REQUIRE(calls.Await() == 2);
  }
  REQUIRE(calls.Take().empty());
}

}  // namespace
}  // namespace nokv::waiting_test
