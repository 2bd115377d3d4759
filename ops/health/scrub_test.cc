#include "ops/health/scrub.h"

#include <catch2/catch.hpp>

namespace nokv::health::scrub_test {
namespace {

constexpr uint64_t kHour = 3'600'000;
constexpr uint64_t kNow = 1'000 * kHour;

struct Scrubs {
  std::vector<Finding> Findings() const {
    std::vector<Finding> findings;
    AddScrubFindings(all, kNow, findings);
    return findings;
  }

  std::vector<ProcessScrub> all = {{"store 1", "wait", {.last_pass_ms = kNow - kHour}},
                                   {"store 2", "wait", {.last_pass_ms = kNow - 5 * kHour}}};
};

TEST_CASE_METHOD(Scrubs, "the oldest pass is the age of the scrub", "[answers]") {
  CHECK(ScrubIndicator(all, kNow).value == "5 h ago");
  CHECK(ScrubIndicator(all, kNow).detail == "no damage found");
  all[0].status = {.pass_began_ms = kNow - kHour};
  CHECK(ScrubIndicator(all, kNow).value == "Not yet");
  CHECK(Findings().empty());
  all[0].status.pass_began_ms = kNow - 200 * kHour;
  CHECK(Findings().at(0).text == "the scrub of store 1 has not finished in 8 days");
}

TEST_CASE_METHOD(Scrubs, "damage is a problem until it is repaired", "[answers]") {
  all[0].status = {.damaged_files = 2, .last_damage_ms = kNow - kHour, .last_damage = "7.sst"};
  all[1].status.last_damage_ms = kNow;
  CHECK(ScrubIndicator(all, kNow).level == Level::kProblem);
  CHECK(Findings().at(0).text == "store 1 has damage in 2 files, last found in 7.sst");
  all[0].status.damaged_files = 0;
  CHECK(Findings().empty());
  CHECK(ScrubIndicator(all, kNow).detail == "store 2 found damage 0 s ago");
  CHECK(ScrubIndicator(all, kNow).level == Level::kWarning);
  CHECK(ScrubIndicator(all, kNow + 25 * kHour).level == Level::kOk);
}

}  // namespace
}  // namespace nokv::health::scrub_test
