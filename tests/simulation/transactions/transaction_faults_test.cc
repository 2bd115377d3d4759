// Proves that the simulation of transactions detects faults: injects each fault in turn, and some
// seed must report a violation.
#include "percolator/mvcc/injected_fault.h"
#include "raftstore/store/runtime/injected_fault.h"
#include "tests/simulation/transactions/service_simulation.h"
#include "tests/simulation/transactions/transaction_simulation.h"
#include "tests/support/child.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <string_view>
#include <vector>

namespace nokv::simulation {
namespace {

using mvcc::Fault;
using transactions::Level;

constexpr uint64_t kSeeds = 300;   // Seeds for one fault.
constexpr uint64_t kSeconds = 10;  // Simulated seconds of each seed.

struct Case {
  Fault fault;
  std::string_view name;
  std::optional<WorkloadKind> workload;  // Unset: the calls of the service.
  Harm harm;
  std::optional<uint64_t> keys = {};
  TransactionUserOptions user = {};
};

const std::vector<Case>& Cases() {
  static const absl::Duration kOften = absl::Milliseconds(1000);
  static const Harm kNone = {};
  static const Harm kCalls = {.calls = true, .commits = true, .interval_max = kOften};
  static const Harm kCommits = {.commits = true, .interval_max = kOften};
  static const Harm kHandovers = {.handovers = true, .interval_max = kOften};
  // Users work rarely, so locks of dead clients stay until the outcome of their transactions is
  // deleted.
  static const TransactionUserOptions kSeldom = {.think_max = absl::Seconds(1), .slow_one_in = 0};
  static const TransactionUserOptions kSlow = {.slow_one_in = 2, .kept_one_in = 0};
  static const std::vector<Case> all = {
      {Fault::kEarlyCommitTimestamp, "a commit timestamp taken before the last prewrite",
       WorkloadKind::kBank, kNone},
      {Fault::kReadsIgnoreLocks, "reads that ignore locks", WorkloadKind::kBank, kNone},
      {Fault::kSecondaryLockPushed, "a reader that raises min_commit_ts of a secondary lock",
       WorkloadKind::kBank, kNone},
      {Fault::kLockLifeCountsTimestamps, "a lock life measured by the timestamp counter",
       WorkloadKind::kBank, kNone},
      {Fault::kRetryAfterUnknownOutcome, "a blind retry after an unknown outcome",
       WorkloadKind::kLists, kCalls},
      {Fault::kNoRollbackRecord, "no rollback record", WorkloadKind::kBank, kCalls},
      {Fault::kOldLocksStay, "garbage collection that does not resolve locks",
       WorkloadKind::kRegisters, kCommits, 200, kSeldom},
      {Fault::kGcLimitNotReplicated,
       "a GC limit that is not replicated",
       WorkloadKind::kRegisters,
       kHandovers,
       {},
       kSlow},
      {Fault::kEveryRefusalLasts, "a commit that gives way without a rollback record", {}, kNone},
      {Fault::kAdditionAppliedTwice, "an addition that is applied twice", {}, kNone},
      {Fault::kOnePhaseSkipsCheck, "a check that is skipped in one phase", {}, kNone},
      {Fault::kDeleteRangeMissesInsert,
       "a delete range that misses a concurrent insert",
       {},
       kNone},
  };
  return all;
}

std::string ViolationOf(uint64_t seed, const Case& injected) {
  const TransactionSimulationOptions options{.seed = seed,
                                             .seconds = kSeconds,
                                             .workload = injected.workload,
                                             .level = Level::kSnapshot,
                                             .harm = injected.harm,
                                             .keys = injected.keys,
                                             .user = injected.user};
  return injected.workload ? SimulateTransactions(options).violation
                           : SimulateService(options).violation;
}

bool Hunt(const Case& injected) {
  mvcc::injected_fault = injected.fault;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const std::string violation = ViolationOf(seed, injected);
    if (violation.empty()) continue;
    fmt::print("{}: found by seed {}: {}\n", injected.name, seed, violation.substr(0, 400));
    return true;
  }
  return false;
}

}  // namespace

// NOKV_INJECTED_FAULT selects the faults whose name contains it.
TEST_CASE("every injected fault of transactions is found", "[simulation][transactions][faults]") {
  REQUIRE(Cases().size() + 1 == static_cast<size_t>(Fault::kCount));
  const char* const wanted = std::getenv("NOKV_INJECTED_FAULT");
  for (const Case& injected : Cases()) {
    if (wanted != nullptr && injected.name.find(wanted) == std::string_view::npos) continue;
    INFO(injected.name);
    CHECK(tests::IsFoundInChild(injected.name, [&injected] { return Hunt(injected); }));
  }
}

TEST_CASE("a commit that lands after its unknown outcome is found",
          "[simulation][transactions][faults]") {
  const Harm harm = {.late_writes = true, .interval_max = absl::Seconds(2)};
  const Case late{Fault::kNone, "a commit after its deadline", WorkloadKind::kBank, harm};
  REQUIRE(ViolationOf(1, late).empty());
  CHECK(tests::IsFoundInChild(late.name, [&late] {
    store::injected_fault = store::Fault::kDeadlineIgnored;
    return Hunt(late);
  }));
}

TEST_CASE("the same transactions without an injected fault are isolated",
          "[simulation][transactions][faults]") {
  for (const Case& injected : Cases()) {
    const std::string violation = ViolationOf(1, injected);
    INFO(injected.name << ": " << violation);
    REQUIRE(violation.empty());
  }
}

}  // namespace nokv::simulation
