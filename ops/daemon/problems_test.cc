#include "ops/daemon/problems.h"

#include <catch2/catch.hpp>

namespace nokv::daemon::problems_test {
namespace {

using Lines = std::vector<std::string>;

TEST_CASE("the log has one line when a problem lasts, and one when it is over", "[daemon]") {
  ManualClock clock(0);
  Lines log;
  Problems problems(clock, [&](const std::string& line) { log.push_back(line); });
  for (int second = 0; second < 10; ++second) {
    problems.Observe({{.text = "region 7 has no leader"}});
    clock.Advance(absl::Seconds(1));
  }
  CHECK(log == Lines{"region 7 has no leader, since 1970-01-01T00:00:00Z"});
  CHECK(problems.ToText() == "region 7 has no leader, since 1970-01-01T00:00:00Z\n");
  log.clear();
  problems.Observe({});
  problems.Observe({});
  CHECK(log == Lines{"solved: region 7 has no leader"});
  CHECK(problems.ToText().empty());
}

TEST_CASE("a problem that ends soon is shown and not logged", "[daemon]") {
  ManualClock clock;
  Lines log;
  Problems problems(clock, [&](const std::string& line) { log.push_back(line); });
  problems.Observe({{.text = "an election"}});
  CHECK_FALSE(problems.ToText().empty());
  clock.Advance(absl::Seconds(1));
  problems.Observe({});
  CHECK(log.empty());
}

TEST_CASE("a problem that is found late keeps its age", "[daemon]") {
  ManualClock clock(60'000);
  Lines log;
  Problems problems(clock, [&](const std::string& line) { log.push_back(line); });
  problems.Observe({{.text = "store 2 is silent", .age = absl::Seconds(5)}});
  CHECK(log == Lines{"store 2 is silent, since 1970-01-01T00:00:55Z"});
}

TEST_CASE("a thousand problems take few lines", "[daemon]") {
  ManualClock clock;
  Lines log;
  Problems problems(clock, [&](const std::string& line) { log.push_back(line); });
  std::vector<Problem> many;
  for (int i = 0; i < 1'000; ++i) {
    many.push_back({.text = "region " + std::to_string(i), .age = absl::Minutes(1)});
  }
  problems.Observe(many);
  REQUIRE(log.size() == 21);
  CHECK(log.back() == "and 980 more");
}

}  // namespace
}  // namespace nokv::daemon::problems_test
