#include "ops/import/follow/source_cluster.h"

#include "ops/import/follow/test_source.h"

namespace nokv::backup::follow_test {
namespace {

std::string FileWithKey(char key) {
  return std::string("REDIS0010\0\1", 11) + key + "\0011\xff" + std::string(8, '\0');
}

// The keys "b", "c" and "a" have the slots 3300, 7365 and 15495.
struct ThreeShards {
  ThreeShards() {
    for (const char key : {'a', 'b', 'c'}) {
      ScriptedRedis& master = Node({key});
      master.id = std::string(40, key);
      master.file = FileWithKey(key);
      master.info += "cluster_enabled:1\r\n";
    }
    copy.redis = Node("a");
    Announce();
  }

  ScriptedRedis& Node(const std::string& host) {
    return host == "source" ? copy.redis : copy.other_nodes[host];
  }

  void Announce() {
    for (const auto& asked : lines) {
      std::string& nodes = Node(asked.first).nodes;
      nodes.clear();
      for (const auto& [host, line] : lines) {
        nodes +=
            fmt::format("{0} {0}:1@2 {1}{2}\n", host, host == asked.first ? "myself," : "", line);
      }
    }
  }

  // Calls `event` at the first catch-up, and presses Ctrl-C when it is caught up much later.
  absl::StatusOr<FollowResult> RunWith(const std::function<void()>& event) {
    int calls = 0;
    copy.caught_up = [&] {
      if (calls++ == 0) event();
      return calls > 50;
    };
    absl::StatusOr<FollowResult> result = copy.Run();
    copy.caught_up = [] { return true; };
    return result;
  }

  std::string Values() const { return copy.Get("a") + copy.Get("b") + copy.Get("c"); }

  Import copy;
  std::map<std::string, std::string> lines = {{"a", "master - 0 0 1 connected 10000-16383"},
                                              {"b", "master - 0 0 2 connected 0-4999"},
                                              {"c", "master - 0 0 3 connected 5000 5001-9999"},
                                              {"source", "slave a 0 0 1 connected"}};
};

TEST_CASE_METHOD(ThreeShards, "each shard continues at its own position", "[follow][shards]") {
  if (GENERATE(false, true)) copy.cluster.emplace();
  Node("a").Write({"INCR a", "SELECT 2"});
  Node("b").Write({"INCR b"});
  REQUIRE_THAT(ErrorOf(RunWith([&] {
                 Node("c").is_reachable = false;
                 copy.tick = [&] { copy.is_cancelled = true; };
               })),
               Catch::Contains("the master of slots 5000-9999 can't be reached"));
  copy.tick = [] {};
  Node("c").is_reachable = true;
  for (const std::string key : {"a", "b", "c"}) Node(key).Write({"INCR " + key});
  REQUIRE_OK(copy.Run().status());
  CHECK(Values() + copy.Get("a", 2) == "2321");
  for (const char* host : {"a", "b", "c"}) CHECK(Node(host).full_copies == 1);
}

TEST_CASE_METHOD(ThreeShards, "a master that was cut off is left for its successor",
                 "[follow][shards]") {
  if (GENERATE(false, true)) copy.cluster.emplace();
  const bool loses_write = GENERATE(false, true);
  Node("a").Write({"INCR a"});
  Node("b").Write({"INCR b"});
  const auto fail_over = [&] {
    if (loses_write) copy.redis.id = std::string(40, 'n');
    if (!loses_write) copy.redis.Write({"INCR a"});
    copy.redis.Write({"INCRBY a 5"});
    lines.erase("a");  // It still answers, and believes that it is the master.
    lines["source"] = "master - 0 0 4 connected 10000-16383";
    Announce();
  };
  REQUIRE_OK(RunWith(fail_over).status());
  CHECK(Values() == (loses_write ? "621" : "721"));
  CHECK(Node("b").full_copies == (loses_write ? 2 : 1));
}

TEST_CASE_METHOD(ThreeShards, "a file of one shard may break off", "[follow][shards]") {
  Node("a").packet_bytes = 10;
  Node("a").life_bytes = [life = GENERATE(range<size_t>(60, 180, 17))]() mutable {
    return std::exchange(life, SIZE_MAX);
  };
  const bool follows = GENERATE(false, true);
  REQUIRE_OK(copy.Run([&](FollowOptions& options) { options.follows = follows; }).status());
  CHECK(Values() == "111");
}

TEST_CASE_METHOD(ThreeShards, "moving slots stop the import for good", "[follow][shards]") {
  const std::function<void()> signs[] = {[&] { lines["b"] += " [3300->-new]"; },
                                         [&] { lines["b"] = "master - 0 0 2 connected 0-3000"; },
                                         [&] { lines["new"] = "master - 0 0 4 connected 3300"; },
                                         [&] { Node("a").Write({"SET b 2"}); },
                                         [&] { Node("a").Write({"CLUSTER SYNCSLOTS ACK"}); },
                                         [&] {
                                           Node("a").file = FileWithKey('b');
                                           Node("a").Write({"FLUSHALL"});
                                         }};
  const size_t sign = GENERATE(range<size_t>(0, 6));
  const auto move = [&] {
    signs[sign]();
    Announce();
  };
  CHECK_THAT(ErrorOf(RunWith(move)), Catch::Contains("are moving"));
  CHECK_FALSE(copy.Run([](FollowOptions& options) { options.finishes_now = true; }).ok());
  CHECK_FALSE(copy.is_open());
}

TEST_CASE_METHOD(ThreeShards, "masters must end with the same library", "[follow][shards]") {
  const auto load = [&](const std::string& host, int result) {
    resp::Writer writer(&Node(host).commands, resp::Protocol::kResp2);
    writer.Array(4);
    for (const std::string_view word : {"FUNCTION", "LOAD", "REPLACE"}) writer.Bulk(word);
    writer.Bulk(fmt::format(
        "#!lua name=lib\nredis.register_function('f', function() return {} end)", result));
  };
  for (const char* host : {"a", "b", "c"}) load(host, 1);
  for (const char* host : {"a", "b"}) {
    load(host, 2);
    CHECK_THAT(ErrorOf(copy.Run()), Catch::Contains("the same code for the library 'lib'"));
  }
  load("c", 2);
  REQUIRE_OK(copy.Run().status());
}

TEST_CASE("the addresses of nodes are parsed", "[follow][shards]") {
  const auto names = [](std::string_view address) {
    const auto nodes = ParseClusterNodes(
        fmt::format("id {} myself,master - 0 0 1 connected 7\n", address), {.host = "seed"});
    REQUIRE_OK(nodes.status());
    std::string text;
    for (const SourceAddress& each : nodes->at(0).addresses) text += each.Name() + " ";
    return text;
  };
  CHECK(names("::1:7@8,,shard-id=x") == "[::1]:7 ");
  CHECK(names("127.0.0.1:7@8,name") == "name:7 127.0.0.1:7 ");
  CHECK(names(":7@8") == "seed:6379 ");
  CHECK_FALSE(ParseClusterNodes("id :7@8 master - 0 0 1 connected 0-16384", {}).ok());
  CHECK_FALSE(ParseClusterNodes("id :7@8 master", {}).ok());
}

}  // namespace
}  // namespace nokv::backup::follow_test
