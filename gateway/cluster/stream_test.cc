// Tests long streams on a simulated cluster, where one transaction can't change all of their
// records.
#include "gateway/cluster/test_fixture.h"
#include "gateway/types/test_replies.h"

namespace nokv::cluster::stream_test {
namespace {

constexpr size_t kWordsPerEntry = 3;  // The strings in a reply: its ID, a field and the value.

// Adds the entries first-0 to last-0.
void Fill(Fixture& f, const std::string& key, int first, int last, const std::string& value = "v") {
  constexpr int kEntriesPerScript = 30'000;
  for (; first <= last; first += kEntriesPerScript) {
    const std::string reply =
        f({"EVAL",
           "for i = ARGV[1], ARGV[2] do redis.call('XADD', KEYS[1], i .. '-0', 'f', ARGV[3]) end",
           "1", key, std::to_string(first),
           std::to_string(std::min(last, first + kEntriesPerScript - 1)), value});
    REQUIRE(reply == kNil);
  }
}

// Returns the number of entries in the reply of XREAD for up to three streams.
size_t EntriesIn(const std::string& reply) {
  const size_t words = types::Strings(reply).size();
  return words == 0 ? 0 : (words - 1) / kWordsPerEntry;
}

TEST_CASE("a long backlog is read whole without COUNT", "[cluster]") {
  Fixture f;
  Fill(f, "s", 1, 7'000);
  Fill(f, "t", 1, 2'000);
  CHECK(EntriesIn(f({"XREAD", "STREAMS", "s", "t", "0", "0"})) == 9'000);
  CHECK(f({"XGROUP", "CREATE", "s", "g", "0"}) == kOk);
  CHECK(f({"XGROUP", "CREATE", "t", "g", "0"}) == kOk);
  CHECK(EntriesIn(f({"XREADGROUP", "GROUP", "g", "c", "COUNT", "6000", "STREAMS", "s", ">"})) ==
        6000);
  CHECK(EntriesIn(f({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", "0"})) == 6000);
  CHECK(EntriesIn(f({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", "t", ">", ">"})) == 3'000);
  CHECK(f({"XPENDING", "s", "g"}).starts_with("*4\r\n:7000\r\n"));
}

TEST_CASE("a backlog with many bytes is read whole", "[cluster]") {
  Fixture f;
  constexpr int kEntries = 80;
  const std::string value(1 << 20, 'v');
  for (int i = 1; i <= kEntries; ++i) f({"XADD", "s", std::to_string(i), "f", value});
  CHECK(f({"XGROUP", "CREATE", "s", "g", "0"}) == kOk);
  CHECK(EntriesIn(f({"XREAD", "STREAMS", "s", "0"})) == kEntries);
  CHECK(EntriesIn(f({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"})) == kEntries);
}

TEST_CASE("a very long stream can be trimmed to an exact size", "[cluster]") {
  Fixture f;
  Fill(f, "s", 1, 220'000);
  CHECK(f({"XADD", "s", "MAXLEN", "115000", "220001", "f", "v"}) == Bulk("220001-0"));
  CHECK(f({"XLEN", "s"}) == ":115000\r\n");
  CHECK(types::Strings(f({"XRANGE", "s", "-", "+", "COUNT", "1"}))[0] == "105002-0");
  CHECK(f({"XDEL", "s", "105001"}) == ":0\r\n");
  CHECK(f({"XADD", "s", "MAXLEN", "115000", "220002", "f", "v"}) == Bulk("220002-0"));
  CHECK(types::Strings(f({"XRANGE", "s", "-", "+", "COUNT", "1"}))[0] == "105003-0");
  // A block removes old records only once. Otherwise it would need several requests for each entry.
  f({"MULTI"});
  for (int i = 0; i < 100; ++i) f({"XADD", "s", "*", "f", "v"});
  const int commands = f.world.commands;
  CHECK(f({"EXEC"}).starts_with("*100\r\n$"));
  CHECK(f.world.commands - commands < 20);
}

TEST_CASE("a group with many pending entries can be removed", "[cluster][heavy]") {
  Fixture f;
  Fill(f, "s", 1, 60'000);
  CHECK(f({"XGROUP", "CREATE", "s", "g", "0"}) == kOk);
  // These are more changes than one commit can have.
  CHECK(EntriesIn(f({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"})) == 60'000);
  SECTION("with its consumer") {
    CHECK(f({"XGROUP", "DELCONSUMER", "s", "g", "c"}) == ":60000\r\n");
    CHECK(f({"XPENDING", "s", "g"}).starts_with("*4\r\n:0\r\n"));
    // The entries can be read again.
    CHECK(f({"XGROUP", "SETID", "s", "g", "0"}) == kOk);
    CHECK(EntriesIn(f({"XREADGROUP", "GROUP", "g", "d", "COUNT", "2", "STREAMS", "s", ">"})) == 2);
    CHECK(f({"XPENDING", "s", "g", "-", "+", "9"}).starts_with("*2\r\n"));
  }
  CHECK(f({"XGROUP", "DESTROY", "s", "g"}) == ":1\r\n");
  CHECK(f({"XINFO", "GROUPS", "s"}) == "*0\r\n");
  CHECK(f({"XGROUP", "CREATE", "s", "g", "0"}) == kOk);
  CHECK(f({"XPENDING", "s", "g"}).starts_with("*4\r\n:0\r\n"));
}

}  // namespace
}  // namespace nokv::cluster::stream_test
