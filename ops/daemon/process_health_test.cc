#include "ops/daemon/process_health.h"

#include "engine/base/health_text.h"

#include <catch2/catch.hpp>

namespace nokv::daemon {
namespace {

using Quota = ProcessSamples::Quota;

constexpr ProcessSamples::Sample kThrottled = {.delay = absl::Milliseconds(80),
                                               .cpu = absl::Milliseconds(30)};

HealthFaults AddTenTimes(ProcessSamples& samples, const ProcessSamples::Sample& sample) {
  for (int i = 0; i < 9; ++i) samples.Add(sample);
  return samples.Add(sample);
}

TEST_CASE("a process that is busy, idle or paused once is not starved", "[daemon][health]") {
  ProcessSamples samples([] { return Quota::kNone; });
  REQUIRE(AddTenTimes(samples, {.delay = kThrottled.delay, .cpu = 5 * kThrottled.cpu}).empty());
  REQUIRE(AddTenTimes(samples, {}).empty());
  REQUIRE(samples.Add({.delay = absl::Seconds(30)}).empty());
}

TEST_CASE("idle processes on a busy machine counted as starved", "[daemon][health]") {
  const Quota quota = GENERATE(Quota::kNone, Quota::kLarger);
  ProcessSamples samples([quota] { return quota; });
  REQUIRE(AddTenTimes(samples, {.delay = absl::Seconds(1), .queued = absl::Seconds(1)}).empty());
  REQUIRE(AddTenTimes(samples, kThrottled).empty() == (quota == Quota::kLarger));
}

TEST_CASE("a starved process recovers only when its quota is raised", "[daemon][health]") {
  Quota quota = Quota::kTiny;
  ProcessSamples samples([&quota] { return quota; });
  REQUIRE(HasFault(AddTenTimes(samples, kThrottled), HealthCause::kCpuStarved));
  REQUIRE(HasFault(AddTenTimes(samples, {}), HealthCause::kCpuStarved));
  quota = Quota::kLarger;
  REQUIRE(samples.Add({}).empty());
}

TEST_CASE("one sample neither begins nor ends a lack of descriptors", "[daemon][health]") {
  ProcessSamples samples([] { return Quota::kNone; });
  REQUIRE(samples.Add({.lacks_descriptors = true}).empty());
  AddTenTimes(samples, {.lacks_descriptors = true});
  REQUIRE(HasFault(samples.Add({}), HealthCause::kNotAccepting));
  REQUIRE(AddTenTimes(samples, {}).empty());
}

}  // namespace
}  // namespace nokv::daemon
