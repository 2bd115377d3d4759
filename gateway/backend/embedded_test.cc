// Tests the keyspace over the real engine, on a file system in memory.
#include "gateway/backend/embedded.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/micros_clock.h"
#include "gateway/backend/test_fixture.h"

#include <catch2/catch.hpp>

#include <map>

namespace nokv::backend {
namespace {

TEST_CASE("a requested sync covers this batch and earlier ones", "[backend]") {
  Fixture fixture;
  fixture.Run({Put(0, "a", "1")});
  fixture.backend->RequestSync();
  fixture.Run({Put(0, "b", "2")});
  Random random(1);
  fixture.memory.PowerCut(random, vfs::PowerCutMode::kKeepNothing);
  fixture.Reopen();
  CHECK(fixture.Get(0, "a") == "1");
  CHECK(fixture.Get(0, "b") == "2");
}

TEST_CASE("commands of a batch see the effects of earlier ones", "[backend]") {
  Fixture fixture;
  std::optional<std::string> seen;
  fixture.Run({Put(0, "k", "1"), Put(0, "k", "2"),
               [&](Keyspace& keyspace) -> absl::Status {
                 ASSIGN_OR_RETURN(const Object* object, keyspace.Find(0, "k"));
                 if (object != nullptr) seen = std::string(object->payload);
                 return absl::OkStatus();
               },
               Remove(0, "k"), Put(1, "k", "other")});
  CHECK(seen == "2");
  CHECK(fixture.Get(0, "k") == std::nullopt);
  CHECK(fixture.Get(1, "k") == "other");
}

TEST_CASE("a batch is one write", "[backend]") {
  Fixture fixture;
  fixture.Run({Put(0, "k", "1")});
  const uint64_t before = fixture.db->GetStats().last_sequence;
  std::vector<Body> bodies;
  for (int i = 0; i < 100; ++i) bodies.push_back(Put(0, "k", std::to_string(i)));
  const uint64_t writes = fixture.db->GetStats().writes;
  fixture.Run(std::move(bodies));
  CHECK(fixture.db->GetStats().writes == writes + 1);  // 100 changes of one key are one write.
  CHECK(fixture.db->GetStats().last_sequence > before);
  CHECK(fixture.Get(0, "k") == "99");
}

TEST_CASE("commands see the same data, whichever keys the batch names", "[backend]") {
  // Keys that the commands name in advance: none; the right key, with and without its value; a key
  // of another database.
  const std::vector<std::vector<KeyUse>> namings = {
      {},
      {{0, "k", true}},
      {{0, "k", false}},
      {{0, "k", false}, {0, "k", true}},
      {{1, "k", false}, {0, "other", true}},
  };
  for (const std::vector<KeyUse>& named : namings) {
    for (const bool flushes : {false, true}) {
      Fixture fixture;
      const uint64_t expiry_ms = fixture.now() + 10'000;
      // Find() recognizes keys of the KeyUse by their address.
      const std::string_view word = named.empty() ? "k" : named[0].key;
      fixture.Run({Put(0, "k", "old", expiry_ms), Put(0, "other", "1")});
      if (flushes) REQUIRE(fixture.db->Flush().ok());
      std::vector<std::string> seen;
      const Body look = [&](Keyspace& keyspace) -> absl::Status {
        ASSIGN_OR_RETURN(const Object* object, keyspace.Find(0, word));
        seen.push_back(object == nullptr
                           ? "none"
                           : fmt::format("{} {}", object->payload, object->expiry_ms == expiry_ms));
        return absl::OkStatus();
      };
      fixture.Run({look, Put(0, "k", "new"), look, Remove(0, "k"), look, Put(0, "k", "last")},
                  named);
      REQUIRE(seen == std::vector<std::string>{"old true", "new false", "none"});
      REQUIRE(fixture.Get(0, "k") == "last");
      REQUIRE(fixture.backend->Counts(0) == KeyCounts{2, 0});
      REQUIRE(fixture.backend->Counts(1) == KeyCounts{});
      REQUIRE(fixture.StoredObjects(0) == 2);
      REQUIRE(fixture.ExpiryRecords(0) == 0);
    }
  }
}

TEST_CASE("a key that was named before a FLUSHALL is gone after it", "[backend]") {
  Fixture fixture;
  fixture.Run({Put(0, "k", "old")});
  const auto look = [](Keyspace& keyspace) -> absl::Status {
    ASSIGN_OR_RETURN(const Object* object, keyspace.Find(0, "k"));
    REQUIRE(object == nullptr);
    return absl::OkStatus();
  };
  fixture.Run({Clear({}), look}, {{0, "k", false}});
  REQUIRE(fixture.backend->Counts(0) == KeyCounts{});
}

TEST_CASE("a batch that only reads writes nothing", "[backend]") {
  Fixture fixture;
  fixture.Run({Put(0, "k", "1")});
  const uint64_t writes = fixture.db->GetStats().writes;
  CHECK(fixture.Get(0, "k") == "1");
  CHECK(fixture.Get(0, "absent") == std::nullopt);
  fixture.Run({Remove(0, "absent")});
  CHECK(fixture.db->GetStats().writes == writes);
}

TEST_CASE("counts and data come back after a restart", "[backend]") {
  Fixture fixture;
  fixture.Run({Put(0, "a", "1"), Put(0, "b", std::string(1000, 'x')), Put(5, "c", "3"),
               Put(0, "d", "4", fixture.now() + 1000)});
  fixture.Run({Remove(0, "a"), Put(0, "b", "again")});
  fixture.Reopen();
  CHECK(fixture.backend->Counts(0) == KeyCounts{.keys = 2, .expiring = 1});
  CHECK(fixture.backend->Counts(5) == KeyCounts{.keys = 1, .expiring = 0});
  CHECK(fixture.Get(0, "b") == "again");
  CHECK(fixture.Get(5, "c") == "3");
}

TEST_CASE("clearing removes earlier keys and keeps later ones", "[backend]") {
  Fixture fixture;
  fixture.Run({Put(0, "a", "1"), Put(1, "b", "2"), Put(0, "e", "5", fixture.now() + 10)});
  fixture.Run({Put(0, "c", "3"), Clear(0), Put(0, "d", "4"), Remove(0, "a")});
  CHECK(fixture.Get(0, "a") == std::nullopt);
  CHECK(fixture.Get(0, "c") == std::nullopt);
  CHECK(fixture.Get(0, "d") == "4");
  CHECK(fixture.Get(1, "b") == "2");
  CHECK(fixture.backend->Counts(0) == KeyCounts{.keys = 1, .expiring = 0});
  CHECK(fixture.ExpiryRecords(0) == 0);
  fixture.Run({Clear(std::nullopt)});
  fixture.Reopen();
  CHECK(fixture.backend->Counts(0).keys == 0);
  CHECK(fixture.backend->Counts(1).keys == 0);
  CHECK(fixture.Get(1, "b") == std::nullopt);
  CHECK(fixture.StoredObjects(0) == 0);
}

TEST_CASE("clearing all databases keeps the system's data", "[backend]") {
  Fixture fixture;
  fixture.Run({Put(0, "k", "v"), Put(kSystemDatabase, "k", "system")});
  fixture.Run({Clear(std::nullopt)});
  fixture.Reopen();
  CHECK_FALSE(fixture.Get(0, "k"));
  CHECK(fixture.Get(kSystemDatabase, "k") == "system");
  CHECK(fixture.backend->Counts(0).keys == 0);
  fixture.Run({Remove(kSystemDatabase, "k")});
  CHECK(fixture.StoredObjects(kSystemDatabase) == 0);
}

TEST_CASE("clearing an empty database writes nothing", "[backend]") {
  Fixture fixture;
  fixture.Run({Put(3, "k", "v")});
  const uint64_t writes = fixture.db->GetStats().writes;
  fixture.Run({Clear(std::nullopt)});
  CHECK(fixture.db->GetStats().writes == writes + 3);  // Deletes two ranges and a count record.
  fixture.Run({Clear(std::nullopt)});
  CHECK(fixture.db->GetStats().writes == writes + 3);
}

TEST_CASE("clearing removes records that no key owns", "[backend]") {
  Fixture fixture;
  REQUIRE(fixture.db->Set(RecordKey(Collection{.id = 1}, "f"), "v").ok());
  REQUIRE(fixture.StoredObjects(0) == 1);
  fixture.Run({Clear(0)});
  CHECK(fixture.StoredObjects(0) == 0);
}

TEST_CASE("an expired key is gone at once, and counted down in the next batch", "[backend]") {
  Fixture fixture;
  fixture.Run({Put(0, "k", "v", fixture.now() + 100), Put(0, "stays", "v")});
  fixture.clock.Advance(absl::Milliseconds(101));
  CHECK(fixture.Get(0, "k") == std::nullopt);
  CHECK(fixture.backend->Counts(0) == KeyCounts{.keys = 1, .expiring = 0});
  CHECK(fixture.backend->expired_keys() == 1);
  CHECK(fixture.StoredObjects(0) == 1);
  CHECK(fixture.ExpiryRecords(0) == 0);
}

TEST_CASE("the time of TIME advances within a batch, and that of expiry does not", "[backend]") {
  Fixture fixture;
  const uint64_t start_ms = fixture.now();
  fixture.Run({[&](Keyspace& keyspace) {
    const uint64_t first = keyspace.ReadClockMicros();
    CHECK(first / 1000 == start_ms);
    fixture.clock.Advance(absl::Microseconds(2007));
    CHECK(keyspace.ReadClockMicros() == first + 2007);
    CHECK(keyspace.ReadClockMicros() == first + 2007);
    CHECK(keyspace.now_ms() == start_ms);
    return absl::OkStatus();
  }});
}

TEST_CASE("two readings for TIME differ, even within a microsecond", "[backend]") {
  struct FastClock final : Clock {
    uint64_t WallMillis() override { return WallMicros() / 1000; }

    uint64_t WallMicros() override { return 1000 + ++reads / 50; }

    uint64_t MonotonicNanos() override { return 0; }

    void SleepFor(absl::Duration) override {}

    uint64_t reads = 0;
  };

  FastClock fast;
  MicrosClock clock(fast);
  for (uint64_t micros = 1000; micros < 1010; ++micros) CHECK(clock.Read() == micros);
}

TEST_CASE("a clock that steps ahead within a batch shows no empty value", "[backend]") {
  Fixture fixture;
  fixture.Run({Put(0, "key", "value", fixture.now() + 1000)});
  std::optional<std::string> seen;
  const Body look = [&](Keyspace& keyspace) -> absl::Status {
    fixture.clock.Advance(absl::Hours(1));
    ASSIGN_OR_RETURN(const Object* object, keyspace.Find(0, "key"));
    if (object != nullptr) seen = std::string(object->payload);
    return absl::OkStatus();
  };
  fixture.Run({look}, {{.database = 0, .key = "key", .wants_value = false}});
  REQUIRE(seen != "");
  REQUIRE(fixture.Get(0, "key") == std::nullopt);
  REQUIRE(fixture.backend->Counts(0) == KeyCounts{});
}

TEST_CASE("a key that was given another expiry, or none, does not expire at the old one",
          "[backend]") {
  Fixture fixture;
  const uint64_t soon = fixture.now() + 100;
  fixture.Run({Put(0, "later", "v", soon), Put(0, "never", "v", soon), Put(0, "gone", "v", soon)});
  fixture.Run({Put(0, "later", "v", soon + 1000), Put(0, "never", "v"), Remove(0, "gone")});
  CHECK(fixture.ExpiryRecords(0) == 1);
  fixture.clock.Advance(absl::Milliseconds(200));
  CHECK(fixture.Get(0, "later") == "v");
  CHECK(fixture.Get(0, "never") == "v");
  CHECK(fixture.backend->Counts(0) == KeyCounts{.keys = 2, .expiring = 1});
}

TEST_CASE("keys that expired while nobody served are counted down after the start", "[backend]") {
  Fixture fixture;
  std::vector<Body> bodies;
  for (int i = 0; i < 1000; ++i) {
    bodies.push_back(Put(2, std::to_string(i), "v", fixture.now() + 100));
  }
  fixture.Run(std::move(bodies));
  // Long enough for the engine to drop the expired objects itself.
  fixture.clock.Advance(absl::Hours(24));
  fixture.Reopen();
  CHECK(fixture.backend->Counts(2).keys == 1000);
  fixture.Run({Put(2, "5", "new"), Put(2, "6", "new", fixture.now() + 1000)});
  for (int i = 0; i < 10; ++i) fixture.Run({});
  CHECK(fixture.backend->Counts(2) == KeyCounts{.keys = 2, .expiring = 1});
  CHECK(fixture.Get(2, "5") == "new");
  CHECK(fixture.ExpiryRecords(2) == 1);
}

TEST_CASE("only the commands whose effect is lost fail, and reads go on", "[backend]") {
  Fixture fixture;
  fixture.Run({Put(0, "k", "old")});
  fixture.memory.SetCapacityBytes(fixture.memory.UsedBytes());
  std::string seen;
  std::vector<absl::Status> failures;
  // Writes succeed as long as the preallocated segment has space: fill it up.
  for (int i = 0; i < 10'000; ++i) {
    failures = fixture.Run({[&](Keyspace& keyspace) -> absl::Status {
                              ASSIGN_OR_RETURN(const Object* object, keyspace.Find(0, "k"));
                              seen = object->payload;
                              return absl::OkStatus();
                            },
                            Put(0, "big" + std::to_string(i), std::string(4000, 'x'))});
    if (!failures[1].ok()) break;
  }
  CHECK(failures[0].ok());
  CHECK(absl::IsResourceExhausted(failures[1]));
  CHECK(seen == "old");
  const uint64_t keys = fixture.backend->Counts(0).keys;
  fixture.memory.SetCapacityBytes(UINT64_MAX / 2);
  fixture.clock.Advance(absl::Seconds(10));
  failures = fixture.Run({Put(0, "k", "new")});
  CHECK(failures[0].ok());
  CHECK(fixture.Get(0, "k") == "new");
  CHECK(fixture.backend->Counts(0).keys == keys);
  CHECK(fixture.StoredObjects(0) == keys);
}

TEST_CASE("a key that is too long to be stored is absent", "[backend]") {
  Fixture fixture;
  const std::string key(70'000, 'k');
  CHECK(fixture.Get(0, key) == std::nullopt);
  CHECK(fixture.Run({Remove(0, key)})[0].ok());
}

TEST_CASE("keys on a full disk can expire earlier, but not later", "[backend]") {
  Fixture fixture(4 << 20);
  const uint64_t hour_ms = 3'600'000;
  const uint64_t start_ms = fixture.now();
  fixture.Run({Put(0, "a", "1"), Put(0, "b", "2", start_ms + 2 * hour_ms)});
  fixture.FillDisk();
  const auto expire = [&](const std::string& key, uint64_t expiry_ms) {
    return fixture.Run({[&](Keyspace& keyspace) -> absl::Status {
      ASSIGN_OR_RETURN(const Object* const found, keyspace.Find(0, key));
      Object object = *found;
      object.expiry_ms = expiry_ms;
      return keyspace.Put(0, key, object);
    }})[0];
  };
  CHECK(absl::IsResourceExhausted(expire("b", start_ms + 3 * hour_ms)));
  CHECK(absl::IsResourceExhausted(fixture.Run({Put(0, "a", "9", start_ms + hour_ms)})[0]));
  CHECK(expire("a", start_ms + hour_ms).ok());
  CHECK(expire("b", start_ms + hour_ms).ok());
  CHECK(fixture.Get(0, "a") == "1");
  fixture.clock.Advance(absl::Minutes(90));
  CHECK(fixture.Get(0, "a") == std::nullopt);
  CHECK(fixture.Get(0, "b") == std::nullopt);
}

TEST_CASE("a full disk takes removals, and the counts stay true", "[backend]") {
  const bool writes_again = GENERATE(false, true);
  Fixture fixture(2 << 20);
  const uint64_t hour_ms = 3'600'000;  // Long, because writes slow down as the disk fills.
  fixture.Run({Put(0, "a", "1"), Put(0, "b", "2", fixture.now() + 2 * hour_ms), Put(3, "c", "3"),
               Put(0, "soon", "4", fixture.now() + hour_ms), Put(4, "stays", "5")});
  fixture.FillDisk();
  const uint64_t keys = fixture.backend->Counts(0).keys;
  CHECK(fixture.Run({Put(0, "a", std::string(4000, 'y'))})[0].code() ==
        absl::StatusCode::kResourceExhausted);

  SECTION("of keys") {
    const std::vector<absl::Status> failures = fixture.Run(
        {Remove(0, "a"), Put(0, "new", std::string(4000, 'x')), Remove(3, "c"), Remove(0, "b")});
    CHECK(failures[0].ok());
    CHECK_FALSE(failures[1].ok());
    CHECK(failures[2].ok());
    CHECK(failures[3].ok());
    CHECK(fixture.backend->Counts(0) == KeyCounts{.keys = keys - 2, .expiring = 1});
  }
  SECTION("of expired keys, also while others try to write") {
    fixture.clock.Advance(absl::Minutes(90));
    const bool is_set = fixture.Run({Put(0, "new", std::string(4000, 'x'))})[0].ok();
    CHECK(fixture.backend->expired_keys() == 1);
    CHECK(fixture.backend->Counts(0) == KeyCounts{.keys = is_set ? keys : keys - 1, .expiring = 1});
  }
  SECTION("of everything") {
    CHECK(fixture.Run({Clear(std::nullopt)})[0].ok());
    CHECK(fixture.backend->Counts(0) == KeyCounts{});
  }

  // Reopening finds the right counts, whether or not the full disk could store them.
  if (writes_again) {
    fixture.memory.SetCapacityBytes(UINT64_MAX / 2);
    fixture.clock.Advance(absl::Milliseconds(200));
    CHECK(fixture.Run({Put(5, "k", "v")})[0].ok());
  }
  const KeyCounts counts = fixture.backend->Counts(0);
  fixture.memory.SetCapacityBytes(UINT64_MAX / 2);
  fixture.Reopen();
  CHECK(fixture.backend->Counts(0) == counts);
  for (int i = 0; i < kDatabases; ++i) {
    CHECK(fixture.backend->Counts(i).keys == fixture.StoredObjects(i));
  }
}

TEST_CASE("the count agrees with the data after any history", "[backend]") {
  const uint64_t seed = 42;
  CAPTURE(seed);
  Random random(seed);
  Fixture fixture;
  std::map<std::string, std::pair<std::string, uint64_t>> model;
  for (int step = 0; step < 400; ++step) {
    std::vector<Body> bodies;
    for (uint64_t i = random.Uniform(10); i > 0; --i) {
      const std::string key = std::to_string(random.Uniform(30));
      const std::string value = std::to_string(random.Next());
      switch (random.Uniform(10)) {
        case 0:
          if (!random.OneIn(10)) break;
          bodies.push_back(Clear(std::nullopt));
          model.clear();
          break;
        case 1:
        case 2:
          bodies.push_back(Remove(0, key));
          model.erase(key);
          break;
        case 3:
        case 4:
        case 5: {
          const uint64_t expiry_ms = fixture.now() + 1 + random.Uniform(500);
          bodies.push_back(Put(0, key, value, expiry_ms));
          model[key] = {value, expiry_ms};
          break;
        }
        default:
          bodies.push_back(Put(0, key, value));
          model[key] = {value, 0};
      }
    }
    fixture.Run(std::move(bodies));
    fixture.clock.Advance(absl::Milliseconds(random.Uniform(50)));
    if (random.OneIn(40)) fixture.clock.Advance(absl::Hours(1));
    if (random.OneIn(20)) fixture.Reopen();
    if (random.OneIn(30)) REQUIRE(fixture.db->Flush().ok());
    std::erase_if(model, [&](const auto& item) {
      return item.second.second != 0 && fixture.now() > item.second.second;
    });
    fixture.Run({});  // Removes expired keys.
    CAPTURE(step);
    REQUIRE(fixture.backend->Counts(0).keys == model.size());
    REQUIRE(fixture.StoredObjects(0) == model.size());
    REQUIRE(fixture.ExpiryRecords(0) == fixture.backend->Counts(0).expiring);
  }
  for (const auto& [key, entry] : model) CHECK(fixture.Get(0, key) == entry.first);
}

TEST_CASE("a keyspace of a newer format is refused", "[backend]") {
  Fixture fixture;
  REQUIRE(fixture.db->Set(FormatKey(), "\x06").ok());
  CHECK(absl::IsUnimplemented(EmbeddedBackend::Create(*fixture.db, fixture.clock).status()));
}

}  // namespace
}  // namespace nokv::backend
