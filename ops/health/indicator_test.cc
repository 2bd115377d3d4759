#include "ops/health/indicator.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace nokv::health::indicator_test {
namespace {

constexpr uint64_t kHourMs = 3'600'000;

TEST_CASE("the worst finding decides the health", "[answers]") {
  std::vector<Finding> findings;
  CHECK(HealthOf(findings).value == "All is well");
  findings.push_back({Level::kWarning, "old", "renew"});
  CHECK(HealthOf(findings).value == "Works, 1 warning");
  CHECK(HealthOf(findings).number == 0.0);
  findings.push_back({Level::kProblem, "first", "start"});
  findings.push_back({Level::kProblem, "second", "start"});
  CHECK(ToJson(HealthOf(findings)).dump() ==
        R"({"level":"problem","value":"2 problems","detail":"first","number":2})");
  findings.push_back({Level::kOutage, "lost", "start"});
  CHECK(HealthOf(findings).value == "Outage");
  CHECK(HealthOf(findings).number == 3.0);
  SortWorstFirst(findings);
  CHECK(ToJson(findings)[1].dump() == R"({"level":"problem","text":"first","next_step":"start"})");
}

TEST_CASE("a disk is a warning when less than a tenth is free", "[answers]") {
  CHECK(ToJson(DiskIndicator(1000, 250)).dump() ==
        R"({"level":"ok","value":"75 %","detail":"250 B free of 1000 B","number":0.75})");
  CHECK(DiskIndicator(1000, 100).level == Level::kOk);
  CHECK(DiskIndicator(1000, 99).level == Level::kWarning);
  CHECK(DiskIndicator(1000, 99).value == "91 %");
  CHECK(DiskIndicator(1000, 2000).value == "0 %");
  CHECK(ToJson(DiskIndicator(0, 0))["number"].is_null());
  CHECK(DiskIndicator(UINT64_MAX, UINT64_MAX).value == "Not known");
}

TEST_CASE("a backup is old after 26 hours", "[answers]") {
  CHECK(BackupIndicator(0, kHourMs).value == "Never");
  CHECK(BackupIndicator(kHourMs, 0).value == "0 s ago");
  CHECK(BackupIndicator(kHourMs, kHourMs + 150'000).value == "2 min ago");
  CHECK(BackupIndicator(kHourMs, 27 * kHourMs).level == Level::kOk);
  CHECK(BackupIndicator(kHourMs, 27 * kHourMs + 1).level == Level::kWarning);
  CHECK(ToJson(BackupIndicator(kHourMs, 73 * kHourMs)).dump() ==
        R"({"level":"warning","value":"3 days ago","detail":"1970-01-01 01:00 UTC",)"
        R"("number":259200})");
}

}  // namespace
}  // namespace nokv::health::indicator_test
