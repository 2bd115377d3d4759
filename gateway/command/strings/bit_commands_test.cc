#include "gateway/command/strings/bits.h"
#include "gateway/command/test_client.h"

#include <catch2/catch.hpp>

namespace nokv::command {
namespace {

TEST_CASE("bits are counted and found as one by one", "[command]") {
  std::string text(100, '\0');
  for (size_t i = 0; i < text.size(); ++i) text[i] = static_cast<char>(i * i * 37);
  for (uint64_t first = 0; first < 800; first += 13) {
    for (uint64_t last = first; last < 800; last += 29) {
      uint64_t ones = 0;
      std::optional<uint64_t> one;
      std::optional<uint64_t> zero;
      for (uint64_t i = first; i <= last; ++i) {
        const bool bit = LoadBits(text, i, 1) != 0;
        ones += bit ? 1 : 0;
        std::optional<uint64_t>& place = bit ? one : zero;
        if (!place) place = i;
      }
      REQUIRE(CountOnes(text, first, last) == ones);
      REQUIRE(FindBit(text, true, first, last) == one);
      REQUIRE(FindBit(text, false, first, last) == zero);
    }
  }
  CHECK_FALSE(FindBit(std::string(100, '\0'), true, 3, 799));
}

TEST_CASE("single bits are set and got", "[command]") {
  Client client;
  CHECK(client({"SETBIT", "k", "7", "1"}) == ":0\r\n");
  CHECK(client({"SETBIT", "k", "7", "0"}) == ":1\r\n");
  CHECK(client({"SETBIT", "k", "100", "0"}) == ":0\r\n");
  CHECK(client({"STRLEN", "k"}) == ":13\r\n");
  CHECK(client({"GETBIT", "k", "1000"}) == ":0\r\n");
  CHECK(client({"SETBIT", "k", "1", "2"}) == "-ERR bit is not an integer or out of range\r\n");
  CHECK(client({"SETBIT", "k", "4294967296", "1"}) ==
        "-ERR bit offset is not an integer or out of range\r\n");
}

TEST_CASE("BITCOUNT and BITPOS count in bytes or bits", "[command]") {
  Client client;
  client({"SET", "k", "foobar"});
  CHECK(client({"BITCOUNT", "k"}) == ":26\r\n");
  CHECK(client({"BITCOUNT", "k", "1", "1"}) == ":6\r\n");
  CHECK(client({"BITCOUNT", "k", "5", "30", "BIT"}) == ":17\r\n");
  CHECK(client({"BITCOUNT", "k", "1"}) == kSyntax);
  client({"SET", "k", "\xff\xf0"});
  CHECK(client({"BITPOS", "k", "0"}) == ":12\r\n");
  CHECK(client({"BITPOS", "k", "0", "0", "0"}) == ":-1\r\n");
  CHECK(client({"BITPOS", "k", "1", "9", "-1", "BIT"}) == ":9\r\n");
  client({"SET", "k", "\xff"});
  CHECK(client({"BITPOS", "k", "0"}) == ":8\r\n");
  CHECK(client({"BITPOS", "none", "1"}) == ":-1\r\n");
  CHECK(client({"BITPOS", "k", "2"}) == "-ERR The bit argument must be 1 or 0.\r\n");
}

TEST_CASE("BITOP combines strings of different lengths", "[command]") {
  Client client;
  client({"MSET", "a", "abc", "b", "ab"});
  CHECK(client({"BITOP", "AND", "t", "a", "b"}) == ":3\r\n");
  CHECK(client({"GET", "t"}) == std::string("$3\r\nab\0\r\n", 9));
  CHECK(client({"BITOP", "XOR", "t", "a", "b"}) == ":3\r\n");
  CHECK(client({"GET", "t"}) == std::string("$3\r\n\0\0c\r\n", 9));
  CHECK(client({"BITOP", "NOT", "t", "none"}) == ":0\r\n");
  CHECK(client({"EXISTS", "t"}) == ":0\r\n");
  CHECK(client({"BITOP", "NOT", "t", "a", "b"}) ==
        "-ERR BITOP NOT must be called with a single source key.\r\n");
}

TEST_CASE("BITFIELD treats overflows as told", "[command]") {
  Client client;
  CHECK(client({"BITFIELD", "k", "SET", "u8", "0", "250", "INCRBY", "u8", "0", "10"}) ==
        "*2\r\n:0\r\n:4\r\n");
  CHECK(client({"BITFIELD", "k", "OVERFLOW", "SAT", "INCRBY", "i4", "#1", "100", "OVERFLOW", "FAIL",
                "INCRBY", "i4", "#1", "1"}) == "*2\r\n:7\r\n$-1\r\n");
  CHECK(client({"BITFIELD", "k", "SET", "i64", "0", "-9223372036854775808", "INCRBY", "i64", "0",
                "-1"}) == "*2\r\n:504403158265495552\r\n:9223372036854775807\r\n");
  CHECK(client({"BITFIELD_RO", "k", "GET", "u1", "0", "GET", "u3", "62"}) == "*2\r\n:0\r\n:6\r\n");
  CHECK(client({"BITFIELD", "k", "GET", "i4", "0", "GET", "u8", "1000"}) == "*2\r\n:7\r\n:0\r\n");
  CHECK(client({"BITFIELD_RO", "k", "SET", "u1", "0", "1"}) ==
        "-ERR BITFIELD_RO only supports the GET subcommand\r\n");
  CHECK(client({"BITFIELD", "k", "GET", "u64", "0"}).starts_with("-ERR Invalid bitfield type."));
  CHECK(client({"BITFIELD", "k"}) == "*0\r\n");
}

}  // namespace
}  // namespace nokv::command
