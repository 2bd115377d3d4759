#include "gateway/backend/row_cache.h"

#include "engine/base/random.h"
#include "gateway/backend/test_fixture.h"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace nokv::backend {
namespace {

std::string RandomKey(Random& random, uint64_t keys) {
  const uint64_t number = random.Uniform(keys);
  const std::string name = std::to_string(number) + std::string(number % 97 == 0 ? 300 : 0, 'k');
  if (number % 2 == 0) return EncodeObjectKey(0, name);
  return RecordKey({.id = 1}, static_cast<char>('a' + number % 3) + name);
}

void AddRandomChange(Random& random, uint64_t keys, uint64_t now_ms, WriteBatch* batch) {
  const std::string key = RandomKey(random, keys);
  const std::string value(random.Uniform(random.OneIn(4) ? 400 : 20),
                          static_cast<char>(random.Uniform(256)));
  if (random.OneIn(2000)) {
    batch->DeleteRange(key, key + '\xff');
  } else if (random.OneIn(8)) {
    batch->Delete(key);
  } else {
    batch->SetWithExpiry(key, value, random.OneIn(4) ? now_ms + 1 + random.Uniform(30) : 0);
  }
}

// Returns how many keys the engine was asked for.
uint64_t ReadOne(Fixture& fixture, RowCache& cache, Lookup* lookup) {
  const uint64_t before = fixture.db->GetStats().reads;
  cache.Begin(fixture.now());
  REQUIRE(cache.Read({lookup, 1}).ok());
  return fixture.db->GetStats().reads - before;
}

TEST_CASE("the row cache answers as the engine does", "[row_cache]") {
  const uint64_t cache_bytes = GENERATE(0, 16 << 10, 1 << 20);
  const uint64_t keys = GENERATE(10, 1000);
  CAPTURE(cache_bytes, keys);
  Fixture fixture;
  RowCache cache(*fixture.db, cache_bytes);
  Random random(cache_bytes + keys);
  for (int round = 0; round < 1000; ++round) {
    cache.Begin(fixture.now());
    std::vector<std::string> names(1 + random.Uniform(80));
    std::vector<Lookup> lookups;
    for (std::string& name : names) {
      name = RandomKey(random, keys);
      lookups.push_back({.key = name, .wants_value = !random.OneIn(3)});
    }
    // The values of the first call must survive the second.
    REQUIRE(cache.Read(std::span(lookups).first(lookups.size() / 2)).ok());
    REQUIRE(cache.Read(std::span(lookups).subspan(lookups.size() / 2)).ok());
    for (const Lookup& lookup : lookups) {
      Lookup expected{.key = lookup.key};
      PinnedValues pinned;
      REQUIRE(fixture.db->MultiGet({}, {&expected, 1}, &pinned).ok());
      const bool is_same = lookup.is_found == expected.is_found &&
                           lookup.expiry_ms == expected.expiry_ms &&
                           (!lookup.wants_value || lookup.value == expected.value);
      REQUIRE(is_same);
    }
    WriteBatch batch;
    for (uint64_t i = random.Uniform(70); i > 0; --i) {
      AddRandomChange(random, keys, fixture.now(), &batch);
    }
    REQUIRE(cache.Write(batch, {}).ok());
    fixture.executor.RunUntilIdle();
    fixture.clock.Advance(absl::Milliseconds(1));
  }
}

TEST_CASE("a small row is read from the engine once, even if it changes", "[row_cache]") {
  Fixture fixture;
  RowCache cache(*fixture.db, 64 << 10);
  const auto set = [&](const std::string& value) {
    WriteBatch batch;
    batch.Set("key", value);
    REQUIRE(cache.Write(batch, {}).ok());
  };
  set("first");
  Lookup lookup{.key = "key"};
  CHECK(ReadOne(fixture, cache, &lookup) == 1);
  for (const size_t size : {size_t{0}, size_t{5}, RowCache::kValueBytesMax}) {
    set(std::string(size, 'v'));
    CHECK(ReadOne(fixture, cache, &lookup) == 0);
    CHECK(lookup.value == std::string(size, 'v'));
  }

  set(std::string(RowCache::kValueBytesMax + 1, 'v'));
  CHECK(ReadOne(fixture, cache, &lookup) == 1);
  CHECK(lookup.value.size() == RowCache::kValueBytesMax + 1);
  Lookup existence{.key = "key", .wants_value = false};
  CHECK(ReadOne(fixture, cache, &existence) == 0);
  CHECK(existence.is_found);
}

TEST_CASE("the row cache stays right after many rounds through its ring", "[row_cache]") {
  Fixture fixture;
  RowCache cache(*fixture.db, 16 << 10);
  constexpr int kKeys = 200;  // Three times as many as fit.
  const auto value_of = [](int key) { return std::to_string(key) + std::string(200, 'v'); };
  for (int key = 0; key < kKeys; ++key) {
    REQUIRE(fixture.db->Set(std::to_string(key), value_of(key)).ok());
  }
  int wrong = 0;
  for (int i = 0; i < 300'000; ++i) {  // Positions begin again after 4,096 rounds.
    const std::string key = std::to_string(i % kKeys);
    for (int again = 0; again < 2; ++again) {
      Lookup lookup{.key = key};
      cache.Begin(0);
      if (!cache.Read({&lookup, 1}).ok() || lookup.value != value_of(i % kKeys)) ++wrong;
    }
  }
  CHECK(wrong == 0);
  CHECK(fixture.db->GetStats().reads < 310'000);  // The second read of a key finds it.
}

TEST_CASE("an expired row doesn't come back if the clock is set back", "[row_cache]") {
  Fixture fixture;
  RowCache cache(*fixture.db, 64 << 10);
  const uint64_t before_ms = fixture.now();
  REQUIRE(fixture.db->SetWithTTL("key", "value", absl::Seconds(1)).ok());
  Lookup lookup{.key = "key"};
  ReadOne(fixture, cache, &lookup);
  fixture.clock.Advance(absl::Seconds(2));
  ReadOne(fixture, cache, &lookup);

  cache.Begin(before_ms);
  REQUIRE(cache.Read({&lookup, 1}).ok());

  CHECK_FALSE(lookup.is_found);
}

TEST_CASE("the row cache agrees with the engine after a failed sync", "[row_cache]") {
  Fixture fixture;
  RowCache cache(*fixture.db, 64 << 10);
  REQUIRE(fixture.db->Set("key", "old").ok());
  Lookup lookup{.key = "key"};
  ReadOne(fixture, cache, &lookup);

  WriteBatch batch;
  batch.Set("key", "new");
  fixture.faults.FailNth(vfs::OperationKind::kSync, 1, InternalError("the disk has failed"));
  REQUIRE_FALSE(cache.Write(batch, {.durability = Durability::kPower}).ok());

  CHECK(ReadOne(fixture, cache, &lookup) == 1);
  CHECK(lookup.value == "new");
}

}  // namespace
}  // namespace nokv::backend
