// Tests the commands that show what the server does, and those that act on other clients.
#include "gateway/command/key_specs.h"
#include "gateway/command/test_client.h"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace nokv::command {
namespace {

using Catch::Contains;

SlowCommand Slow(std::string word) {
  SlowCommand slow;
  slow.words = {std::move(word)};
  return slow;
}

TEST_CASE("the log of slow commands keeps the newest", "[command]") {
  Client client;
  CHECK(client({"CONFIG", "SET", "slowlog-max-len", "2"}) == kOk);
  for (const char* const word : {"a", "b", "c"}) client.host.times.slow_log.Add(Slow(word));
  CHECK(client({"SLOWLOG", "LEN"}) == ":2\r\n");
  CHECK(client({"SLOWLOG", "GET", "1"}) ==
        "*1\r\n*6\r\n:2\r\n:0\r\n:0\r\n*1\r\n$1\r\nc\r\n$0\r\n\r\n$0\r\n\r\n");
  CHECK(client({"SLOWLOG", "RESET"}) == kOk);
  CHECK(client({"SLOWLOG", "GET"}) == "*0\r\n");
}

TEST_CASE("the log of slow commands is bounded, whatever the setting", "[command]") {
  Client client;
  CHECK(client({"CONFIG", "SET", "slowlog-max-len", "9223372036854775807"}) == kOk);
  for (size_t i = 0; i <= SlowLog::kEntriesMax; ++i) client.host.times.slow_log.Add(Slow("x"));
  CHECK(client.host.times.slow_log.entries().size() == SlowLog::kEntriesMax);
}

TEST_CASE("TIME has microseconds, also in scripts and blocks", "[command]") {
  Client client;
  const std::string seconds = "*2\r\n$10\r\n1700000000\r\n";
  client.clock.Advance(absl::Microseconds(1234));
  CHECK(client({"TIME"}) == seconds + "$4\r\n1234\r\n");
  client.clock.Advance(absl::Microseconds(1));
  CHECK(client({"EVAL", "return redis.call('time')", "0"}) == seconds + "$4\r\n1235\r\n");
  client({"MULTI"});
  client({"TIME"});
  client.clock.Advance(absl::Microseconds(1));
  CHECK(client({"EXEC"}) == "*1\r\n" + seconds + "$4\r\n1236\r\n");
}

TEST_CASE("LATENCY keeps the longest time of each second", "[command]") {
  Client client;
  client.host.times.latency.Add("command", {.time_seconds = 7, .millis = 5});
  client.host.times.latency.Add("command", {.time_seconds = 7, .millis = 9});
  client.host.times.latency.Add("command", {.time_seconds = 8, .millis = 6});
  CHECK(client({"LATENCY", "HISTORY", "command"}) == "*2\r\n*2\r\n:7\r\n:9\r\n*2\r\n:8\r\n:6\r\n");
  CHECK(client({"LATENCY", "LATEST"}) == "*1\r\n*4\r\n$7\r\ncommand\r\n:8\r\n:6\r\n:9\r\n");
  CHECK_THAT(client({"LATENCY", "GRAPH", "command"}),
             Contains("command - high 9 ms, low 6 ms (all time high 9 ms)\n") &&
                 Contains("\n# \n| \n| \n|_\n  \n"));
  CHECK_THAT(client({"LATENCY", "DOCTOR"}), Contains("slow in 2 seconds, 7 ms on average"));
  CHECK(client({"LATENCY", "RESET", "Command", "other"}) == ":1\r\n");
  CHECK(client({"LATENCY", "LATEST"}) == "*0\r\n");
}

TEST_CASE("LATENCY keeps a bounded number of samples", "[command]") {
  LatencyEvents events;
  for (uint64_t i = 0; i < 1000; ++i) events.Add("command", {.time_seconds = i, .millis = i});
  const LatencyEvents::Event& event = events.events().at("command");
  CHECK(event.samples.size() == LatencyEvents::kSamplesMax);
  CHECK(event.samples.back().millis == 999);
}

TEST_CASE("the ranges of durations have no gaps", "[command]") {
  for (size_t i = 0; i + 1 < kDurations; ++i) {
    CHECK(DurationOf((uint64_t{1024} << i) - 1) == i);
    CHECK(DurationOf(uint64_t{1024} << i) == i + 1);
  }
  CHECK(DurationOf(UINT64_MAX) == kDurations - 1);
  // The same numbers as in Redis.
  CHECK(DurationBoundMicros(0) == 1);
  CHECK(DurationBoundMicros(5) == 33);
  CHECK(DurationBoundMicros(11) == 2113);
}

TEST_CASE("MEMORY USAGE of a large value grows with its elements", "[command]") {
  Client client;
  const std::string element(100, 'x');
  const auto usage = [&](std::string_view key, std::string_view samples) {
    return std::stoull(client({"MEMORY", "USAGE", key, "SAMPLES", samples}).substr(1));
  };
  for (int i = 0; i < 1000; ++i) {
    const std::string name = element + std::to_string(i);
    client({"RPUSH", "list", name});
    client({"SADD", "set", name});
    client({"HSET", "hash", name, element});
    client({"ZADD", "sorted set", "1", name});
  }
  for (const char* const samples : {"0", "5"}) {
    CHECK(usage("list", samples) / 100'000 == 1);
    CHECK(usage("set", samples) / 100'000 == 1);
    CHECK(usage("hash", samples) / 100'000 == 2);
    CHECK(usage("sorted set", samples) / 100'000 == 3);
  }
}

TEST_CASE("SWAPDB exchanges all keys", "[command]") {
  Client client;
  client({"SET", "both", "0"});
  client({"SET", "first", "0", "PX", "5000"});
  for (int i = 0; i < 1000; ++i) client({"HSET", "large", std::to_string(i), std::string(10, 'x')});
  client({"SELECT", "9"});
  client({"SET", "both", "9"});
  CHECK(client({"SWAPDB", "9", "0"}) == kOk);
  CHECK(client({"GET", "both"}) == "$1\r\n0\r\n");
  CHECK(client({"PTTL", "first"}) == ":5000\r\n");
  CHECK(client({"HLEN", "large"}) == ":1000\r\n");
  CHECK(client({"HGET", "large", "999"}) == "$10\r\nxxxxxxxxxx\r\n");
  CHECK(client({"DBSIZE"}) == ":3\r\n");
  client({"SELECT", "0"});
  CHECK(client({"GET", "both"}) == "$1\r\n9\r\n");
  CHECK(client({"DBSIZE"}) == ":1\r\n");
}

TEST_CASE("CLIENT KILL ends the clients that match every option", "[command]") {
  Client client;
  std::vector<Session> others(3);
  for (size_t i = 0; i < others.size(); ++i) {
    others[i].id = 10 + i;
    others[i].peer_address = i == 2 ? "b" : "a";
    client.host.clients.sessions[others[i].id] = &others[i];
  }
  CHECK(client({"CLIENT", "KILL", "ADDR", "a", "ID", "12"}) == ":0\r\n");
  CHECK(client({"CLIENT", "KILL", "ADDR", "a", "ID", "11"}) == ":1\r\n");
  CHECK(client.host.clients.killed == std::vector<uint64_t>{11});
  CHECK(others[1].closes_after_reply);
  CHECK(client({"CLIENT", "KILL", "b"}) == kOk);
  CHECK(client({"CLIENT", "KILL", "TYPE", "pubsub"}) == ":0\r\n");
  CHECK_FALSE(client.session.closes_after_reply);
  CHECK(client({"CLIENT", "KILL", "SKIPME", "no", "ID", "7"}) == ":1\r\n");
  CHECK(client.session.closes_after_reply);
}

TEST_CASE("every command with keys says where they are", "[command]") {
  for (const Command* const command : AllCommands()) {
    INFO(command->name);
    const bool has_keys = command->first_key != 0 || (command->flags & kCountsKeys) != 0;
    if (has_keys) CHECK_FALSE(KeySpecsOf(command->name).empty());
  }
}

}  // namespace
}  // namespace nokv::command
