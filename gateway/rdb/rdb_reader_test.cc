#include "gateway/rdb/rdb_reader.h"

#include "gateway/command/test_client.h"
#include "gateway/rdb/dump_reader.h"
#include "gateway/rdb/test_values.h"
#include "gateway/text/words.h"
#include "gateway/types/test_replies.h"
#include "tests/support/from_hex.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <fstream>
#include <map>
#include <sstream>

namespace nokv::command {
namespace {

using namespace std::string_literals;
using Catch::Contains;
using Lines = std::vector<std::string>;

constexpr const char* kServers[] = {"redis-6.2", "redis-7.0", "redis-7.2",
                                    "redis-7.4", "redis-8.8", "valkey-9.1"};
constexpr const char* kNewerFiles[] = {"redis-7.4-newer", "redis-8.8-newer", "valkey-9.1-newer"};

std::string DataFile(const std::string& name) {
  std::ostringstream bytes;
  bytes << std::ifstream(NOKV_RDB_DATA "/" + name, std::ios::binary).rdbuf();
  REQUIRE_FALSE(bytes.str().empty());
  return bytes.str();
}

std::map<std::string, std::string> DumpsOf(const std::string& server) {
  std::map<std::string, std::string> dumps;
  std::istringstream lines(DataFile(server + ".dumps"));
  for (std::string key, hex; lines >> key >> hex;) dumps[key] = FromHex(hex);
  return dumps;
}

void RunDataCommands(Client& client) {
  std::istringstream lines(DataFile("commands.txt"));
  for (std::string line; std::getline(lines, line);)
    REQUIRE(client.Run(SplitWords(line))[0] != '-');
}

Lines ValueAt(Client& client, std::string_view key) {
  if (client({"TYPE", key}) != "+stream\r\n") return ElementsAt(client.keyspace, 0, key).value();
  return {client({"XRANGE", key, "-", "+"}), client({"XPENDING", key, "readers", "-", "+", "9"}),
          client({"XGROUP", "CREATECONSUMER", key, "readers", "idle"}),
          client({"XREADGROUP", "GROUP", "late", "c", "STREAMS", key, ">"}),
          client({"XREADGROUP", "GROUP", "readers", "c", "STREAMS", key, ">"})};
}

absl::StatusOr<Lines> LoadInto(backend::Keyspace& keyspace, std::string_view file,
                               size_t chunk_bytes = 4096) {
  ChunkedBytes source(file, chunk_bytes);
  return StoreFile(source, keyspace);
}

absl::Status StatusOfFile(std::string_view file) {
  ManualClock clock;
  FakeKeyspace keyspace(clock);
  return LoadInto(keyspace, file).status();
}

std::string ErrorOfFile(std::string_view file) { return StatusOfFile(file).ToString(); }

// The file has no checksum.
std::string FileWith(const std::string& records, const std::string& header = "REDIS0014") {
  return header + records + "\xff" + std::string(8, '\0');
}

std::string DumpWith(std::string_view content, unsigned version = kRdbVersion) {
  DumpWriter writer;
  writer.AddBytes(content);
  return std::move(writer).Finish(version);
}

TEST_CASE("the RDB files of real servers have the data of their commands", "[rdb]") {
  const std::string server = GENERATE(from_range(std::begin(kServers), std::end(kServers)));
  const size_t chunk_bytes = GENERATE(1, 7, 1 << 20);
  CAPTURE(server, chunk_bytes);
  Client expected;
  RunDataCommands(expected);
  Client client;
  const std::string file = DataFile(server + ".rdb");
  ChunkedBytes source(file, chunk_bytes);
  const absl::StatusOr<Lines> libraries = StoreFile(source, client.keyspace);
  REQUIRE_OK(libraries.status());
  CHECK_FALSE(source.has_reported_end());  // On a connection, that read would wait.
  CHECK(libraries->size() == (server == "redis-6.2" ? 0 : 1));
  for (const std::string& library : *libraries) CHECK_THAT(library, Contains("name=library"));
  CHECK(client({"DBSIZE"}) == expected({"DBSIZE"}));
  for (const std::string& key : types::Strings(expected({"KEYS", "*"}))) {
    CAPTURE(key);
    CHECK(client({"PEXPIRETIME", key}) == expected({"PEXPIRETIME", key}));
    CHECK(ValueAt(client, key) == ValueAt(expected, key));
  }
  CHECK(ElementsAt(client.keyspace, 15, "text").value() == Lines{"other"});
}

TEST_CASE("RESTORE and FUNCTION RESTORE read the dumps of real servers", "[rdb]") {
  const std::string server = GENERATE(from_range(std::begin(kServers), std::end(kServers)));
  Client expected;
  RunDataCommands(expected);
  Client client;
  for (const auto& entry : DumpsOf(server)) {
    const std::string& key = entry.first;
    CAPTURE(server, key);
    if (key == "(functions)") {
      CHECK(client({"FUNCTION", "RESTORE", entry.second}) == kOk);
      CHECK(client({"FCALL", "seven", "0"}) == ":7\r\n");
    } else {
      CHECK(client({"RESTORE", key, "0", entry.second}) == kOk);
      CHECK(ValueAt(client, key) == ValueAt(expected, key));
    }
  }
  CHECK(client({"DBSIZE"}) == expected({"DBSIZE"}));
}

TEST_CASE("unsupported content is named and skipped", "[rdb]") {
  const std::string name = GENERATE(from_range(std::begin(kNewerFiles), std::end(kNewerFiles)));
  CAPTURE(name);
  Lines expected;
  if (name == "redis-8.8-newer") {
    expected.insert(expected.end(),
                    {"array: arrays", "ring: arrays", "vectors: values of modules (type vectorset)",
                     "producers (kept): the IDs that a stream remembers for XADD IDMP"});
  }
  Client client;
  CHECK(types::Sorted(LoadInto(client.keyspace, DataFile(name + ".rdb"), 3).value()) ==
        types::Sorted(expected));
  CHECK(client({"GET", "plain"}) == "$5\r\nvalue\r\n");
  CHECK(ValueAt(client, "persisted") == Lines{"a=1"});
  CHECK(client({"DBSIZE"}) == (name == "redis-8.8-newer" ? ":6\r\n" : ":4\r\n"));

  std::map<std::string, std::string> dumps = DumpsOf(name);
  for (const std::string& line : expected) {
    const size_t colon = line.find(": ");
    const std::string& dump = dumps[line.substr(0, std::min(colon, line.find(' ')))];
    CHECK(client({"RESTORE", "plain", "0", dump, "REPLACE"}) ==
          "-ERR NoKV: RESTORE doesn't support " + line.substr(colon + 2) + "\r\n");
  }
  CHECK(client({"GET", "plain"}) == "$5\r\nvalue\r\n");
  CHECK(client({"RESTORE", "copy", "0", dumps["persisted"]}) == kOk);
}

TEST_CASE("fields keep their expiries in files and in the dumps of both dialects", "[rdb]") {
  const std::string name = GENERATE(from_range(std::begin(kNewerFiles), std::end(kNewerFiles)));
  const std::string dialect = GENERATE("redis", "valkey");
  CAPTURE(name, dialect);
  Client client;
  REQUIRE(client({"CONFIG", "SET", "rdb-dialect", dialect}) == kOk);
  REQUIRE_OK(LoadInto(client.keyspace, DataFile(name + ".rdb")).status());
  for (const std::string key : {"fields:small", "fields:table"}) {
    const std::string field = key == "fields:small" ? "b" : "c";
    const std::string own = types::Strings(client({"DUMP", key}))[0];
    CHECK(ContentOfDump(own)->version == (dialect == "redis" ? 12U : 80U));
    for (const std::string& dump : {own, DumpsOf(name)[key]}) {
      REQUIRE(client({"RESTORE", "copy", "5000000000000", dump, "ABSTTL", "REPLACE"}) == kOk);
      CHECK(ValueAt(client, "copy") == ValueAt(client, key));
      CHECK(client({"PEXPIRETIME", "copy"}) == ":5000000000000\r\n");
      CHECK(client({"HPEXPIRETIME", "copy", "FIELDS", "2", "a", field}) ==
            "*2\r\n:-1\r\n:4000000000000\r\n");
    }
    client({"HPERSIST", key, "FIELDS", "1", field});
    CHECK(ContentOfDump(types::Strings(client({"DUMP", key}))[0])->version == 10);
  }
}

TEST_CASE("RESTORE leaves out expired fields", "[rdb]") {
  const std::string head = "\x18\5"s + std::string(7, '\0');
  Client client;
  REQUIRE(client({"RESTORE", "h", "0", DumpWith(head + "\2\1\1x\1y\0\1k\1v"s)}) == kOk);
  CHECK(ValueAt(client, "h") == Lines{"k=v"});
  REQUIRE(client({"RESTORE", "h", "9000", DumpWith(head + "\1\1\1x\1y"), "REPLACE"}) == kOk);
  CHECK(client({"EXISTS", "h"}) == ":0\r\n");
}

TEST_CASE("newer versions are read, and their unknown types are named", "[rdb]") {
  const unsigned version = GENERATE(15U, 40U, 81U);
  const std::string header = RdbHeader(version);
  const std::string what =
      version < 80 ? "hash templates (type 29 of Redis)" : "the unknown type 29 of Valkey";
  Client client;
  REQUIRE_OK(LoadInto(client.keyspace, FileWith("\0\1k\1v"s, header)).status());
  CHECK(ValueAt(client, "k") == Lines{"v"});
  CHECK_THAT(ErrorOfFile(FileWith("\x1d\1k", header)),
             Contains("UNIMPLEMENTED") && Contains(what + ", in the key \"k\""));
  CHECK_THAT(ErrorOfFile(FileWith("\xf0\x3f", header)), Contains("unknown type 240"));
  CHECK(client({"RESTORE", "new", "0", DumpWith("\0\1v"s, version)}) == kOk);
  CHECK(client({"RESTORE", "other", "0", DumpWith("\x1d\1v", version)}) ==
        "-ERR NoKV: RESTORE doesn't support " + what + "\r\n");
}

TEST_CASE("entries that XNACK has released can be claimed", "[rdb]") {
  Client client;
  REQUIRE(client({"RESTORE", "s", "0", DumpsOf("redis-8.8-newer")["released"]}) == kOk);
  CHECK(types::Strings(client({"XPENDING", "s", "g", "-", "+", "9"})) ==
        Lines{"1-1", "", "2-1", "ann"});
  CHECK(types::Strings(client({"XAUTOCLAIM", "s", "g", "bob", "60000", "0", "JUSTID"})) ==
        Lines{"0-0", "1-1"});
}

TEST_CASE("both forms of a listpack's back length are read, and dumps of lists avoid them",
          "[rdb]") {
  // Redis 8.8 and Valkey 9.1 write the first form of each size, and Redis 7.0 the second.
  const auto form = GENERATE(table<size_t, std::string>({{16'378, "\x7f\xff"s},
                                                         {16'378, "\0\xff\xff"s},
                                                         {2'097'146, "\x7f\xff\xff"s},
                                                         {2'097'146, "\0\xff\xff\xff"s}}));
  const std::string element(std::get<0>(form), 'x');
  std::string listpack = "size\2\0\xf0"s;
  PutFixed(listpack, static_cast<uint32_t>(element.size()));
  listpack += element + std::get<1>(form) + "\7\1\xff";
  StoreFixed(listpack.data(), static_cast<uint32_t>(listpack.size()));
  DumpWriter dump(DumpType::kListNodes);
  dump.AddLength(1);
  dump.AddByte(static_cast<uint8_t>(ListNodeForm::kListpack));
  dump.AddString(listpack);
  Client client;
  const std::string payload = std::move(dump).Finish();
  REQUIRE(client({"RESTORE", "list", "0", payload}) == "+OK\r\n");
  REQUIRE(client({"LPUSH", "list", "first"}) == ":3\r\n");

  const std::string reply = client({"DUMP", "list"});
  const size_t start = reply.find('\n') + 1;
  const std::string own = reply.substr(start, reply.size() - start - 2);
  CHECK(own.substr(own.rfind("xxxx") + 4, 1) == "\2");  // The next node follows the element.
  REQUIRE(client({"RESTORE", "copy", "0", own}) == "+OK\r\n");
  CHECK((types::Strings(client({"LRANGE", "copy", "0", "-1"})) == Lines{"first", element, "7"}));
}

TEST_CASE("a truncated or changed RDB file is refused", "[rdb]") {
  const std::string name =
      GENERATE("redis-6.2", "redis-8.8", "redis-8.8-newer", "valkey-9.1-newer");
  const std::string file = DataFile(name + ".rdb");
  for (size_t at = 0; at < file.size(); ++at) {
    CAPTURE(name, at);
    const absl::Status cut = StatusOfFile(file.substr(0, at));
    REQUIRE(absl::IsDataLoss(cut));
    REQUIRE_THAT(cut.ToString(), Contains("truncated") && Contains(std::to_string(at)));
    for (const int bits : {0x01, 0x40, 0xff}) {
      std::string changed = file;
      changed[at] = static_cast<char>(changed[at] ^ bits);
      const absl::Status status = StatusOfFile(changed);
      REQUIRE((absl::IsDataLoss(status) || (at < 9 && absl::IsUnimplemented(status))));
    }
  }
}

TEST_CASE("a dump with a right checksum and wrong content leaves the key as it was", "[rdb]") {
  const std::string server = GENERATE("redis-6.2", "redis-8.8", "redis-8.8-newer");
  for (const auto& entry : DumpsOf(server)) {
    const std::string content(ContentOfDump(entry.second)->bytes);
    Client client;
    for (size_t at = 0; at < content.size(); ++at) {
      CAPTURE(server, entry.first, at);
      client({"SET", "k", "old"});
      REQUIRE(client({"RESTORE", "k", "0", DumpWith(content.substr(0, at)), "REPLACE"}) ==
              "-ERR Bad data format\r\n");
      std::string changed = content;
      ++changed[at];
      const std::string reply = client({"RESTORE", "k", "0", DumpWith(changed), "REPLACE"});
      if (reply == kOk) continue;
      REQUIRE_THAT(reply, Catch::StartsWith("-ERR "));
      REQUIRE(client({"GET", "k"}) == "$3\r\nold\r\n");
    }
  }
}

TEST_CASE("the errors of an RDB file name the cause and the place", "[rdb]") {
  CHECK_THAT(ErrorOfFile(FileWith("", "REDIS0080")), Contains("version 80 of Redis"));
  CHECK_THAT(ErrorOfFile(FileWith("", "VALKEY011")), Contains("version 11 of Valkey"));
  CHECK_THAT(ErrorOfFile("*2\r\n$6\r\nSELECT"), Contains("not an RDB file"));
  CHECK_THAT(ErrorOfFile(FileWith("\x63\2k\n")),
             Contains(R"(before byte 13, in the key "k\n": a value has the unknown type 99)"));
  CHECK_THAT(ErrorOfFile(FileWith("\x18\1k", "VALKEY080")), Contains("unknown type 24"));
  CHECK_THAT(ErrorOfFile("REDIS0009\0\1k\1v"s), Contains("ends at byte 14, after the key \"k\""));
  CHECK_THAT(ErrorOfFile("REDIS0009\xff"s + "12345678"), Contains("checksum is wrong"));
  CHECK_THAT(ErrorOfFile(FileWith("\2\1k\2\1a\1a")), Contains("comes twice"));
  // Lengths of almost 512 MiB, and a count of 2^64 - 1.
  CHECK_THAT(ErrorOfFile("REDIS0009\0\x80\x1f\xff\xff\xff"s), Contains("truncated"));
  CHECK_THAT(ErrorOfFile("REDIS0009\1\1k\x81"s + std::string(8, '\xff')), Contains("truncated"));
}

TEST_CASE("an error of the source is passed on", "[rdb]") {
  class Broken final : public ByteSource {
    absl::StatusOr<std::string_view> Read() override {
      if (std::exchange(is_first_, false)) return std::string_view("REDIS0010\1\1k");
      return UnavailableError("closed");
    }

    bool is_first_ = true;
  } source;

  Client client;
  CHECK(StoreFile(source, client.keyspace).status() == UnavailableError("closed"));
}

TEST_CASE("records that only old or special servers write are read", "[rdb]") {
  Client client;
  const std::string old = "REDIS0003"s + "\xfd\0\0\0\x7f"s +  // An expiry in seconds.
                          "\x09\1h\x09\1\1a\1\2b..\xff"s +    // A zipmap with unused bytes.
                          "\3\1z\2\1a\3"s + "1.5\1b\xfe"s +   // Scores as text.
                          "\1\1e\0"s + "\xfc"s + std::string(8, '\0') + "\0\1x\1v\xff"s;
  CHECK(LoadInto(client.keyspace, old).value().empty());
  CHECK(ValueAt(client, "h") == Lines{"a=b"});
  CHECK(client({"EXPIRETIME", "h"}) == ":2130706432\r\n");
  CHECK(ValueAt(client, "z") == Lines{"a=1.5", "b=inf"});
  CHECK(client({"EXISTS", "e", "x"}) == ":0\r\n");  // One is empty, and one has expired.

  const std::string module = "\x81\xbd\xe7\x2d\xa2\xbb\x1e\xb4\0"s;
  const std::string items = "\1\5\3ffff\4dddddddd\5\1s\0"s;
  const std::string redis = "\xf7" + module + "\2\1" + items + "\xf3\1name" + items + "\0\1m\1v"s +
                            "\x16\1f\1\0\1a\1b"s + "\xfe\x20\0\1k\1v"s;
  CHECK(LoadInto(client.keyspace, FileWith(redis)).value() ==
        Lines{"no key: data of modules without a key (type vectorset)",
              "m (kept): metadata that modules attach to keys"});
  CHECK(ValueAt(client, "m") == Lines{"v"});
  CHECK(ValueAt(client, "f") == Lines{"a=b"});

  const std::string valkey = "\xf3\3job\1\0\5"s + "\x16\1g\1\1a\1c"s + std::string(8, '\xff');
  CHECK(LoadInto(client.keyspace, FileWith(valkey, "VALKEY080")).value() ==
        Lines{"no key: an unfinished migration of slots"});
  CHECK(ValueAt(client, "g") == Lines{"a=c"});
}

// Returns the number of parts.
size_t StoreInParts(Client& client, const std::string& dump, const PartLimits& limits) {
  RdbInput input(ContentOfDump(dump)->bytes);
  ValueReader reader(input, RdbDialect::kRedis, limits);
  REQUIRE(reader.Begin(input.Byte()));
  size_t parts = 0;
  for (ValuePart part; !reader.is_done(); ++parts) {
    reader.ReadPart(&part);
    REQUIRE_OK(input.status());
    REQUIRE(part.words.size() <= 5 * limits.elements_max + 4);
    REQUIRE_OK(StorePart(client.keyspace, {.key = "copy", .expiry_ms = 4'000'000'000'000}, part));
    REQUIRE_FALSE(client.keyspace.HasLostRecords());
    REQUIRE((client({"TTL", "copy"}) == ":-1\r\n") == !part.is_last);
  }
  return parts;
}

TEST_CASE("a value that is stored in many parts equals its source", "[rdb]") {
  Client client;
  client({"XGROUP", "CREATE", "stream", "a", "0", "MKSTREAM"});
  client({"XGROUP", "CREATE", "stream", "b", "0"});
  for (int i = 0; i < 700; ++i) {
    const std::string number = std::to_string(i);
    client({"RPUSH", "list", number});
    client({"SADD", "set", number});
    client({"HSET", "hash", number, "value"});
    client({"ZADD", "zset", std::to_string(i % 50), number});
    client({"APPEND", "string", std::string(100, static_cast<char>(i))});
    client({"XADD", "stream", "*", "name", number});
    client({"XREADGROUP", "GROUP", i % 5 == 0 ? "a" : "b", std::to_string(i % 3), "STREAMS",
            "stream", ">"});
  }
  const size_t elements_max = GENERATE(7, 100);
  for (const char* key : {"list", "set", "hash", "zset", "string", "stream"}) {
    CAPTURE(key, elements_max);
    const std::string dump = types::Strings(client({"DUMP", key}))[0];
    CHECK(StoreInParts(client, dump, {.bytes_max = 9000, .elements_max = elements_max}) >= 7);
    CHECK(ElementsAt(client.keyspace, 0, "copy").value() ==
          ElementsAt(client.keyspace, 0, key).value());
  }
  CHECK(client({"XINFO", "STREAM", "copy", "FULL", "COUNT", "0"}) ==
        client({"XINFO", "STREAM", "stream", "FULL", "COUNT", "0"}));
}

TEST_CASE("a member that comes again in a later part is a contradiction", "[rdb]") {
  using backend::ObjectType;
  Client client;
  for (const ObjectType type : {ObjectType::kSet, ObjectType::kHash, ObjectType::kSortedSet}) {
    ValuePart part{.type = type, .is_last = false, .words = {"name", "8 bytes."}};
    REQUIRE_OK(StorePart(client.keyspace, {.key = "k"}, part));
    part.is_first = false;
    CHECK(IsContradiction(StorePart(client.keyspace, {.key = "k"}, part)));
  }
}

// Returns a string of type 0: 8,192 bytes, and references that repeat them from that far back.
std::string LongPackedValue(std::string* plain) {
  std::string packed;
  for (size_t i = 0; i < RdbInput::kWindowBytes; ++i) {
    if (i % 32 == 0) packed.push_back(31);
    plain->push_back(static_cast<char>(i % 251));
    packed.push_back(plain->back());
  }
  while (plain->size() < 3 * kPartBytes) {
    packed += "\xff\xff\xff";
    *plain += plain->substr(plain->size() - RdbInput::kWindowBytes, 264);
  }
  DumpWriter writer;
  writer.AddByte(dump_heads::kPacked);
  writer.AddLength(packed.size());
  writer.AddLength(plain->size());
  writer.AddBytes(packed);
  return std::string(ContentOfDump(std::move(writer).Finish())->bytes);
}

TEST_CASE("a long compressed string comes in parts, which may be left unread", "[rdb]") {
  std::string plain;
  const std::string value = LongPackedValue(&plain);
  const std::string file = FileWith("\0\1k"s + value + "\0\1l\1v"s);
  Client client;
  REQUIRE_OK(LoadInto(client.keyspace, file, 1000).status());
  CHECK((ValueAt(client, "k") == Lines{plain}));

  ChunkedBytes source(file, 1000);
  const std::unique_ptr<RdbReader> reader = RdbReader::Open(source).value();
  RdbItem item;
  ValuePart part;
  REQUIRE_OK(reader->Next(&item));
  REQUIRE_OK(reader->ReadPart(&part));
  CHECK(part.words[0].size() < kPartBytes + 300);
  REQUIRE_OK(reader->Next(&item));
  CHECK(item.key == "l");
  REQUIRE_OK(reader->Next(&item));
  CHECK(item.kind == RdbItem::Kind::kEnd);
  CHECK(reader->offset() == file.size());

  CHECK(DumpReader(DumpWith('\0' + value), kPartBytes).error() == DumpError::kTooLarge);
}

TEST_CASE("a compressed element is refused before it is unpacked beyond the limit", "[rdb]") {
  std::string plain;
  const std::string value = LongPackedValue(&plain);
  RdbInput input(value);
  input.set_unpacked_bytes_max(plain.size() - 1);
  std::string unpacked;
  input.AppendString(&unpacked);
  CHECK(unpacked.empty());
  CHECK(DumpReader(DumpWith("\1\1" + value), plain.size()).error() == DumpError::kTooLarge);
  CHECK_FALSE(DumpReader(DumpWith("\1\1" + value), 4 * plain.size()).error());
}

TEST_CASE("the limit of a dump counts the memory that storing its elements needs", "[rdb]") {
  const auto [command, fitting_bytes] = GENERATE(table<std::string, size_t>(
      {{"RPUSH", 300'000}, {"SADD", 900'000}, {"HSET", 900'000}, {"ZADD", 1'300'000}}));
  Client client;
  for (int i = 0; i < 1000; ++i)
    client({command, "k", command == "SADD" ? "0" : std::to_string(i), std::to_string(i)});
  const std::string reply = client({"DUMP", "k"});
  const size_t start = reply.find('\n') + 1;
  const std::string dump = reply.substr(start, reply.size() - start - 2);
  CHECK_FALSE(DumpReader(dump, fitting_bytes).error());
  CHECK(DumpReader(dump, fitting_bytes * 3 / 4).error() == DumpError::kTooLarge);
}

}  // namespace
}  // namespace nokv::command
