#include "ops/import/follow/scan_copy.h"

#include "ops/import/follow/test_source.h"

#include <utility>

namespace nokv::backup::follow_test {
namespace {

std::string BulkReply(std::string_view text) {
  return fmt::format("${}\r\n{}\r\n", text.size(), text);
}

// SCAN repeats the key "a", and names two keys that are gone.
struct HostedRedis {
  std::map<std::string, std::string> replies = {
      {"SCAN 0", "*2\r\n$1\r\n7\r\n*2\r\n$1\r\nx\r\n$1\r\na\r\n"},
      {"SCAN 7", "*2\r\n$1\r\n9\r\n*0\r\n"},
      {"SCAN 9", "*2\r\n$1\r\n0\r\n*3\r\n$1\r\na\r\n$1\r\ny\r\n$1\r\nb\r\n"},
      {"SELECT 1", "+OK\r\n"},
      {"DUMP a", BulkReply(command::DumpString("first"))},
      {"DUMP b", BulkReply(command::DumpString("second"))},
      {"DUMP x", "$-1\r\n"},
      {"DUMP y", "$-1\r\n"},
      {"PTTL a", ":-1\r\n"},
      {"PTTL b", ":9000000000000\r\n"},
      {"PTTL x", ":-2\r\n"},
      {"PTTL y", ":5\r\n"}};
  int breaking_dump = -1;  // The connection breaks once, at the DUMP with this number.
};

class HostedConnection final : public Connection {
 public:
  explicit HostedConnection(HostedRedis& redis) : redis_(redis) {}

  absl::Status Send(std::string_view bytes) override {
    for (size_t at = 0; at != std::string_view::npos; at = bytes.find('*', at + 1)) {
      std::string input(bytes.substr(at));
      std::vector<std::string_view> words;
      REQUIRE(resp::Parser().Parse(input, {}, &words) == resp::Progress::kCommand);
      if (words[0] == "DUMP" && redis_.breaking_dump-- == 0) return UnavailableError("broken");
      const auto found = redis_.replies.find(fmt::format("{} {}", words[0], words.at(1)));
      output_ += found == redis_.replies.end() ? "-ERR unknown command\r\n" : found->second;
    }
    return absl::OkStatus();
  }

  absl::StatusOr<size_t> Receive(std::span<char> buffer, absl::Duration) override {
    REQUIRE_FALSE(output_.empty());
    const size_t size = output_.copy(buffer.data(), 7);
    output_.erase(0, size);
    return size;
  }

 private:
  HostedRedis& redis_;
  std::string output_;
};

absl::StatusOr<FollowResult> ScanInto(Import& copy, HostedRedis& redis) {
  return copy.Run([&](FollowOptions& options) {
    options.follows = false;
    options.source.connect =
        [&](const SourceAddress&) -> absl::StatusOr<std::unique_ptr<Connection>> {
      return std::make_unique<HostedConnection>(redis);
    };
  });
}

TEST_CASE("a scan outlasts repeated keys, vanished keys and a broken connection", "[scan]") {
  HostedRedis redis;
  redis.breaking_dump = GENERATE(-1, 0, 3, 7);
  Import copy;
  const absl::StatusOr<FollowResult> result = ScanInto(copy, redis);
  REQUIRE_OK(result.status());
  CHECK(result->is_scanned);
  CHECK(result->keys == 4);
  CHECK(copy.Get("a") + copy.Get("b", 1) + copy.Get("y") == "firstsecondabsent");
  CHECK_THAT(copy.said, Catch::Contains("no snapshot") && Catch::Contains("databases above 1"));
}

TEST_CASE("a scan fails rather than lose a key", "[scan]") {
  const auto [reply, cause] = GENERATE(table<std::string, std::string>({
      {"-NOPERM no access\r\n", "refused DUMP \"b\""},
      {"-ASK 3 other:1\r\n", "another node"},
      {BulkReply("x" + command::DumpString("second")), "damaged"},
  }));
  HostedRedis redis;
  redis.replies["DUMP b"] = reply;
  Import copy;
  CHECK_THAT(ErrorOf(ScanInto(copy, redis)), Catch::Contains(cause));
  CHECK_FALSE(copy.is_open());
}

}  // namespace
}  // namespace nokv::backup::follow_test
