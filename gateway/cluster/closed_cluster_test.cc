// Tests a gateway whose cluster a restore has closed.
#include "gateway/cluster/region_watch.h"
#include "gateway/cluster/test_fixture.h"

#include <optional>

namespace nokv::cluster::closed_cluster_test {
namespace {

using Catch::StartsWith;

void Close(TestWorld& world) {
  world.refuse = [](uint64_t, const kv::v1::Command& command) {
    std::optional<errors::v1::RegionError> error;
    if (command.has_get() || command.has_batch_get() || command.has_scan() ||
        command.has_prewrite() || command.has_take_turn()) {
      error.emplace().mutable_being_restored();
    }
    return error;
  };
}

TEST_CASE("commands that use data reply LOADING at once, and work again later", "[cluster]") {
  const std::string library = "#!lua name=l\nredis.register_function('f', function() return 7 end)";
  const std::vector<Words> commands = {{"GET", "k"},
                                       {"SET", "k", "w"},
                                       {"SET", "k", std::string(1 << 20, 'w')},
                                       {"INCR", "n"},
                                       {"MSET", "a", "1", "b", "2"},
                                       {"LPUSH", "list", "x"},
                                       {"BLPOP", "list", "0"},
                                       {"DBSIZE"},
                                       {"SCAN", "0"},
                                       {"KEYS", "*"},
                                       {"FLUSHALL"},
                                       {"EVAL", "return redis.call('GET', 'k')", "0"},
                                       {"EVAL", "return redis.pcall('GET', 'k')", "0"},
                                       {"FUNCTION", "LIST"},
                                       {"FCALL", "f", "0"}};
  Fixture f;
  REQUIRE(f({"SET", "k", "v"}) == kOk);
  REQUIRE(f({"FUNCTION", "LOAD", library}) == Bulk("l"));
  Close(f.world);
  for (const Words& words : commands) {
    INFO(words.front());
    const uint64_t before = f.world.time.MonotonicNanos();
    CHECK_THAT(f(words), StartsWith("-LOADING NoKV: the cluster is closed"));
    CHECK(f.world.time.MonotonicNanos() - before < 100'000'000);
  }
  CHECK(f({"PING"}) == "+PONG\r\n");
  CHECK_THAT(f({"INFO"}), StartsWith("$"));

  f.world.refuse = nullptr;
  CHECK(f({"GET", "k"}) == Bulk("v"));
  CHECK(f({"DBSIZE"}) == ":1\r\n");
  CHECK(f({"FCALL", "f", "0"}) == ":7\r\n");
}

TEST_CASE("after LOADING, the rest of a pipeline is not done either", "[cluster]") {
  Fixture f;
  Close(f.world);
  f.Add(1, {"KEYS", "*"});
  f.Add(1, {"INCR", "n"});
  f.world.fate = [&f](const std::string&, const kv::v1::Command& command) {
    if (command.has_prewrite()) f.world.refuse = nullptr;  // The cluster opens in between.
    return Fate::kArrives;
  };
  f.Run();
  CHECK_THAT(f.TakeReplies(1), StartsWith("-LOADING") && Catch::Contains("\r\n-LOADING"));
  f.world.refuse = nullptr;
  CHECK(f({"GET", "n"}) == kNil);
}

TEST_CASE("a large value that was begun before a restore is not published", "[cluster]") {
  Fixture f;
  uint64_t opened_ts = 0;
  f.world.refuse = [&](uint64_t, const kv::v1::Command& command) {
    if (command.has_prewrite() && opened_ts == 0) opened_ts = f.world.NextTimestamp();
    std::optional<errors::v1::RegionError> error;
    if (command.has_scan() && command.scan().read_ts() < opened_ts)
      error.emplace().mutable_being_restored();
    return error;
  };
  Words words = {"SADD", "s"};
  for (int i = 0; i < 25'000; ++i) words.push_back(std::to_string(i));
  CHECK_THAT(f(words), StartsWith("-LOADING"));
  CHECK(f({"EXISTS", "s"}) == ":0\r\n");
}

TEST_CASE("a new gateway finds the cluster closed, and not its regions lost", "[cluster]") {
  Fixture f;
  RegionWatch watch(f.client, f.world, f.world.time);
  Close(f.world);
  const ClusterState state = watch.Look([] { return false; });
  CHECK(state.is_closed);
  CHECK(state.has_pd);
  CHECK(state.lost_regions.empty());
  f.world.refuse = nullptr;
  CHECK_FALSE(watch.Look([] { return false; }).is_closed);
}

}  // namespace
}  // namespace nokv::cluster::closed_cluster_test
