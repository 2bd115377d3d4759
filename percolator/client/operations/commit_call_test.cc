// Tests commits that lose, and commits whose time is up.
#include "percolator/client/testing/test_fixture.h"

#include <catch2/catch.hpp>

#include <memory>

namespace nokv::client::commit_call_test {
namespace {

using kv::v1::Command;

void LoseAll(Wide& f, Command::RequestCase kind) {
  f.world.fate = [kind](const std::string&, const Command& command) {
    return command.request_case() == kind ? TestWorld::Fate::kLost : TestWorld::Fate::kArrives;
  };
}

TEST_CASE("a second loser at the same key sends one command", "[client][losers]") {
  Wide f;
  const mvcc::Timestamp first = f.Now();
  const mvcc::Timestamp second = f.Now();
  f.Put("m", "winner");
  REQUIRE(f.Commit(first, kAcross) == "conflict on m");
  f.world.time.RunFor(absl::Milliseconds(50));
  const int commands = f.world.commands;
  REQUIRE(f.Commit(second, kAcross) == "conflict on m");
  f.world.time.RunFor(absl::Milliseconds(50));
  CHECK(f.world.commands == commands + 1);
  const mvcc::Timestamp third = f.Now();
  for (int call = 0; call < 2; ++call) {
    CHECK(f.Commit(third, kAcross) == "committed");
    CHECK(f.All(f.Now()) == "123");
  }
}

TEST_CASE("locks go before the rollback only if no attempt can commit", "[client][losers]") {
  Wide f;
  const bool has_lost = GENERATE(false, true);
  const bool is_only_call = GENERATE(false, true);
  if (!has_lost) {
    f.DieAt([](const Command& command) { return command.has_commit(); },
            {{.key = "b"}, {.key = "z"}});
  }
  const mvcc::Timestamp start = f.Now();
  if (has_lost) f.Put("z", "winner");
  REQUIRE(f.All(start) == "---");
  LoseAll(f, Command::kBatchRollback);
  f.client.Commit({.start = start, .mutations = kAcross, .is_only_call = is_only_call},
                  [](const auto&) {});
  f.world.time.RunFor(absl::Milliseconds(15));
  const std::vector<std::string> locked = f.world.data.Locked();
  CHECK(std::count(locked.begin(), locked.end(), "a") == 1);
  CHECK(std::count(locked.begin(), locked.end(), "m") == (has_lost || is_only_call ? 0 : 1));
}

TEST_CASE("only the owner of a turn keeps its locks behind a dead client", "[client][losers]") {
  Wide f;
  const uint64_t owner = GENERATE(0U, 7U);
  const mvcc::Timestamp start = f.Now();
  f.DieAt([](const Command& command) { return command.has_commit(); },
          {{.key = "b"}, {.key = "z"}});
  CHECK(f.Show(f.blocking.Commit({.start = start, .mutations = kAcross, .turn_owner = owner})) ==
        (owner == 0 ? "conflict on z" : "committed"));
}

TEST_CASE("a commit leaves no locks whenever its time is up", "[client][deadline]") {
  const bool is_only_call = GENERATE(false, true);
  const int micros = GENERATE(range(100, 5000, 300));
  CAPTURE(is_only_call, micros);
  Wide f;
  REQUIRE(f.All(f.Now()) == "---");
  const auto outcome = f.blocking.Commit({.start = f.Now(),
                                          .mutations = kAcross,
                                          .is_serializable = true,
                                          .read_keys = {"b"},
                                          .timeout = absl::Microseconds(micros),
                                          .is_only_call = is_only_call,
                                          .finish_timeout = absl::Seconds(10)});
  f.world.time.RunFor(absl::Milliseconds(200));
  CHECK(f.world.data.Locked().empty());
  const std::string all = f.All(f.Now());
  CHECK((all == "123" || all == "---"));
  if (outcome.ok() || !is_only_call) CHECK(all == "123");
  if (absl::IsUnavailable(outcome.status())) CHECK(all == "---");
}

TEST_CASE("a commit that can't be finished is undone, and frees its memory", "[client][deadline]") {
  Wide f;
  LoseAll(f, Command::kCommit);
  const auto memory = std::make_shared<int>();
  const auto outcome = f.blocking.Commit({.start = f.Now(),
                                          .mutations = kAcross,
                                          .timeout = absl::Milliseconds(100),
                                          .finish_timeout = absl::Seconds(1),
                                          .memory = memory});
  CHECK(IsUndetermined(outcome.status()));
  CHECK(memory.use_count() > 1);
  f.world.time.RunFor(absl::Milliseconds(1500));
  CHECK(memory.use_count() == 1);
  CHECK(f.world.data.Locked().empty());
  CHECK(f.All(f.Now()) == "---");
}

}  // namespace
}  // namespace nokv::client::commit_call_test
