#include "gateway/cluster/expired_keys.h"

#include "gateway/cluster/test_fixture.h"

namespace nokv::cluster {
namespace {

struct Watched {
  Watched() { f.host.event_classes = command::kExpiredEvent | command::kKeyeventChannel; }

  // Returns the keys that have expired as "database key".
  std::vector<std::string> Take() { return Take(expired); }

  static std::vector<std::string> Take(ExpiredKeys& gateway) {
    std::vector<std::string> texts;
    for (bool has_more = true; has_more;) {
      const absl::StatusOr<ExpiredPage> page = gateway.Take();
      REQUIRE(page.ok());
      has_more = page->has_more;
      for (const backend::DecodedKey& key : page->keys) {
        texts.push_back(std::to_string(key.database) + " " + key.key);
      }
    }
    return texts;
  }

  Fixture f;
  ExpiredKeys expired{f.client, f.world.time};
};

using Keys = std::vector<std::string>;

TEST_CASE("an expired key is reported once, when its time has come", "[cluster]") {
  Watched w;
  CHECK(w.f({"SET", "blind", "v", "PX", "1000"}) == kOk);
  CHECK(w.f({"HSET", "hash", "f", "v"}) == ":1\r\n");
  CHECK(w.f({"PEXPIRE", "hash", "2000"}) == ":1\r\n");
  CHECK(w.f({"SELECT", "3"}) == kOk);
  CHECK(w.f({"SETEX", "third", "3", "v"}) == kOk);
  CHECK(w.Take() == Keys{});
  w.f.world.time.RunFor(absl::Milliseconds(1'500));
  CHECK(w.Take() == Keys{"0 blind"});
  CHECK(w.Take() == Keys{});
  w.f.world.time.RunFor(absl::Milliseconds(2'000));
  CHECK(w.Take() == Keys{"0 hash", "3 third"});
  CHECK(w.Take() == Keys{});
}

TEST_CASE("a key that was deleted, overwritten or kept has not expired", "[cluster]") {
  Watched w;
  for (const char* key : {"deleted", "overwritten", "replaced", "persisted", "later", "counter"}) {
    CHECK(w.f({"SET", key, "1", "PX", "1000"}) == kOk);
  }
  CHECK(w.f({"DEL", "deleted"}) == ":1\r\n");
  CHECK(w.f({"SET", "overwritten", "w"}) == kOk);
  CHECK(w.f({"SET", "replaced", "w"}) == kOk);
  CHECK(w.f({"DEL", "replaced"}) == ":1\r\n");
  CHECK(w.f({"PERSIST", "persisted"}) == ":1\r\n");
  CHECK(w.f({"PEXPIRE", "later", "5000"}) == ":1\r\n");
  CHECK(w.f({"INCR", "counter"}) == ":2\r\n");  // Keeps its expiry.
  w.f.world.time.RunFor(absl::Milliseconds(1'500));
  CHECK(w.Take() == Keys{"0 counter"});
  w.f.world.time.RunFor(absl::Milliseconds(5'000));
  CHECK(w.Take() == Keys{"0 later"});
}

TEST_CASE("many keys with a new expiry don't hide an expired one", "[cluster]") {
  Watched w;
  constexpr int kRenewed = 2 * ExpiredKeys::kKeysPerCall;
  for (const char* life_ms : {"100000", "900000"}) {
    for (int i = 0; i < kRenewed; ++i) {
      w.f.Add(1, {"SET", std::to_string(i), "v", "PX", life_ms});
      if (i % 100 == 99) w.f.Run();
    }
  }
  w.f.TakeReplies(1);
  CHECK(w.f({"SET", "gone", "v", "PX", "100000"}) == kOk);
  w.f.world.time.RunFor(absl::Seconds(200));
  CHECK(w.Take() == Keys{"0 gone"});
}

TEST_CASE("expired keys that can't be read are reported later, up to a limit", "[cluster]") {
  Watched w;
  const uint32_t count = GENERATE(1u, ExpiredKeys::kKeysPerCall + 100);
  CHECK(w.f({"SELECT", "3"}) == kOk);  // This database is in the third region.
  for (uint32_t i = 0; i < count; ++i) {
    REQUIRE(w.f({"SET", std::to_string(i), "v", "PX", "1000"}) == kOk);
  }
  CHECK(w.f({"SELECT", "0"}) == kOk);
  CHECK(w.f({"SET", "reachable", "v", "PX", "2000"}) == kOk);
  w.f.world.time.RunFor(absl::Seconds(3));
  w.f.world.regions[2].leader_store = 0;
  CHECK(w.Take() == Keys{"0 reachable"});
  w.f.world.time.RunFor(absl::Seconds(10));
  CHECK(w.Take() == Keys{});
  const uint64_t retried_ms = w.f.world.time.WallMillis();
  CHECK(w.Take() == Keys{});
  CHECK(w.f.world.time.WallMillis() - retried_ms < 1000);  // It didn't wait for the region again.

  w.f.world.regions[2].leader_store = 3;
  w.f.world.time.RunFor(absl::Seconds(10));

  CHECK(w.Take().size() == std::min(count, ExpiredKeys::kKeysPerCall));
  CHECK(w.Take() == Keys{});
}

TEST_CASE("an expired key is reported once if the removal of its record times out", "[cluster]") {
  Watched w;
  const Fate fate = GENERATE(Fate::kReplyLost, Fate::kLost, Fate::kLate, Fate::kUnknown);
  CHECK(w.f({"SET", "a", "v", "PX", "1000"}) == kOk);
  CHECK(w.f({"SET", "b", "v", "PX", "1000"}) == kOk);
  CHECK(w.Take() == Keys{});
  w.f.world.time.RunFor(absl::Milliseconds(1'500));
  w.f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    return command.has_scan() ? Fate::kArrives : fate;
  };
  CHECK_FALSE(w.expired.Take().ok());
  CHECK_FALSE(w.expired.Take().ok());

  w.f.world.fate = [](const std::string&, const kv::v1::Command&) { return Fate::kArrives; };

  size_t reported = 0;
  if (GENERATE(false, true)) {  // Another gateway searches first.
    ExpiredKeys other{w.f.client, w.f.world.time};
    reported = Watched::Take(other).size();
    CHECK(reported != 1);
  }
  CHECK(w.Take() == (reported == 2 ? Keys{} : Keys{"0 a", "0 b"}));
  CHECK(w.Take() == Keys{});
}

TEST_CASE("a search for expired keys begins where the last one ended", "[cluster]") {
  Watched w;
  std::string start;
  w.f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (command.has_scan()) start = command.scan().start_key();
    return Fate::kArrives;
  };
  CHECK(w.f({"SET", "k", "v", "PX", "1000"}) == kOk);
  w.f.world.time.RunFor(absl::Milliseconds(1'500));
  CHECK(w.Take() == Keys{"0 k"});
  const std::string end = DueStart(w.f.world.time.WallMillis());
  w.f.world.time.RunFor(absl::Milliseconds(1'500));
  CHECK(w.Take() == Keys{});
  CHECK(start >= DueStart(w.f.world.time.WallMillis() - 1'600));
  CHECK(start <= end);
}

TEST_CASE("without a wish for events, writes store no due records", "[cluster]") {
  Watched w;
  w.f.host.event_classes = command::kStringEvent | command::kKeyeventChannel;
  CHECK(w.f({"SET", "k", "v", "PX", "1000"}) == kOk);
  w.f.world.time.RunFor(absl::Milliseconds(1'500));
  CHECK(w.Take() == Keys{});
}

}  // namespace
}  // namespace nokv::cluster
