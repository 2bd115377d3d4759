// Tests the turns that commands take at the stores, beside a simulated rival.
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/stored_object.h"
#include "gateway/cluster/test_fixture.h"

#include <algorithm>

namespace nokv::cluster::turn_test {
namespace {

bool Includes(const kv::v1::TakeTurnRequest& turn, const std::string& key) {
  return std::ranges::any_of(turn.writes(), [&key](const kv::v1::KeyRange& range) {
    return key == range.start_key() || (key > range.start_key() && key < range.end_key());
  });
}

// Just before each commit, another gateway writes one of its keys that is not in its turn.
struct BesideRival : Fixture {
  void StartRival() {
    world.fate = [this](const std::string&, const kv::v1::Command& command) {
      if (command.has_take_turn()) turn = command.take_turn();
      for (const kv::v1::Mutation& mutation : command.prewrite().mutations()) {
        const std::string& key = mutation.key();
        if (!backend::DecodeObjectKey(key) || backend::IsRecordKey(key)) continue;
        if (command.prewrite().turn_owner() == turn.owner() && Includes(turn, key)) continue;
        const auto versions = world.data.Versions(key);
        client::TestData::Version version;
        if (!versions.empty()) version = versions.back();
        version.start = world.NextTimestamp();
        version.commit = world.NextTimestamp();
        world.data.Add(key, version);
        break;
      }
      return Fate::kArrives;
    };
  }

  uint64_t attempts() const { return backend.contention().attempts_max; }

  kv::v1::TakeTurnRequest turn;
};

TEST_CASE_METHOD(BesideRival, "a command that has lost gets a turn on all its keys", "[cluster]") {
  (*this)({"EVAL", "for i = 1, 5000 do redis.call('set', 'k' .. i, 1) end", "0"});
  world.time.RunFor(absl::Seconds(1));
  StartRival();
  const Words words = GENERATE(
      Words{"APPEND", "k1", "x"}, Words{"MSET", "k1", "2", "k2", "2"}, Words{"COPY", "k1", "new"},
      Words{"EVAL", "for i = 1, 5000 do redis.call('set', 'last', redis.call('get', 'k' .. i)) end",
            "0"});
  CHECK_THAT((*this)(words), !Catch::StartsWith("-"));
  CHECK(attempts() == 2);
  CHECK_FALSE(Includes(turn, StoredKey(0, "unrelated")));
}

TEST_CASE_METHOD(BesideRival, "FLUSHDB gets a turn on the keys that it has found", "[cluster]") {
  (*this)({"MSET", "a", "1", "b", "1"});
  StartRival();
  CHECK((*this)({"FLUSHDB"}) == kOk);
  CHECK(attempts() == 2);
}

TEST_CASE_METHOD(BesideRival, "a script with ever new keys gets its database", "[cluster]") {
  StartRival();
  CHECK((*this)({"EVAL", "return redis.call('append', table.concat(redis.call('time')), 'x')",
                 "0"}) == ":1\r\n");
  CHECK(attempts() == 4);
  CHECK_FALSE(Includes(turn, StoredKey(1, "unrelated")));
}

TEST_CASE_METHOD(BesideRival, "a turn lasts while the event loop is busy, not if it hangs",
                 "[cluster]") {
  (*this)({"SET", "k", "v"});
  StartRival();
  Add(1, {"APPEND", "k", "x"});
  backend.Execute(commands, [] {});
  const auto run_until = [this](const auto& is_done) {
    for (backend.Continue(); !is_done(); backend.Continue()) REQUIRE(world.time.HelpOnce());
  };
  run_until([this] { return turn.owner() != 0; });
  int extensions = 0;
  bool has_read = false;
  world.fate = [&](const std::string&, const kv::v1::Command& command) {
    extensions += command.end_turns().only_extends() ? 1 : 0;
    has_read |= command.has_get();
    return Fate::kArrives;
  };
  run_until([&has_read] { return has_read; });
  world.time.RunFor(absl::Milliseconds(5500));
  CHECK(extensions == 5);
  world.time.RunFor(absl::Minutes(1));
  CHECK(extensions == 20);
  backend.Finish();
}

// Another gateway has the turn on the key "held" while `is_held` is set.
struct BehindTurn : client::KvNetwork {
  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            Done done) override {
    const std::string key = StoredKey(0, "held");
    const auto has_key = [&key](const kv::v1::Mutation& each) { return each.key() == key; };
    kv::v1::CommandResult result;
    if (is_held && Includes(command.take_turn(), key)) {
      result.mutable_take_turn()->mutable_queued();
    } else if (is_held && std::ranges::any_of(command.prewrite().mutations(), has_key)) {
      errors::v1::KeyError& error = *result.mutable_prewrite()->mutable_key_errors()->add_errors();
      error.set_key(key);
      error.mutable_write_conflict()->set_is_behind_turn(true);
    } else {
      return world.Call(address, std::move(command), timeout, std::move(done));
    }
    world.time.After(absl::Milliseconds(result.has_take_turn() ? 1000 : 1),
                     [done = std::move(done), result] { done(result); });
  }

  command::Session& Queue(const Words& words) {
    command::Session& session = sessions.emplace_back();
    session.id = sessions.size();
    session.is_authenticated = true;
    AddCommand(batches.emplace_back(host), session, kept, words);
    backend.Execute(batches.back(), [] {});
    return session;
  }

  void RunForMs(int ms) {
    for (int i = 0; i < ms; ++i) {
      backend.Continue();
      world.time.RunFor(absl::Milliseconds(1));
    }
  }

  bool is_held = true;
  TestWorld world;
  client::Client client{{.network = *this,
                         .pd = world,
                         .timer = world.time,
                         .clock = world.time,
                         .executor = world.time},
                        {.key_owner = mvcc::KeyOwner::kSystem}};
  ClusterBackend backend{client, world.time, world.time, WithWholeBatches({})};
  command::Host host{world.time, backend};
  std::deque<command::Session> sessions;
  std::deque<server::ClientBatch> batches;
  std::deque<std::string> kept;
};

TEST_CASE_METHOD(BehindTurn, "commands outlast a long turn, and delay no other keys", "[cluster]") {
  const command::Session& first = Queue(
      GENERATE(Words{"SET", "held", "1"}, Words{"INCR", "held"}, Words{"APPEND", "held", "1"}));
  if (GENERATE(false, true)) backend.Continue();  // Then the next one doesn't share its commit.
  Queue({"SET", "free", "v"});
  RunForMs(100);
  CHECK(world.data.Versions(StoredKey(0, "free")).size() == 1);
  const command::Session& second = Queue({"INCR", "held"});
  RunForMs(10'000);
  is_held = false;
  backend.Finish();
  CHECK_THAT(first.output, !Catch::StartsWith("-"));
  CHECK(second.output == ":2\r\n");
  CHECK(backend.contention().attempts_max.load() == 2);
}

TEST_CASE_METHOD(BehindTurn, "a command is dropped if its client gives up waiting", "[cluster]") {
  command::Session& at_store = Queue({"INCR", "held"});
  RunForMs(100);
  command::Session& at_gateway = Queue({"INCR", "held"});
  RunForMs(3000);
  (GENERATE(false, true) ? at_store : at_gateway).has_closed = true;
  RunForMs(100);
  is_held = false;
  backend.Finish();
  for (const command::Session& session : sessions) {
    CHECK_THAT(session.output, Catch::StartsWith(session.has_closed ? "-TRYAGAIN" : ":1"));
  }
}

}  // namespace
}  // namespace nokv::cluster::turn_test
