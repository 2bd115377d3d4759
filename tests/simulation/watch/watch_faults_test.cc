// Proves that the watch simulation detects faults: injects each fault in turn, and some seed must
// deliver something wrong. README.md names the tests of the faults that are not listed here.
#include "percolator/mvcc/watch_fault.h"
#include "tests/simulation/watch/watch_simulation.h"

#include <catch2/catch.hpp>

#include <array>
#include <cstdlib>
#include <string_view>

namespace nokv::simulation {
namespace {

using mvcc::WatchFault;

constexpr uint64_t kSeedsMax = 100;  // For one fault.
constexpr size_t kScriptedFaults = 7;

constexpr Harm kMoves = {.handovers = true, .splits = true, .moves = true};
constexpr Harm kSplits = {.calls = true, .handovers = true, .splits = true, .merges = true};

struct Case {
  WatchFault fault;
  std::string_view name;
  Harm harm = {};
};

constexpr std::array kCases = {
    Case{WatchFault::kLatchesIgnored, "latches are ignored"},
    Case{WatchFault::kSecondaryLockIgnored, "a secondary lock is ignored"},
    Case{WatchFault::kIndexCompleteAfterCopy, "a complete index after a copy", kMoves},
    Case{WatchFault::kIndexCompleteAfterEviction, "a complete index after an eviction"},
    Case{WatchFault::kGcLimitCheckedOnce, "the GC limit is checked once"},
    Case{WatchFault::kProgressByRegion, "progress by region", kSplits},
    Case{WatchFault::kProgressInsideTransaction, "progress inside a transaction"},
};

static_assert(kCases.size() + kScriptedFaults + 1 == static_cast<size_t>(WatchFault::kCount));

bool Hunt(const Case& injected) {
  for (uint64_t seed = 1; seed <= kSeedsMax; ++seed) {
    const TransactionSimulationOptions options{.seed = seed, .harm = injected.harm};
    mvcc::injected_watch_fault = injected.fault;
    const std::string violation = SimulateWatches(options).violation;
    mvcc::injected_watch_fault = WatchFault::kNone;
    if (!violation.starts_with("wrong")) continue;
    fmt::print("{}: found by seed {}: {}\n", injected.name, seed, violation);
    const std::string without_fault = SimulateWatches(options).violation;
    INFO(without_fault);
    CHECK(without_fault.empty());
    return true;
  }
  return false;
}

}  // namespace

// NOKV_INJECTED_FAULT selects the faults whose name contains it.
TEST_CASE("the injected faults of the watch are found", "[simulation][faults]") {
  const char* const wanted = std::getenv("NOKV_INJECTED_FAULT");
  for (const Case& injected : kCases) {
    if (wanted != nullptr && injected.name.find(wanted) == std::string_view::npos) continue;
    INFO(injected.name);
    CHECK(Hunt(injected));
  }
}

}  // namespace nokv::simulation
