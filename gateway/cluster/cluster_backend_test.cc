// Runs commands of clients on a simulated cluster, in one thread and virtual time.
#include "gateway/cluster/cluster_backend.h"

#include "gateway/cluster/stored_object.h"
#include "gateway/cluster/test_fixture.h"

#include <algorithm>

namespace nokv::cluster {
namespace {

TEST_CASE("strings are set, got and removed", "[cluster]") {
  Fixture f;
  CHECK(f({"GET", "k"}) == kNil);
  CHECK(f({"SET", "k", "v"}) == kOk);
  CHECK(f({"GET", "k"}) == Bulk("v"));
  CHECK(f({"EXISTS", "k"}) == ":1\r\n");
  CHECK(f({"TYPE", "k"}) == "+string\r\n");
  CHECK(f({"DEL", "k"}) == ":1\r\n");
  CHECK(f({"DEL", "k"}) == ":0\r\n");
  CHECK(f({"GET", "k"}) == kNil);
  CHECK(f({"GET", std::string(70'000, 'k')}) == kNil);
  CHECK(f({"DEL", std::string(70'000, 'k')}) == ":0\r\n");
  CHECK(f({"SET", "", std::string(100'000, 'x')}) == kOk);
  CHECK(f({"GET", ""}) == Bulk(std::string(100'000, 'x')));
}

TEST_CASE("commands send no more requests than they need", "[cluster]") {
  Fixture f;
  f({"SET", "k", "1"});
  const auto cost = [&](const Words& words) {
    const int commands = f.world.commands;
    const int timestamps = f.world.tso_calls;
    f(words);
    return std::pair(f.world.commands - commands, f.world.tso_calls - timestamps);
  };
  CHECK(cost({"GET", "k"}) == std::pair(1, 0));
  CHECK(cost({"TTL", "k"}) == std::pair(1, 0));
  // These may use a prefetched timestamp.
  CHECK(cost({"SET", "k", "2"}) <= std::pair(1, 1));
  CHECK(cost({"INCR", "k"}) <= std::pair(1, 1));
  // An unconfirmed read, and then the write or a confirmed read.
  CHECK(cost({"SET", "k", "2", "NX"}) == std::pair(2, 0));
  CHECK(cost({"SET", "k", "2", "XX"}) == std::pair(2, 0));
  // EXPIRE uses the time, so the next writes ask for it in advance.
  CHECK(cost({"EXPIRE", "k", "10"}) == std::pair(2, 1));
  CHECK(cost({"DEL", "k"}) == std::pair(2, 1));
  CHECK(cost({"MGET", "k", "l", "m"}) == std::pair(1, 1));
  CHECK(cost({"DEL", "k"}) == std::pair(2, 1));
  CHECK(cost({"PING"}) == std::pair(0, 0));
}

TEST_CASE("conditions of SET are checked against the stored value", "[cluster]") {
  Fixture f;
  CHECK(f({"SET", "k", "v", "XX"}) == kNil);
  CHECK(f({"SET", "k", "v", "NX"}) == kOk);
  CHECK(f({"SET", "k", "w", "NX"}) == kNil);
  CHECK(f({"SET", "k", "w", "GET"}) == Bulk("v"));
  CHECK(f({"GET", "k"}) == Bulk("w"));
}

TEST_CASE("counters add on the leader and keep their expiry", "[cluster]") {
  Fixture f;
  CHECK(f({"INCR", "n"}) == ":1\r\n");
  CHECK(f({"INCRBY", "n", "9"}) == ":10\r\n");
  CHECK(f({"DECR", "n"}) == ":9\r\n");
  CHECK(f({"DECRBY", "n", "20"}) == ":-11\r\n");
  CHECK(f({"GET", "n"}) == Bulk("-11"));
  CHECK(f({"PEXPIRE", "n", "5000"}) == ":1\r\n");
  CHECK(f({"INCR", "n"}) == ":-10\r\n");
  const std::string left = f({"TTL", "n"});
  CHECK((left == ":5\r\n" || left == ":4\r\n"));
  CHECK(f({"SET", "n", "x"}) == kOk);
  CHECK(f({"INCR", "n"}) == "-ERR value is not an integer or out of range\r\n");
  CHECK(f({"SET", "n", "9223372036854775807"}) == kOk);
  CHECK(f({"INCR", "n"}) == "-ERR increment or decrement would overflow\r\n");
  CHECK(f.host.statistics.commands.value() == 12);
}

TEST_CASE("several keys are read at one timestamp", "[cluster]") {
  Fixture f;
  f({"SET", "a", "1"});
  f({"SET", "b", "2"});
  CHECK(f({"MGET", "a", "b", "c", "a"}) ==
        "*4\r\n" + Bulk("1") + Bulk("2") + std::string(kNil) + Bulk("1"));
  CHECK(f({"EXISTS", "a", "a", "c"}) == ":2\r\n");
}

TEST_CASE("databases are apart", "[cluster]") {
  Fixture f;
  f.Add(1, {"SET", "k", "0"});
  f.Add(1, {"SELECT", "5"});
  f.Add(1, {"GET", "k"});
  f.Add(1, {"SET", "k", "5"});
  f.Add(1, {"GET", "k"});
  f.Add(1, {"SELECT", "0"});
  f.Add(1, {"GET", "k"});
  f.Run();
  CHECK(f.TakeReplies(1) == std::string(kOk) + std::string(kOk) + std::string(kNil) +
                                std::string(kOk) + Bulk("5") + std::string(kOk) + Bulk("0"));
}

TEST_CASE("a client's commands take effect in order, and its replies keep it", "[cluster]") {
  Fixture f;
  std::string expected;
  for (int i = 0; i < 50; ++i) {
    const std::string key = "k" + std::to_string(i % 7);
    f.Add(1, {"SET", key, std::to_string(i)});
    f.Add(1, {"GET", key});
    f.Add(1, {"MGET", key, "none"});
    f.Add(1, {"INCR", key});
    f.Add(1, {"PING"});
    f.Add(1, {"NONSENSE"});
    f.Add(1, {"GET", key});
    expected += std::string(kOk) + Bulk(std::to_string(i)) + "*2\r\n" + Bulk(std::to_string(i)) +
                std::string(kNil) + ":" + std::to_string(i + 1) + "\r\n+PONG\r\n" +
                "-ERR unknown command 'NONSENSE', with args beginning with: \r\n" +
                Bulk(std::to_string(i + 1));
  }
  f.Run();
  CHECK(f.TakeReplies(1) == expected);
}

TEST_CASE("neighbouring reads of a client take the time of one", "[cluster]") {
  Fixture f;
  f({"SET", "k", "v"});
  const uint64_t before = f.world.time.MonotonicNanos();
  std::string expected;
  for (int i = 0; i < 100; ++i) {
    f.Add(1, {"GET", i % 2 == 0 ? "k" : "none"});
    expected += i % 2 == 0 ? Bulk("v") : std::string(kNil);
  }
  f.Run();
  CHECK(f.TakeReplies(1) == expected);
  CHECK(f.world.time.MonotonicNanos() - before < 3'000'000);
}

TEST_CASE("a read never returns older data than the read before it", "[cluster]") {
  Fixture f;
  f({"SET", "k", "old"});
  const std::string key = StoredKey(0, "k");
  // The first read must be retried. Before the retry, the second read finishes and the value
  // changes.
  bool is_first = true;
  f.world.refuse = [&](uint64_t, const kv::v1::Command& command) {
    errors::v1::RegionError error;
    error.mutable_stale_command();
    if ((command.has_get() || command.has_batch_get()) && std::exchange(is_first, false)) {
      f.world.time.After(absl::Microseconds(1200), [&] {
        client::TestData::Version version = f.world.data.Versions(key).back();
        version.value->replace(version.value->size() - 3, 3, "new");
        version.start = ++f.world.last_timestamp;
        version.commit = ++f.world.last_timestamp;
        f.world.data.Add(key, version);
      });
      return std::optional(error);
    }
    return std::optional<errors::v1::RegionError>();
  };
  f.Add(1, {"GET", "k"});
  std::string second = Bulk("old");
  SECTION("one key") { f.Add(1, {"GET", "k"}); }
  SECTION("several keys") {
    f.Add(1, {"MGET", "k", "j"});
    second = "*2\r\n" + second + std::string(kNil);
  }
  f.Run();
  CHECK_FALSE(is_first);
  CHECK(f.TakeReplies(1) == Bulk("old") + second);
  CHECK(f({"GET", "k"}) == Bulk("new"));
}

TEST_CASE("neighbouring reads go on while PD is away, one after the other", "[cluster]") {
  Fixture f;
  f({"SET", "k", "v"});
  f.world.is_pd_down = true;
  const uint64_t before = f.world.time.MonotonicNanos();
  std::string expected;
  for (int i = 0; i < 100; ++i) {
    f.Add(1, {"GET", "k"});
    expected += Bulk("v");
  }
  f.Run();
  CHECK(f.TakeReplies(1) == expected);
  CHECK(f.world.time.MonotonicNanos() - before < 600'000'000);
}

TEST_CASE("many runs of reads wait once for PD that is away, and ask it again later", "[cluster]") {
  constexpr int kRuns = 20;
  Fixture f;
  f({"SET", "k", "v"});
  const auto run = [&] {
    std::string expected;
    for (int i = 0; i < kRuns; ++i) {
      f.Add(1, {"GET", "k"});
      f.Add(1, {"GET", "k"});
      f.Add(1, {"PING"});
      expected += Bulk("v") + Bulk("v") + "+PONG\r\n";
    }
    const uint64_t before = f.world.time.MonotonicNanos();
    f.Run();
    CHECK(f.TakeReplies(1) == expected);
    return absl::Nanoseconds(f.world.time.MonotonicNanos() - before);
  };
  f.world.is_pd_down = true;
  CHECK(run() < absl::Milliseconds(600));
  CHECK(run() < absl::Milliseconds(100));  // The next batch doesn't ask PD.
  f.world.is_pd_down = false;
  f.world.time.SleepFor(absl::Seconds(1));
  const int calls = f.world.tso_calls;
  run();
  CHECK(f.world.tso_calls > calls);
}

TEST_CASE("clients do not wait for each other, and no increment is lost", "[cluster]") {
  Fixture f;
  f({"SET", "n", "0"});
  const uint64_t before = f.world.time.MonotonicNanos();
  for (uint64_t id = 1; id <= 100; ++id) f.Add(id, {"INCR", "n"});
  f.Run();
  CHECK(f.world.time.MonotonicNanos() - before < 5'000'000);
  CHECK(f({"GET", "n"}).ends_with(Bulk("100")));
}

TEST_CASE("if many clients send SET NX at once, one succeeds", "[cluster]") {
  Fixture f;
  for (uint64_t id = 1; id <= 50; ++id) f.Add(id, {"SET", "k", std::to_string(id), "NX"});
  f.Run();
  int winners = 0;
  std::string winner;
  for (uint64_t id = 1; id <= 50; ++id) {
    const std::string reply = f.TakeReplies(id);
    if (reply != kOk) {
      CHECK(reply == kNil);
      continue;
    }
    ++winners;
    winner = std::to_string(id);
  }
  CHECK(winners == 1);
  CHECK(f({"GET", "k"}) == Bulk(winner));
}

TEST_CASE("after a conflict, a change is made again on the new value", "[cluster]") {
  Fixture f;
  f({"SET", "k", "v", "EX", "100"});
  for (uint64_t id = 1; id <= 20; ++id) {
    f.Add(id, {"SET", "k", "from " + std::to_string(id), "GET", "KEEPTTL"});
  }
  f.Run();
  // Each client got the value that another client had set, so the values form a chain from the
  // first to the last.
  std::map<std::string, int> seen;
  for (uint64_t id = 1; id <= 20; ++id) ++seen[f.TakeReplies(id)];
  CHECK(seen.size() == 20);
  CHECK(seen.contains(Bulk("v")));
  CHECK_FALSE(seen.contains(f({"GET", "k"})));
  CHECK(f({"TTL", "k"}) != ":-1\r\n");
}

TEST_CASE("clients that read and change one key do not conflict with each other", "[cluster]") {
  constexpr uint64_t kClients = 50;
  Fixture f({.conflicts_max = 0});
  f({"SET", "k", ""});
  for (uint64_t id = 1; id <= kClients; ++id) {
    const bool is_block = id % 2 == 0;
    if (is_block) f.Add(id, {"MULTI"});
    f.Add(id, {"APPEND", "k", "x"});
    if (is_block) f.Add(id, {"EXEC"});
  }
  f.Run();
  for (uint64_t id = 1; id <= kClients; ++id) {
    CHECK_THAT(f.TakeReplies(id), !Catch::Contains("TRYAGAIN"));
  }
  CHECK(f({"STRLEN", "k"}) == ":50\r\n");
}

TEST_CASE("a command that always has a conflict gives up", "[cluster]") {
  Fixture f({.conflicts_max = 3});
  f({"SET", "k", "v"});
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (!command.has_prewrite()) return Fate::kArrives;
    // Another client always writes first.
    const std::string key = StoredKey(0, "k");
    client::TestData::Version version = f.world.data.Versions(key).back();
    version.start = ++f.world.last_timestamp;
    version.commit = ++f.world.last_timestamp;
    f.world.data.Add(key, version);
    return Fate::kArrives;
  };
  CHECK(f({"SET", "k", "w", "XX"}).starts_with("-TRYAGAIN NoKV: gave up after 4 conflicts"));
}

TEST_CASE("errors tell whether the command had an effect", "[cluster]") {
  Fixture f({.command_timeout = absl::Seconds(2)});
  f({"SET", "k", "v"});
  const std::string key = StoredKey(0, "k");
  SECTION("nobody leads the region: nothing was done") {
    f.world.RegionOf(key).leader_store = 0;
    const uint64_t before = f.world.time.MonotonicNanos();
    f.Add(1, {"GET", "k"});
    f.Add(1, {"SET", "k", "w"});
    f.Add(2, {"INCR", "k"});
    f.Add(3, {"PING"});
    f.Run();
    CHECK(f.TakeReplies(1).starts_with("-TRYAGAIN NoKV: get of key"));
    CHECK(f.TakeReplies(2).starts_with("-TRYAGAIN NoKV: write of key"));
    CHECK(f.TakeReplies(3) == "+PONG\r\n");
    CHECK(f.world.time.MonotonicNanos() - before < 2'200'000'000);
    CHECK(f.world.data.Versions(key).size() == 1);
  }
  SECTION("replies are lost: perhaps it was done") {
    f.world.fate = [](const std::string&, const kv::v1::Command&) { return Fate::kReplyLost; };
    CHECK(f({"INCR", "m"}).starts_with("-UNKNOWN NoKV: write of key"));
    CHECK(f({"SET", "k", "w"}).starts_with("-UNKNOWN NoKV: write of key"));
  }
  SECTION("the disk is full") {
    f.world.refuse = [](uint64_t, const kv::v1::Command& command) {
      errors::v1::RegionError error;
      error.mutable_disk_full();
      return command.has_prewrite() ? std::optional(error) : std::nullopt;
    };
    CHECK(f({"SET", "k", "w"}).starts_with("-OOM NoKV: the disk of store"));
    CHECK(f({"GET", "k"}) == Bulk("v"));
  }
  SECTION("the stored value is not an object") {
    client::TestData::Version version = f.world.data.Versions(key).back();
    version.value = "\x7f";
    f.world.data.Add(key, version);
    CHECK(f({"GET", "k"}).starts_with("-ERR NoKV: "));
    CHECK(f({"INCR", "k"}).starts_with("-ERR NoKV: "));
  }
}

TEST_CASE("a pipeline to a region that nobody leads holds up a batch for one timeout",
          "[cluster]") {
  constexpr int kCommands = 300;
  Fixture f({.command_timeout = absl::Seconds(2)},
            {"\xff", std::max(StoredKey(0, "a"), StoredKey(0, "z"))});
  f({"SET", "a", "v"});
  f({"SET", "z", "v"});
  f.world.RegionOf(StoredKey(0, "a")).leader_store = 0;
  for (int i = 0; i < kCommands; ++i) f.Add(1, {"SET", "a", std::to_string(i)});
  f.Add(1, {"SET", "z", "w"});
  f.Add(1, {"PING"});
  for (int i = 0; i < kCommands; ++i) f.Add(2, {"GET", i % 2 == 0 ? "a" : "z"});
  f.Add(3, {"SET", "z", "x", "XX"});
  SECTION("PD answers") {}
  SECTION("PD is away, too") { f.world.is_pd_down = true; }
  const uint64_t before = f.world.time.MonotonicNanos();
  f.Run();
  CHECK(f.world.time.MonotonicNanos() - before < 2'300'000'000);
  const std::string replies = f.TakeReplies(1);
  CHECK(replies.find(kOk) == std::string::npos);
  CHECK(replies.find("-UNKNOWN") == std::string::npos);
  CHECK(std::count(replies.begin(), replies.end(), '\n') == kCommands + 2);
  CHECK(
      replies.ends_with("-TRYAGAIN NoKV: not executed: an earlier command was not finished in time"
                        "\r\n+PONG\r\n"));
  const bool is_pd_down = f.world.is_pd_down;
  CHECK(f.world.data.Versions(StoredKey(0, "z")).size() == (is_pd_down ? 1 : 2));
  CHECK(f.TakeReplies(3).starts_with(is_pd_down ? "-TRYAGAIN" : "+OK"));
}

// Sets a key in a region without a leader; returns how long the batch takes.
absl::Duration FailToSet(Fixture& f, std::string_view reply) {
  const uint64_t before = f.world.time.MonotonicNanos();
  CHECK_THAT(f({"SET", "k", "w"}), Catch::StartsWith(std::string(reply)));
  return absl::Nanoseconds(f.world.time.MonotonicNanos() - before);
}

TEST_CASE("the time that a command has waited for the event loop is a part of its timeout",
          "[cluster]") {
  Fixture f;  // With the default timeout.
  f({"SET", "k", "v"});
  f.world.RegionOf(StoredKey(0, "k")).leader_store = 0;
  const uint64_t came_nanos = f.world.time.MonotonicNanos();
  f.world.time.RunFor(absl::Seconds(2));
  f.commands.NoteWaiting(came_nanos);
  FailToSet(f, "-TRYAGAIN");
  CHECK(f.world.time.MonotonicNanos() - came_nanos <= 2'500'000'000);
}

TEST_CASE("commands after one that was not done are refused at once", "[cluster]") {
  Fixture f;
  f({"SET", "k", "v"});
  f.world.RegionOf(StoredKey(0, "k")).leader_store = 0;
  FailToSet(f, "-TRYAGAIN NoKV: write of key");
  f.sessions[1].follows_failure = true;  // The server sets it after such a failure.
  for (int i = 0; i < 10; ++i) {
    CHECK(FailToSet(f, "-TRYAGAIN NoKV: not executed") == absl::ZeroDuration());
  }
  CHECK(f({"GET", "k"}).starts_with("-TRYAGAIN NoKV: not executed"));
  CHECK(f({"PING"}) == "+PONG\r\n");
  f.sessions[1].follows_failure = false;
  f.world.RegionOf(StoredKey(0, "k")).leader_store = 1;
  CHECK(f({"SET", "k", "w"}) == kOk);
}

TEST_CASE("an empty batch is done at once", "[cluster]") {
  Fixture f;
  f.Run();
  f({"PING"});
}

}  // namespace
}  // namespace nokv::cluster
