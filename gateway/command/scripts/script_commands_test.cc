// EVAL, EVALSHA and SCRIPT, and how scripts call commands.
#include "gateway/command/test_client.h"

#include <catch2/catch.hpp>

namespace nokv::command {
namespace {

constexpr std::string_view kSha = "fd758d1589d044dd850a6f05d52f2eefd27f033f";  // Of kGet.
constexpr std::string_view kGet = "return redis.call('get',KEYS[1])";

// Without the SHA1 and the line that follow an error in a script.
std::string Short(const std::string& reply) { return reply.substr(0, reply.find(" script: ")); }

TEST_CASE("scripts run commands over the client's data", "[command]") {
  Client client;
  client({"SET", "k", "v"});
  CHECK(client({"EVAL", kGet, "1", "k"}) == "$1\r\nv\r\n");
  CHECK(client({"EVALSHA", kSha, "1", "k"}) == "$1\r\nv\r\n");
  CHECK(client({"EVALSHA", "FD758D1589D044DD850A6F05D52F2EEFD27F033F", "1", "none"}) == kNil);
  CHECK(client({"EVAL", "return {redis.call('incr', KEYS[1]), redis.call('incr', KEYS[1])}", "1",
                "n"}) == "*2\r\n:1\r\n:2\r\n");
  CHECK(client({"EVAL", "redis.call('set', 'other', ARGV[1]) return redis.call('get', 'other')",
                "0", "x"}) == "$1\r\nx\r\n");
  CHECK(client({"GET", "other"}) == "$1\r\nx\r\n");
}

TEST_CASE("an error in a script keeps its earlier writes", "[command]") {
  Client client;
  CHECK(Short(client({"EVAL", "redis.call('set', 'a', 'x') redis.call('incr', 'a')", "0"})) ==
        "-ERR value is not an integer or out of range");
  CHECK(client({"GET", "a"}) == "$1\r\nx\r\n");
}

TEST_CASE("EVAL checks the number of keys", "[command]") {
  Client client;
  CHECK(client({"EVAL", "return 1", "x"}) == kNotInteger);
  CHECK(client({"EVAL", "return 1", "1"}) ==
        "-ERR Number of keys can't be greater than number of args\r\n");
  CHECK(client({"EVAL", "return 1", "-12"}) == "-ERR Number of keys can't be negative\r\n");
  CHECK(client({"EVAL", "x x", "0"}) ==
        "-ERR Error compiling script (new function): "
        "user_script:1: '=' expected near 'x'\r\n");
  CHECK(client({"EVALSHA", kSha, "0"}) == "-NOSCRIPT No matching script. Please use EVAL.\r\n");
  CHECK(client({"EVALSHA", "x", "0"}) == "-NOSCRIPT No matching script. Please use EVAL.\r\n");
}

TEST_CASE("a script can't call every command", "[command]") {
  Client client;
  const auto call = [&client](std::string_view words) {
    return Short(client({"EVAL", "return redis.call(" + std::string(words) + ")", "0"}));
  };
  CHECK(call("'nosuch'") == "-ERR Unknown Redis command called from script");
  CHECK(call("'object', 'nosuch', 'x'") == "-ERR Unknown Redis command called from script");
  CHECK(call("'object'") == "-ERR Wrong number of args calling Redis command from script");
  CHECK(call("'get'") == "-ERR Wrong number of args calling Redis command from script");
  for (const std::string_view words :
       {"'multi'", "'watch', 'a'", "'eval', 'return 1', 0", "'script', 'flush'", "'hello'",
        "'config', 'get', 'save'", "'client', 'id'", "'quit'", "'function', 'flush'"}) {
    CHECK(call(words) == "-ERR This Redis command is not allowed from script");
  }
  CHECK(call("'set', ('k'):rep(70000), 'v'") ==
        "-ERR NoKV: a key of 70000 bytes is too long; use at most 32000 bytes");
}

TEST_CASE("nothing waits in a script", "[command]") {
  Client client;
  CHECK(client({"EVAL", "return redis.call('blmpop', 0, 1, 'l', 'LEFT')", "0"}) == kNil);
  client({"RPUSH", "l", "a"});
  CHECK(client({"EVAL", "return redis.call('blmpop', 0, 1, 'l', 'LEFT')[2]", "0"}) ==
        "*1\r\n$1\r\na\r\n");
  CHECK(Short(client({"EVAL", "return redis.call('blpop', 'l', 0)", "0"})) ==
        "-ERR This Redis command is not allowed from script");
}

TEST_CASE("SELECT in a script doesn't change the client's database", "[command]") {
  Client client;
  CHECK(client({"EVAL",
                "redis.call('select', 3) redis.call('set', 'a', 1) return "
                "redis.call('exists', 'a')",
                "0"}) == ":1\r\n");
  CHECK(client({"EXISTS", "a"}) == ":0\r\n");
  client({"SELECT", "3"});
  CHECK(client({"EVAL", "return redis.call('exists', 'a')", "0"}) == ":1\r\n");
}

TEST_CASE("a script without writes refuses commands that write", "[command]") {
  Client client;
  const std::string refusal = "-ERR Write commands are not allowed from read-only scripts.";
  CHECK(Short(client({"EVAL_RO", "redis.call('del', KEYS[1])", "1", "k"})) == refusal);
  CHECK(client({"EVAL_RO", kGet, "1", "k"}) == kNil);
  CHECK(client({"EVALSHA_RO", kSha, "1", "k"}) == kNil);
  CHECK(Short(client({"EVAL", "#!lua flags=no-writes\nredis.call('set', 'a', 1)", "0"})) ==
        refusal);
  for (const std::string_view call : {"'publish', 'c', 'x'", "'pfcount', 'k'"}) {
    CHECK(Short(client({"EVAL_RO", "redis.call(" + std::string(call) + ")", "0"})) == refusal);
  }
  CHECK(client({"EVAL_RO", "#!lua\nreturn 1", "0"}) ==
        "-ERR Can not execute a script with write flag using *_ro command.\r\n");
  CHECK(client({"EVAL_RO", "#!lua flags=no-writes\nreturn 1", "0"}) == ":1\r\n");
}

TEST_CASE("SCRIPT loads, finds and forgets scripts", "[command]") {
  Client client;
  CHECK(client({"SCRIPT", "LOAD", kGet}) == "$40\r\n" + std::string(kSha) + "\r\n");
  CHECK(client({"SCRIPT", "EXISTS", kSha, "x"}) == "*2\r\n:1\r\n:0\r\n");
  CHECK_THAT(client({"INFO", "memory"}), Catch::Contains("number_of_cached_scripts:1\r\n"));
  CHECK(client({"SCRIPT", "FLUSH", "x"}) == "-ERR SCRIPT FLUSH only support SYNC|ASYNC option\r\n");
  CHECK(client({"SCRIPT", "FLUSH", "ASYNC"}) == kOk);
  CHECK(client({"SCRIPT", "EXISTS", kSha}) == "*1\r\n:0\r\n");
  CHECK(client({"SCRIPT", "KILL"}) == "-NOTBUSY No scripts in execution right now.\r\n");
  CHECK(client({"SCRIPT", "DEBUG", "NO"}) == kOk);
  CHECK(client({"SCRIPT", "DEBUG", "x"}) == "-ERR Use SCRIPT DEBUG YES/SYNC/NO\r\n");
  CHECK_THAT(client({"SCRIPT", "DEBUG", "YES"}), Catch::StartsWith("-ERR NoKV: "));
  CHECK_THAT(client({"SCRIPT", "LOAD", "x x"}), Catch::StartsWith("-ERR Error compiling script"));
}

TEST_CASE("SCRIPT LOAD refuses scripts that it can't keep", "[command]") {
  Client client;
  client.host.scripting.bytes_max = 4 << 20;
  CHECK(client({"SCRIPT", "LOAD", "--" + std::string(1 << 20, 'x')}) ==
        "-OOM NoKV: the scripts of SCRIPT LOAD can have 1 MiB together; remove them with SCRIPT "
        "FLUSH\r\n");
}

TEST_CASE("a trial run neither adds nor removes scripts, and logs nothing", "[command]") {
  Client client;
  std::string logged;
  client.host.scripting.log = [&logged](const std::string& line) { logged = line; };
  client({"SCRIPT", "LOAD", "return 1"});
  client.keyspace.set_is_dry_run(true);
  CHECK(client({"EVAL", kGet, "1", "k"}) == kNil);
  CHECK(client({"EVALSHA", kSha, "1", "k"}) == kNil);
  client({"SCRIPT", "LOAD", "return 2"});
  client({"SCRIPT", "FLUSH"});
  client({"EVAL", "redis.log(redis.LOG_WARNING, 'text')", "0"});
  client.keyspace.set_is_dry_run(false);
  CHECK(logged.empty());
  CHECK_THAT(client({"EVALSHA", kSha, "1", "k"}), Catch::StartsWith("-NOSCRIPT "));
  CHECK_THAT(client({"INFO", "memory"}), Catch::Contains("number_of_cached_scripts:1\r\n"));
}

TEST_CASE("in a trial run a script goes on after a command that lacks data", "[command]") {
  Client client;
  client({"EVAL", "for i = 1, 1000 do redis.call('hset', 'h', 'field' .. i, 'value') end", "0"});
  client.keyspace.set_is_dry_run(true);
  CHECK(client({"EVAL", "return {redis.call('hget', 'h', 'field7'), 1}", "0"}) ==
        "*2\r\n$-1\r\n:1\r\n");
}

TEST_CASE("a script runs in a MULTI block", "[command]") {
  Client client;
  client({"MULTI"});
  client({"SET", "k", "v"});
  CHECK(client({"EVAL", kGet, "1", "k"}) == "+QUEUED\r\n");
  client({"EVALSHA", kSha, "1", "k"});
  CHECK(client({"EXEC"}) == "*3\r\n+OK\r\n$1\r\nv\r\n$1\r\nv\r\n");
}

TEST_CASE("scripts that come after the time of the batch don't run", "[command]") {
  Client client;
  client.host.scripting.end_nanos = 0;
  CHECK_THAT(client({"EVAL", "redis.call('set', 'a', 1)", "0"}), Catch::StartsWith("-BUSY "));
  CHECK(client({"EXISTS", "a"}) == ":0\r\n");
}

TEST_CASE("a script can't pass more to a command than fits into memory", "[command]") {
  Client client;
  CHECK(client({"EVAL",
                "local t, s = {}, ('k'):rep(2^20) for i = 1, 1100 do t[i] = s end "
                "return redis.call('del', unpack(t))",
                "0"}) ==
        "status: the values of a script need more than 1073741824 bytes of memory");
}

TEST_CASE("equal random numbers give a script the same random keys", "[command]") {
  Client client;
  client.random = 77;
  const std::string_view source = "return tostring(math.random())";
  const std::string first = client({"EVAL", source, "0"});
  CHECK(client({"EVAL", source, "0"}) == first);
  client.random = 78;
  CHECK(client({"EVAL", source, "0"}) != first);
}

TEST_CASE("what a script logs is one line of limited length", "[command]") {
  Client client;
  std::string logged;
  client.host.scripting.log = [&logged](const std::string& line) { logged = line; };
  client({"EVAL", "redis.log(redis.LOG_NOTICE, 'a\\nb')", "0"});
  CHECK(logged == "script of client 7: a b");
  client({"EVAL", "redis.log(redis.LOG_WARNING, ('x'):rep(5000))", "0"});
  CHECK(logged.size() < 1100);
  client({"EVAL", "redis.log(redis.LOG_DEBUG, 'debug')", "0"});
  CHECK_THAT(logged, Catch::EndsWith("xxx"));
}

TEST_CASE("the keys of EVAL are found by their number", "[command]") {
  const std::vector<std::string_view> words = {"eval", "return 1", "2", "a", "b", "c"};
  const KeyPlaces places = PlacesOfKeys(*FindCommand("eval"), words);
  CHECK(places.first == 3);
  CHECK(places.end == 5);
  for (const std::string_view count : {"-1", "x", "0"}) {
    const std::vector<std::string_view> others = {"eval", "return 1", count, "a"};
    const KeyPlaces none = PlacesOfKeys(*FindCommand("eval"), others);
    CHECK(none.first == none.end);
  }
  const std::vector<std::string_view> few = {"eval", "return 1", "9", "a"};
  CHECK(PlacesOfKeys(*FindCommand("eval"), few).end == 4);
  CHECK(PlacesOfKeys(*FindCommand("eval"), std::span(words).first(1)).end == 0);
}

}  // namespace
}  // namespace nokv::command
