// Tests operations while regions split, move and merge.
#include "engine/base/random.h"
#include "percolator/client/routing/commands.h"
#include "percolator/client/testing/test_fixture.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace nokv::client::region_changes_test {
namespace {

using Fate = TestWorld::Fate;

std::string Letter(uint64_t number) { return std::string(1, static_cast<char>('a' + number)); }

TEST_CASE("keys are found after their region has merged or moved", "[client]") {
  Wide f;
  REQUIRE(f.Commit(f.Now(), kAcross) == "committed");
  f.world.tells_epoch = GENERATE(false, true);
  SECTION("merged") {
    f.world.Merge("a");
    f.world.Merge("a");
  }
  SECTION("merged and split elsewhere") {
    f.world.Merge("m");
    f.world.Split("y");
  }
  SECTION("all peers have moved") {
    for (const uint64_t store : {1, 2, 3}) {
      f.world.RegionOf("z").leader_store = store;
      f.world.Move("z", 3 + store);
    }
  }
  REQUIRE(f.Get("z") == "3");
  REQUIRE(f.All(f.Now()) == "123");
  REQUIRE(f.blocking.Scan({.is_reverse = true, .at = f.Now()})->rows.size() == 3);
}

TEST_CASE("commands that are under way at a split don't ask PD for the route", "[client]") {
  Fixture f;
  f.Put("a", "v");
  f.world.stale_routes = f.world.regions;
  f.world.Split("m");
  const int routes = f.world.route_calls;
  const int commands = f.world.commands;
  int answers = 0;
  for (uint64_t i = 0; i < 26; ++i) {
    f.client.Get({.key = Letter(i)}, [&](const auto& value) { answers += value.ok(); });
  }
  f.world.time.RunFor(absl::Seconds(1));
  REQUIRE(answers == 26);
  REQUIRE(f.world.commands - commands == 2 * 26);
  REQUIRE(f.world.route_calls == routes);
}

TEST_CASE("a route from before many splits is not followed split by split", "[client]") {
  Fixture f;
  f.Put("z", "v");
  std::map<uint64_t, errors::v1::RegionError> refusals;  // By region.
  for (int i = 100; i < 200; ++i) {
    const uint64_t parent = f.world.RegionOf("z").meta.id();
    f.world.Split(std::to_string(i));
    *refusals[parent].mutable_epoch_not_match()->add_current_regions() = f.world.RegionOf("z").meta;
  }
  f.world.refuse = [&](uint64_t, const kv::v1::Command& command) {
    const auto found = refusals.find(command.get().context().region_id());
    return found == refusals.end() ? std::nullopt : std::optional(found->second);
  };
  const int commands = f.world.commands;
  REQUIRE(f.Get("z") == "v");
  REQUIRE(f.world.commands - commands <= 5);
}

TEST_CASE("a batch loses no keys if a split comes before a refusal of its size", "[client]") {
  Fixture f;
  std::vector<std::string> keys;
  for (uint64_t i = 0; i < 26; ++i) f.Put(keys.emplace_back(Letter(i)), "v");
  f.world.Split("m");
  f.world.refuse = [](uint64_t, const kv::v1::Command& command) {
    std::optional<errors::v1::RegionError> error;
    if (command.batch_get().keys_size() == 12) error.emplace().set_message("ask for fewer keys");
    return error;
  };
  const auto values = f.blocking.BatchGet({.keys = keys, .at = f.Now()});
  REQUIRE(values.ok());
  for (const std::optional<Value>& value : *values) REQUIRE(value.has_value());
}

TEST_CASE("a commit happens once if regions change after a lost reply", "[client][txn]") {
  const Fate fate = GENERATE(Fate::kLost, Fate::kReplyLost, Fate::kUnknown, Fate::kLate);
  const auto step = GENERATE(kv::v1::Command::kPrewrite, kv::v1::Command::kCommit);
  const bool begins_split = GENERATE(false, true);
  const int losses = GENERATE(1, 2, 3);  // After each one, the region splits or merges.
  Fixture f({}, {.attempt_timeout = absl::Milliseconds(300)});
  if (begins_split) f.world.Split("h");
  f.Put("b", "0");
  int lost = 0;
  uint64_t lost_version = 0;
  f.world.fate = [&](const std::string&, kv::v1::Command command) {
    const uint64_t version = ContextOf(command).epoch().version();
    const bool is_current = version == f.world.regions[0].meta.epoch().version();
    const bool is_first = is_current && version != lost_version;
    if (command.request_case() != step || !is_first || lost == losses) return Fate::kArrives;
    ++lost;
    lost_version = version;
    f.world.time.After(absl::Microseconds(700), [&f] {
      f.world.regions.size() == 1 ? f.world.Split("h") : f.world.Merge("a");
    });
    return fate;
  };
  const auto outcome = f.blocking.Commit({.start = f.Now(), .mutations = kAcross});
  REQUIRE(f.Show(outcome) == "committed");
  f.world.fate = nullptr;
  f.world.time.RunFor(absl::Seconds(2));
  REQUIRE(f.world.data.Locked().empty());
  const std::vector<uint64_t> once = {std::get<Committed>(*outcome).at.bits()};
  for (const char* const key : {"a", "m", "z"}) REQUIRE(f.Commits(key) == once);
}

TEST_CASE("a commit stays undetermined if the left half of its region doesn't answer",
          "[client][txn]") {
  Fixture f({}, {.attempt_timeout = absl::Milliseconds(300)});
  f.Put("b", "0");
  int prewrites = 0;
  int of_right_half = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (!command.has_prewrite()) return Fate::kArrives;
    of_right_half += command.prewrite().mutations(0).key() != "a";
    if (prewrites++ == 0) f.world.time.After(absl::Milliseconds(1), [&f] { f.world.Split("h"); });
    const bool is_outdated = prewrites > 1 && command.prewrite().is_one_phase();
    return is_outdated ? Fate::kArrives : Fate::kReplyLost;
  };
  const auto outcome =
      f.blocking.Commit({.start = f.Now(), .mutations = kAcross, .timeout = absl::Seconds(2)});
  REQUIRE(IsUndetermined(outcome.status()));
  REQUIRE(of_right_half == 0);
  REQUIRE(f.Commits("z").size() == 1);
}

TEST_CASE("locks of a dead client are resolved in the regions that hold them now",
          "[client][txn]") {
  Wide f;
  REQUIRE(f.All(f.Now()) == "---");
  const bool is_committed = GENERATE(false, true);
  f.DieAt([is_committed](const kv::v1::Command& command) {
    return is_committed ? command.has_resolve_lock() : command.has_commit();
  });
  f.world.Merge("m");
  f.world.Split("a");
  f.world.Move("a", 4);
  REQUIRE(f.All(f.Now()) == (is_committed ? "123" : "---"));
  f.world.Merge("a");
  REQUIRE(f.Commit(f.Now(), {{.key = "m", .value = "x"}, {.key = "z", .value = "y"}}) ==
          "committed");
  REQUIRE(f.All(f.Now()) == (is_committed ? "1xy" : "-xy"));
}

// Now and then, changes a region while a command is on its way.
void KeepChanging(TestWorld& world, Random& random, int& changes) {
  world.fate = [&world, &random, &changes](const std::string&, const kv::v1::Command&) {
    if (!random.OneIn(6)) return Fate::kArrives;
    ++changes;
    const std::string key = Letter(random.Uniform(26));
    const uint64_t kind = random.Uniform(5);
    if (kind < 2) world.Split(key);
    if (kind == 2 || kind == 3) world.Merge(key);
    if (kind == 4) world.Move(key, 1 + random.Uniform(6));
    return Fate::kArrives;
  };
}

TEST_CASE("no operation fails while regions split, move and merge", "[client][txn]") {
  const uint64_t seed = GENERATE(range(1u, 11u));
  INFO("seed " << seed);
  Random random(seed);
  Fixture f({"h", "p"}, {.seed = seed, .regions_max = seed % 2 == 0 ? 4u : 100u});
  f.world.tells_epoch = seed % 3 != 0;
  f.world.rows_per_page = 3;
  int changes = 0;
  KeepChanging(f.world, random, changes);
  std::vector<std::string> keys;
  for (uint64_t i = 0; i < 26; ++i) keys.push_back(Letter(i));
  for (int64_t round = 1; round <= 15; ++round) {
    REQUIRE(f.blocking.Add({.key = "n+", .delta = 1}).ok());
    REQUIRE(f.Get("n+") == std::to_string(round));
    const auto turn = Await<Turn>(f.world.time, [&](Done<Turn> done) {
      f.client.TakeTurn({.key = "q", .owner = 7}, std::move(done));
    });
    REQUIRE(turn.ok());
    CommitRequest request{.start = f.Now(),
                          .is_serializable = round % 2 == 0,
                          .read_keys = {"b+", "x+"},
                          .read_ranges = {{.start = "c"}},
                          .turn_owner = 7};
    const std::string value = std::to_string(round);
    for (const std::string& key : keys) request.mutations.push_back({.key = key, .value = value});
    const auto outcome = f.blocking.Commit(std::move(request));
    REQUIRE(f.Show(outcome) == "committed");

    const auto values = f.blocking.BatchGet({.keys = keys, .at = f.Now()});
    REQUIRE(values.ok());
    for (const std::optional<Value>& found : *values) REQUIRE(found.value().bytes == value);
    const bool is_reverse = random.OneIn(2);
    const auto page = f.blocking.Scan({.is_reverse = is_reverse, .at = f.Now()});
    REQUIRE(page.ok());
    std::string scanned;
    for (const Row& row : page->rows) scanned += row.key == "n+" ? "" : row.key;
    if (is_reverse) std::reverse(scanned.begin(), scanned.end());
    REQUIRE(scanned == "abcdefghijklmnopqrstuvwxyz");
  }
  REQUIRE(changes > 30);
}

}  // namespace
}  // namespace nokv::client::region_changes_test
