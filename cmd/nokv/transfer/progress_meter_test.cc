#include "cmd/nokv/transfer/progress_meter.h"

#include <catch2/catch.hpp>

namespace nokv::cli {
namespace {

TEST_CASE("the time left follows from the bytes of this run only") {
  ProgressMeter meter({.name = "writing", .total_bytes = 400 << 20, .done_bytes = 90 << 20}, 50, 0);
  CHECK(meter.Advance(10 << 20, 60) == 60);
  CHECK(meter.Text(60) == "writing: 100.0 MiB of 400.0 MiB (25 %), 1.0 MiB/s, 5 min 0 s left");
}

TEST_CASE("work without a total, or beyond it, has no time left") {
  ProgressMeter meter({.name = "reading", .total_bytes = GENERATE(0U, 1000U)}, 0, 0);
  CHECK(meter.Text(1) == "reading ...");
  meter.Advance(2048, 2);
  CHECK(meter.Text(2) == "reading: 2.0 KiB, 1.0 KiB/s");
}

TEST_CASE("a narrow terminal keeps the time left") {
  ProgressMeter meter({.name = "writing", .total_bytes = 400 << 20}, 0, 0);
  meter.Advance(100 << 20, 100);
  CHECK(meter.FittedText(100, 79) == meter.Text(100));
  CHECK(meter.FittedText(100, 39) == "writing: 25 %, 5 min 0 s left");
  CHECK(meter.FittedText(100, 20) == "25 %, 5 min 0 s left");
}

TEST_CASE("a countdown has a time once the remaining bytes fall") {
  Countdown countdown;
  countdown.Note(3 << 20, 10);
  countdown.Note(4 << 20, 11);
  CHECK(countdown.Text() == "4.0 MiB left");
  countdown.Note(3 << 20, 12);
  CHECK(countdown.Text() == "3.0 MiB and 6 s left");
}

TEST_CASE("a rate limit delays the work, and a pause earns only a short burst") {
  ProgressMeter meter({.name = "reading"}, 0, 100);
  CHECK(meter.Advance(100, 0) == 1);
  CHECK(meter.Advance(100, 0) == 2);
  CHECK(meter.Advance(0, 1) == 1);
  CHECK(meter.Advance(1000, 100) == Approx(109.8));
}

}  // namespace
}  // namespace nokv::cli
