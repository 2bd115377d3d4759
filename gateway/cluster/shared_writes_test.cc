// Tests that neighbouring writes of one client share transactions, on a simulated cluster.
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/stored_object.h"
#include "gateway/cluster/test_fixture.h"

namespace nokv::cluster {
namespace {

struct PipelineFixture : Fixture {
  PipelineFixture()
      : Fixture({}, {"\xff", backend::PlaceStart(0, backend::kPlaces / 4),
                     backend::PlaceStart(0, backend::kPlaces / 2), "\xffs"}) {}
};

TEST_CASE("a long pipeline of writes needs few requests", "[cluster]") {
  PipelineFixture f;
  std::string expected;
  for (int i = 0; i < 200; ++i) {
    const std::string key = std::to_string(i % 20);
    f.Add(1, {"SET", "s" + key, std::to_string(i), "EX", "100"});
    f.Add(1, {"INCR", "s" + key});
    f.Add(1, {"RPUSH", "l" + key, "v"});
    f.Add(1, {"HSET", "s" + key, "f", "v"});
    expected += std::string(kOk) + ":" + std::to_string(i + 1) +
                "\r\n:" + std::to_string(i / 20 + 1) +
                "\r\n-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";
  }
  const int requests = f.world.commands;
  f.Run();
  CHECK(f.TakeReplies(1) == expected);
  CHECK(f.world.commands - requests < 60);
  CHECK(f({"GET", "s19"}) == Bulk("200"));
  CHECK(f({"TTL", "s19"}) != ":-1\r\n");
}

TEST_CASE("a long pipeline that alternates between writes and reads needs few requests",
          "[cluster]") {
  PipelineFixture f;
  std::string expected;
  for (int i = 0; i < 500; ++i) {
    const std::string key = std::to_string(i % 20);
    f.Add(1, {"SET", key, std::to_string(i)});
    f.Add(1, {"GET", key});
    f.Add(1, {"GET", "none"});
    expected += std::string(kOk) + Bulk(std::to_string(i)) + std::string(kNil);
  }
  const int requests = f.world.commands;
  f.Run();
  CHECK(f.TakeReplies(1) == expected);
  CHECK(f.world.commands - requests < 100);
}

TEST_CASE("reads between writes see one moment", "[cluster]") {
  // Each client writes its key and then reads the other one. At least one of them must see the
  // other's write.
  PipelineFixture f;
  for (int i = 0; i < 50; ++i) {
    const std::string a = "a" + std::to_string(i);
    const std::string b = "b" + std::to_string(i);
    f.Add(1, {"SET", a, "1"});
    f.Add(2, {"SET", b, "1"});
    f.Add(1, {"GET", b});
    f.Add(2, {"GET", a});
    f.Add(1, {"SET", "c" + a, "1"});
    f.Add(2, {"SET", "c" + b, "1"});
    f.Run();
    CHECK((f.TakeReplies(1) + f.TakeReplies(2)).find(Bulk("1")) != std::string::npos);
  }
}

TEST_CASE("a write that can't be done does not keep its neighbours from happening", "[cluster]") {
  PipelineFixture f;
  f({"SET", "damaged", "v"});
  const std::string key = StoredKey(0, "damaged");
  client::TestData::Version version = f.world.data.Versions(key).back();
  version.value = "\x7f";
  f.world.data.Add(key, version);
  f.Add(1, {"SET", "a", "1"});
  f.Add(1, {"APPEND", "damaged", "v"});
  f.Add(1, {"SET", "b", "2"});
  f.Add(1, {"INCR", "b"});
  f.Run();
  const std::string replies = f.TakeReplies(1);
  CHECK_THAT(replies, Catch::StartsWith(std::string(kOk) + "-ERR NoKV: "));
  CHECK_THAT(replies, Catch::EndsWith("\r\n" + std::string(kOk) + ":3\r\n"));
  CHECK(f({"MGET", "a", "b"}) == "*2\r\n" + Bulk("1") + Bulk("3"));
}

TEST_CASE("a pipeline is done even if other clients change its keys all the time", "[cluster]") {
  Fixture f;  // All keys are in one region.
  f({"MSET", "n", "0", "k", ""});
  int transactions = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (!command.has_prewrite() || command.prewrite().mutations_size() < 2) return Fate::kArrives;
    ++transactions;
    for (const char* name : {"n", "k"}) {
      const std::string key = StoredKey(0, name);
      client::TestData::Version version = f.world.data.Versions(key).back();
      version.start = ++f.world.last_timestamp;
      version.commit = ++f.world.last_timestamp;
      f.world.data.Add(key, version);
    }
    return Fate::kArrives;
  };
  const bool has_counter = GENERATE(false, true);
  for (int i = 0; i < 5; ++i) {
    f.Add(1, {"APPEND", "k", "x"});
    if (has_counter) f.Add(1, {"INCR", "n"});
    f.Add(1, {"SET", "other", "v"});
  }
  f.Run();
  CHECK_THAT(f.TakeReplies(1), !Catch::Contains("-"));
  CHECK(f({"GET", "k"}) == Bulk("xxxxx"));
  CHECK(f({"GET", "n"}) == Bulk(has_counter ? "5" : "0"));
  CHECK(transactions <= 15);
}

TEST_CASE("pipelines of several clients to the same keys lose nothing", "[cluster]") {
  constexpr uint64_t kClients = 20;
  constexpr int kRounds = 30;
  PipelineFixture f;
  for (uint64_t id = 1; id <= kClients; ++id) {
    for (int i = 0; i < kRounds; ++i) {
      if (id % 2 == 0) f.Add(id, {"INCR", "n"});
      f.Add(id, {"RPUSH", "l", std::to_string(id)});
      f.Add(id, {"APPEND", "s", "x"});
    }
  }
  f.Run();
  for (uint64_t id = 1; id <= kClients; ++id) CHECK_THAT(f.TakeReplies(id), !Catch::Contains("-"));
  CHECK(f({"GET", "n"}) == Bulk("300"));
  CHECK(f({"LLEN", "l"}) == ":600\r\n");
  CHECK(f({"STRLEN", "s"}) == ":600\r\n");
}

TEST_CASE("a pipeline to a region that nobody leads stops there", "[cluster]") {
  PipelineFixture f;
  f({"MSET", "a", "1", "b", "1", "c", "1", "d", "1"});
  f.world.RegionOf(StoredKey(0, "a")).leader_store = 0;
  for (const char* key : {"b", "a", "c", "d"}) f.Add(1, {"INCR", key});
  f.Run();
  const std::string replies = f.TakeReplies(1);
  CAPTURE(replies);
  CHECK(std::count(replies.begin(), replies.end(), '\n') == 4);
  CHECK(replies.find("-UNKNOWN") == std::string::npos);
  CHECK(replies.starts_with(":2\r\n-TRYAGAIN"));
  CHECK(replies.find("\n:") == std::string::npos);
  f.world.RegionOf(StoredKey(0, "a")).leader_store = 1;
  CHECK(f({"MGET", "a", "b", "c", "d"}) ==
        "*4\r\n" + Bulk("1") + Bulk("2") + Bulk("1") + Bulk("1"));
}

TEST_CASE("pipelines to a busy list share transactions", "[cluster]") {
  PipelineFixture f;
  for (uint64_t id = 1; id <= 50; ++id) {
    for (int i = 0; i < 16; ++i) f.Add(id, {"RPUSH", "l", "v"});
  }
  const int requests = f.world.commands;
  f.Run();
  CHECK(f.world.commands - requests < 100);
  CHECK(f.TakeReplies(1).starts_with(":"));
  CHECK(f({"LLEN", "l"}) == ":800\r\n");
}

}  // namespace
}  // namespace nokv::cluster
