// Tests the commands for sets.
#include "gateway/command/test_client.h"
#include "gateway/types/test_replies.h"

#include <algorithm>
#include <set>
#include <string>

namespace nokv::command::set_commands_test {
namespace {

using types::Bulk;
using types::Sorted;
using types::Strings;

const std::string kWrongTypeReply = "-" + std::string(kWrongType) + "\r\n";

// Adds "m0", "m1", ...
void FillSet(Client& client, std::string_view key, int first, int end) {
  std::vector<std::string> names;
  for (int i = first; i < end; ++i) names.push_back("m" + std::to_string(i));
  std::vector<std::string_view> words = {"SADD", key};
  words.insert(words.end(), names.begin(), names.end());
  CHECK(client.Run(words) == ":" + std::to_string(end - first) + "\r\n");
}

TEST_CASE("members are added, found and removed", "[command]") {
  Client client;
  CHECK(client({"SADD", "s", "a", "b", "a"}) == ":2\r\n");
  CHECK(client({"SADD", "s", "b", "c"}) == ":1\r\n");
  CHECK(client({"SMEMBERS", "s"}) == "*3\r\n" + Bulk("a") + Bulk("b") + Bulk("c"));
  CHECK(client({"SCARD", "s"}) == ":3\r\n");
  CHECK(client({"SISMEMBER", "s", "b"}) == ":1\r\n");
  CHECK(client({"SISMEMBER", "s", "x"}) == ":0\r\n");
  CHECK(client({"SMISMEMBER", "s", "x", "c", "c"}) == "*3\r\n:0\r\n:1\r\n:1\r\n");
  CHECK(client({"SREM", "s", "a", "a", "x"}) == ":1\r\n");
  CHECK(client({"SREM", "s", "b", "c"}) == ":2\r\n");
  CHECK(client({"EXISTS", "s"}) == ":0\r\n");
  CHECK(client({"SREM", "s", "b"}) == ":0\r\n");
  client({"HELLO", "3"});
  CHECK(client({"SMEMBERS", "s"}) == "~0\r\n");
}

TEST_CASE("an absent set is empty, and another type is an error for sets", "[command]") {
  Client client;
  CHECK(client({"SMISMEMBER", "s", "a", "b"}) == "*2\r\n:0\r\n:0\r\n");
  CHECK(client({"SPOP", "s"}) == kNil);
  CHECK(client({"SPOP", "s", "2"}) == "*0\r\n");
  CHECK(client({"SRANDMEMBER", "s"}) == kNil);
  CHECK(client({"SRANDMEMBER", "s", "-2"}) == "*0\r\n");
  CHECK(client({"SSCAN", "s", "0"}) == "*2\r\n$1\r\n0\r\n*0\r\n");
  client({"SET", "t", "v"});
  CHECK(client({"SADD", "t", "a"}) == kWrongTypeReply);
  CHECK(client({"SMOVE", "s", "t", "a"}) == ":0\r\n");
  CHECK(client({"SINTER", "s", "t"}) == kWrongTypeReply);
  CHECK(client({"SUNIONSTORE", "s", "t"}) == kWrongTypeReply);
  client({"SADD", "s", "a"});
  CHECK(client({"SMOVE", "s", "t", "x"}) == kWrongTypeReply);
  CHECK(client({"TYPE", "s"}) == "+set\r\n");
}

TEST_CASE("a large set has the same commands", "[command]") {
  Client client;
  FillSet(client, "s", 0, 700);
  CHECK(client({"OBJECT", "ENCODING", "s"}) == Bulk("hashtable"));
  CHECK(client({"SADD", "s", "m1", "x", "x"}) == ":1\r\n");
  CHECK(client({"SADD", "s", "m1"}) == ":0\r\n");
  CHECK(client({"SMISMEMBER", "s", "m699", "m700"}) == "*2\r\n:1\r\n:0\r\n");
  CHECK(client({"SREM", "s", "x", "x"}) == ":1\r\n");
  const std::vector<std::string> members = Strings(client({"SMEMBERS", "s"}));
  CHECK(std::set<std::string>(members.begin(), members.end()).size() == 700);
  CHECK(client({"COPY", "s", "copy"}) == ":1\r\n");
  CHECK(Strings(client({"SPOP", "s", "300"})).size() == 300);
  CHECK(client({"SCARD", "s"}) == ":400\r\n");
  CHECK(client({"SCARD", "copy"}) == ":700\r\n");
  CHECK(Strings(client({"SPOP", "s", "1000"})).size() == 400);
  CHECK(client({"EXISTS", "s"}) == ":0\r\n");
}

TEST_CASE("sets are combined, small and large ones", "[command]") {
  Client client;
  const int count = GENERATE(4, 800);
  FillSet(client, "a", 0, count);
  FillSet(client, "b", count / 2, 2 * count);
  FillSet(client, "c", 0, 1);
  const auto size = [](int members) { return ":" + std::to_string(members) + "\r\n"; };
  CHECK(client({"SINTERSTORE", "d", "a", "b"}) == size(count / 2));
  CHECK(client({"SUNIONSTORE", "d", "a", "b", "none"}) == size(2 * count));
  CHECK(client({"SCARD", "d"}) == size(2 * count));
  CHECK(client({"SDIFFSTORE", "a", "a", "b"}) == size(count / 2));
  CHECK(client({"SINTERCARD", "2", "d", "a"}) == size(count / 2));
  CHECK(client({"SINTERCARD", "2", "d", "a", "LIMIT", "1"}) == ":1\r\n");
  CHECK(client({"SINTER", "a", "d", "c"}) == "*1\r\n" + Bulk("m0"));
  CHECK(client({"SDIFF", "c", "d"}) == "*0\r\n");
  CHECK(Strings(client({"SUNION", "b", "a"})).size() == static_cast<size_t>(2 * count));
  CHECK(client({"SINTERSTORE", "d", "a", "b"}) == ":0\r\n");
  CHECK(client({"EXISTS", "d"}) == ":0\r\n");
}

TEST_CASE("a stored set has no expiry", "[command]") {
  Client client;
  client({"SADD", "s", "a"});
  client({"SET", "d", "v", "EX", "100"});
  CHECK(client({"SUNIONSTORE", "d", "s"}) == ":1\r\n");
  CHECK(client({"TTL", "d"}) == ":-1\r\n");
}

TEST_CASE("SMOVE moves a member", "[command]") {
  Client client;
  client({"SADD", "a", "1", "2"});
  CHECK(client({"SMOVE", "a", "b", "1"}) == ":1\r\n");
  CHECK(client({"SMOVE", "a", "b", "1"}) == ":0\r\n");
  CHECK(client({"SMOVE", "a", "a", "2"}) == ":1\r\n");
  CHECK(client({"SMOVE", "a", "b", "2"}) == ":1\r\n");
  CHECK(client({"EXISTS", "a"}) == ":0\r\n");
  CHECK(client({"SMEMBERS", "b"}) == "*2\r\n" + Bulk("1") + Bulk("2"));
}

TEST_CASE("OBJECT ENCODING tells which encoding Redis would use for a set", "[command]") {
  Client client;
  client({"SADD", "s", "1", "-7"});
  CHECK(client({"OBJECT", "ENCODING", "s"}) == Bulk("intset"));
  client({"SADD", "s", "01"});
  CHECK(client({"OBJECT", "ENCODING", "s"}) == Bulk("hashtable"));
  for (int i = 0; i < 513; ++i) {
    CHECK(client({"OBJECT", "ENCODING", "t"}) == (i == 0 ? std::string(kNil) : Bulk("intset")));
    client({"SADD", "t", std::to_string(i)});
  }
  CHECK(client({"OBJECT", "ENCODING", "t"}) == Bulk("hashtable"));
}

TEST_CASE("dumps of sets are those of Redis", "[command]") {
  using namespace std::string_literals;
  // Made by redis-server 7.0.15.
  const std::string integers =
      "\x0b("
      "\x08\0\0\0\x04\0\0\0\xfb\xff\xff\xff\xff\xff\xff\xff\x03\0\0\0\0\0\0\0p\x11\x01\0\0\0\0\0"
      "\0P\xd6\xdc\x01\0\0\0\n\0\x8f\x0c~\xec\x1a\xb1\xc2\xf4"s;
  Client client;
  client({"SADD", "s", "3", "-5", "70000", "8000000000"});
  CHECK(client({"DUMP", "s"}) == Bulk(integers));
  CHECK(client({"RESTORE", "t", "0", integers}) == kOk);
  CHECK(client({"OBJECT", "ENCODING", "t"}) == Bulk("intset"));
  CHECK(client({"SINTERCARD", "2", "s", "t"}) == ":4\r\n");
  const std::string mixed = "\x02\x02\x01"s + "a\xc0\x03\n\0\xd9\xdai\xc6\x9c"s + "eC\xb1"s;
  CHECK(client({"RESTORE", "u", "0", mixed}) == kOk);
  CHECK(Sorted(Strings(client({"SMEMBERS", "u"}))) == std::vector<std::string>{"3", "a"});
  FillSet(client, "large", 0, 700);
  const std::string dump = Strings(client({"DUMP", "large"}))[0];
  CHECK(client({"RESTORE", "large", "0", dump, "REPLACE"}) == kOk);
  CHECK(client({"SCARD", "large"}) == ":700\r\n");
}

TEST_CASE("SSCAN returns every member once", "[command]") {
  Client client;
  FillSet(client, "s", 0, 600);
  std::set<std::string> seen;
  std::string cursor = "0";
  do {
    const std::vector<std::string> page = Strings(client({"SSCAN", "s", cursor, "COUNT", "50"}));
    cursor = page[0];
    for (size_t i = 1; i < page.size(); ++i) CHECK(seen.insert(page[i]).second);
  } while (cursor != "0");
  CHECK(seen.size() == 600);
}

TEST_CASE("random members", "[command]") {
  Client client;
  const int members = GENERATE(10, 600);
  FillSet(client, "s", 0, members);
  const std::vector<std::string> some = Strings(client({"SRANDMEMBER", "s", "5"}));
  CHECK(std::set<std::string>(some.begin(), some.end()).size() == 5);
  CHECK(Strings(client({"SRANDMEMBER", "s", "1000"})).size() == static_cast<size_t>(members));
  CHECK(Strings(client({"SRANDMEMBER", "s", "-1000"})).size() == 1000);
  CHECK(client({"SISMEMBER", "s", Strings(client({"SRANDMEMBER", "s"}))[0]}) == ":1\r\n");
  const std::string popped = Strings(client({"SPOP", "s"}))[0];
  CHECK(client({"SISMEMBER", "s", popped}) == ":0\r\n");
  CHECK(client({"SCARD", "s"}) == ":" + std::to_string(members - 1) + "\r\n");
}

TEST_CASE("invalid arguments of commands for sets are refused", "[command]") {
  Client client;
  client({"SADD", "s", "a"});
  CHECK(client({"SPOP", "s", "-1"}) == "-ERR value is out of range, must be positive\r\n");
  CHECK(client({"SPOP", "s", "1", "2"}) == kSyntax);
  CHECK(client({"SRANDMEMBER", "s", "x", "2"}) == kSyntax);
  CHECK(client({"SRANDMEMBER", "s", "x"}) == kNotInteger);
  CHECK(client({"SINTERCARD", "0", "s"}) == "-ERR numkeys should be greater than 0\r\n");
  CHECK(client({"SINTERCARD", "2", "s"}) ==
        "-ERR Number of keys can't be greater than number of args\r\n");
  CHECK(client({"SINTERCARD", "1", "s", "LIMIT", "-1"}) == "-ERR LIMIT can't be negative\r\n");
  CHECK(client({"SINTERCARD", "1", "s", "LIMIT"}) == kSyntax);
  client.keyspace.set_format_max(3);
  CHECK_THAT(client({"SADD", "s", std::string(70'000, 'f')}),
             Catch::StartsWith("-ERR NoKV: a field or member"));
  CHECK(client({"SISMEMBER", "s", std::string(70'000, 'f')}) == ":0\r\n");
}

}  // namespace
}  // namespace nokv::command::set_commands_test
