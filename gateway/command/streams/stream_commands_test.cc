#include "gateway/command/test_client.h"
#include "gateway/types/stream_group.h"

#include <string>

namespace nokv::command::stream_commands_test {
namespace {

std::string Bulk(std::string_view text) {
  return "$" + std::to_string(text.size()) + "\r\n" + std::string(text) + "\r\n";
}

// The reply for an entry with one field.
std::string Entry(std::string_view id, std::string_view field, std::string_view value) {
  return "*2\r\n" + Bulk(id) + "*2\r\n" + Bulk(field) + Bulk(value);
}

// Adds entries with the IDs 1-0, 2-0, ... With more than 60 or so, the stream has records.
void Fill(Client& client, std::string_view key, int entries) {
  for (int i = 1; i <= entries; ++i) {
    const std::string id = std::to_string(i) + "-0";
    CHECK(client({"XADD", key, id, "field", "value" + std::to_string(i)}) == Bulk(id));
  }
}

TEST_CASE("entries of small and large streams are added, read and deleted", "[command]") {
  const int entries = GENERATE(10, 1000);
  CAPTURE(entries);
  Client client;
  Fill(client, "s", entries);
  const std::string last = std::to_string(entries);
  CHECK(client({"XLEN", "s"}) == ":" + last + "\r\n");
  CHECK(client({"XRANGE", "s", "-", "+", "COUNT", "1"}) ==
        "*1\r\n" + Entry("1-0", "field", "value1"));
  CHECK(client({"XRANGE", "s", "(3", "5"}) ==
        "*2\r\n" + Entry("4-0", "field", "value4") + Entry("5-0", "field", "value5"));
  CHECK(client({"XREVRANGE", "s", "+", "-", "COUNT", "1"}) ==
        "*1\r\n" + Entry(last + "-0", "field", "value" + last));
  CHECK(client({"XDEL", "s", "1", "1-0", "5-0", "99999"}) == ":2\r\n");
  CHECK(client({"XRANGE", "s", "-", "4"}) == "*3\r\n" + Entry("2-0", "field", "value2") +
                                                 Entry("3-0", "field", "value3") +
                                                 Entry("4-0", "field", "value4"));
  CHECK(client({"XTRIM", "s", "MAXLEN", "1"}) == ":" + std::to_string(entries - 3) + "\r\n");
  CHECK(client({"XREAD", "STREAMS", "s", "0"}) ==
        "*1\r\n*2\r\n" + Bulk("s") + "*1\r\n" + Entry(last + "-0", "field", "value" + last));
  CHECK(client({"XREAD", "STREAMS", "s", last}) == "*-1\r\n");
  CHECK(client({"XDEL", "s", last}) == ":1\r\n");
  CHECK(client({"EXISTS", "s"}) == ":1\r\n");
  CHECK(client({"XADD", "s", last, "a", "b"}) ==
        "-ERR The ID specified in XADD is equal or smaller than the target stream top item\r\n");
}

TEST_CASE("trimming with ~ removes whole nodes, as in Redis", "[command]") {
  Client client;
  Fill(client, "s", 1000);
  CHECK(client({"XTRIM", "s", "MAXLEN", "~", "555"}) == ":400\r\n");
  CHECK(client({"XTRIM", "s", "MAXLEN", "~", "555"}) == ":0\r\n");
  CHECK(client({"XTRIM", "s", "MINID", "~", "750"}) == ":300\r\n");
  CHECK(client({"XTRIM", "s", "MAXLEN", "~", "0", "LIMIT", "150"}) == ":100\r\n");
  CHECK(client({"XTRIM", "s", "MAXLEN", "~", "0"}) == ":200\r\n");
  CHECK(client({"XLEN", "s"}) == ":0\r\n");
  CHECK(client({"XADD", "s", "MAXLEN", "~", "0", "LIMIT", "5", "*", "a"}) ==
        "-ERR wrong number of arguments for 'xadd' command\r\n");
}

TEST_CASE("a group gives each entry to one consumer until it is acknowledged", "[command]") {
  const int entries = GENERATE(10, 1000);
  CAPTURE(entries);
  Client client;
  Fill(client, "s", entries);
  CHECK(client({"XGROUP", "CREATE", "s", "g", "0"}) == kOk);
  const auto read = [&](std::string_view consumer, std::string_view id) {
    return client({"XREADGROUP", "GROUP", "g", consumer, "COUNT", "1", "STREAMS", "s", id});
  };
  const std::string head = "*1\r\n*2\r\n" + Bulk("s");
  CHECK(read("a", ">") == head + "*1\r\n" + Entry("1-0", "field", "value1"));
  CHECK(read("b", ">") == head + "*1\r\n" + Entry("2-0", "field", "value2"));
  CHECK(read("a", "0") == head + "*1\r\n" + Entry("1-0", "field", "value1"));
  CHECK(client({"XPENDING", "s", "g"}) == "*4\r\n:2\r\n" + Bulk("1-0") + Bulk("2-0") +
                                              "*2\r\n*2\r\n" + Bulk("a") + Bulk("1") + "*2\r\n" +
                                              Bulk("b") + Bulk("1"));
  CHECK(client({"XACK", "s", "g", "1", "1", "7"}) == ":1\r\n");
  CHECK(read("a", "0") == head + "*0\r\n");
  CHECK(client({"XCLAIM", "s", "g", "a", "0", "2", "JUSTID"}) == "*1\r\n" + Bulk("2-0"));
  CHECK(client({"XPENDING", "s", "g", "-", "+", "10", "b"}) == "*0\r\n");
  CHECK(client({"XDEL", "s", "2"}) == ":1\r\n");
  CHECK(read("a", "0") == head + "*1\r\n*2\r\n" + Bulk("2-0") + "*-1\r\n");
  CHECK(client({"XAUTOCLAIM", "s", "g", "b", "0", "0"}) ==
        "*3\r\n" + Bulk("0-0") + "*0\r\n*1\r\n" + Bulk("2-0"));
  CHECK(client({"XGROUP", "DELCONSUMER", "s", "g", "a"}) == ":0\r\n");
  CHECK(client({"XGROUP", "DESTROY", "s", "g"}) == ":1\r\n");
  CHECK(read("a", ">") ==
        "-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option\r\n");
}

TEST_CASE("a restored stream has its groups and pending entries", "[command]") {
  const int entries = GENERATE(0, 10, 1000);
  CAPTURE(entries);
  Client client;
  CHECK(client({"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"}) == kOk);
  Fill(client, "s", entries);
  client({"XREADGROUP", "GROUP", "g", "a", "COUNT", "300", "STREAMS", "s", ">"});
  client({"XDEL", "s", "3", "150"});
  const std::string reply = client({"DUMP", "s"});
  const size_t start = reply.find("\r\n") + 2;
  const std::string dump = reply.substr(start, reply.size() - start - 2);
  CHECK(client({"RESTORE", "t", "0", dump}) == kOk);
  CHECK(client({"XINFO", "STREAM", "t", "FULL", "COUNT", "0"}) ==
        client({"XINFO", "STREAM", "s", "FULL", "COUNT", "0"}));
  CHECK(client({"DUMP", "t"}) == reply);
}

TEST_CASE("a client that waits for the newest entry remembers which one it was", "[command]") {
  Client client;
  client({"XADD", "s", "5-1", "a", "b"});
  const std::vector<std::string_view> words = {"XREAD", "BLOCK", "0", "STREAMS",
                                               "s",     "t",     "$", "$"};
  std::string out;
  resp::Writer reply(&out, resp::Protocol::kResp2);
  Call call{.arguments = words,
            .named = FindCommand("xread"),
            .is_authenticated = true,
            .session = client.session,
            .host = client.host,
            .keyspace = client.keyspace,
            .reply = reply};
  REQUIRE(Dispatch(call).ok());
  REQUIRE(call.wait);
  CHECK(call.wait->new_words ==
        std::vector<std::pair<size_t, std::string>>{{6, "5-1"}, {7, "0-0"}});
}

TEST_CASE("clients that watch or track a stream don't notice its groups", "[command]") {
  const int entries = GENERATE(10, 1000);
  CAPTURE(entries);
  Client client;
  Fill(client, "s", entries);
  CHECK(client({"XGROUP", "CREATE", "s", "g", "0"}) == kOk);
  CHECK(client({"CLIENT", "TRACKING", "ON", "REDIRECT", "7"}) == kOk);
  const auto is_noticed = [&](const std::initializer_list<std::string_view> words) {
    client({"WATCH", "s"});
    client.host.messages.outbox.Take();
    CHECK(client(words)[0] != '-');
    size_t changes = 0;
    for (const Message& message : client.host.messages.outbox.Take()) {
      if (message.kind == Topic::kChangedKey) ++changes;
    }
    client({"MULTI"});
    const bool has_failed = client({"EXEC"}) == "*-1\r\n";
    CHECK(has_failed == (changes > 0));
    return has_failed;
  };
  CHECK_FALSE(is_noticed({"XREADGROUP", "GROUP", "g", "a", "COUNT", "5", "STREAMS", "s", ">"}));
  CHECK_FALSE(is_noticed({"XREADGROUP", "GROUP", "g", "a", "STREAMS", "s", "0"}));
  CHECK_FALSE(is_noticed({"XACK", "s", "g", "1"}));
  CHECK_FALSE(is_noticed({"XCLAIM", "s", "g", "b", "0", "2"}));
  CHECK_FALSE(is_noticed({"XAUTOCLAIM", "s", "g", "b", "0", "0"}));
  CHECK_FALSE(is_noticed({"XGROUP", "CREATE", "s", "h", "0", "MKSTREAM"}));
  CHECK_FALSE(is_noticed({"XGROUP", "DESTROY", "s", "h"}));
  CHECK_FALSE(is_noticed({"XSETID", "s", "2000"}));
  CHECK(is_noticed({"XADD", "s", "*", "f", "v"}));
  CHECK(is_noticed({"XDEL", "s", "7"}));
  CHECK(is_noticed({"XTRIM", "s", "MAXLEN", "3"}));
  CHECK(client({"DEL", "s"}) == ":1\r\n");
  CHECK(is_noticed({"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"}));
}

TEST_CASE("a stream of the first version can be read and changed", "[command]") {
  constexpr const char* kStored =
      "000d0022010203010103000300010301000000000001010300020340e4d2f0c4f8af85e8e1010663"
      "00000001630802aeeeaeeba934010267670801010100010101011570000000010000000000000001"
      "00000000000000010902aeeeaeeba934016319710000000100000002000000000000000100000000"
      "00000001001178000000000000000100000000000000010502016601611178000000000000000200"
      "0000000000000009040166016201670163";
  Client client;
  backend::Object stored;
  stored.type = backend::ObjectType::kStream;
  std::string payload;
  for (std::string_view hex = kStored; !hex.empty(); hex.remove_prefix(2)) {
    payload.push_back(static_cast<char>(std::stoi(std::string(hex.substr(0, 2)), nullptr, 16)));
  }
  stored.payload = payload;
  REQUIRE(client.keyspace.Put(0, "s", stored).ok());
  const std::string first = Entry("1-1", "f", "a");
  CHECK(client({"XRANGE", "s", "-", "1-1"}) == "*1\r\n" + first);
  CHECK(client({"XPENDING", "s", "g"}) ==
        "*4\r\n:1\r\n" + Bulk("1-1") + Bulk("1-1") + "*1\r\n*2\r\n" + Bulk("c") + Bulk("1"));
  CHECK(client({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", "0"}) ==
        "*1\r\n*2\r\n" + Bulk("s") + "*1\r\n" + first);
  CHECK(client({"XACK", "s", "g", "1-1"}) == ":1\r\n");
  CHECK(client({"XADD", "s", "3-*", "f", "v"}) == Bulk("3-1"));
  CHECK(client({"XLEN", "s"}) == ":3\r\n");
}

TEST_CASE("a group remembers where its pending entries begin", "[command]") {
  Client client;
  Fill(client, "s", 1000);
  CHECK(client({"XGROUP", "CREATE", "s", "g", "0"}) == kOk);
  client({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"});
  for (int i = 1; i <= 900; ++i) {
    CHECK(client({"XACK", "s", "g", std::to_string(i)}) == ":1\r\n");
  }
  // Reading from the first ID on would pass the records of all acknowledged entries.
  absl::StatusOr<types::Stream> stream =
      types::Stream::Open(client.keyspace, 0, "s", *client.keyspace.Find(0, "s"));
  REQUIRE(stream.ok());
  const auto group = types::StreamGroup::Find(*stream, "g");
  REQUIRE(group.ok());
  CHECK((*group)->state().min_pending_id.ms > 800);
  CHECK(client({"XPENDING", "s", "g", "-", "+", "1"}).find(Bulk("901-0")) != std::string::npos);
}

TEST_CASE("a stream of a newer version is refused", "[command]") {
  Client client;
  backend::Object stream;
  stream.type = backend::ObjectType::kStream;
  stream.payload = std::string_view("\0\1\0\1\3", 5);  // A header with format 3.
  REQUIRE(client.keyspace.Put(0, "s", stream).ok());
  CHECK(client({"XLEN", "s"}) ==
        "status: the stream has format 3, but this program supports only 2");
}

}  // namespace
}  // namespace nokv::command::stream_commands_test
