// Tests scripts on a simulated cluster.
#include "gateway/acl/permissions.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/stored_object.h"
#include "gateway/cluster/test_fixture.h"
#include "gateway/command/access/command_catalog.h"

namespace nokv::cluster {
namespace {

struct ScriptFixture : Fixture {
  ScriptFixture()
      : Fixture({}, {"\xff", backend::PlaceStart(0, backend::kPlaces / 4),
                     backend::PlaceStart(0, backend::kPlaces / 2), "\xffs"}) {}

  std::string Eval(const std::string& source, const Words& arguments = {"0"}) {
    Words words = {"EVAL", source};
    words.insert(words.end(), arguments.begin(), arguments.end());
    return (*this)(words);
  }
};

TEST_CASE("a script uses keys in several regions, also keys that it doesn't declare", "[cluster]") {
  ScriptFixture f;
  f({"MSET", "a", "b", "b", "c", "c", "d", "d", "end"});
  CHECK(f.Eval("local key = KEYS[1] while redis.call('exists', key) == 1 do "
               "redis.call('set', 'last', key) key = redis.call('get', key) end "
               "return redis.call('get', 'last')",
               {"1", "a"}) == Bulk("d"));
  CHECK(f({"GET", "last"}) == Bulk("d"));
  CHECK(f.Eval("return redis.call('mget', unpack(KEYS))", {"2", "a", "none"}) ==
        "*2\r\n" + Bulk("b") + kNil.data());
  CHECK(f.Eval("redis.call('set', KEYS[1], 'x')", {"1", "only"}) == kNil);
  CHECK(f({"GET", "only"}) == Bulk("x"));
}

TEST_CASE("ACL LOG has a refusal that follows a script's restart for a snapshot", "[cluster]") {
  ScriptFixture f;
  f.sessions[1].permissions = std::make_shared<acl::Permissions>(
      command::CommandCatalog(), users::User{.redis_rules = "~a +@all"});
  CHECK_THAT(f.Eval("redis.call('get', 'a') return redis.call('get', 'secret')"),
             Catch::Contains("can't access"));
  REQUIRE(f.host.access.denials.entries().size() == 1);
  CHECK(f.host.access.denials.entries().front().object == "secret");
  CHECK(f.host.access.denials.entries().front().count == 1);
}

TEST_CASE("a script that catches errors still waits for its data", "[cluster]") {
  ScriptFixture f;
  f({"SET", "a", "7"});
  CHECK(f.Eval("local ok, value = pcall(redis.call, 'get', 'a') return {tostring(ok), value}") ==
        "*2\r\n" + Bulk("true") + Bulk("7"));
  CHECK(f.Eval("return redis.pcall('get', 'a')") == Bulk("7"));
  CHECK(f.Eval("return coroutine.wrap(function() return redis.call('get', 'a') end)()") ==
        Bulk("7"));
}

TEST_CASE("the writes before an error in a script are committed together", "[cluster]") {
  ScriptFixture f;
  CHECK_THAT(
      f.Eval("for _, k in ipairs({'a', 'b', 'c'}) do redis.call('set', k, 1) end error('x')"),
      Catch::StartsWith("-ERR user_script:1: x script: "));
  CHECK(f({"MGET", "a", "b", "c"}) == "*3\r\n" + Bulk("1") + Bulk("1") + Bulk("1"));
}

TEST_CASE("a script has the same time and random numbers whenever it runs", "[cluster]") {
  ScriptFixture f;
  f.world.time.RunFor(absl::Hours(1));  // The gateway's estimate of PD's time is too old.
  CHECK(f.Eval("return redis.call('time')[1] > '1000000'") == ":1\r\n");
  // Each key is known only when the script runs again, and must then be the same.
  CHECK(f.Eval("local key = redis.call('time')[1] .. math.random(1e9) "
               "for i = 1, 5 do key = key .. math.random(1e9) redis.call('incr', key) end "
               "return redis.call('dbsize')") == ":5\r\n");
}

TEST_CASE("scripts of many clients at once count right", "[cluster]") {
  constexpr uint64_t kClients = 20;
  ScriptFixture f;
  for (uint64_t id = 1; id <= kClients; ++id) {
    f.Add(id, {"EVAL",
               "local n = tonumber(redis.call('get', 'n') or 0) redis.call('set', 'n', n + 1) "
               "redis.call('set', 'copy', n + 1) return n",
               "0"});
  }
  f.Run();
  f.TakeReplies(1);
  CHECK(f({"MGET", "n", "copy"}) == "*2\r\n" + Bulk("20") + Bulk("20"));
}

TEST_CASE("a script in a MULTI block is part of its transaction", "[cluster]") {
  ScriptFixture f;
  f({"SET", "a", "1"});
  f({"MULTI"});
  f({"EVAL", "return redis.call('incr', KEYS[1])", "1", "a"});
  f({"EVAL", "return redis.call('get', 'a') + redis.call('incr', 'undeclared')", "0"});
  CHECK(f({"EXEC"}) == "*2\r\n:2\r\n:3\r\n");
}

TEST_CASE("a script after a command that was not done has no effect", "[cluster]") {
  ScriptFixture f;
  f({"SET", "a", "1"});
  f.world.RegionOf(StoredKey(0, "a")).leader_store = 0;
  f.Add(1, {"GET", "a"});
  f.Add(1, {"EVAL", "return redis.call('set', 'b', 1)", "0"});
  f.Run();
  CHECK_THAT(f.TakeReplies(1), Catch::Matches("-TRYAGAIN NoKV: .*\r\n"
                                              "-TRYAGAIN NoKV: not executed: an earlier .*\r\n"));
  CHECK(f.world.data.Versions(StoredKey(0, "b")).empty());
}

TEST_CASE("a script whose data can't be reached has no effect", "[cluster]") {
  ScriptFixture f;
  f({"MSET", "a", "1", "b", "1", "c", "1", "d", "1"});
  f.world.RegionOf(StoredKey(0, "d")).leader_store = 0;
  CHECK_THAT(f.Eval("for _, k in ipairs({'a', 'b', 'c', 'd'}) do redis.call('incr', k) end"),
             Catch::StartsWith("-TRYAGAIN NoKV: "));
  f.world.RegionOf(StoredKey(0, "d")).leader_store = 1;
  CHECK(f({"MGET", "a", "b", "c", "d"}) ==
        "*4\r\n" + Bulk("1") + Bulk("1") + Bulk("1") + Bulk("1"));
}

// Calls `rival` just before the first commit begins.
void BeforeCommit(Fixture& f, std::function<void()> rival) {
  f.world.fate = [rival = std::move(rival)](const std::string&,
                                            const kv::v1::Command& command) mutable {
    if (command.has_prewrite() && rival != nullptr) std::exchange(rival, nullptr)();
    return Fate::kArrives;
  };
}

void StoreDirectly(Fixture& f, const std::string& stored_key) {
  const uint64_t start = f.world.NextTimestamp();
  f.world.data.Add(
      stored_key,
      {.commit = f.world.NextTimestamp(), .start = start, .value = CounterHeader() + "1"});
}

TEST_CASE("a script that lists keys and then writes runs again after a new key", "[cluster]") {
  ScriptFixture f;
  const std::string count = GENERATE("#redis.call('keys', 'seat*')", "#redis.call('scan', 0)[2]",
                                     "redis.call('dbsize')", "redis.call('randomkey') and 1 or 0");
  BeforeCommit(f, [&] { StoreDirectly(f, StoredKey(0, "seat1")); });
  f.Eval("redis.call('set', 'count', " + count + ")");
  CHECK(f({"GET", "count"}) == Bulk("1"));
}

TEST_CASE("a block that lists or clears keys runs again after a new key", "[cluster]") {
  ScriptFixture f;
  const Words command = GENERATE(Words{"KEYS", "*"}, Words{"FLUSHDB"});
  f({"MULTI"});
  f(command);
  f({"SET", "own", "1"});
  BeforeCommit(f, [&] { StoreDirectly(f, StoredKey(0, "new")); });
  const bool lists = command[0] == "KEYS";
  CHECK((f({"EXEC"}).find("new") != std::string::npos) == lists);
  CHECK(f({"EXISTS", "new"}) == (lists ? ":1\r\n" : ":0\r\n"));
}

TEST_CASE("listed keys don't conflict with expiry, records or other databases", "[cluster]") {
  ScriptFixture f;
  f({"SET", "brief", "1", "PX", "100"});
  BeforeCommit(f, [&] {
    f.world.last_timestamp += uint64_t{200} << mvcc::Timestamp::kCounterBits;
    StoreDirectly(f, backend::RecordKey({.id = 1, .slot = 7}, "member"));
    StoreDirectly(f, StoredKey(1, "elsewhere"));
  });
  CHECK(f.Eval("local n = redis.call('dbsize') redis.call('set', 'n', n) return n") == ":1\r\n");
}

}  // namespace
}  // namespace nokv::cluster
