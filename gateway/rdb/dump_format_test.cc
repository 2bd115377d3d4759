#include "gateway/rdb/dump_format.h"

#include "gateway/command/test_client.h"
#include "gateway/rdb/dump_reader.h"
#include "gateway/rdb/listpack.h"

#include <catch2/catch.hpp>

#include <variant>

namespace nokv::command {
namespace {

struct DumpedValue {
  backend::ObjectType type;
  std::vector<std::string> elements;
};

std::variant<DumpedValue, DumpError> LoadDump(std::string_view dump) {
  const DumpReader reader(dump, backend::kKeptBytesMax);
  if (reader.error()) return *reader.error();
  const ValuePart& value = reader.value();
  return DumpedValue{value.type, {value.words.begin(), value.words.end()}};
}

std::string Load(std::string_view dump) {
  const std::variant<DumpedValue, DumpError> loaded = LoadDump(dump);
  REQUIRE(std::holds_alternative<DumpedValue>(loaded));
  return std::get<DumpedValue>(loaded).elements[0];
}

// The dumps in these tests come from redis-server 7.0.15.
TEST_CASE("dumps are those of Redis", "[command]") {
  using namespace std::string_literals;
  CHECK(DumpString("abc") == "\x00\x03"s + "abc\n\x00\xd9\xac"s + "0=Ar\xa2\xe2"s);
  CHECK(DumpString("123") == "\x00\xc0{\n\x00H\xe2S\xe1\x00zg\xb9"s);
  CHECK(DumpString("-123456") == "\x00\xc2\xc0\x1d\xfe\xff\n\x00\xe1\xb6"s + "b\x9e\xab\xbdT\xf2"s);
  CHECK(Load("\x00\xc3\t@d\x01vv\xe0W\x00\x01vv\n\x00\x91\xc0\x99"s + "6\x97\xa8\xf1\x02"s) ==
        std::string(100, 'v'));
}

TEST_CASE("every string comes back", "[command]") {
  for (const size_t size : {0, 1, 63, 64, 16'383, 16'384, 100'000}) {
    const std::string text(size, 'x');
    CHECK(Load(DumpString(text)) == text);
  }
  for (const char* text : {"0", "-1", "127", "128", "-32768", "32768", "2147483647", "2147483648",
                           "-2147483649", "01", "-0"}) {
    CHECK(Load(DumpString(text)) == text);
  }
}

std::vector<std::string> LoadHash(std::string_view dump) {
  const std::variant<DumpedValue, DumpError> loaded = LoadDump(dump);
  REQUIRE(std::holds_alternative<DumpedValue>(loaded));
  CHECK(std::get<DumpedValue>(loaded).type == backend::ObjectType::kHash);
  return std::get<DumpedValue>(loaded).elements;
}

// Returns the text of a bulk string reply.
std::string Payload(const std::string& reply) {
  const size_t start = reply.find("\r\n") + 2;
  return reply.substr(start, reply.size() - start - 2);
}

TEST_CASE("dumps of hashes are those of Redis", "[command]") {
  using namespace std::string_literals;
  const std::vector<std::string> fields = {"a", "1",          "bc", "-5000",
                                           "n", "70000",      "m",  "-9000000",
                                           "x", "3000000000", "y",  "12345678901234"};
  const std::string listpack =
      "\x10??\x00\x00\x00\x0c\x00\x81"s
      "a\x02\x01\x01\x82"s
      "bc\x03\xf1x\xec\x03\x81n\x02\xf2p\x11\x01"s
      "\x04\x81m\x02\xf3\xc0\xabv\xff\x05\x81x\x02\xf4\x00^\xd0\xb2\x00\x00\x00\x00\t\x81y\x02\xf4\xf2/"s
      "\xces:\x0b\x00\x00\t\xff\n\x00\\\x17?\x8c\x0b\xb7,p"s;
  CHECK(LoadHash(listpack) == fields);
  Client client;
  for (size_t i = 0; i < fields.size(); i += 2) client({"HSET", "h", fields[i], fields[i + 1]});
  CHECK(Payload(client({"DUMP", "h"})) == listpack);

  CHECK(LoadHash("\x04\x01\x01"s
                 "f\xc3\t@A\x01vv\xe0"s
                 "4\x00\x01vv\n\x00=q\xbeR7\x86\xcf"s
                 "E"s) == std::vector<std::string>{"f", std::string(65, 'v')});
  CHECK(LoadHash("\x10\xc3#@]\x0b]\x00\x00\x00\x06\x00\x81s\x02\xe0@t\xe0"s
                 "6\x00\x11"s
                 "B\xc1,\x02\xdf\xff"s
                 "\x02\x83neg\x04\xf2\xc0"s
                 "c\xff\x04\xff\n\x00.9\xad\xf9\xb5Y\xdc\xa6"s) ==
        std::vector<std::string>{"s", std::string(64, 't'), "300", "-1", "neg", "-40000"});
}

TEST_CASE("hashes of Redis before 7.0 are read", "[command]") {
  using namespace std::string_literals;
  // {"a": "1", "b": "-2000", "c": "100000", "d": "-9", "<63 x>": "<70 y>"}
  std::string ziplist = "\0\0\0\0\0\0\0\0\x0a\0"s + "\0\1a"s + "\3\xf2"s + "\2\1b"s +
                        "\3\xc0\x30\xf8"s + "\4\1c"s + "\3\xf0\xa0\x86\1"s + "\5\1d"s +
                        "\3\xfe\xf7"s + "\3\x3f"s + std::string(63, 'x') + "\x41\x40\x46"s +
                        std::string(70, 'y') + "\xff"s;
  ziplist[0] = static_cast<char>(ziplist.size());
  DumpWriter writer(DumpType::kHashZiplist);
  writer.AddString(ziplist);
  const std::string dump = std::move(writer).Finish();
  CHECK(LoadHash(dump) == std::vector<std::string>{"a", "1", "b", "-2000", "c", "100000", "d", "-9",
                                                   std::string(63, 'x'), std::string(70, 'y')});
}

TEST_CASE("damaged lists in a dump are refused", "[command]") {
  ListpackWriter writer;
  for (const char* text : {"name", "7", "other", "-70000"}) writer.Add(text);
  const std::string listpack = std::move(writer).Finish();
  const auto load = [](DumpType type, const std::string& list) {
    DumpWriter dump(type);
    dump.AddString(list);
    return LoadDump(std::move(dump).Finish());
  };
  CHECK(std::holds_alternative<DumpedValue>(load(DumpType::kHashListpack, listpack)));
  for (size_t size = 0; size < listpack.size(); ++size) {
    const std::string cut = listpack.substr(0, size);
    CHECK(std::get<DumpError>(load(DumpType::kHashListpack, cut)) == DumpError::kFormat);
    CHECK(std::get<DumpError>(load(DumpType::kHashZiplist, cut)) == DumpError::kFormat);
  }
  ListpackWriter twice;
  for (const char* text : {"name", "7", "name", "8"}) twice.Add(text);
  CHECK(std::get<DumpError>(load(DumpType::kHashListpack, std::move(twice).Finish())) ==
        DumpError::kFormat);
}

TEST_CASE("lists are read in every form, and refused if they are damaged", "[command]") {
  using namespace std::string_literals;
  ListpackWriter writer;
  writer.Add("a");
  writer.Add("1");
  const std::string listpack = std::move(writer).Finish();
  const std::string ziplist = "\x10\0\0\0\0\0\0\0\2\0"s + "\0\1a"s + "\3\xf2"s + "\xff"s;
  const auto load = [&](DumpType type, const std::vector<std::string>& parts, uint8_t form) {
    DumpWriter dump(type);
    if (type != DumpType::kListZiplist) dump.AddLength(parts.size());
    for (const std::string& part : parts) {
      if (type == DumpType::kListNodes) dump.AddByte(form);
      dump.AddString(part);
    }
    return LoadDump(std::move(dump).Finish());
  };
  const auto elements = [&](const auto& loaded) {
    REQUIRE(std::holds_alternative<DumpedValue>(loaded));
    CHECK(std::get<DumpedValue>(loaded).type == backend::ObjectType::kList);
    return std::get<DumpedValue>(loaded).elements;
  };
  using Elements = std::vector<std::string>;
  CHECK(elements(load(DumpType::kList, {"a", "1", ""}, 0)) == Elements{"a", "1", ""});
  CHECK(elements(load(DumpType::kListZiplist, {ziplist}, 0)) == Elements{"a", "1"});
  CHECK(elements(load(DumpType::kListZiplists, {ziplist, ziplist}, 0)) ==
        Elements{"a", "1", "a", "1"});
  CHECK(elements(load(DumpType::kListNodes, {listpack, listpack}, 2)) ==
        Elements{"a", "1", "a", "1"});
  CHECK(elements(load(DumpType::kListNodes, {"large"}, 1)) == Elements{"large"});

  const auto is_refused = [](const auto& loaded) {
    return std::holds_alternative<DumpError>(loaded) &&
           std::get<DumpError>(loaded) == DumpError::kFormat;
  };
  CHECK(is_refused(load(DumpType::kList, {}, 0)));
  CHECK(is_refused(load(DumpType::kListNodes, {listpack}, 3)));
  CHECK(is_refused(load(DumpType::kListNodes, {ziplist}, 2)));
  CHECK(is_refused(load(DumpType::kListZiplists, {ziplist, "x"}, 0)));
  DumpWriter cut(DumpType::kListNodes);
  cut.AddLength(1'000'000);
  CHECK(is_refused(LoadDump(std::move(cut).Finish())));
}

TEST_CASE("a large hash comes back from its dump", "[command]") {
  Client client;
  for (int i = 0; i < 700; ++i) {
    client({"HSET", "h", "field" + std::to_string(i), std::to_string(i * 1000)});
  }
  const std::string dump = Payload(client({"DUMP", "h"}));
  CHECK(client({"RESTORE", "i", "5000", dump}) == kOk);
  CHECK(client({"PTTL", "i"}) == ":5000\r\n");
  CHECK(client({"HLEN", "i"}) == ":700\r\n");
  CHECK(client({"HGETALL", "i"}) == client({"HGETALL", "h"}));
}

TEST_CASE("a damaged dump is refused", "[command]") {
  const std::string dump = DumpString("hello");
  for (size_t i = 0; i < dump.size(); ++i) {
    std::string damaged = dump;
    damaged[i] = static_cast<char>(damaged[i] ^ 1);
    CHECK(std::get<DumpError>(LoadDump(damaged)) == DumpError::kChecksum);
    CHECK(std::get<DumpError>(LoadDump(dump.substr(0, i))) == DumpError::kChecksum);
  }
}

TEST_CASE("RESTORE stores what DUMP returned", "[command]") {
  Client client;
  client({"SET", "k", "v"});
  const std::string reply = client({"DUMP", "k"});
  const std::string dump = reply.substr(5, reply.size() - 7);
  CHECK(client({"RESTORE", "k", "0", dump}) == "-BUSYKEY Target key name already exists.\r\n");
  CHECK(client({"RESTORE", "k", "5000", dump, "REPLACE"}) == kOk);
  CHECK(client({"PTTL", "k"}) == ":5000\r\n");
  CHECK(client({"RESTORE", "l", "0", dump, "FREQ", "1"}) == kOk);
  CHECK(client({"GET", "l"}) == "$1\r\nv\r\n");
  CHECK(client({"RESTORE", "m", "-1", dump}) == "-ERR Invalid TTL value, must be >= 0\r\n");
  CHECK(client({"RESTORE", "m", "0", "x"}) ==
        "-ERR DUMP payload version or checksum are wrong\r\n");
  CHECK(client({"RESTORE", "m", "1", dump, "ABSTTL"}) == kOk);
  CHECK(client({"EXISTS", "m"}) == ":0\r\n");
  CHECK(client({"DUMP", "m"}) == kNil);
}

}  // namespace
}  // namespace nokv::command
