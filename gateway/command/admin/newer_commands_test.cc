// Tests commands and options that Redis 7.0 lacks. The expected replies are those of Redis 8.
#include "gateway/command/test_client.h"
#include "gateway/text/words.h"

namespace nokv::command::newer_commands_test {
namespace {

TEST_CASE("SET IFEQ replaces only an equal string", "[command]") {
  Client client;
  const std::string old(GENERATE(as<size_t>(), 0, 3, 3 << 20), 'a');
  CHECK(client({"SET", "k", "new", "IFEQ", old}) == kNil);
  client({"SET", "k", old});
  CHECK(client({"SET", "k", "new", "IFEQ", old.empty() ? "b" : old.substr(1) + "b"}) == kNil);
  CHECK(client({"SET", "k", "new", "IFEQ", old, "EX", "9"}) == kOk);
  CHECK(client({"SET", "k", "v", "IFEQ", old, "GET"}) == "$3\r\nnew\r\n");
  CHECK(client({"TTL", "k"}) == ":9\r\n");
  CHECK(client({"SET", "k", "v", "NX", "IFEQ", "new"}) == kSyntax);
  client({"RPUSH", "list", "a"});
  CHECK(client({"SET", "list", "v", "IFEQ", "a"}).starts_with("-WRONGTYPE"));
}

TEST_CASE("MSETEX sets all keys or none", "[command]") {
  Client client;
  const auto ask = [&](std::string_view line) { return client.Run(SplitWords(line)); };
  CHECK(ask("MSETEX 2 a 1 b 2 NX EX 9") == ":1\r\n");
  CHECK(ask("MSETEX 2 c 3 b 3 NX") == ":0\r\n");
  CHECK(ask("MSETEX 2 a 3 c 3 XX") == ":0\r\n");
  CHECK(ask("MGET a c") == "*2\r\n$1\r\n1\r\n$-1\r\n");
  CHECK(ask("MSETEX 2 b 4 c 4 KEEPTTL") == ":1\r\n");
  CHECK(ask("TTL b") == ":9\r\n");
  CHECK(ask("TTL c") == ":-1\r\n");
  CHECK(ask("MSETEX 2 a 1 b") == "-ERR wrong number of key-value pairs\r\n");
  CHECK(ask("MSETEX 1 a 1 GET") == kSyntax);
  CHECK(ask("COMMAND GETKEYS MSETEX 2 a 1 b 2 EX 9") == "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  CHECK(client({"MSETEX", "1", std::string(70'000, 'k'), "v"}).starts_with("-ERR NoKV: a key"));
}

TEST_CASE("ZRANK can add the score", "[command]") {
  Client client;
  client({"ZADD", "z", "1.5", "a", "2", "b"});
  CHECK(client({"ZREVRANK", "z", "a", "WITHSCORE"}) == "*2\r\n:1\r\n$3\r\n1.5\r\n");
  CHECK(client({"ZRANK", "z", "c", "WITHSCORE"}) == "*-1\r\n");
  CHECK(client({"ZRANK", "z", "a", "WITHSCORES"}) == kSyntax);
}

TEST_CASE("XREAD with + returns the last entry that is left", "[command]") {
  Client client;
  CHECK(client({"XREAD", "STREAMS", "s", "+"}) == "*-1\r\n");
  for (const std::string_view id : {"1", "2", "3"}) client({"XADD", "s", id, "f", "v"});
  client({"XDEL", "s", "3"});
  CHECK(client({"XREAD", "STREAMS", "s", "+"}) == client({"XREAD", "STREAMS", "s", "1"}));
}

TEST_CASE("WAITAOF reports only a sync that it has requested", "[command]") {
  Client client;
  int syncs = 0;
  client.host.config.request_sync = [&] { ++syncs; };
  CHECK(client({"WAITAOF", "1", "0", "0"}) == "*2\r\n:1\r\n:0\r\n");
  CHECK(client({"EVAL", "return redis.call('waitaof', 1, 0, 0)", "0"}) == "*2\r\n:0\r\n:0\r\n");
  CHECK(client({"WAITAOF", "1", "0", "-1"}) == "-ERR timeout is negative\r\n");
  CHECK(syncs == 1);
}

TEST_CASE("CLIENT KILL MAXAGE spares younger clients", "[command]") {
  Client client;
  client.session.connected_ms = client.host.now_ms();
  client.clock.Advance(absl::Seconds(5));
  CHECK(client({"CLIENT", "KILL", "SKIPME", "no", "MAXAGE", "6"}) == ":0\r\n");
  CHECK(client({"CLIENT", "KILL", "SKIPME", "no", "MAXAGE", "5"}) == ":1\r\n");
}

TEST_CASE("CLIENT NO-TOUCH lasts until RESET", "[command]") {
  Client client;
  CHECK(client({"CLIENT", "NO-TOUCH", "ON"}) == kOk);
  CHECK_THAT(client({"CLIENT", "INFO"}), Catch::Contains(" flags=T "));
  client({"RESET"});
  CHECK_FALSE(client.session.leaves_access_times);
}

TEST_CASE("scripts have server, the version, and only the clock of os", "[command]") {
  Client client;
  const auto run = [&](std::string_view script) { return client({"EVAL", script, "0"}); };
  CHECK(run("return server == redis and os.clock() >= 0") == ":1\r\n");
  CHECK(run("return {ok = server.REDIS_VERSION}") == fmt::format("+{}\r\n", kRedisVersion));
  CHECK(run("local n = 0 for _ in pairs(os) do n = n + 1 end return n") == ":1\r\n");
  CHECK(run("os.clock = nil").starts_with("-ERR"));
  client(
      {"FUNCTION", "LOAD",
       "#!lua name=l\nserver.register_function('f', function() return server.call('ping') end)"});
  CHECK(client({"FCALL", "f", "0"}) == "+PONG\r\n");
}

}  // namespace
}  // namespace nokv::command::newer_commands_test
