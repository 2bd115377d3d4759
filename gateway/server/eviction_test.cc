// Tests `maxmemory` with commands over the real engine.
#include "gateway/backend/engine_expiry.h"
#include "gateway/server/test_embedded.h"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace nokv::server {
namespace {

class CacheServer : public EmbeddedServer {
 public:
  using EmbeddedServer::EmbeddedServer;

  static constexpr uint64_t kPlenty = 1 << 30;

  void Limit(uint64_t bytes, const std::string& policy = "noeviction") {
    REQUIRE((*this)({"CONFIG", "SET", "maxmemory", std::to_string(bytes), "maxmemory-policy",
                     policy}) == "+OK\r\n");
  }

  // Lets the background work end first.
  backend::LimitFigures Figures() {
    for (int i = 0; i < 3 || storage.backend->is_behind(); ++i) Run();
    return storage.backend->size_limit().figures();
  }

  uint64_t Used() { return Figures().used_bytes; }

  void CheckSizeAfterRestart() {
    const uint64_t used = Used();
    Reopen();
    Limit(kPlenty);
    CHECK(Used() == used);
  }

  // Runs the command for `count` keys, whose names begin with words[1]. Returns the replies.
  std::string ForKeys(int count, Words words) {
    const std::string prefix = words[1];
    for (int i = 0; i < count; ++i) {
      words[1] = prefix + std::to_string(i);
      Add(1, words);
      if (i % 50 == 49) Run();
    }
    Run();
    storage.clock.Advance(absl::Seconds(1));
    std::string replies = TakeReplies(1);
    REQUIRE(replies.find('-') == std::string::npos);
    return replies;
  }

  int64_t Existing(int count, const std::string& prefix) {
    const std::string replies = ForKeys(count, {"EXISTS", prefix});
    return std::count(replies.begin(), replies.end(), '1');
  }

  static Words WithPairs(Words words, uint64_t pairs) {
    for (uint64_t i = 0; i < 2 * pairs; ++i) words.push_back(std::to_string(i));
    return words;
  }

  const std::string value = std::string(300, 'v');
};

EmbeddedServer::Words RandomSizeChange(Random& random) {
  const auto key = [&] { return std::to_string(random.Uniform(24)); };
  const uint64_t pairs = 1 + random.Uniform(random.OneIn(4) ? 1500 : 10);
  const std::string value(random.Uniform(random.OneIn(10) ? 700'000 : 600), 'v');
  if (random.OneIn(100)) return {"FLUSHDB"};
  if (random.OneIn(3)) {
    const std::vector<std::string> names = {"HSET", "HDEL", "SADD", "ZADD", "ZREM", "RPUSH"};
    return CacheServer::WithPairs({names[random.Uniform(names.size())], key()}, pairs);
  }
  const std::vector<EmbeddedServer::Words> commands = {
      {"SET", key(), value},
      {"APPEND", key(), value},
      {"XADD", key(), "*", "f", value},
      {"DEL", key(), key()},
      {"PEXPIRE", key(), "300"},
      {"RENAME", key(), key()},
      {"COPY", key(), key()},
      {"MOVE", key(), "1"},
      {"LPOP", key(), "700"},
      {"ZINCRBY", key(), "1", "1"},
      {"HPEXPIRE", key(), "300", "FIELDS", "2", "0", "2"},
      {"SWAPDB", "0", "1"}};
  return commands[random.Uniform(commands.size())];
}

TEST_CASE("the size follows all changes, also while it is counted", "[eviction]") {
  Random random(GENERATE(1u, 2u));
  CacheServer cache;
  for (int round = 0; round < 4; ++round) {
    cache.ForKeys(30, {"SET", "filler", std::string(100'000, 'v')});
    cache.Limit(0);
    cache.Limit(CacheServer::kPlenty);
    for (int i = 0; i < 80; ++i) {
      cache.Add(2, RandomSizeChange(random));
      if (random.OneIn(3)) cache.Run();
      cache.storage.clock.Advance(absl::Milliseconds(20));
    }
    cache.CheckSizeAfterRestart();
  }
  cache({"FLUSHALL"});
  CHECK(cache.Used() == 64);
}

TEST_CASE("the size is right after the clock has jumped past expiries", "[eviction]") {
  CacheServer cache;
  cache.Limit(CacheServer::kPlenty);
  cache.ForKeys(10, {"SET", "kept", cache.value});
  const uint64_t used = cache.Used();
  cache.ForKeys(100, {"SETEX", "brief", "10", cache.value});
  cache.storage.clock.Advance(absl::Hours(1));
  CHECK(cache.Used() == used);
}

TEST_CASE("keys are evicted on a full disk", "[eviction]") {
  CacheServer cache(/*reserve_bytes=*/2 << 20);
  cache.Limit(CacheServer::kPlenty);
  cache(CacheServer::WithPairs({"HSET", "hash"}, 2000));
  cache.storage.FillDisk();
  cache.Limit(1 << 20, "allkeys-lru");
  CHECK(cache.Used() <= 1 << 20);
  cache.CheckSizeAfterRestart();
}

TEST_CASE("each policy keeps the limit, and evicts only its keys", "[eviction]") {
  const backend::EvictionPolicy policy = backend::kEvictionPolicies[GENERATE(range(0u, 7u))];
  CAPTURE(policy.name);
  CacheServer cache;
  cache.Limit(300'000, std::string(policy.name));
  cache.ForKeys(200, {"SET", "kept", cache.value});
  cache.ForKeys(2000, {"SETEX", "page", "1000", cache.value});
  CHECK(cache.Used() <= 300'000);
  CHECK(cache.Used() > 299'000);
  CHECK(cache.Figures().evicted_keys + cache.storage.backend->Counts(0).keys == 2200);
  CHECK((cache.Existing(200, "kept") == 200) == policy.is_volatile);
}

TEST_CASE("used keys stay, even if they are neighbours", "[eviction]") {
  const std::string policy = GENERATE("allkeys-lru", "allkeys-lfu", "volatile-lru", "volatile-lfu");
  CAPTURE(policy);
  CacheServer cache;
  cache.Limit(CacheServer::kPlenty, policy);
  cache.ForKeys(800, {"SETEX", "{hot}", "1000", "v"});
  cache.ForKeys(1600, {"SETEX", "{old}", "1000", "v"});
  cache.ForKeys(800, {"GET", "{hot}"});
  cache.Limit(cache.Used(), policy);
  cache.ForKeys(800, {"SETEX", "{new}", "1000", "v"});
  CHECK(cache.Existing(800, "{hot}") >= 780);
  CHECK(cache.Existing(800, "{new}") >= 780);
}

TEST_CASE("volatile-ttl evicts the earliest expiries of all databases", "[eviction]") {
  CacheServer cache;
  cache.ForKeys(500, {"SETEX", "late", "2000", cache.value});
  cache({"SELECT", "7"});
  cache.ForKeys(500, {"SETEX", "soon", "1000", cache.value});
  cache.Limit(200'000, "volatile-ttl");
  CHECK(cache.Used() <= 200'000);
  CHECK(cache.storage.backend->Counts(0).keys == 500);
}

TEST_CASE("a key that loses its expiry after it was sampled stays", "[eviction]") {
  CacheServer cache;
  cache.ForKeys(500, {"SETEX", "page", "1000", cache.value});
  cache.Limit(CacheServer::kPlenty);
  cache.Limit(cache.Used() - 1, "volatile-random");
  cache.ForKeys(500, {"PERSIST", "page"});
  cache({"SETEX", "large", "1000", std::string(50'000, 'v')});
  CHECK(cache.Existing(500, "page") == 499);
  CHECK(cache({"EXISTS", "large"}) == ":0\r\n");
}

TEST_CASE("expiring fields don't make a key volatile", "[eviction]") {
  CacheServer cache;
  cache.Limit(CacheServer::kPlenty);
  cache.ForKeys(300, {"HSETEX", "hash", "EX", "100", "FIELDS", "1", "f", "v"});
  cache.Limit(cache.Used() + 50'000, GENERATE("volatile-lru", "volatile-ttl"));
  cache.ForKeys(500, {"SETEX", "page", "1000", cache.value});
  CHECK(cache({"SET", "large", std::string(60'000, 'v')}) == "+OK\r\n");
  CHECK(cache.Figures().evicted_keys == 500);
  CHECK(cache({"SET", "k", "v"}).starts_with("-OOM"));
  CHECK(cache.Existing(300, "hash") == 300);
}

TEST_CASE("a large collection makes room for many keys, and its watchers notice", "[eviction]") {
  CacheServer cache;
  cache.Limit(CacheServer::kPlenty);
  cache.ForKeys(1, CacheServer::WithPairs({"HSET", "hash"}, 5000));
  cache.ForKeys(10, {"SET", "old", cache.value});
  cache.Limit(cache.Used(), "allkeys-lru");
  cache({"WATCH", "hash0"});
  cache.ForKeys(300, {"SET", "page", cache.value});
  CHECK(cache.Figures().evicted_keys == 1);
  cache({"MULTI"});
  CHECK(cache({"EXEC"}) == "*-1\r\n");
}

TEST_CASE("writes fail while nothing can be evicted, until a deletion", "[eviction]") {
  CacheServer cache;
  cache(CacheServer::WithPairs({"HSET", "hash"}, 5000));
  cache.Limit(10'000, GENERATE("noeviction", "volatile-lru"));
  CHECK(cache({"SET", "k", "v"}).starts_with("-OOM command not allowed"));
  cache.storage.clock.Advance(absl::Seconds(2));
  CHECK(cache.Figures().exceeded_ms >= 2000);
  CHECK(cache({"DEL", "hash"}) == ":1\r\n");
  CHECK(cache({"SET", "k", "v"}) == "+OK\r\n");
  CHECK(cache.Figures().exceeded_ms == 0);
}

TEST_CASE("the limit holds while evictions fail", "[eviction]") {
  CacheServer cache;
  cache({"SET", "newer", "v"});
  WriteBatch unknown_format;
  unknown_format.SetWithExpiry(backend::EncodeObjectKey(0, "newer"), std::string(2000, '\xff'),
                               backend::kRecordsExpiryMark);
  REQUIRE(cache.storage.db->Write(unknown_format).ok());
  cache.Reopen();
  cache.Limit(1000, "allkeys-lru");
  for (int i = 0; i < 4; ++i) {
    CHECK(cache({"SET", "k", "v"}).starts_with("-OOM command not allowed"));
    cache.storage.clock.Advance(absl::Milliseconds(400));
  }
  CHECK(cache({"FLUSHDB"}) == "+OK\r\n");
  CHECK(cache({"SET", "k", "v"}) == "+OK\r\n");
}

TEST_CASE("reads change the usage of a key, and write nothing", "[eviction]") {
  CacheServer cache;
  cache.Limit(CacheServer::kPlenty, "allkeys-lru");
  cache({"CONFIG", "SET", "lfu-log-factor", "0"});
  cache({"SET", "k", "v"});
  const uint64_t written = cache.storage.db->GetStats().writes;
  cache.storage.clock.Advance(absl::Seconds(7));
  for (const char* const name : {"EXISTS", "TYPE", "TTL", "WATCH"}) cache({name, "k"});
  cache({"CLIENT", "NO-TOUCH", "ON"});
  cache({"GET", "k"});
  cache({"EVAL", "return redis.call('get', 'k')", "0"});
  CHECK(cache({"OBJECT", "IDLETIME", "k"}) == ":7\r\n");
  cache({"TOUCH", "k"});
  CHECK(cache({"OBJECT", "IDLETIME", "k"}) == ":0\r\n");
  cache({"CLIENT", "NO-TOUCH", "OFF"});
  cache.Limit(0, "allkeys-lfu");
  cache({"EVAL", "return redis.call('get', 'k')", "0"});
  CHECK(cache({"OBJECT", "FREQ", "k"}) == ":7\r\n");
  cache.storage.clock.Advance(absl::Minutes(3));
  CHECK(cache({"OBJECT", "FREQ", "k"}) == ":4\r\n");
  CHECK(cache.storage.db->GetStats().writes == written);
}

TEST_CASE("a used key stays among more keys than the usage table holds", "[eviction]") {
  CacheServer cache;
  cache.Limit(300'000, GENERATE("allkeys-lru", "allkeys-lfu"));
  cache.ForKeys(50, {"SET", "hot", "v"});
  for (int i = 0; i < 24; ++i) {
    cache.ForKeys(50, {"GET", "hot"});
    cache.ForKeys(500, {"SET", std::to_string(i) + ":", "v"});
  }
  CHECK(cache.Figures().evicted_keys > 3000);
  CHECK(cache.Existing(50, "hot") == 50);
}

}  // namespace
}  // namespace nokv::server
