#include "gateway/command/test_client.h"

#include <catch2/catch.hpp>

#include <set>

namespace nokv::command {
namespace {

TEST_CASE("RENAME takes value and expiry along", "[command]") {
  Client client;
  client({"SET", "a", "1", "EX", "10"});
  client({"SET", "b", "2"});
  CHECK(client({"RENAMENX", "a", "b"}) == ":0\r\n");
  CHECK(client({"RENAME", "a", "b"}) == kOk);
  CHECK(client({"TTL", "b"}) == ":10\r\n");
  CHECK(client({"MGET", "a", "b"}) == "*2\r\n$-1\r\n$1\r\n1\r\n");
  CHECK(client({"RENAME", "b", "b"}) == kOk);
  CHECK(client({"RENAMENX", "b", "b"}) == ":0\r\n");
  CHECK(client({"RENAMENX", "b", "c"}) == ":1\r\n");
  CHECK(client({"RENAME", "none", "b"}) == "-ERR no such key\r\n");
  CHECK(client({"RENAME", "c", std::string(70'000, 'x')})
            .starts_with("-ERR NoKV: a key of 70000 bytes is too long"));
  CHECK(client({"GET", "c"}) == "$1\r\n1\r\n");
}

TEST_CASE("COPY and MOVE reach other databases", "[command]") {
  Client client;
  client({"SET", "a", "1", "EX", "10"});
  CHECK(client({"COPY", "a", "a"}) == "-ERR source and destination objects are the same\r\n");
  CHECK(client({"COPY", "a", "b"}) == ":1\r\n");
  CHECK(client({"COPY", "a", "b"}) == ":0\r\n");
  CHECK(client({"COPY", "a", "b", "REPLACE"}) == ":1\r\n");
  CHECK(client({"COPY", "a", "a", "DB", "2"}) == ":1\r\n");
  CHECK(client({"COPY", "none", "b", "REPLACE"}) == ":0\r\n");
  CHECK(client({"COPY", "a", "b", "DB", "16"}) == "-ERR DB index is out of range\r\n");
  CHECK(client({"MOVE", "a", "2"}) == ":0\r\n");
  CHECK(client({"MOVE", "b", "2"}) == ":1\r\n");
  CHECK(client({"MOVE", "b", "0"}) == "-ERR source and destination objects are the same\r\n");
  CHECK(client({"EXISTS", "b"}) == ":0\r\n");
  client({"SELECT", "2"});
  CHECK(client({"TTL", "b"}) == ":10\r\n");
  CHECK(client({"TOUCH", "a", "b", "c"}) == ":2\r\n");
}

// The keys in an array of bulk strings.
std::set<std::string> KeysIn(std::string_view reply) {
  std::set<std::string> keys;
  while (true) {
    const size_t start = reply.find("\r\nk");
    if (start == std::string_view::npos) return keys;
    reply.remove_prefix(start + 2);
    keys.emplace(reply.substr(0, reply.find('\r')));
  }
}

TEST_CASE("SCAN goes through all keys", "[command]") {
  Client client;
  for (int i = 0; i < 100; ++i) client({"SET", "k" + std::to_string(i), "v"});
  client({"SET", "other", "v"});
  std::set<std::string> seen;
  std::string cursor = "0";
  int calls = 0;
  do {
    const std::string reply = client({"SCAN", cursor, "MATCH", "k*", "TYPE", "string"});
    const size_t start = reply.find("\r\n", 4) + 2;
    cursor = reply.substr(start, reply.find("\r\n", start) - start);
    seen.merge(KeysIn(reply));
    ++calls;
  } while (cursor != "0");
  CHECK(seen.size() == 100);
  CHECK(calls >= 10);
  CHECK(client({"SCAN", "0", "TYPE", "list", "COUNT", "1000"}) == "*2\r\n$1\r\n0\r\n*0\r\n");
  CHECK(client({"SCAN", "18446744073709551615"}) == "*2\r\n$1\r\n0\r\n*0\r\n");
  CHECK(client({"SCAN", "x"}) == "-ERR invalid cursor\r\n");
  CHECK(client({"SCAN", "0", "COUNT", "0"}) == kSyntax);
  CHECK(KeysIn(client({"KEYS", "k1?"})).size() == 10);
  CHECK(client({"KEYS", "none*"}) == "*0\r\n");
}

TEST_CASE("one SCAN looks at a bounded number of keys", "[command]") {
  Client client;
  for (int i = 0; i < 100'010; ++i) {
    REQUIRE(client.keyspace.Put(0, std::to_string(i), {}).ok());
  }
  const std::string reply = client({"SCAN", "0", "COUNT", "9223372036854775807"});
  CHECK_FALSE(reply.starts_with("*2\r\n$1\r\n0\r\n"));
}

TEST_CASE("RANDOMKEY returns a key if there is one", "[command]") {
  Client client;
  CHECK(client({"RANDOMKEY"}) == kNil);
  client({"SET", "k", "v"});
  CHECK(client({"RANDOMKEY"}) == "$1\r\nk\r\n");
}

TEST_CASE("RANDOMKEY returns each of the keys with one hash tag", "[command]") {
  Client client;
  for (int i = 0; i < 10; ++i) client({"SET", "{tag}" + std::to_string(i), "v"});
  std::set<std::string> seen;
  Random random(1);
  for (int i = 0; i < 1000; ++i) {
    client.random = random.Next();
    seen.insert(client({"RANDOMKEY"}));
  }
  CHECK(seen.size() > 5);
}

TEST_CASE("OBJECT tells what Redis would", "[command]") {
  Client client;
  client({"MSET", "int", "100000", "short", "x", "long", std::string(45, 'x')});
  CHECK(client({"OBJECT", "ENCODING", "int"}) == "$3\r\nint\r\n");
  CHECK(client({"OBJECT", "ENCODING", "short"}) == "$6\r\nembstr\r\n");
  CHECK(client({"OBJECT", "ENCODING", "long"}) == "$3\r\nraw\r\n");
  CHECK(client({"OBJECT", "REFCOUNT", "int"}) == ":1\r\n");
  CHECK(client({"OBJECT", "IDLETIME", "none"}) == kNil);
  CHECK(client({"WAIT", "0", "0"}) == ":0\r\n");
}

}  // namespace
}  // namespace nokv::command
