// Checks that the crash test works: it must detect each injected fault.
#include "pd/injected_fault.h"
#include "pd/testing/crash_trial.h"
#include "tests/support/child.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <string_view>
#include <vector>

namespace nokv::pd::testing {
namespace {

constexpr uint64_t kSeeds = 20;

struct FaultCase {
  Fault fault;
  std::string_view name;
};

const std::vector<FaultCase>& FaultCases() {
  static const std::vector<FaultCase> all = {
      {Fault::kTimestampWindowNotSaved, "TimestampWindowNotSaved"},
      {Fault::kIdWindowNotSaved, "IdWindowNotSaved"},
      {Fault::kWindowSavedWithoutSync, "WindowSavedWithoutSync"},
      {Fault::kClockFollowedBackwards, "ClockFollowedBackwards"},
      {Fault::kRestartTrustsClock, "RestartTrustsClock"},
      {Fault::kSeenIdGivenAgain, "SeenIdGivenAgain"},
      {Fault::kClusterIdToldBeforeSaved, "ClusterIdToldBeforeSaved"},
  };
  return all;
}

// Injects the fault, and runs the crash test until it detects a violation.
bool Hunt(const FaultCase& tested) {
  injected_fault = tested.fault;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const Findings findings = ExploreCrashes({.seed = seed});
    if (findings.violations.empty()) continue;
    fmt::print("{}: found by {}\n", tested.name, findings.violations.front());
    return true;
  }
  return false;
}

TEST_CASE("every injected fault of the placement driver is found", "[pd][crash][faults]") {
  // The simulation of a group covers the later ones.
  REQUIRE(FaultCases().size() == static_cast<size_t>(Fault::kDeposedLeaderAnswers) - 1);
  for (const FaultCase& tested : FaultCases()) {
    INFO(tested.name);
    CHECK(tests::IsFoundInChild(tested.name, [&tested] { return Hunt(tested); }));
  }
}

TEST_CASE("the same driver without an injected fault is clean", "[pd][crash][faults]") {
  injected_fault = Fault::kNone;
  const Findings findings = ExploreCrashes({.seed = 1, .points_max = 20});
  for (const std::string& violation : findings.violations) UNSCOPED_INFO(violation);
  REQUIRE(findings.violations.empty());
}

}  // namespace
}  // namespace nokv::pd::testing
