// Tests that no write can land after its unknown outcome was reported.
#include "percolator/client/cause.h"
#include "percolator/client/routing/commands.h"
#include "percolator/client/testing/test_fixture.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <optional>

namespace nokv::client::deadlines_test {
namespace {

using Fate = TestWorld::Fate;
using kv::v1::Command;

enum class Way : uint8_t { kPut, kAdd, kWriteIf, kOnePhase, kTwoPhases, kDeletePart };

uint64_t DeadlineOf(Command command) { return ContextOf(command).deadline_ms(); }

absl::Status WriteBy(Way way, Wide& f) {
  switch (way) {
    case Way::kPut:
      return f.blocking.Write({.key = "a", .value = "1"}).status();
    case Way::kAdd:
      return f.blocking.Add({.key = "a", .delta = 1}).status();
    case Way::kOnePhase:
      return f.blocking.Commit({.start = f.Now(), .mutations = {{.key = "a"}}}).status();
    case Way::kTwoPhases:
      return f.blocking.Commit({.start = f.Now(), .mutations = kAcross}).status();
    default:
      break;
  }
  std::optional<absl::Status> status;
  const auto done = [&status](const auto& outcome) { status = outcome.status(); };
  way == Way::kWriteIf
      ? f.client.WriteIf({.mutations = {{.key = "a"}}, .checks = {{.key = "b"}}}, done)
      : f.client.DeletePart({.range = {.start = "a", .end = "b"}}, done);
  while (!status) REQUIRE(f.world.time.HelpOnce());
  return *status;
}

// The stores refuse commands whose deadline has passed.
void EnforceDeadlines(TestWorld& world) {
  world.refuse = [&world](uint64_t, const Command& command) {
    const uint64_t deadline_ms = DeadlineOf(command);
    std::optional<errors::v1::RegionError> error;
    if (deadline_ms != 0 && deadline_ms < mvcc::Timestamp(world.NextTimestamp()).millis()) {
      error.emplace().mutable_deadline_passed();
    }
    return error;
  };
}

}  // namespace

TEST_CASE("an unknown outcome is reported only after the deadlines of all attempts", "[client]") {
  const Way way = GENERATE(Way::kPut, Way::kAdd, Way::kWriteIf, Way::kOnePhase, Way::kTwoPhases,
                           Way::kDeletePart);
  const bool is_pd_silent = GENERATE(false, true);
  Wide f;
  f.Put("a", "0");
  uint64_t deadline_ms = 0;
  f.world.fate = [&](const std::string&, const Command& command) {
    if (DeadlineOf(command) == 0) return Fate::kArrives;
    deadline_ms = std::max(deadline_ms, DeadlineOf(command));
    f.world.is_pd_silent = is_pd_silent;
    f.world.driver_ahead_ms = is_pd_silent ? 0 : -4000;  // PD's time stands still for a while.
    return Fate::kLost;
  };
  REQUIRE(IsUndetermined(WriteBy(way, f)));
  REQUIRE(mvcc::Timestamp(f.world.NextTimestamp()).millis() > deadline_ms);
}

TEST_CASE("a write gets a later deadline after PD's time has jumped ahead", "[client]") {
  Wide f;
  f.Put("a", "0");
  EnforceDeadlines(f.world);
  f.world.driver_ahead_ms = 3'600'000;
  REQUIRE(f.blocking.Add({.key = "a", .delta = 1}).ok());
  REQUIRE(f.Get("a") == "1");
}

TEST_CASE("a write that misses its caller's deadline is rolled back for all repeats", "[client]") {
  Wide f;
  EnforceDeadlines(f.world);
  const mvcc::Timestamp start = f.Now();
  f.world.time.RunFor(absl::Milliseconds(10));
  SECTION("a write with an ID") {
    AddRequest add{.key = "a", .delta = 1, .id = start, .deadline_ms = start.millis()};
    REQUIRE(CauseOf(f.blocking.Add(add).status()) == Cause::kRolledBack);
    add.deadline_ms = 0;
    REQUIRE(CauseOf(f.blocking.Add(add).status()) == Cause::kRolledBack);
  }
  SECTION("a commit") {
    const int regions = GENERATE(1, 3);
    const std::vector<Mutation> mutations(kAcross.begin(), kAcross.begin() + regions);
    const absl::Status late =
        f.blocking.Commit({.start = start, .mutations = mutations, .deadline_ms = start.millis()})
            .status();
    REQUIRE(CauseOf(late) == Cause::kRolledBack);
    REQUIRE(f.Commit(start, mutations) == "aborted");
  }
  REQUIRE(f.All(f.Now()) == "---");
}

}  // namespace nokv::client::deadlines_test
