// Tests of the commands with which a client takes, keeps and ends a turn.
#include "percolator/client/testing/test_fixture.h"

namespace nokv::client::turns_test {
namespace {

struct Watched : Wide {
  Watched() {
    All(Now());
    world.fate = [this](const std::string&, const kv::v1::Command& command) {
      if (command.has_take_turn()) taken.push_back(command.take_turn());
      if (command.has_end_turns()) {
        (command.end_turns().only_extends() ? kept : ended) +=
            std::to_string(command.end_turns().context().region_id());
      }
      return TestWorld::Fate::kArrives;
    };
  }

  absl::Status Take(const TurnKeys& keys) {
    return Await<Turn>(world.time,
                       [&](Done<Turn> done) {
                         client.TakeTurns({.keys = keys, .owner = 7}, std::move(done));
                       })
        .status();
  }

  void RefuseInSecondRegion(const errors::v1::RegionError& error) {
    world.refuse = [error](uint64_t, const kv::v1::Command& command) {
      return command.take_turn().context().region_id() == 2 ? std::optional(error) : std::nullopt;
    };
  }

  std::vector<kv::v1::TakeTurnRequest> taken;
  std::string kept;  // Region IDs.
  std::string ended;
};

const TurnKeys kKeys = {
    .write_keys = {"z", "a", "a"}, .read_keys = {"a"}, .read_ranges = {{"b", "n"}}};

}  // namespace

TEST_CASE("a turn asks each region once, in key order", "[client][turns]") {
  Watched f;
  REQUIRE(f.Take(kKeys).ok());
  REQUIRE(f.taken.size() == 3);
  CHECK(f.taken[0].writes_size() == 1);
  CHECK(f.taken[0].reads(0).end_key() == "h");
  CHECK(f.taken[1].reads(0).start_key() == "h");
  CHECK(f.taken[2].key() == "z");
}

TEST_CASE("very many keys of a turn are joined, but not across prefixes", "[client][turns]") {
  Watched f;
  TurnKeys keys{.write_keys = {"c"}};
  for (int i = 0; i < 100'000; ++i) keys.write_keys.push_back("a" + std::to_string(i));
  REQUIRE(f.Take(keys).ok());
  REQUIRE(f.taken.size() == 1);
  CHECK(f.taken[0].writes_size() == 16'384);
  CHECK(f.taken[0].writes().rbegin()->start_key() == "c");
}

TEST_CASE("a commit ends the rest of its turn", "[client][turns]") {
  Watched f;
  const mvcc::Timestamp start = f.Now();
  const bool loses = GENERATE(true, false);
  if (loses) f.Put("a", "other");
  REQUIRE(f.blocking
              .Commit({.start = start,
                       .mutations = {{.key = "a"}, {.key = "z"}},
                       .turn_owner = 7,
                       .turn = kKeys})
              .ok());
  f.world.time.RunFor(absl::Seconds(3));
  CHECK(f.ended == (loses ? "123" : "2"));
  CHECK(f.kept.empty());
}

TEST_CASE("a waiting turn is kept until it is released or its time is up", "[client][turns]") {
  Watched f;
  errors::v1::RegionError stale;
  stale.mutable_stale_command();
  f.RefuseInSecondRegion(stale);
  const bool is_released = GENERATE(true, false);
  if (is_released) f.world.time.After(absl::Seconds(2), [&] { f.client.ReleaseTurns(kKeys, 7); });
  const absl::Status status = f.Take(kKeys);
  CHECK((is_released ? absl::IsCancelled(status) : absl::IsUnavailable(status)));
  CHECK(std::exchange(f.kept, {}).starts_with("123123"));
  f.world.time.RunFor(absl::Seconds(3));
  CHECK(f.ended.ends_with("123"));
  CHECK(f.kept.empty());
}

TEST_CASE("a turn leaves out a region whose store refuses it", "[client][turns]") {
  Watched f;
  f.RefuseInSecondRegion({});
  REQUIRE(f.Take(kKeys).ok());
  CHECK(f.taken.size() == 3);
}

}  // namespace nokv::client::turns_test
