#include "ops/health/watches.h"

#include <catch2/catch.hpp>

namespace nokv::health {
namespace {

TEST_CASE("a stuck watch is a finding, and a slow consumer is not", "[health]") {
  pd::v1::StatusResponse status;
  CHECK_FALSE(WatchIndicator(status));
  status.add_stores()->mutable_stats()->mutable_watches()->set_count(2);
  pd::v1::WatchReport& report = *status.add_stores()->mutable_stats()->mutable_watches();
  report.set_count(1);
  report.set_lag_ms(40'000);
  std::vector<Finding> findings;
  AddWatchFinding(status, findings);
  CHECK(WatchIndicator(status)->value == "3");
  CHECK(WatchIndicator(status)->detail == "the slowest is 40 s behind");
  report.set_stuck_ms(9'000);
  report.set_obstacle("a lock\n");
  AddWatchFinding(status, findings);
  REQUIRE(findings.size() == 1);
  CHECK(findings[0].text == "a watch is stuck for 9 s: a lock\\x0a");
  status.mutable_stores(1)->set_is_silent(true);
  CHECK(WatchIndicator(status)->level == Level::kOk);
}

}  // namespace
}  // namespace nokv::health
