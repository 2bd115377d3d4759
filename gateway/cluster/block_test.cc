// Tests commands with several keys and MULTI blocks on a simulated cluster. The Redis keys are in
// several regions.
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/stored_object.h"
#include "gateway/cluster/test_fixture.h"

#include <set>

namespace nokv::cluster {
namespace {

std::vector<std::string> Borders() {
  return {"\xff", backend::PlaceStart(0, backend::kPlaces / 4),
          backend::PlaceStart(0, backend::kPlaces / 2), "\xffs"};
}

struct SeveralRegions : Fixture {
  SeveralRegions() : Fixture({}, Borders()) {}
};

TEST_CASE("commands change several keys in several regions", "[cluster]") {
  SeveralRegions f;
  CHECK(f({"MSET", "a", "1", "b", "2", "c", "3", "d", "4"}) == kOk);
  CHECK(f({"MSETNX", "e", "1", "a", "2"}) == ":0\r\n");
  CHECK(f({"MSETNX", "e", "5", "f", "6"}) == ":1\r\n");
  CHECK(f({"MGET", "a", "b", "c", "d", "e", "f"}) ==
        "*6\r\n" + Bulk("1") + Bulk("2") + Bulk("3") + Bulk("4") + Bulk("5") + Bulk("6"));
  CHECK(f({"DEL", "a", "b", "none"}) == ":2\r\n");
  CHECK(f({"RENAME", "c", "b"}) == kOk);
  CHECK(f({"BITOP", "OR", "a", "b", "d"}) == ":1\r\n");
  CHECK(f({"GET", "a"}) == Bulk("7"));
  CHECK(f({"MOVE", "a", "3"}) == ":1\r\n");
  CHECK(f({"COPY", "b", "a"}) == ":1\r\n");
  CHECK(f({"DBSIZE"}) == ":5\r\n");
}

TEST_CASE("SCAN, KEYS and FLUSHALL reach every region", "[cluster]") {
  SeveralRegions f;
  for (int i = 0; i < 100; ++i) f({"SET", "k" + std::to_string(i), "v"});
  f({"SET", "old", "v", "PX", "1"});
  f.world.time.RunFor(absl::Milliseconds(100));
  CHECK(f({"DBSIZE"}) == ":100\r\n");
  std::set<std::string> seen;
  std::string cursor = "0";
  do {
    const std::string reply = f({"SCAN", cursor, "TYPE", "string"});
    const size_t start = reply.find("\r\n", 4) + 2;
    cursor = reply.substr(start, reply.find("\r\n", start) - start);
    for (size_t at = reply.find("\r\nk"); at != std::string::npos;
         at = reply.find("\r\nk", at + 1)) {
      CHECK(seen.insert(reply.substr(at + 2, reply.find("\r\n", at + 2) - at - 2)).second);
    }
  } while (cursor != "0");
  CHECK(seen.size() == 100);
  CHECK(f({"KEYS", "*"}).starts_with("*100\r\n"));
  CHECK(f({"KEYS", "k1?"}).starts_with("*10\r\n"));
  CHECK(f({"RANDOMKEY"}).starts_with("$"));
  f({"COPY", "k1", "k1", "DB", "5"});
  CHECK(f({"FLUSHDB"}) == kOk);
  CHECK(f({"DBSIZE"}) == ":0\r\n");
  f({"SELECT", "5"});
  CHECK(f({"DBSIZE"}) == ":1\r\n");
  CHECK(f({"FLUSHALL"}) == kOk);
  CHECK(f({"DBSIZE"}) == ":0\r\n");
}

TEST_CASE("a MULTI block is one transaction", "[cluster]") {
  SeveralRegions f;
  f({"MSET", "a", "1", "b", "x"});
  for (const Words& words :
       {Words{"MULTI"}, Words{"INCR", "a"}, Words{"INCR", "b"}, Words{"INCR", "a"},
        Words{"SET", "c", "1"}, Words{"KEYS", "*"}, Words{"DBSIZE"}, Words{"FLUSHDB"},
        Words{"SET", "d", "1"}, Words{"DBSIZE"}, Words{"GET", "a"}, Words{"EXEC"}}) {
    f.Add(1, words);
  }
  f.Run();
  const std::string replies = f.TakeReplies(1);
  CHECK_THAT(replies, Catch::Contains("*10\r\n:2\r\n-ERR value is not an integer or out of range"
                                      "\r\n:3\r\n+OK\r\n*3\r\n"));
  CHECK_THAT(replies, Catch::EndsWith(":3\r\n+OK\r\n+OK\r\n:1\r\n$-1\r\n"));
  CHECK(f({"KEYS", "*"}) == "*1\r\n" + Bulk("d"));
}

TEST_CASE("money moved by many clients at once stays the same", "[cluster]") {
  constexpr uint64_t kClients = 20;
  SeveralRegions f;
  f({"MSET", "a", "100", "b", "100", "c", "100"});
  const Words accounts = {"a", "b", "c"};
  for (uint64_t id = 1; id <= kClients; ++id) {
    f.Add(id, {"MULTI"});
    f.Add(id, {"DECRBY", accounts[id % 3], "7"});
    f.Add(id, {"INCRBY", accounts[(id + 1) % 3], "7"});
    f.Add(id, {"MGET", "a", "b", "c"});
    f.Add(id, {"EXEC"});
  }
  f.Run();
  for (uint64_t id = 1; id <= kClients; ++id) {
    const std::string reply = f.TakeReplies(id);
    CAPTURE(reply);
    CHECK(reply.find("*3\r\n:") != std::string::npos);
  }
  int sum = 0;
  for (const std::string& account : accounts) {
    const std::string reply = f({"GET", account});
    sum += std::stoi(reply.substr(reply.find("\r\n") + 2));
  }
  CHECK(sum == 300);
}

TEST_CASE("a watched key that another client has changed keeps EXEC from running", "[cluster]") {
  SeveralRegions f;
  f({"SET", "a", "1"});
  f({"WATCH", "a", "none"});
  f({"MULTI"});
  f({"SET", "b", "1"});
  SECTION("nothing has changed") { CHECK(f({"EXEC"}) == "*1\r\n+OK\r\n"); }
  SECTION("the key was set to the same value") {
    f.Add(2, {"SET", "a", "1"});
    f.Run();
    CHECK(f({"EXEC"}) == "*-1\r\n");
    CHECK(f({"GET", "b"}) == kNil);
  }
  SECTION("the key was created") {
    f.Add(2, {"INCR", "none"});
    f.Run();
    CHECK(f({"EXEC"}) == "*-1\r\n");
  }
}

TEST_CASE("WATCH notices a key that was created and deleted again", "[cluster]") {
  SeveralRegions f;
  const auto other = [&f](const Words& words) {
    f.Add(2, words);
    f.Run();
  };
  other({"SET", "k", "earlier"});
  other({"DEL", "k"});
  f({"WATCH", "k"});
  const bool is_created = GENERATE(false, true);
  if (is_created) other({"SET", "k", "1"});
  other({"DEL", "k"});
  // These lock the key, which is no change.
  for (int locks = GENERATE(0, 10); locks > 0; --locks) {
    other({"EVAL", "redis.call('GET', 'k') redis.call('INCR', 'n')", "0"});
  }
  f({"MULTI"});
  f({"SET", "b", "1"});
  CHECK(f({"EXEC"}) == (is_created ? "*-1\r\n" : "*1\r\n+OK\r\n"));
}

TEST_CASE("a string that is too large for a cluster is refused before it is computed",
          "[cluster]") {
  SeveralRegions f;
  const std::string refusal =
      "-ERR NoKV: a value can have at most 6291456 bytes; this one would have 500000001; "
      "upgrade all gateways of the cluster to lift this limit\r\n";
  CHECK(f({"SETRANGE", "a", "500000000", "x"}) == refusal);
  CHECK(f({"SETBIT", "a", "4000000000", "1"}) == refusal);
  CHECK(f({"BITFIELD", "a", "SET", "u8", "4000000000", "1"}) == refusal);
  f({"MULTI"});
  f({"SETRANGE", "a", "500000000", "x"});
  f({"MSET", "a", "1", "b", "1"});
  CHECK(f({"EXEC"}) == "*2\r\n" + refusal + "+OK\r\n");
}

TEST_CASE("a watched key that is too long to be stored is absent", "[cluster]") {
  SeveralRegions f;
  CHECK(f({"WATCH", std::string(70'000, 'k')}) == kOk);
  f({"MULTI"});
  f({"MSET", "a", "1", "b", "1"});
  CHECK(f({"EXEC"}) == "*1\r\n+OK\r\n");
}

TEST_CASE("a block that was not done leaves nothing behind", "[cluster]") {
  SeveralRegions f;
  f({"MSET", "a", "1", "b", "1", "c", "1", "d", "1"});
  f({"MULTI"});
  for (const char* key : {"a", "b", "c", "d"}) f({"INCR", key});
  f.world.RegionOf(StoredKey(0, "a")).leader_store = 0;
  CHECK_THAT(f({"EXEC"}), Catch::StartsWith("-TRYAGAIN NoKV: "));
  CHECK(f({"EXEC"}) == "-ERR EXEC without MULTI\r\n");
  f.world.RegionOf(StoredKey(0, "a")).leader_store = 1;
  CHECK(f({"MGET", "a", "b", "c", "d"}) ==
        "*4\r\n" + Bulk("1") + Bulk("1") + Bulk("1") + Bulk("1"));
}

}  // namespace
}  // namespace nokv::cluster
