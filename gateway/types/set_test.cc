// Sets over the real engine.
#include "gateway/server/test_embedded.h"
#include "gateway/types/test_over_engine.h"
#include "gateway/types/testing/test_random_set.h"

namespace nokv::types::set_test {
namespace {

TEST_CASE("sets agree with a model after random commands", "[types]") {
  const uint64_t seed = GENERATE(1, 2, 3);
  CAPTURE(seed);
  CompareOverEngine<RandomSets>(seed);
}

// The members of all commands of a batch are looked up before the first command runs.
TEST_CASE("commands see the changes of members earlier in their batch", "[types]") {
  server::EmbeddedServer server;
  for (const std::string key : {"a", "b"}) {
    std::vector<std::string> words = {"SADD", key};
    for (int i = 0; i < 600; ++i) words.push_back(key + std::to_string(i));
    REQUIRE(server(words) == ":600\r\n");
  }
  const auto run = [&server](const std::vector<std::vector<std::string>>& commands) {
    for (const auto& words : commands) server.Add(1, words);
    server.Run();
    return server.TakeReplies(1);
  };
  REQUIRE(run({{"SISMEMBER", "a", "a1"},
               {"SREM", "a", "a1"},
               {"SISMEMBER", "a", "a1"},
               {"SADD", "a", "a1", "a1"},
               {"SISMEMBER", "a", "a1"}}) == ":1\r\n:1\r\n:0\r\n:1\r\n:1\r\n");
  REQUIRE(run({{"SISMEMBER", "a", "a2"}, {"RENAME", "b", "a"}, {"SMISMEMBER", "a", "a2", "b2"}}) ==
          ":1\r\n+OK\r\n*2\r\n:0\r\n:1\r\n");
  REQUIRE(run({{"DEL", "a"}, {"SADD", "a", "b1", "b2"}, {"SISMEMBER", "a", "b3"}}) ==
          ":1\r\n:2\r\n:0\r\n");
}

TEST_CASE("members are found after commands that didn't look up theirs", "[types]") {
  server::EmbeddedServer server;
  std::vector<std::string> words = {"HSET", "hash"};
  for (int i = 0; i < 600; ++i) words.insert(words.end(), {"f" + std::to_string(i), "value"});
  REQUIRE(server(words) == ":600\r\n");
  server.Add(1, {"MULTI"});
  server.Add(1, {"HDEL", "hash", "f1", "f2", "none"});
  server.Add(1, {"HEXISTS", "hash", "f2"});
  server.Add(1, {"EXEC"});
  server.Add(1, {"SADD", "hash", "f1", "f2", "f3", "f4", "f5", "f6"});
  server.Add(1, {"ZSCORE", "hash", "f3"});
  server.Add(1, {"HEXISTS", "hash", "f1"});
  server.Add(1, {"HSET", "hash", "f1", "new", "f3", "new"});
  server.Run();
  const std::string wrong_type =
      "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";
  REQUIRE(server.TakeReplies(1) == "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:2\r\n:0\r\n" + wrong_type +
                                       wrong_type + ":0\r\n:1\r\n");
}

}  // namespace
}  // namespace nokv::types::set_test
