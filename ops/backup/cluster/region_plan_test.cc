#include "ops/backup/cluster/region_plan.h"

#include "gateway/backend/key_encoding.h"
#include "ops/backup/cluster/restore_state.h"

#include <catch2/catch.hpp>

#include <algorithm>

namespace nokv::backup {
namespace {

constexpr uint64_t kPlanMiB = 1 << 20;

std::vector<Span> EqualSpans(size_t count, uint64_t bytes) {
  std::vector<Span> spans;
  for (size_t i = 0; i < count; ++i)
    spans.push_back({i == 0 ? "" : fmt::format("{:08}", i), bytes});
  return spans;
}

RegionPlan PlanForFive(const std::vector<Span>& spans) {
  return PlanRegions(spans, {.stores = 5, .region_bytes = 256 * kPlanMiB});
}

TEST_CASE("planned regions are half full, and each store gets lanes", "[backup]") {
  const RegionPlan plan = PlanForFive(EqualSpans(128 * 30, kPlanMiB));
  REQUIRE(plan.boundaries.size() == 29);
  REQUIRE(plan.boundaries.front() == "00000128");
  REQUIRE(plan.lane_boundaries.size() == 14);
  REQUIRE(plan.lane_boundaries.front() == "00000256");
}

TEST_CASE("less data gets smaller regions, and little data none", "[backup]") {
  REQUIRE(PlanForFive(EqualSpans(640, kPlanMiB)).boundaries.size() == 9);
  REQUIRE(PlanForFive(EqualSpans(70, kPlanMiB)).boundaries.empty());
  REQUIRE(PlanForFive(EqualSpans(1, 0)).boundaries.empty());
}

TEST_CASE("coarse spans become regions of their own, up to the limit of borders", "[backup]") {
  REQUIRE(PlanForFive(EqualSpans(100, 100 * kPlanMiB)).boundaries.size() == 99);
  REQUIRE(PlanForFive(EqualSpans(50'000, 200 * kPlanMiB)).boundaries.size() <=
          RestoreState::kBoundariesMax);
}

TEST_CASE("a planned border cuts a slot only if the slot is too large", "[backup]") {
  const std::string key = backend::EncodeObjectKey(0, "key");
  const RegionPlan plan =
      PlanForFive({{"", 128 * kPlanMiB}, {key, 128 * kPlanMiB}, {key + "more", 128 * kPlanMiB}});
  REQUIRE(plan.boundaries == std::vector<std::string>{key.substr(0, 5), key + "more"});
}

}  // namespace
}  // namespace nokv::backup
