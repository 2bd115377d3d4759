// Tests strings that are stored in chunks.
#include "engine/base/random.h"
#include "gateway/command/test_client.h"
#include "gateway/types/test_replies.h"

#include <string>
#include <vector>

// Comparisons of long texts are in parentheses, so that a failure doesn't print them.
namespace nokv::command::long_strings_test {
namespace {

using types::Bulk;

// Returns a command for strings of about 40 kB. Most offsets are near the boundary of two chunks.
std::vector<std::string> RandomCommand(Random& random) {
  const auto pick = [&](const std::vector<std::string>& words) {
    return words[random.Uniform(words.size())];
  };
  const auto offset = [&](uint64_t unit) {
    const uint64_t byte = 4096 * (1 + random.Uniform(10)) - 8;
    return std::to_string(random.OneIn(10) ? 0 : unit * byte + random.Uniform(unit * 16));
  };
  const std::string key = pick({"a", "b"});
  const std::string bit = pick({"0", "1"});
  constexpr size_t kSizes[] = {0, 1, 9, 4096, 9000};
  const std::string text(kSizes[random.Uniform(5)], "\0\xffx"[random.Uniform(3)]);
  const std::vector<std::vector<std::string>> commands = {
      {"SETBIT", key, offset(8), bit},
      {"GETBIT", key, offset(8)},
      {"SETRANGE", key, offset(1), text},
      {"SETRANGE", key, offset(1), text},
      {"GETRANGE", key, offset(1), offset(1)},
      {"APPEND", key, text},
      {"BITCOUNT", key, offset(8), offset(8), "BIT"},
      {"BITPOS", key, bit, offset(8), offset(8), "BIT"},
      {"BITPOS", key, bit, offset(1)},
      {"BITFIELD", key, "GET", "i64", offset(8), "INCRBY", "u13", offset(8), "77", "SET", "i64",
       offset(8), pick({"0", "-1"}), "GET", "u9", offset(8)},
      {"BITOP", pick({"AND", "OR", "XOR"}), pick({key, "c"}), "a", "b"},
      {"MGET", "a", "b", "c"},
      {pick({"STRLEN", "INCR", "DUMP", "PFCOUNT", "GETDEL"}), key},
      {"INCRBYFLOAT", key, "1"}};
  return commands[random.Uniform(commands.size())];
}

TEST_CASE("strings in pieces behave like whole strings", "[command]") {
  const uint64_t seed = GENERATE(1, 2, 3);
  Random random(seed);
  Client split;
  Client whole;
  whole.keyspace.set_format_max(3);
  for (int step = 0; step < 1000; ++step) {
    const std::vector<std::string> command = RandomCommand(random);
    const std::vector<std::string_view> words(command.begin(), command.end());
    CAPTURE(seed, step, command[0]);
    REQUIRE((split.Run(words) == whole.Run(words)));
  }
  CHECK(split.keyspace.read_record_bytes() > 0);
  CHECK(whole.keyspace.read_record_bytes() == 0);
}

TEST_CASE("commands for a part of a long string read and write only that part", "[command]") {
  Client client;
  std::string text(1'000'000, 'x');
  const int format = GENERATE(3, 4);  // In which the string is stored.
  client.keyspace.set_format_max(format);
  CHECK(client({"SET", "k", text, "EX", "100"}) == kOk);
  client.keyspace.set_format_max(4);
  CHECK(client({"APPEND", "k", "y"}) == ":1000001\r\n");

  const std::vector<std::vector<std::string_view>> commands = {
      {"SETBIT", "k", "800000", "1"},
      {"SETRANGE", "k", "500000", "abc"},
      {"BITFIELD", "k", "SET", "u8", "#7", "65"},
      {"APPEND", "k", "z"},
      {"GETBIT", "k", "4000000"},
      {"GETRANGE", "k", "-10", "-1"},
      {"STRLEN", "k"}};
  for (const std::vector<std::string_view>& command : commands) {
    const uint64_t read = client.keyspace.read_record_bytes();
    const uint64_t written = client.keyspace.written_bytes();
    client.Run(command);
    CHECK(client.keyspace.read_record_bytes() - read < 40'000);
    CHECK(client.keyspace.written_bytes() - written < 20'000);
  }
  text[100'000] = '\xf8';
  text[7] = 'A';
  text.replace(500'000, 3, "abc");
  CHECK((client({"GET", "k"}) == Bulk(text + "yz")));
  CHECK(client({"TTL", "k"}) == ":100\r\n");
  CHECK(client({"OBJECT", "ENCODING", "k"}) == Bulk("raw"));
}

TEST_CASE("a sparse bitmap doesn't store its zeros", "[command]") {
  Client client;
  CHECK(client({"SETBIT", "k", "4294967295", "1"}) == ":0\r\n");
  CHECK(client({"SETBIT", "k", "1000000", "1"}) == ":0\r\n");
  CHECK(client({"STRLEN", "k"}) == ":536870912\r\n");
  CHECK(client({"BITCOUNT", "k"}) == ":2\r\n");
  CHECK(client({"BITPOS", "k", "1", "200000"}) == ":4294967295\r\n");
  CHECK(client.keyspace.written_bytes() < 100);
  CHECK(client({"SETBIT", "k", "4294967295", "0"}) == ":1\r\n");
  CHECK(client({"SETBIT", "k", "1000000", "0"}) == ":1\r\n");
  CHECK(client.keyspace.RecordBytesOf("k") == 0);
}

TEST_CASE("strings can be longer than the keyspace allows", "[command]") {
  Client client;
  client.keyspace.set_payload_bytes_max(1 << 20);
  const std::string text = std::string(5 << 20, 'x') + "end";
  CHECK(client({"MSET", "k", text}) == kOk);
  CHECK(client({"COPY", "k", "copy"}) == ":1\r\n");
  CHECK(client({"RESTORE", "restored", "0", types::Strings(client({"DUMP", "k"}))[0]}) == kOk);
  client({"BITOP", "NOT", "inverted", "k"});
  client({"BITOP", "NOT", "inverted", "inverted"});
  for (const char* key : {"copy", "restored", "inverted"}) {
    CHECK((client({"GETSET", key, "short"}) == Bulk(text)));
    CHECK(client({"GET", key}) == Bulk("short"));
  }
  client({"RPUSH", "list", "k"});
  CHECK((client({"SORT", "list", "BY", "nosort", "GET", "*"}) == "*1\r\n" + Bulk(text)));

  client.keyspace.set_format_max(3);
  CHECK_THAT(client({"SET", "other", text}), Catch::Contains("upgrade all gateways"));
  CHECK((client({"GET", "k"}) == Bulk(text)));
}

}  // namespace
}  // namespace nokv::command::long_strings_test
