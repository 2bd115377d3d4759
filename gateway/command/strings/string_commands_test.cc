#include "gateway/command/test_client.h"

#include <catch2/catch.hpp>

namespace nokv::command {
namespace {

constexpr std::string_view kWrongTypeReply =
    "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";

TEST_CASE("SET's relatives set, get and expire", "[command]") {
  Client client;
  CHECK(client({"SETNX", "k", "1"}) == ":1\r\n");
  CHECK(client({"SETNX", "k", "2"}) == ":0\r\n");
  CHECK(client({"GETSET", "k", "3"}) == "$1\r\n1\r\n");
  CHECK(client({"SETEX", "k", "10", "4"}) == kOk);
  CHECK(client({"TTL", "k"}) == ":10\r\n");
  CHECK(client({"PSETEX", "k", "1500", "5"}) == kOk);
  CHECK(client({"PTTL", "k"}) == ":1500\r\n");
  CHECK(client({"SETEX", "k", "0", "4"}) == "-ERR invalid expire time in 'setex' command\r\n");
  CHECK(client({"GETEX", "k"}) == "$1\r\n5\r\n");
  CHECK(client({"PTTL", "k"}) == ":1500\r\n");
  CHECK(client({"GETEX", "k", "PERSIST"}) == "$1\r\n5\r\n");
  CHECK(client({"PTTL", "k"}) == ":-1\r\n");
  CHECK(client({"GETEX", "k", "EX", "7"}) == "$1\r\n5\r\n");
  CHECK(client({"TTL", "k"}) == ":7\r\n");
  CHECK(client({"GETEX", "k", "KEEPTTL"}) == kSyntax);
  CHECK(client({"GETEX", "k", "EX", "1", "PERSIST"}) == kSyntax);
  CHECK(client({"SET", "k", "v", "PERSIST"}) == kSyntax);
  CHECK(client({"GETDEL", "k"}) == "$1\r\n5\r\n");
  CHECK(client({"GETDEL", "k"}) == kNil);
  CHECK(client({"GETEX", "k", "EX", "x"}) == kNil);
}

TEST_CASE("parts of strings are read and written", "[command]") {
  Client client;
  CHECK(client({"APPEND", "k", "hello"}) == ":5\r\n");
  client({"EXPIRE", "k", "10"});
  CHECK(client({"APPEND", "k", " you"}) == ":9\r\n");
  CHECK(client({"SETRANGE", "k", "6", "world"}) == ":11\r\n");
  CHECK(client({"GET", "k"}) == "$11\r\nhello world\r\n");
  CHECK(client({"TTL", "k"}) == ":10\r\n");
  CHECK(client({"STRLEN", "k"}) == ":11\r\n");
  CHECK(client({"GETRANGE", "k", "-5", "-1"}) == "$5\r\nworld\r\n");
  CHECK(client({"GETRANGE", "k", "0", "100"}) == "$11\r\nhello world\r\n");
  CHECK(client({"SUBSTR", "k", "-100", "1"}) == "$2\r\nhe\r\n");
  CHECK(client({"GETRANGE", "k", "5", "3"}) == "$0\r\n\r\n");
  CHECK(client({"GETRANGE", "k", "-100", "-200"}) == "$0\r\n\r\n");
  CHECK(client({"SETRANGE", "new", "2", "x"}) == ":3\r\n");
  CHECK(client({"GET", "new"}) == std::string("$3\r\n\0\0x\r\n", 9));
  CHECK(client({"SETRANGE", "none", "2", ""}) == ":0\r\n");
  CHECK(client({"EXISTS", "none"}) == ":0\r\n");
  CHECK(client({"SETRANGE", "k", "-1", "x"}) == "-ERR offset is out of range\r\n");
  CHECK(client({"SETRANGE", "k", "536870912", "x"}) ==
        "-ERR string exceeds maximum allowed size (proto-max-bulk-len)\r\n");
}

TEST_CASE("decimal numbers are added and printed like Redis's", "[command]") {
  Client client;
  CHECK(client({"INCRBYFLOAT", "k", "10.5"}) == "$4\r\n10.5\r\n");
  CHECK(client({"INCRBYFLOAT", "k", "0.1"}) == "$4\r\n10.6\r\n");
  CHECK(client({"INCRBYFLOAT", "k", "-10.6"}) == "$1\r\n0\r\n");
  CHECK(client({"INCRBYFLOAT", "k", "5e3"}) == "$4\r\n5000\r\n");
  CHECK(client({"INCRBYFLOAT", "k", " 1"}) == "-ERR value is not a valid float\r\n");
  CHECK(client({"INCRBYFLOAT", "k", "1x"}) == "-ERR value is not a valid float\r\n");
  CHECK(client({"INCRBYFLOAT", "k", "inf"}) == "-ERR increment would produce NaN or Infinity\r\n");
}

TEST_CASE("MSETNX sets all keys or none", "[command]") {
  Client client;
  CHECK(client({"MSETNX", "a", "1", "b", "2"}) == ":1\r\n");
  CHECK(client({"MSETNX", "c", "1", "b", "3"}) == ":0\r\n");
  CHECK(client({"MGET", "a", "b", "c"}) == "*3\r\n$1\r\n1\r\n$1\r\n2\r\n$-1\r\n");
  CHECK(client({"MSETNX", "a", "1", "b"}) ==
        "-ERR wrong number of arguments for 'msetnx' command\r\n");
}

TEST_CASE("LCS finds what two strings have in common", "[command]") {
  Client client;
  client({"MSET", "a", "ohmytext", "b", "mynewtext"});
  CHECK(client({"LCS", "a", "b"}) == "$6\r\nmytext\r\n");
  CHECK(client({"LCS", "a", "b", "LEN"}) == ":6\r\n");
  CHECK(client({"LCS", "a", "none"}) == "$0\r\n\r\n");
  CHECK(client({"LCS", "a", "b", "IDX", "MINMATCHLEN", "4", "WITHMATCHLEN"}) ==
        "*4\r\n$7\r\nmatches\r\n*1\r\n*3\r\n*2\r\n:4\r\n:7\r\n*2\r\n:5\r\n:8\r\n:4\r\n"
        "$3\r\nlen\r\n:6\r\n");
  CHECK(client({"LCS", "a", "b", "IDX", "LEN"}) ==
        "-ERR If you want both the length and indexes, please just use IDX.\r\n");
}

TEST_CASE("commands for strings leave other types alone", "[command]") {
  Client client;
  REQUIRE(client.keyspace.Put(0, "list", {.type = backend::ObjectType::kList, .payload = {}}).ok());
  CHECK(client({"APPEND", "list", "x"}) == kWrongTypeReply);
  CHECK(client({"STRLEN", "list"}) == kWrongTypeReply);
  CHECK(client({"GETSET", "list", "x"}) == kWrongTypeReply);
  CHECK(client({"GETDEL", "list"}) == kWrongTypeReply);
  CHECK(client({"GETEX", "list"}) == kWrongTypeReply);
  CHECK(client({"SETBIT", "list", "1", "1"}) == kWrongTypeReply);
  CHECK(client({"BITOP", "OR", "k", "list"}) == kWrongTypeReply);
  CHECK(client({"INCRBYFLOAT", "list", "1"}) == kWrongTypeReply);
  CHECK(client({"LCS", "list", "k"}) == "-ERR The specified keys must contain string values\r\n");
  CHECK(client({"TYPE", "list"}) == "+list\r\n");
}

}  // namespace
}  // namespace nokv::command
