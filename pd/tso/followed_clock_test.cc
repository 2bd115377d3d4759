#include "pd/tso/followed_clock.h"

#include <catch2/catch.hpp>

namespace nokv::pd::followed_clock_test {
namespace {

constexpr uint64_t kNow = 1'700'000'000'000;
constexpr uint64_t kDayMs = 86'400'000;

TEST_CASE("a clock that goes on, drifts or goes back a little is followed", "[pd][tso]") {
  FollowedClock clock;
  REQUIRE(clock.Read(kNow, 50) == kNow);
  REQUIRE(clock.Read(kNow + 1'000, 1'050) == kNow + 1'000);
  REQUIRE(clock.Read(kNow + 12'000, 2'050) == kNow + 12'000);  // 10 s ahead.
  REQUIRE(clock.Read(kNow + 9'000, 3'050) == kNow + 9'000);
  REQUIRE(clock.held_back_ms() == 0);
}

TEST_CASE("a jump ahead that is taken back is never followed", "[pd][tso]") {
  FollowedClock clock;
  clock.Read(kNow, 50);
  REQUIRE(clock.Read(kNow + kDayMs, 50) == kNow);
  REQUIRE(clock.held_back_ms() == kDayMs);
  REQUIRE(clock.Read(kNow + kDayMs + 59'000, 59'050) == kNow + 59'000);
  REQUIRE(clock.Read(kNow + 59'900, 59'950) == kNow + 59'900);
  REQUIRE(clock.held_back_ms() == 0);
  // Another jump is also ignored for a minute.
  REQUIRE(clock.Read(kNow + kDayMs, 61'000) == kNow + 60'950);
}

TEST_CASE("a jump ahead that lasts is followed after a minute", "[pd][tso]") {
  FollowedClock clock;
  clock.Read(kNow, 0);
  REQUIRE(clock.Read(kNow + kDayMs, 0) == kNow);
  REQUIRE(clock.Read(kNow + kDayMs + 60'000, 60'000) == kNow + kDayMs + 60'000);
  REQUIRE(clock.held_back_ms() == 0);
  REQUIRE(clock.Read(kNow + kDayMs + 61'000, 61'000) == kNow + kDayMs + 61'000);
}

TEST_CASE("time goes on after the clock was set far back, until it catches up", "[pd][tso]") {
  FollowedClock clock;
  clock.Read(kNow, 0);
  uint64_t now_ms = 0;
  for (uint64_t ms = 0; ms <= 100'000; ms += 10) now_ms = clock.Read(kNow - 60'000 + ms, ms);
  REQUIRE(now_ms == kNow + 99'000);
  REQUIRE(clock.ahead_ms() == 59'000);
  REQUIRE(clock.Read(kNow + 5'940'001, 6'000'001) == kNow + 5'940'001);
  REQUIRE(clock.ahead_ms() == 0);
}

TEST_CASE("a start with a clock behind the last time goes on from that time", "[pd][tso]") {
  FollowedClock clock(kNow + kDayMs, 50);
  clock.SetWitnesses({.are_awaited = true}, 50);
  REQUIRE_FALSE(clock.AwaitsWitnesses(kNow, 50));
  REQUIRE(clock.Read(kNow, 50) == kNow + kDayMs);
  REQUIRE(clock.Read(kNow + 1'000, 1'050) == kNow + kDayMs + 990);
}

TEST_CASE("stores that are far ahead are followed only at the first start", "[pd][tso]") {
  const uint64_t last_ms = GENERATE(uint64_t{0}, kNow - kDayMs);
  FollowedClock clock(last_ms, 0);
  clock.SetWitnesses({.wall_ms = kNow + kDayMs}, 0);
  REQUIRE(clock.Read(kNow, 0) == (last_ms == 0 ? kNow + kDayMs : kNow));
  REQUIRE(clock.ahead_ms() == (last_ms == 0 ? kDayMs : 0));
  REQUIRE(clock.Read(kNow + kDayMs + 1'000, 1'000) == kNow + kDayMs + 1'000);
}

TEST_CASE("a start with a clock far ahead waits for the stores, who decide", "[pd][tso]") {
  FollowedClock clock(kNow, 0);
  clock.SetWitnesses({.are_awaited = true}, 0);
  REQUIRE_FALSE(clock.AwaitsWitnesses(kNow + 5'000, 0));
  REQUIRE(clock.AwaitsWitnesses(kNow + kDayMs, 0));
  SECTION("they agree") {
    clock.SetWitnesses({.wall_ms = kNow + kDayMs - 2'000}, 0);
    REQUIRE(clock.Read(kNow + kDayMs, 0) == kNow + kDayMs);
  }
  SECTION("they are behind, and then fall silent") {
    clock.SetWitnesses({.wall_ms = kNow + 30'000}, 0);
    REQUIRE(clock.Read(kNow + kDayMs, 0) == kNow + 30'000);
    clock.SetWitnesses({.are_awaited = true}, 1'000);
    for (const uint64_t ms : {1'000U, 100'000U}) {
      REQUIRE(clock.Read(kNow + kDayMs + ms, ms) == kNow + 30'000 + ms);
    }
    REQUIRE(clock.Read(kNow + 131'500, 101'000) == kNow + 131'500);
    REQUIRE(clock.held_back_ms() == 0);
  }
  SECTION("they never report") {
    REQUIRE(clock.AwaitsWitnesses(kNow + kDayMs, 10'000));
    clock.NoteAsked(0);
    REQUIRE_FALSE(clock.AwaitsWitnesses(kNow + kDayMs, 10'000));
    REQUIRE(clock.Read(kNow + kDayMs, 10'000) == kNow + kDayMs);
  }
}

}  // namespace
}  // namespace nokv::pd::followed_clock_test
