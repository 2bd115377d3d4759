// Tests the commands for sorted sets.
#include "gateway/command/sorted_sets/sorted_set_commands.h"

#include "gateway/command/test_client.h"
#include "gateway/types/test_replies.h"

#include <algorithm>
#include <set>
#include <string>

namespace nokv::command::sorted_set_commands_test {
namespace {

using types::Bulk;
using types::Strings;

using Texts = std::vector<std::string>;

const std::string kEmptyReply = "*0\r\n";
const std::string kWrongTypeReply = "-" + std::string(kWrongType) + "\r\n";

// Adds "m000", "m001", ... with the scores 0, 1, ...
void FillSorted(Client& client, std::string_view key, int members) {
  Texts texts;
  for (int i = 0; i < members; ++i) {
    const std::string digits = std::to_string(1000 + i).substr(1);
    texts.push_back(std::to_string(i));
    texts.push_back("m" + digits);
  }
  std::vector<std::string_view> words = {"ZADD", key};
  words.insert(words.end(), texts.begin(), texts.end());
  CHECK(client.Run(words) == ":" + std::to_string(members) + "\r\n");
}

TEST_CASE("members are added with scores, and their order follows", "[command]") {
  Client client;
  CHECK(client({"ZADD", "z", "2", "b", "1", "a", "1", "c", "3", "b"}) == ":3\r\n");
  CHECK(client({"ZRANGE", "z", "0", "-1", "WITHSCORES"}) ==
        "*6\r\n" + Bulk("a") + Bulk("1") + Bulk("c") + Bulk("1") + Bulk("b") + Bulk("3"));
  CHECK(client({"ZADD", "z", "CH", "4", "a", "3", "b", "5", "d"}) == ":2\r\n");
  CHECK(client({"ZCARD", "z"}) == ":4\r\n");
  CHECK(client({"ZSCORE", "z", "a"}) == Bulk("4"));
  CHECK(client({"ZSCORE", "z", "x"}) == kNil);
  CHECK(client({"ZMSCORE", "z", "x", "d"}) == "*2\r\n$-1\r\n" + Bulk("5"));
  CHECK(client({"ZRANK", "z", "c"}) == ":0\r\n");
  CHECK(client({"ZREVRANK", "z", "c"}) == ":3\r\n");
  CHECK(client({"ZRANK", "z", "x"}) == kNil);
  CHECK(client({"ZREM", "z", "a", "a", "x"}) == ":1\r\n");
  CHECK(client({"ZREM", "z", "b", "c", "d"}) == ":3\r\n");
  CHECK(client({"EXISTS", "z"}) == ":0\r\n");
  CHECK(client({"TYPE", "z"}) == "+none\r\n");
}

TEST_CASE("the options of ZADD decide what changes", "[command]") {
  Client client;
  client({"ZADD", "z", "5", "a"});
  CHECK(client({"ZADD", "z", "NX", "1", "a", "1", "b"}) == ":1\r\n");
  CHECK(client({"ZADD", "z", "XX", "CH", "6", "a", "1", "c"}) == ":1\r\n");
  CHECK(client({"ZADD", "z", "GT", "CH", "5", "a", "7", "c"}) == ":1\r\n");
  CHECK(client({"ZADD", "z", "LT", "CH", "5", "a", "8", "c"}) == ":1\r\n");
  CHECK(client({"ZADD", "z", "INCR", "2.5", "a"}) == Bulk("7.5"));
  CHECK(client({"ZADD", "z", "INCR", "NX", "2", "a"}) == kNil);
  CHECK(client({"ZADD", "z", "INCR", "GT", "-1", "a"}) == kNil);
  CHECK(client({"ZINCRBY", "z", "-0.5", "a"}) == Bulk("7"));
  CHECK(client({"ZINCRBY", "z", "0.1", "new"}) == Bulk("0.10000000000000001"));
  CHECK(client({"ZADD", "none", "XX", "1", "a"}) == ":0\r\n");
  CHECK(client({"EXISTS", "none"}) == ":0\r\n");
  client({"HELLO", "3"});
  CHECK(client({"ZINCRBY", "z", "0", "a"}) == ",7\r\n");
  CHECK(client({"ZADD", "z", "XX", "INCR", "1", "x"}) == "_\r\n");
}

TEST_CASE("infinite scores are allowed, but no NaN", "[command]") {
  Client client;
  CHECK(client({"ZADD", "z", "+inf", "a", "-inf", "b"}) == ":2\r\n");
  CHECK(client({"ZINCRBY", "z", "-inf", "a"}) == "-ERR resulting score is not a number (NaN)\r\n");
  CHECK(client({"ZADD", "z", "nan", "a"}) == "-ERR value is not a valid float\r\n");
  CHECK(client({"ZRANGE", "z", "0", "-1", "WITHSCORES"}) ==
        "*4\r\n" + Bulk("b") + Bulk("-inf") + Bulk("a") + Bulk("inf"));
  client({"ZADD", "y", "-inf", "a", "1", "b"});
  CHECK(client({"ZUNION", "2", "z", "y", "WITHSCORES"}) ==
        "*4\r\n" + Bulk("b") + Bulk("-inf") + Bulk("a") + Bulk("0"));
  CHECK(client({"ZUNION", "1", "z", "WEIGHTS", "0", "WITHSCORES"}) ==
        "*4\r\n" + Bulk("a") + Bulk("0") + Bulk("b") + Bulk("0"));
}

TEST_CASE("ranges by score, by name and by rank", "[command]") {
  Client client;
  const int members = GENERATE(50, 900);
  FillSorted(client, "z", members);
  const auto range = [&](const std::initializer_list<std::string_view> words) {
    return Strings(client(words));
  };
  const std::string last = std::to_string(members - 1);
  CHECK(range({"ZRANGE", "z", "1", "2"}) == Texts{"m001", "m002"});
  CHECK(range({"ZRANGE", "z", "-2", "-1", "REV"}) == Texts{"m001", "m000"});
  CHECK(range({"ZRANGE", "z", "0", "-5000"}).empty());
  CHECK(range({"ZRANGE", "z", "5000", "6000"}).empty());
  CHECK(range({"ZREVRANGE", "z", "45", "46"}).size() == 2);
  CHECK(range({"ZRANGE", "z", "(3", "5", "BYSCORE"}) == Texts{"m004", "m005"});
  CHECK(range({"ZREVRANGEBYSCORE", "z", "5", "(3"}) == Texts{"m005", "m004"});
  CHECK(range({"ZRANGEBYSCORE", "z", "-inf", "+inf", "LIMIT", "47", "2"}) == Texts{"m047", "m048"});
  CHECK(range({"ZRANGEBYSCORE", "z", "3", "+inf", "LIMIT", "5000", "2"}).empty());
  CHECK(range({"ZRANGEBYSCORE", "z", "3", "9", "LIMIT", "-1", "2"}).empty());
  CHECK(range({"ZRANGEBYSCORE", "z", "8", "9", "LIMIT", "0", "-1"}) == Texts{"m008", "m009"});
  CHECK(client({"ZCOUNT", "z", "(3", last}) == ":" + std::to_string(members - 4) + "\r\n");
  CHECK(client({"ZCOUNT", "z", "5", "3"}) == ":0\r\n");

  CHECK(client({"ZREMRANGEBYSCORE", "z", "3", "4"}) == ":2\r\n");
  CHECK(client({"ZREMRANGEBYRANK", "z", "0", "1"}) == ":2\r\n");
  CHECK(range({"ZRANGE", "z", "0", "1"}) == Texts{"m002", "m005"});
  CHECK(client({"ZREMRANGEBYRANK", "z", "2", "-2"}) == ":" + std::to_string(members - 7) + "\r\n");
  CHECK(range({"ZRANGE", "z", "0", "-1"}).size() == 3);
  CHECK(client({"ZREMRANGEBYSCORE", "z", "-inf", "inf"}) == ":3\r\n");
  CHECK(client({"EXISTS", "z"}) == ":0\r\n");
}

TEST_CASE("ranges of names in small sorted sets whose scores differ are those of Redis",
          "[command]") {
  Client client;
  client({"ZADD", "z", "1", "b", "2", "d", "3", "a", "4", "c"});
  const auto range = [&](std::string_view start, std::string_view end) {
    return Strings(client({"ZRANGEBYLEX", "z", start, end}));
  };
  CHECK(range("[f", "[g").empty());
  CHECK(range("[b", "[c") == Texts{"b"});
  CHECK(range("[c", "+") == Texts{"d", "a", "c"});
  CHECK(range("-", "[a").empty());
  CHECK(Strings(client({"ZREVRANGEBYLEX", "z", "[c", "-"})) == Texts{"c", "a", "d", "b"});
  CHECK(Strings(client({"ZREVRANGEBYLEX", "z", "(c", "[a"})) == Texts{"a", "d", "b"});
  CHECK(client({"ZLEXCOUNT", "z", "[c", "[d"}) == ":3\r\n");
  CHECK(client({"ZREMRANGEBYLEX", "z", "[b", "[d"}) == ":4\r\n");
}

TEST_CASE("ranges of names in sorted sets with equal scores", "[command]") {
  Client client;
  const int more = GENERATE(0, 800);
  std::string reply;
  for (const char* member : {"a", "b", "c", "d", "\xff"}) client({"ZADD", "z", "7", member});
  for (int i = 0; i < more; ++i) client({"ZADD", "z", "7", "n" + std::to_string(i)});
  const auto range = [&](const std::initializer_list<std::string_view> words) {
    return Strings(client(words));
  };
  CHECK(range({"ZRANGEBYLEX", "z", "-", "[c"}) == Texts{"a", "b", "c"});
  CHECK(range({"ZRANGEBYLEX", "z", "(a", "(c"}) == Texts{"b"});
  CHECK(range({"ZREVRANGEBYLEX", "z", "[c", "[b"}) == Texts{"c", "b"});
  CHECK(range({"ZRANGE", "z", "+", "-", "BYLEX", "REV", "LIMIT", "0", "1"}) == Texts{"\xff"});
  CHECK(range({"ZRANGEBYLEX", "z", "+", "-"}).empty());
  CHECK(client({"ZLEXCOUNT", "z", "(b", "+"}) == ":" + std::to_string(more + 3) + "\r\n");
  CHECK(client({"ZLEXCOUNT", "z", "[" + std::string(70'000, 'n'), "+"}) == ":1\r\n");
  CHECK(client({"ZREMRANGEBYLEX", "z", "[b", "(d"}) == ":2\r\n");
  CHECK(range({"ZRANGE", "z", "0", "1"}) == Texts{"a", "d"});
}

TEST_CASE("a range is stored in another key", "[command]") {
  Client client;
  FillSorted(client, "z", 10);
  client({"SET", "d", "v", "EX", "100"});
  CHECK(client({"ZRANGESTORE", "d", "z", "2", "3"}) == ":2\r\n");
  CHECK(client({"ZRANGE", "d", "0", "-1", "WITHSCORES"}) ==
        "*4\r\n" + Bulk("m002") + Bulk("2") + Bulk("m003") + Bulk("3"));
  CHECK(client({"TTL", "d"}) == ":-1\r\n");
  CHECK(client({"ZRANGESTORE", "z", "z", "(8", "+inf", "BYSCORE"}) == ":1\r\n");
  CHECK(client({"ZRANGESTORE", "d", "none", "0", "-1"}) == ":0\r\n");
  CHECK(client({"EXISTS", "d"}) == ":0\r\n");
}

TEST_CASE("the first and the last members are popped", "[command]") {
  Client client;
  const int members = GENERATE(10, 800);
  FillSorted(client, "z", members);
  const std::string last = std::to_string(members - 1);
  CHECK(client({"ZPOPMIN", "z"}) == "*2\r\n" + Bulk("m000") + Bulk("0"));
  CHECK(client({"ZPOPMAX", "z", "1"}) ==
        "*2\r\n" + Bulk("m" + std::to_string(999 + members).substr(1)) + Bulk(last));
  CHECK(client({"ZMPOP", "2", "none", "z", "MIN", "COUNT", "2"}) ==
        "*2\r\n" + Bulk("z") + "*2\r\n*2\r\n" + Bulk("m001") + Bulk("1") + "*2\r\n" + Bulk("m002") +
            Bulk("2"));
  CHECK(client({"ZPOPMIN", "z", "0"}) == kEmptyReply);
  CHECK(client({"ZRANK", "z", "m005"}) == ":2\r\n");
  CHECK(client({"ZCARD", "z"}) == ":" + std::to_string(members - 4) + "\r\n");
  client({"HELLO", "3"});
  CHECK(client({"ZPOPMIN", "z"}) == "*2\r\n" + Bulk("m003") + ",3\r\n");
  CHECK(client({"ZPOPMIN", "z", "1"}) == "*1\r\n*2\r\n" + Bulk("m004") + ",4\r\n");
  client({"HELLO", "2"});
  CHECK(Strings(client({"ZPOPMAX", "z", "5000"})).size() == static_cast<size_t>(2 * members - 12));
  CHECK(client({"EXISTS", "z"}) == ":0\r\n");
  CHECK(client({"ZPOPMIN", "z"}) == kEmptyReply);
  CHECK(client({"ZMPOP", "1", "z", "MAX"}) == "*-1\r\n");
}

TEST_CASE("commands that wait take members that are there", "[command]") {
  Client client;
  const int members = GENERATE(5, 800);
  FillSorted(client, "z", members);
  const std::string last = std::to_string(members - 1);
  CHECK(client({"BZPOPMIN", "none", "z", "0"}) == "*3\r\n" + Bulk("z") + Bulk("m000") + Bulk("0"));
  CHECK(client({"BZPOPMAX", "z", "0.5"}) ==
        "*3\r\n" + Bulk("z") + Bulk("m" + std::to_string(999 + members).substr(1)) + Bulk(last));
  CHECK(client({"BZMPOP", "0", "2", "none", "z", "MIN", "COUNT", "2"}) ==
        "*2\r\n" + Bulk("z") + "*2\r\n*2\r\n" + Bulk("m001") + Bulk("1") + "*2\r\n" + Bulk("m002") +
            Bulk("2"));
  client({"HELLO", "3"});
  CHECK(client({"BZPOPMIN", "z", "0"}) == "*3\r\n" + Bulk("z") + Bulk("m003") + ",3\r\n");
  CHECK(client({"ZCARD", "z"}) == ":" + std::to_string(members - 5) + "\r\n");
}

TEST_CASE("a command that finds no members waits, but not in a block or a script", "[command]") {
  Client client;
  CHECK(client({"BZPOPMIN", "z", "0"}).empty());
  CHECK(client({"BZMPOP", "0", "1", "z", "MAX"}).empty());
  client({"MULTI"});
  client({"BZPOPMAX", "z", "0"});
  client({"BZMPOP", "0", "1", "z", "MAX"});
  CHECK(client({"EXEC"}) == "*2\r\n*-1\r\n*-1\r\n");
  CHECK(client({"EVAL", "return redis.call('bzmpop', 0, 1, 'z', 'MAX')", "0"}) == kNil);
  CHECK(client({"EVAL", "return redis.call('bzpopmin', 'z', 0)", "0"})
            .starts_with("-ERR This Redis command is not allowed from script"));
}

TEST_CASE("sorted sets and sets are combined", "[command]") {
  Client client;
  client({"ZADD", "a", "1", "x", "2", "y"});
  client({"ZADD", "b", "10", "y", "20", "z"});
  client({"SADD", "s", "y", "w"});
  CHECK(client({"ZUNIONSTORE", "d", "3", "a", "b", "s", "WEIGHTS", "1", "2", "3"}) == ":4\r\n");
  CHECK(client({"ZRANGE", "d", "0", "-1", "WITHSCORES"}) ==
        "*8\r\n" + Bulk("x") + Bulk("1") + Bulk("w") + Bulk("3") + Bulk("y") + Bulk("25") +
            Bulk("z") + Bulk("40"));
  CHECK(client({"ZINTER", "2", "a", "b", "AGGREGATE", "MAX", "WITHSCORES"}) ==
        "*2\r\n" + Bulk("y") + Bulk("10"));
  CHECK(client({"ZINTER", "2", "a", "b", "AGGREGATE", "min"}) == "*1\r\n" + Bulk("y"));
  CHECK(client({"ZINTERSTORE", "d", "2", "a", "none"}) == ":0\r\n");
  CHECK(client({"EXISTS", "d"}) == ":0\r\n");
  CHECK(client({"ZDIFF", "2", "a", "s", "WITHSCORES"}) == "*2\r\n" + Bulk("x") + Bulk("1"));
  CHECK(client({"ZDIFFSTORE", "a", "2", "a", "b"}) == ":1\r\n");
  CHECK(client({"ZINTERCARD", "2", "b", "s"}) == ":1\r\n");
  FillSorted(client, "large", 900);
  FillSorted(client, "half", 450);
  CHECK(client({"ZINTERCARD", "2", "large", "half"}) == ":450\r\n");
  CHECK(client({"ZINTERCARD", "2", "large", "half", "LIMIT", "7"}) == ":7\r\n");
  CHECK(client({"ZDIFFSTORE", "large", "2", "large", "half"}) == ":450\r\n");
  CHECK(client({"ZUNIONSTORE", "large", "2", "large", "half"}) == ":900\r\n");
  CHECK(client({"ZRANK", "large", "m700"}) == ":700\r\n");
}

TEST_CASE("OBJECT ENCODING tells which encoding Redis would use for a sorted set", "[command]") {
  Client client;
  FillSorted(client, "z", 128);
  CHECK(client({"OBJECT", "ENCODING", "z"}) == Bulk("listpack"));
  client({"ZADD", "z", "1", "x"});
  CHECK(client({"OBJECT", "ENCODING", "z"}) == Bulk("skiplist"));
  client({"ZADD", "y", "1", std::string(64, 'y')});
  CHECK(client({"OBJECT", "ENCODING", "y"}) == Bulk("listpack"));
  client({"ZADD", "y", "1", std::string(65, 'y')});
  CHECK(client({"OBJECT", "ENCODING", "y"}) == Bulk("skiplist"));
}

TEST_CASE("clients may set the limits of Redis's encodings", "[command]") {
  Client client;
  CHECK(client({"CONFIG", "GET", "zset-max-listpack-entries"}) ==
        "*2\r\n" + Bulk("zset-max-listpack-entries") + Bulk("128"));
  CHECK(client({"CONFIG", "SET", "zset-max-listpack-entries", "0"}) == kOk);
  CHECK(client({"CONFIG", "SET", "list-max-ziplist-size", "16", "list-compress-depth", "1"}) ==
        kOk);
  CHECK(client({"CONFIG", "SET", "set-max-intset-entries", "x"})
            .starts_with("-ERR CONFIG SET failed"));
  client({"ZADD", "z", "1", "a"});
  CHECK(client({"OBJECT", "ENCODING", "z"}) == Bulk("listpack"));
}

TEST_CASE("dumps of sorted sets are those of Redis", "[command]") {
  using namespace std::string_literals;
  Client client;
  // Made by redis-server 7.0.15.
  const std::string skiplist = "\x05\x04\x01"s + "b\0\0\0\0\0\0\xf0\x7f\xc3\t@A\x01xx\xe0"s +
                               "4\0\x01xx\0\0\0\0\0\0\xf8?\x01"s + "e\0\0\0\0\0\0\0\x80\x01"s +
                               "c\0\0\0\0\0\0\xf0\xff\n\0\xbd\x19\x0b\xc1"s + "6\xb7\x15v"s;
  CHECK(client({"RESTORE", "z", "0", skiplist}) == kOk);
  CHECK(client({"ZRANGE", "z", "0", "-1", "WITHSCORES"}) ==
        "*8\r\n" + Bulk("c") + Bulk("-inf") + Bulk("e") + Bulk("0") + Bulk(std::string(65, 'x')) +
            Bulk("1.5") + Bulk("b") + Bulk("inf"));
  CHECK(client({"OBJECT", "ENCODING", "z"}) == Bulk("skiplist"));
  const std::string listpack =
      "\x11\xc3@N@Y\x1bY\0\0\0\x0e\0\x81"s + "c\x02\x84-inf\x05\x81"s +
      "e\x02\0\x01\x81h\x02\x93"s + "0.10\xe0\x05\0\x03"s + "1\x14\x86x`\0\x0e\x07\x83"s +
      "1.5\x04\x81g\x02\xf4\x14\x1a\x99\xbe\x1c @\x0e\t\x81"s + "f\x02\x85"s + "1e+20\x06\x81"s +
      "b\x02\x83 H\x01\x04\xff\n\0\xbb\x98&\x90(\x84\xf4+"s;
  CHECK(client({"RESTORE", "y", "0", listpack}) == kOk);
  CHECK(Strings(client({"ZRANGE", "y", "2", "5", "WITHSCORES"})) ==
        Texts{"h", "0.10000000000000001", "xxxxxx", "1.5", "g", "123456789012", "f", "1e+20"});
  for (const char* key : {"y", "z"}) {
    const std::string dump = Strings(client({"DUMP", key}))[0];
    CHECK(client({"RESTORE", "copy", "0", dump, "REPLACE"}) == kOk);
    CHECK(client({"ZRANGE", "copy", "0", "-1", "WITHSCORES"}) ==
          client({"ZRANGE", key, "0", "-1", "WITHSCORES"}));
  }
}

TEST_CASE("random members and scans of sorted sets", "[command]") {
  Client client;
  const int members = GENERATE(20, 700);
  FillSorted(client, "z", members);
  std::set<std::string> seen;
  std::string cursor = "0";
  do {
    const Texts page = Strings(client({"ZSCAN", "z", cursor, "COUNT", "50"}));
    cursor = page[0];
    for (size_t i = 1; i < page.size(); i += 2) {
      CHECK(seen.insert(page[i]).second);
      CHECK(std::stoi(page[i].substr(1)) == std::stoi(page[i + 1]));
    }
  } while (cursor != "0");
  CHECK(seen.size() == static_cast<size_t>(members));
  const Texts drawn = Strings(client({"ZRANDMEMBER", "z", "5", "WITHSCORES"}));
  REQUIRE(drawn.size() == 10);
  CHECK(client({"ZSCORE", "z", drawn[0]}) == Bulk(drawn[1]));
  CHECK(Strings(client({"ZRANDMEMBER", "z"})).size() == 1);
  client({"HELLO", "3"});
  CHECK(client({"ZRANDMEMBER", "z", "-1", "WITHSCORES"}).starts_with("*1\r\n*2\r\n$4\r\nm"));
}

TEST_CASE("invalid arguments of commands for sorted sets are refused", "[command]") {
  Client client;
  client({"ZADD", "z", "1", "a"});
  client({"SET", "t", "v"});
  CHECK(client({"ZADD", "t", "1", "a"}) == kWrongTypeReply);
  CHECK(client({"ZADD", "z", "CH", "1", "a", "2"}) == kSyntax);
  CHECK(client({"ZADD", "z", "XX", "NX", "1", "a"}) ==
        "-ERR XX and NX options at the same time are not compatible\r\n");
  CHECK(client({"ZADD", "z", "GT", "LT", "1", "a"}) ==
        "-ERR GT, LT, and/or NX options at the same time are not compatible\r\n");
  CHECK(client({"ZADD", "z", "INCR", "1", "a", "2", "b"}) ==
        "-ERR INCR option supports a single increment-element pair\r\n");
  CHECK(
      client({"ZRANGE", "z", "0", "1", "LIMIT", "0", "1"}) ==
      "-ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX\r\n");
  CHECK(client({"ZRANGE", "z", "-", "+", "BYLEX", "WITHSCORES"}) ==
        "-ERR syntax error, WITHSCORES not supported in combination with BYLEX\r\n");
  CHECK(client({"ZREVRANGE", "z", "0", "1", "REV"}) == kSyntax);
  CHECK(client({"ZCOUNT", "z", "x", "1"}) == "-ERR min or max is not a float\r\n");
  CHECK(client({"ZLEXCOUNT", "z", "x", "+"}) == "-ERR min or max not valid string range item\r\n");
  CHECK(client({"ZUNION", "0", "z"}) ==
        "-ERR at least 1 input key is needed for 'zunion' command\r\n");
  CHECK(client({"ZUNION", "2", "z"}) == kSyntax);
  CHECK(client({"ZUNION", "1", "z", "WEIGHTS", "x"}) == "-ERR weight value is not a float\r\n");
  CHECK(client({"ZUNION", "2", "z", "t"}) == kWrongTypeReply);
  CHECK(client({"ZMPOP", "1", "z", "MIN", "COUNT", "0"}) ==
        "-ERR count should be greater than 0\r\n");
  CHECK(client({"ZMPOP", "1", "z", "MID"}) == kSyntax);
  CHECK(client({"BZMPOP", "x", "1", "z", "MID"}) == kSyntax);
  CHECK(client({"BZMPOP", "x", "1", "z", "MIN"}) ==
        "-ERR timeout is not a float or out of range\r\n");
  CHECK(client({"BZPOPMIN", "z", "-1"}) == "-ERR timeout is negative\r\n");
  CHECK(client({"BZPOPMIN", "t", "z", "0"}) == kWrongTypeReply);
  client.keyspace.set_format_max(3);
  CHECK_THAT(client({"ZADD", "z", "1", std::string(70'000, 'f')}),
             Catch::StartsWith("-ERR NoKV: a field or member"));
}

}  // namespace
}  // namespace nokv::command::sorted_set_commands_test
