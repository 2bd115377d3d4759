#include "ops/backup/changes/times.h"

#include "pd/timestamp.h"

#include <catch2/catch.hpp>

namespace nokv::backup {
namespace {

TEST_CASE("a time is a timestamp, a date with a zone, or a time before now", "[backup]") {
  const uint64_t ts = pd::MakeTimestamp(1'700'000'040'000, 0);
  for (const char* text :
       {"2023-11-14T22:14:00Z", "2023-11-14T23:14:00+01:00", "2023-11-14T22:14Z",
        "2023-11-14 17:14:00 -0500", "2023-11-14 22:14 UTC", "10m", "600s ago", "-10m"}) {
    CAPTURE(text);
    CHECK(ParseTime(text, 1'700'000'640'000).value_or(0) == ts);
  }
  CHECK(ParseTime(std::to_string(ts + 1), 0).value() == ts + 1);
  CHECK(ParseTime(TimeText(ts + pd::kTimestampsPerMs), 0).value() == ts + pd::kTimestampsPerMs);
}

TEST_CASE("a wrong time is refused with its cause", "[backup]") {
  const auto refuses = [](const char* text, const char* cause) {
    CHECK_THAT(ParseTime(text, 1'700'000'000'000).status().ToString(), Catch::Contains(cause));
  };
  refuses("2023-11-14T22:14:00", "has no time zone");
  refuses("2023-11-14 22:14", "has no time zone");
  refuses("1700000000", "is no timestamp");
  refuses("0", "has no unit");
  refuses("", "is not a time");
  refuses("2023-02-30T10:00:00Z", "is not a time");
  refuses("1960-01-01T00:00:00Z", "outside the range");
  refuses("inf", "outside the range");
  refuses("infinite-future", "outside the range");
}

}  // namespace
}  // namespace nokv::backup
