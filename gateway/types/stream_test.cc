// Streams over the real engine.
#include "gateway/types/stream.h"

#include "gateway/server/test_embedded.h"
#include "gateway/types/test_over_engine.h"
#include "gateway/types/testing/test_random_long_stream.h"
#include "gateway/types/testing/test_random_stream.h"

namespace nokv::types {
namespace {

TEST_CASE("streams agree with a model after random commands", "[types]") {
  const uint64_t seed = GENERATE(1, 2, 3);
  CAPTURE(seed);
  CompareOverEngine<RandomStreams>(seed);
}

TEST_CASE("most of a long stream can be removed at once", "[types]") {
  server::EmbeddedServer server;
  constexpr int kEntries = 25'000;
  for (int i = 1; i <= kEntries; ++i) {
    server.Add(1, {"XADD", "s", std::to_string(i), "f", "v"});
    if (i % 1000 == 0) server.Run();
  }
  server.TakeReplies(1);
  server({"XGROUP", "CREATE", "s", "g", "0"});
  server({"XREADGROUP", "GROUP", "g", "a", "COUNT", "2", "STREAMS", "s", ">"});
  CHECK(server({"XTRIM", "s", "MAXLEN", "500"}) == ":24500\r\n");
  CHECK(server({"XLEN", "s"}) == ":500\r\n");
  CHECK(server({"XRANGE", "s", "-", "+", "COUNT", "1"}) ==
        "*1\r\n*2\r\n$7\r\n24501-0\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n");
  CHECK(server({"XACK", "s", "g", "1", "2", "3"}) == ":2\r\n");
  CHECK(server({"XTRIM", "s", "MAXLEN", "~", "100"}) == ":400\r\n");
}

TEST_CASE("a stream refuses more groups and consumers than it has numbers for", "[types]") {
  server::EmbeddedServer server;
  server({"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"});
  const auto use_numbers = [](backend::Keyspace& keyspace) -> absl::Status {
    ASSIGN_OR_RETURN(const backend::Object* const object, keyspace.Find(0, "s"));
    ASSIGN_OR_RETURN(Stream stream, Stream::Open(keyspace, 0, "s", object));
    stream.mutable_state().next_number = UINT32_MAX - 1;
    return stream.Store();
  };
  REQUIRE(server.storage.Run({use_numbers})[0].ok());
  CHECK(server({"XGROUP", "CREATECONSUMER", "s", "g", "last"}) == ":1\r\n");
  CHECK(server({"XGROUP", "CREATECONSUMER", "s", "g", "more"}).starts_with("-ERR"));
  CHECK(server({"XGROUP", "CREATE", "s", "more", "0"}).starts_with("-ERR"));
  CHECK(server({"XADD", "s", "1", "f", "v"}) == "$3\r\n1-0\r\n");
}

// Adds the entries first-0 to last-0.
void FillStream(server::EmbeddedServer& server, const std::string& key, int first, int last) {
  const std::string reply = server(
      {"EVAL", "for i = ARGV[1], ARGV[2] do redis.call('XADD', KEYS[1], i .. '-0', 'f', i) end",
       "1", key, std::to_string(first), std::to_string(last)});
  REQUIRE(reply == "$-1\r\n");
}

// Adds 300 entries in as many batches, which removes up to 30,000 records that are not needed.
void AddSlowly(server::EmbeddedServer& server, const std::string& key, int first) {
  for (int i = 0; i < 300; ++i) server({"XADD", key, std::to_string(first + i), "f", "v"});
}

// Checks that the stream has no more records than a new one with the same content.
void CheckIsClean(server::EmbeddedServer& server, const std::string& key) {
  const std::string reply = server({"DUMP", key});
  const size_t start = reply.find("\r\n") + 2;
  for (int i = 0; i < 10; ++i) server.Run();  // Removes dropped collections.
  const uint64_t records = server.storage.StoredObjects(0);
  CHECK(server({"RESTORE", "copy", "0", reply.substr(start, reply.size() - start - 2)}) ==
        "+OK\r\n");
  CHECK(server.storage.StoredObjects(0) == 2 * records);
}

TEST_CASE("the first half of a long stream can be removed at once", "[types]") {
  server::EmbeddedServer server;
  FillStream(server, "s", 1, 40'000);
  SECTION("by the number of entries") {
    CHECK(server({"XTRIM", "s", "MAXLEN", "18950"}) == ":21050\r\n");
  }
  SECTION("by the lowest ID") { CHECK(server({"XTRIM", "s", "MINID", "21051"}) == ":21050\r\n"); }
  CHECK(server({"XLEN", "s"}) == ":18950\r\n");
  CHECK(server({"XRANGE", "s", "-", "+", "COUNT", "1"}) ==
        "*1\r\n*2\r\n$7\r\n21051-0\r\n*2\r\n$1\r\nf\r\n$5\r\n21051\r\n");
  // The other entries are gone, although they still have records.
  CHECK(server.storage.StoredObjects(0) > 39'000);
  CHECK(server({"XDEL", "s", "21050", "21051"}) == ":1\r\n");
  CHECK(server({"XGROUP", "CREATE", "s", "g", "0"}) == "+OK\r\n");
  CHECK(server({"XCLAIM", "s", "g", "c", "0", "21050", "21052", "FORCE", "JUSTID"}) ==
        "*1\r\n$7\r\n21052-0\r\n");
  CHECK(server({"XTRIM", "s", "MAXLEN", "~", "18850"}) == ":49\r\n");
  server.Reopen();
  AddSlowly(server, "s", 40'001);
  CHECK(server({"XLEN", "s"}) == ":19200\r\n");
  CheckIsClean(server, "s");
}

TEST_CASE("an acknowledgement doesn't stop a block of a client that watches the stream",
          "[types]") {
  server::EmbeddedServer server;
  server({"XADD", "s", "1-1", "f", "v"});
  server({"XGROUP", "CREATE", "s", "g", "0"});
  server({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"});
  server.Add(2, {"WATCH", "s"});
  server.Run();
  CHECK(server({"XACK", "s", "g", "1-1"}) == ":1\r\n");
  server.Add(2, {"MULTI"});
  server.Add(2, {"XADD", "s", "2-1", "f", "v"});
  server.Add(2, {"EXEC"});
  server.Run();
  CHECK(server.TakeReplies(2).ends_with("*1\r\n$3\r\n2-1\r\n"));
}

TEST_CASE("a long stream agrees with a model after large removals", "[types]") {
#ifdef __SANITIZE_ADDRESS__  // This test takes 50 times as long there.
  constexpr int kSteps = 8;
#else
  constexpr int kSteps = 100;
#endif
  const uint64_t seed = GENERATE(1, 2);
  CAPTURE(seed);
  server::EmbeddedServer server;
  RandomLongStream stream([&](const std::vector<std::string>& words) { return server(words); },
                          seed);
  for (int step = 0; step < kSteps; ++step) {
    CAPTURE(step);
    stream.Step();
    stream.Compare();
    if (step % 30 == 29) server.Reopen();
  }
  stream.AddSlowly(4000);  // These changes remove all old records.
  stream.Compare();
  CheckIsClean(server, "s");
}

TEST_CASE("entries with lower IDs can follow after all others are removed", "[types]") {
  server::EmbeddedServer server;
  FillStream(server, "s", 1, 30'000);
  // With so many records, the group can't be moved.
  CHECK(server({"XGROUP", "CREATE", "s", "g", "0"}) == "+OK\r\n");
  server({"XREADGROUP", "GROUP", "g", "c", "COUNT", "12000", "STREAMS", "s", ">"});
  CHECK(server({"XTRIM", "s", "MAXLEN", "0"}) == ":30000\r\n");
  CHECK(server({"XSETID", "s", "5"}) == "+OK\r\n");
  CHECK(server({"XADD", "s", "6", "f", "a"}) == "$3\r\n6-0\r\n");
  CHECK(server({"XADD", "s", "20000", "f", "b"}) == "$7\r\n20000-0\r\n");
  CHECK(server({"XRANGE", "s", "-", "+"}) ==
        "*2\r\n*2\r\n$3\r\n6-0\r\n*2\r\n$1\r\nf\r\n$1\r\na\r\n"
        "*2\r\n$7\r\n20000-0\r\n*2\r\n$1\r\nf\r\n$1\r\nb\r\n");
  CheckIsClean(server, "s");
}

}  // namespace
}  // namespace nokv::types
