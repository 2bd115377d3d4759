// Proves that the crash tests find bugs: each injected fault in turn must make them fail.
#include "engine/base/check.h"
#include "engine/base/injected_fault.h"
#include "tests/engine/crash_explorer.h"
#include "tests/engine/group_explorer.h"
#include "tests/engine/metamorphic.h"
#include "tests/support/child.h"

#include <catch2/catch.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace nokv::tests::injected_faults_test {
namespace {

// Stands for random changes of groups, which are no scenario.
constexpr std::string_view kGroups = "groups";

// Stands for random operations without crashes, as in metamorphic_test.
constexpr std::string_view kOperations = "operations";

struct FaultCase {
  Fault fault;
  std::string_view name;
  std::vector<std::string_view> scenarios = {};  // The scenarios that find the fault.
};

const std::vector<FaultCase>& FaultCases() {
  static const std::vector<FaultCase> all = {
      {Fault::kInstallBeforeSegmentSync, "InstallBeforeSegmentSync", {"flushes", "compactions"}},
      {Fault::kRecycleBeforeEditDurable,
       "RecycleBeforeEditDurable",
       {"collection", "segments roll and return"}},
      {Fault::kSealWithoutSync, "SealWithoutSync", {"big values", "segments roll and return"}},
      {Fault::kClosedBeforeLogSync, "ClosedBeforeLogSync", {"closings"}},
      {Fault::kInstallBeforeTableSync, "InstallBeforeTableSync", {"flushes", "compactions"}},
      {Fault::kInstallBeforeValueSync, "InstallBeforeValueSync", {"compactions that sort values"}},
      {Fault::kLoadBeforeLogSync, "LoadBeforeLogSync", {"bulk loads"}},
      {Fault::kRecoveryDoesNotSyncWhatItRead, "RecoveryDoesNotSyncWhatItRead", {"plain writes"}},
      {Fault::kResyncPastHoleSilently, "ResyncPastHoleSilently"},  // Found by damaging a file.
      {Fault::kBatchVisibleEntryByEntry, "BatchVisibleEntryByEntry", {"batches"}},
      {Fault::kLivenessIgnoresSnapshots,
       "LivenessIgnoresSnapshots",
       {"collection under a snapshot"}},
      {Fault::kSortForgetsSnapshots, "SortForgetsSnapshots", {"sorting under a snapshot"}},
      {Fault::kLivenessCountsTwice,
       "LivenessCountsTwice",
       {"collection", "segments roll and return"}},
      {Fault::kCollectFreesLiveSegment, "CollectFreesLiveSegment", {"collection"}},
      {Fault::kCheckpointSharesActiveSegment, "CheckpointSharesActiveSegment", {"checkpoints"}},
      {Fault::kCheckpointSharesRecycledSegment,
       "CheckpointSharesRecycledSegment",
       {"checkpoints of recycled segments"}},
      {Fault::kCheckpointNotSynced, "CheckpointNotSynced", {"checkpoints"}},
      {Fault::kExpiredDroppedAboveBottom, "ExpiredDroppedAboveBottom", {"expiry"}},
      {Fault::kTombstoneDroppedAboveBottom,
       "TombstoneDroppedAboveBottom",
       {"compactions", "range deletes"}},
      {Fault::kPointKeptAfterWrite, "PointKeptAfterWrite", {kOperations}},
      {Fault::kPointsKeptAfterFlush, "PointsKeptAfterFlush", {kOperations}},
      {Fault::kPointsKeptAfterLoad, "PointsKeptAfterLoad", {kOperations}},
      {Fault::kRoundIsNoBatch, "RoundIsNoBatch", {kGroups}},
      {Fault::kHeldOnlyIfAlive, "HeldOnlyIfAlive", {kGroups}},
      {Fault::kHeldFreedBeforeLogSync, "HeldFreedBeforeLogSync", {kGroups}},
      {Fault::kMovedEntryCuts, "MovedEntryCuts", {kGroups}},
      {Fault::kMarkAheadOfData, "MarkAheadOfData", {kGroups}},
      {Fault::kSyncToldEarly, "SyncToldEarly", {kGroups}},
      {Fault::kReferredNotHeld, "ReferredNotHeld", {kGroups}},
      {Fault::kHeadBeginsLate, "HeadBeginsLate", {kGroups}},
      {Fault::kPowerWriteNotSynced, "PowerWriteNotSynced", {"plain writes"}},
  };
  return all;
}

constexpr uint64_t kSeeds = 6;
constexpr uint64_t kScripts = 150;

// Damages a record in the middle of a killed process's log. Returns "" if Open() reports it. Losing
// the acknowledged records after it would be an error.
std::string LoseRecordsBehindDamage() {
  Remains remains;
  remains.disk = std::make_shared<vfs::MemFileSystem>();
  remains.now_ms = 1'700'000'000'000;
  Trial before(std::move(remains), TinyOptions(), 1);
  before.Open();
  for (int i = 0; i < 20; ++i) before.SetNext("key" + std::to_string(i), 500);
  Remains left = before.Copy();
  left.disk->KillProcess();
  const std::string segment = fmt::format("{}/000001.log", kDirectory);
  NOKV_CHECK(left.disk->FlipBit(segment, 5000, 3).ok());
  Trial after(std::move(left), TinyOptions(), 1);
  after.Recover(Crash::kProcess);
  return after.violation().starts_with("open: DATA_LOSS") ? "" : after.violation();
}

Exploration Thorough(uint64_t seed) {
  return {.seed = seed, .points_max = 150, .depth = 2, .violations_max = 1};
}

bool HuntWithOperations(const FaultCase& tested) {
  for (uint64_t seed = 1; seed <= kScripts; ++seed) {
    const std::string wrong = RunScript(RandomScript(seed, 400));
    if (wrong.empty()) continue;
    fmt::print("{}: found by seed {}: {}\n", tested.name, seed, wrong);
    return true;
  }
  return false;
}

// Runs the scenarios until one fails.
bool Hunt(const FaultCase& tested) {
  injected_fault = tested.fault;
  if (tested.scenarios == std::vector{kOperations}) return HuntWithOperations(tested);
  if (tested.scenarios.empty()) return !LoseRecordsBehindDamage().empty();
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    for (const std::string_view name : tested.scenarios) {
      const Findings findings = name == kGroups ? ExploreGroups({.seed = seed, .stride = 7})
                                                : Explore(FindScenario(name), Thorough(seed));
      if (findings.violations.empty()) continue;
      fmt::print("{}: found after {} crash points: {}\n", tested.name, findings.crash_points,
                 findings.violations.front());
      return true;
    }
  }
  return false;
}

TEST_CASE("every injected fault is found", "[engine][crash][faults]") {
  REQUIRE(FaultCases().size() == static_cast<size_t>(Fault::kCount) - 1);
  for (const FaultCase& tested : FaultCases()) {
    INFO(tested.name);
    CHECK(IsFoundInChild(tested.name, [&tested] { return Hunt(tested); }));
  }
}

TEST_CASE("the same engine without an injected fault is clean", "[engine][crash][faults]") {
  injected_fault = Fault::kNone;
  REQUIRE(LoseRecordsBehindDamage() == "");
  REQUIRE(ExploreGroups({.steps = 100}).violations.empty());
  for (const std::string_view name :
       {"flushes", "checkpoints", "checkpoints of recycled segments", "expiry"}) {
    const Findings findings = Explore(FindScenario(name), {.points_max = 20, .depth = 1});
    for (const std::string& violation : findings.violations) {
      UNSCOPED_INFO(violation);
      CHECK(violation.empty());
    }
  }
}

TEST_CASE("a head that is not its value's is found by who verifies", "[engine][faults]") {
  for (const Fault fault : {Fault::kHeadBeginsLate, Fault::kNone}) {
    vfs::MemFileSystem files;
    ManualClock clock;
    ManualExecutor executor;
    Options options = TinyOptions();
    options.directory = "/db";
    options.groups = true;
    options.durability = Durability::kProcess;
    options.background_work = false;
    options.environment = {&files, &clock, &executor};
    const std::unique_ptr<DB> db = DB::Open(options).value();
    const std::string value = "begins so " + std::string(1000, 'v');
    const GroupEntry entry{.index = 1, .term = 1, .payload = value};
    const GroupWrite write{.group = 1, .entries = std::span(&entry, 1)};
    REQUIRE(db->groups().Append(std::span(&write, 1)).ok());
    WriteBatch batch;
    batch.SetFromEntry("key", value, {.group = 1, .index = 1, .head_bytes = 13});
    injected_fault = fault;
    REQUIRE(db->Write(batch).ok());
    injected_fault = Fault::kNone;
    REQUIRE(db->Flush().ok());
    REQUIRE(**db->Get("key") == value);
    REQUIRE(absl::IsDataLoss(db->Verify()) == (fault != Fault::kNone));
  }
}

}  // namespace
}  // namespace nokv::tests::injected_faults_test
