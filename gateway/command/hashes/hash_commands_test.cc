#include "gateway/command/test_client.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <string>

namespace nokv::command::hash_commands_test {
namespace {

std::string Bulk(std::string_view text) {
  return "$" + std::to_string(text.size()) + "\r\n" + std::string(text) + "\r\n";
}

// Returns the bulk strings of a reply.
std::vector<std::string> Parts(const std::string& reply) {
  std::vector<std::string> parts;
  for (size_t at = reply.find('$'); at < reply.size();) {
    const size_t text = reply.find("\r\n", at) + 2;
    const size_t size = std::stoul(reply.substr(at + 1));
    parts.push_back(reply.substr(text, size));
    at = reply.find('$', text + size);
  }
  return parts;
}

// Stores a hash that is large enough to have records.
void FillLarge(Client& client, int fields) {
  for (int i = 0; i < fields; ++i) {
    const std::string number = std::to_string(i);
    CHECK(client({"HSET", "h", "field" + number, "value" + number}) == ":1\r\n");
  }
}

TEST_CASE("fields are set, read and deleted", "[command]") {
  Client client;
  CHECK(client({"HSET", "h", "a", "1", "b", "2"}) == ":2\r\n");
  CHECK(client({"HSET", "h", "a", "3", "c", "", "c", "4"}) == ":1\r\n");
  CHECK(client({"HGETALL", "h"}) ==
        "*6\r\n" + Bulk("a") + Bulk("3") + Bulk("b") + Bulk("2") + Bulk("c") + Bulk("4"));
  CHECK(client({"HKEYS", "h"}) == "*3\r\n" + Bulk("a") + Bulk("b") + Bulk("c"));
  CHECK(client({"HVALS", "h"}) == "*3\r\n" + Bulk("3") + Bulk("2") + Bulk("4"));
  CHECK(client({"HGET", "h", "a"}) == Bulk("3"));
  CHECK(client({"HGET", "h", "x"}) == kNil);
  CHECK(client({"HMGET", "h", "x", "b", "b"}) ==
        "*3\r\n" + std::string(kNil) + Bulk("2") + Bulk("2"));
  CHECK(client({"HLEN", "h"}) == ":3\r\n");
  CHECK(client({"HSTRLEN", "h", "b"}) == ":1\r\n");
  CHECK(client({"HSTRLEN", "h", "x"}) == ":0\r\n");
  CHECK(client({"HEXISTS", "h", "b"}) == ":1\r\n");
  CHECK(client({"HSETNX", "h", "b", "5"}) == ":0\r\n");
  CHECK(client({"HSETNX", "h", "d", "5"}) == ":1\r\n");
  CHECK(client({"HMSET", "h", "e", "6"}) == kOk);
  CHECK(client({"HDEL", "h", "a", "x", "b", "a"}) == ":2\r\n");
  CHECK(client({"HDEL", "h", "c", "d", "e", "f"}) == ":3\r\n");
  CHECK(client({"EXISTS", "h"}) == ":0\r\n");
  CHECK(client({"HDEL", "h", "c"}) == ":0\r\n");
}

TEST_CASE("an absent hash is empty, and another type is an error", "[command]") {
  Client client;
  CHECK(client({"HGET", "h", "a"}) == kNil);
  CHECK(client({"HMGET", "h", "a"}) == "*1\r\n$-1\r\n");
  CHECK(client({"HGETALL", "h"}) == "*0\r\n");
  CHECK(client({"HKEYS", "h"}) == "*0\r\n");
  CHECK(client({"HLEN", "h"}) == ":0\r\n");
  CHECK(client({"HSCAN", "h", "0", "COUNT", "x"}) == "*2\r\n$1\r\n0\r\n*0\r\n");
  CHECK(client({"HRANDFIELD", "h"}) == kNil);
  CHECK(client({"HRANDFIELD", "h", "5"}) == "*0\r\n");
  client({"SET", "s", "v"});
  const std::string wrong_type = "-" + std::string(kWrongType) + "\r\n";
  CHECK(client({"HSET", "s", "a", "1"}) == wrong_type);
  CHECK(client({"HGETALL", "s"}) == wrong_type);
  CHECK(client({"HSCAN", "s", "0"}) == wrong_type);
  client({"HSET", "h", "a", "1"});
  CHECK(client({"GET", "h"}) == wrong_type);
  CHECK(client({"APPEND", "h", "x"}) == wrong_type);
  CHECK(client({"MGET", "h"}) == "*1\r\n$-1\r\n");
  CHECK(client({"TYPE", "h"}) == "+hash\r\n");
  CHECK(client({"HSET", "h", "a"}) == "-ERR wrong number of arguments for 'hset' command\r\n");
  CHECK(client({"HMSET", "h", "a", "1", "b"}) ==
        "-ERR wrong number of arguments for 'hmset' command\r\n");
}

TEST_CASE("numbers in fields are added to", "[command]") {
  Client client;
  CHECK(client({"HINCRBY", "h", "n", "5"}) == ":5\r\n");
  CHECK(client({"HINCRBY", "h", "n", "-7"}) == ":-2\r\n");
  CHECK(client({"HINCRBYFLOAT", "h", "n", "0.5"}) == Bulk("-1.5"));
  CHECK(client({"HINCRBY", "h", "n", "1"}) == "-ERR hash value is not an integer\r\n");
  CHECK(client({"HINCRBY", "h", "n", "x"}) == kNotInteger);
  client({"HSET", "h", "t", "text", "max", "9223372036854775807"});
  CHECK(client({"HINCRBYFLOAT", "h", "t", "1"}) == "-ERR hash value is not a float\r\n");
  CHECK(client({"HINCRBYFLOAT", "h", "n", "x"}) == "-ERR value is not a valid float\r\n");
  CHECK(client({"HINCRBYFLOAT", "h", "n", "inf"}) == "-ERR value is NaN or Infinity\r\n");
  CHECK(client({"HINCRBY", "h", "max", "1"}) == "-ERR increment or decrement would overflow\r\n");
  CHECK(client({"HLEN", "h"}) == ":3\r\n");
}

TEST_CASE("a large hash has the same commands", "[command]") {
  constexpr int kFields = 700;
  Client client;
  FillLarge(client, kFields);
  CHECK(client({"OBJECT", "ENCODING", "h"}) == Bulk("hashtable"));
  CHECK(client({"HLEN", "h"}) == ":700\r\n");
  CHECK(client({"HGET", "h", "field699"}) == Bulk("value699"));
  CHECK(client({"HSET", "h", "field3", "new", "x", "1", "x", "2"}) == ":1\r\n");
  CHECK(client({"HMGET", "h", "field3", "none", "x"}) ==
        "*3\r\n" + Bulk("new") + std::string(kNil) + Bulk("2"));
  CHECK(client({"HINCRBY", "h", "x", "3"}) == ":5\r\n");
  CHECK(client({"HDEL", "h", "x", "x", "none"}) == ":1\r\n");
  const std::vector<std::string> names = Parts(client({"HKEYS", "h"}));
  CHECK(std::set<std::string>(names.begin(), names.end()).size() == kFields);
  CHECK(Parts(client({"HGETALL", "h"})).size() == 2 * kFields);

  CHECK(client({"RENAME", "h", "i"}) == kOk);
  CHECK(client({"HLEN", "i"}) == ":700\r\n");
  CHECK(client({"COPY", "i", "h"}) == ":1\r\n");
  CHECK(client({"HSET", "h", "field1", "changed"}) == ":0\r\n");
  CHECK(client({"HGET", "i", "field1"}) == Bulk("value1"));
  for (const std::string& name : names) CHECK(client({"HDEL", "h", name}) == ":1\r\n");
  CHECK(client({"EXISTS", "h"}) == ":0\r\n");
  CHECK(client({"MOVE", "i", "3"}) == ":1\r\n");
  client({"SELECT", "3"});
  CHECK(Parts(client({"HVALS", "i"})).size() == kFields);
}

TEST_CASE("OBJECT ENCODING tells what Redis would use", "[command]") {
  Client client;
  client({"HSET", "h", "f", std::string(64, 'v')});
  CHECK(client({"OBJECT", "ENCODING", "h"}) == Bulk("listpack"));
  client({"HSET", "h", "f", std::string(65, 'v')});
  CHECK(client({"OBJECT", "ENCODING", "h"}) == Bulk("hashtable"));
  client({"HSET", "h", "f", "v"});
  CHECK(client({"OBJECT", "ENCODING", "h"}) == Bulk("hashtable"));

  // Too large for a payload, but still with few and short fields.
  for (int i = 0; i < 100; ++i) {
    client({"HSET", "many", "field" + std::to_string(i), std::string(60, 'v')});
  }
  CHECK(client({"OBJECT", "ENCODING", "many"}) == Bulk("listpack"));
  CHECK(client({"HLEN", "many"}) == ":100\r\n");
}

TEST_CASE("a page of HSCAN ends early if the values are large", "[command]") {
  Client client;
  const std::string value(2 << 20, 'v');
  for (int i = 0; i < 20; ++i) client({"HSET", "h", std::to_string(i), value});
  std::string cursor = "0";
  std::set<std::string> fields;
  do {
    const std::vector<std::string> parts = Parts(client({"HSCAN", "h", cursor, "COUNT", "100000"}));
    CHECK(parts.size() < 20);  // The cursor, and less than ten fields with their values.
    for (size_t i = 1; i < parts.size(); i += 2) CHECK(fields.insert(parts[i]).second);
    cursor = parts[0];
  } while (cursor != "0");
  CHECK(fields.size() == 20);
}

TEST_CASE("HSCAN returns every field of a large hash once", "[command]") {
  Client client;
  FillLarge(client, 1000);
  const std::string count = GENERATE("1", "7", "100", "5000");
  std::set<std::string> seen;
  std::string cursor = "0";
  do {
    const std::vector<std::string> parts = Parts(client({"HSCAN", "h", cursor, "COUNT", count}));
    cursor = parts[0];
    CHECK(parts.size() <= 1 + 2 * std::stoul(count));
    for (size_t i = 1; i < parts.size(); i += 2) {
      CHECK(seen.insert(parts[i]).second);
      CHECK(parts[i + 1] == "value" + parts[i].substr(5));
    }
  } while (cursor != "0");
  CHECK(seen.size() == 1000);
  CHECK(Parts(client({"HSCAN", "h", "0", "MATCH", "field99?", "COUNT", "5000"})).size() == 21);
  CHECK(client({"HSCAN", "h", "9007199254740992"}) == "*2\r\n$1\r\n0\r\n*0\r\n");
  CHECK(client({"HSCAN", "h", "0", "TYPE", "x"}) == kSyntax);
}

TEST_CASE("HRANDFIELD chooses every field with the same chance", "[command]") {
  Client client;
  const int fields = GENERATE(8, 600);
  FillLarge(client, fields);
  constexpr int kDraws = 200;
  std::map<std::string, int> drawn;
  const auto draw = [&](const std::initializer_list<std::string_view> words) {
    ++client.random;
    for (const std::string& name : Parts(client(words))) ++drawn[name];
  };
  for (int i = 0; i < kDraws; ++i) {
    draw({"HRANDFIELD", "h"});
    draw({"HRANDFIELD", "h", "5"});
    draw({"HRANDFIELD", "h", "-30"});
  }
  CHECK(drawn.size() == static_cast<size_t>(fields));
  const double expected = 36.0 * kDraws / fields;
  double deviation = 0;
  for (const auto& [name, count] : drawn) {
    deviation += (count - expected) * (count - expected) / expected;
  }
  // A chi-squared distribution with about `fields` degrees of freedom.
  CHECK(deviation < fields + 5 * std::sqrt(2.0 * fields));
}

TEST_CASE("HRANDFIELD returns different fields for a positive count", "[command]") {
  Client client;
  FillLarge(client, 600);
  for (const int count : {1, 10, 190, 210, 599, 600, 700}) {
    const std::vector<std::string> names =
        Parts(client({"HRANDFIELD", "h", std::to_string(count)}));
    CHECK(names.size() == static_cast<size_t>(std::min(count, 600)));
    CHECK(std::set<std::string>(names.begin(), names.end()).size() == names.size());
  }
  CHECK(client({"HRANDFIELD", "h", "0"}) == "*0\r\n");
  CHECK(client({"HRANDFIELD", "h", "2", "WITHVALUES"}).starts_with("*4\r\n$"));
  CHECK(client({"HRANDFIELD", "h", "2", "x"}) == kSyntax);
  CHECK(client({"HRANDFIELD", "h", "9223372036854775807", "WITHVALUES"}) ==
        "-ERR value is out of range\r\n");
  client({"HELLO", "3"});
  CHECK(client({"HRANDFIELD", "h", "2", "WITHVALUES"}).starts_with("*2\r\n*2\r\n$"));
  CHECK(client({"HGETALL", "h"}).starts_with("%600\r\n"));
}

TEST_CASE("in format 3, a name that is too long for a key is refused, and absent", "[command]") {
  Client client;
  client.keyspace.set_format_max(3);
  const std::string name(70'000, 'f');
  CHECK_THAT(client({"HSET", "h", name, "v"}), Catch::StartsWith("-ERR NoKV: a field or member"));
  FillLarge(client, 600);
  CHECK(client({"HGET", "h", name}) == kNil);
  CHECK(client({"HDEL", "h", name}) == ":0\r\n");
}

}  // namespace
}  // namespace nokv::command::hash_commands_test
