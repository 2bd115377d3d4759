// Tests the records of large collections over the real engine, on a file system in memory.
#include "engine/base/random.h"
#include "gateway/backend/test_fixture.h"

#include <algorithm>
#include <map>

namespace nokv::backend {
namespace {

// Stores an object with a collection of this many records.
Body PutLarge(int database, const std::string& key, int records, uint64_t expiry_ms = 0) {
  return [=](Keyspace& keyspace) -> absl::Status {
    ASSIGN_OR_RETURN(const Collection collection, keyspace.NewCollection(database, key));
    for (int i = 0; i < records; ++i) keyspace.PutRecord(collection, std::to_string(i), "value");
    return keyspace.Put(database, key,
                        {.type = ObjectType::kHash,
                         .collection = collection,
                         .expiry_ms = expiry_ms,
                         .payload = "header"});
  };
}

Body Rename(const std::string& from, const std::string& to) {
  return [=](Keyspace& keyspace) -> absl::Status {
    ASSIGN_OR_RETURN(const Object* object, keyspace.Find(0, from));
    const Object moved = *object;
    RETURN_IF_ERROR(keyspace.Remove(0, from).status());
    return keyspace.Put(0, to, moved);
  };
}

// Gives the backend time to remove the records of dropped collections.
void Idle(Fixture& fixture) {
  for (int i = 0; i < 5; ++i) fixture.Run({});
}

// Returns the number of records of the object at the key.
int RecordsAt(Fixture& fixture, const std::string& key) {
  int records = 0;
  fixture.Run({[&](Keyspace& keyspace) -> absl::Status {
    ASSIGN_OR_RETURN(const Object* object, keyspace.Find(0, key));
    const RecordRange all{.collection = object->collection};
    return keyspace.VisitRecords({&all, 1}, [&](size_t, const Record& record) {
      CHECK(record.value == "value");
      ++records;
      return true;
    });
  }});
  return records;
}

using Model = std::map<std::string, std::string>;

// Compares a random range of the collection with the model.
absl::Status CompareRange(Keyspace& keyspace, const Collection& collection, const Model& model,
                          Random& random) {
  const std::string start = std::to_string(random.Uniform(1000));
  const std::string end = random.OneIn(3) ? "" : std::to_string(random.Uniform(1000));
  const bool is_reverse = random.OneIn(2);
  const size_t records_max = random.OneIn(2) ? SIZE_MAX : random.Uniform(5);
  std::vector<std::pair<std::string, std::string>> expected;
  for (const auto& [key, value] : model) {
    if (key >= start && (end.empty() || key < end)) expected.emplace_back(key, value);
  }
  if (is_reverse) std::reverse(expected.begin(), expected.end());
  expected.resize(std::min(expected.size(), records_max));
  std::vector<std::pair<std::string, std::string>> seen;
  const RecordRange range{.collection = collection,
                          .start = start,
                          .end = end,
                          .is_reverse = is_reverse,
                          .records_max = records_max};
  RETURN_IF_ERROR(keyspace.VisitRecords({&range, 1}, [&](size_t, const Record& record) {
    seen.emplace_back(record.key, record.value);
    return true;
  }));
  REQUIRE(seen == expected);
  return absl::OkStatus();
}

absl::Status CompareReads(Keyspace& keyspace, const Collection& collection, const Model& model,
                          Random& random) {
  std::vector<std::string> keys;
  for (int i = 0; i < 5; ++i) keys.push_back(std::to_string(random.Uniform(1000)));
  std::vector<RecordRead> reads;
  for (const std::string& key : keys) reads.push_back({.collection = collection, .key = key});
  RETURN_IF_ERROR(keyspace.ReadRecords(reads));
  for (const RecordRead& read : reads) {
    const auto found = model.find(std::string(read.key));
    REQUIRE(read.is_found == (found != model.end()));
    if (read.is_found) REQUIRE(read.value == found->second);
  }
  return absl::OkStatus();
}

TEST_CASE("records agree with a model after any history", "[backend]") {
  const uint64_t seed = 7;
  CAPTURE(seed);
  Random random(seed);
  Fixture fixture;
  Model model;
  fixture.Run({PutLarge(0, "k", 0), PutLarge(0, "neighbour", 3)});
  const Body change = [&](Keyspace& keyspace) -> absl::Status {
    ASSIGN_OR_RETURN(const Object* object, keyspace.Find(0, "k"));
    const Object same = *object;
    const Collection& collection = same.collection;
    for (uint64_t i = random.Uniform(20); i > 0; --i) {
      const std::string key = std::to_string(random.Uniform(1000));
      if (random.OneIn(3)) {
        keyspace.RemoveRecord(collection, key);
        model.erase(key);
      } else {
        model[key] = std::to_string(random.Next());
        keyspace.PutRecord(collection, key, keyspace.Keep(model[key]));
      }
      RETURN_IF_ERROR(CompareRange(keyspace, collection, model, random));
      RETURN_IF_ERROR(CompareReads(keyspace, collection, model, random));
    }
    return keyspace.Put(0, "k", same);
  };
  for (int step = 0; step < 300; ++step) {
    CAPTURE(step);
    fixture.Run({change, change});
    if (random.OneIn(20)) fixture.Reopen();
    if (random.OneIn(20)) REQUIRE(fixture.db->Flush().ok());
  }
  CHECK(RecordsAt(fixture, "neighbour") == 3);
}

TEST_CASE("the records of a dropped collection are removed", "[backend]") {
  const int records = GENERATE(3, 5000);  // Deleted one by one, or as a range.
  Fixture fixture;
  const uint64_t expiry_ms = fixture.now() + 100;
  const bool has_expiry = GENERATE(false, true);
  fixture.Run({PutLarge(0, "k", records, has_expiry ? expiry_ms : 0), PutLarge(0, "stays", 10)});
  if (GENERATE(false, true)) REQUIRE(fixture.db->Flush().ok());
  const KeyUse blind{.database = 0, .key = "k", .wants_value = false};
  uint64_t objects = 2;
  SECTION("by its removal") {
    fixture.Run({Remove(0, "k")}, {blind});
    objects = 1;
  }
  SECTION("by a string in its place") { fixture.Run({Put(0, "k", "v")}, {blind}); }
  SECTION("by another collection in its place") {
    fixture.Run({PutLarge(0, "k", 7)});
    objects = 9;
  }
  SECTION("by another object that is renamed") {
    fixture.Run({Put(0, "other", "v"), Rename("other", "k")});
  }
  SECTION("in the batch that created another one") {
    fixture.Run({PutLarge(0, "k", 7), Remove(0, "k")});
    objects = 1;
  }
  SECTION("and the process is killed at once") {
    fixture.Run({Remove(0, "k")}, {blind});
    fixture.Reopen();
    objects = 1;
  }
  SECTION("by its expiry, long after the engine could have dropped the object") {
    if (!has_expiry) return;
    fixture.clock.Advance(absl::Hours(24));
    REQUIRE(fixture.db->CompactRange(kDefaultColumnFamily, "", "").ok());
    fixture.executor.RunUntilIdle();
    fixture.Reopen();
    objects = 1;
  }
  Idle(fixture);
  CHECK(fixture.StoredObjects(0) == objects + 10);
  CHECK(fixture.StoredRecords(kDroppedSpace, 0) == 0);
  CHECK(RecordsAt(fixture, "stays") == 10);
}

TEST_CASE("a renamed object keeps its records", "[backend]") {
  Fixture fixture;
  fixture.Run({PutLarge(0, "k", 20)});
  fixture.Run({Rename("k", "l")});
  fixture.Run({Rename("l", "m"), Put(0, "k", "v"), Put(0, "l", "v"), Remove(0, "k")});
  Idle(fixture);
  fixture.Reopen();
  CHECK(RecordsAt(fixture, "m") == 20);
  CHECK(fixture.backend->Counts(0).keys == 2);
}

TEST_CASE("records are no keys", "[backend]") {
  Fixture fixture;
  for (int i = 0; i < 20; ++i) {
    fixture.Run({PutLarge(0, "large" + std::to_string(i), 50), Put(0, std::to_string(i), "v")});
  }
  size_t keys = 0;
  const Body list = [&](Keyspace& keyspace) -> absl::Status {
    ListRequest request{.keys_max = 3};
    do {
      ASSIGN_OR_RETURN(const KeyPage page, keyspace.List(request));
      keys += page.keys.size();
      request.cursor = page.next_cursor;
    } while (request.cursor != 0);
    return absl::OkStatus();
  };
  fixture.Run({list});
  CHECK(keys == 40);
  REQUIRE(fixture.db->Del(CountKey(0)).ok());  // Then the keys are counted at the start.
  fixture.Reopen();
  CHECK(fixture.backend->Counts(0) == KeyCounts{.keys = 40, .expiring = 0});
  fixture.Run({Clear(0)});
  Idle(fixture);
  CHECK(fixture.StoredObjects(0) == 0);
}

TEST_CASE("a header that stays the same is not written again", "[backend]") {
  Fixture fixture;
  const auto put = [](std::string_view header, uint64_t expiry_ms) {
    return [=](Keyspace& keyspace) -> absl::Status {
      ASSIGN_OR_RETURN(const Object* const old, keyspace.Find(0, "k"));
      Object object{.type = ObjectType::kHash, .expiry_ms = expiry_ms, .payload = header};
      object.collection = old != nullptr ? old->collection : *keyspace.NewCollection(0, "k");
      keyspace.PutRecord(object.collection, "record", "value");
      return keyspace.Put(0, "k", object);
    };
  };
  const auto count_writes = [&](std::vector<Body> bodies) {
    const uint64_t before = fixture.db->GetStats().writes;
    fixture.Run(std::move(bodies));
    return fixture.db->GetStats().writes - before;
  };
  fixture.Run({put("first", 0)});
  CHECK(count_writes({put("first", 0)}) == 1);
  CHECK(count_writes({put("second", 0)}) == 2);
  fixture.Run({put("second", fixture.now() + 1000)});
  fixture.Reopen();
  CHECK(fixture.Get(0, "k") == "second");
  fixture.clock.Advance(absl::Seconds(2));
  CHECK_FALSE(fixture.Get(0, "k"));
}

TEST_CASE("the first large collection raises the format", "[backend]") {
  Fixture fixture;
  const auto format = [&] { return fixture.db->Get(FormatKey()).value().value(); };
  fixture.Run({Put(0, "k", "v")});
  CHECK(format() == "\x01");
  fixture.Run({PutLarge(0, "a", 1), PutLarge(0, "b", 1)});
  CHECK(format() == std::string("\x03\x03\0\0\0\0\0\0\0", 9));
  fixture.Reopen();
  fixture.Run({PutLarge(0, "c", 5)});
  CHECK(RecordsAt(fixture, "a") == 1);
  CHECK(RecordsAt(fixture, "c") == 5);
}

TEST_CASE("a full disk takes the removal of a large object", "[backend]") {
  Fixture fixture(2 << 20);
  fixture.Run({PutLarge(0, "k", 5000)});
  fixture.FillDisk();
  const uint64_t stored = fixture.StoredObjects(0);
  CHECK(fixture.Run({Remove(0, "k")})[0].ok());
  Idle(fixture);
  CHECK(fixture.StoredObjects(0) == stored - 5001);
}

TEST_CASE("a change of records is one of the key", "[backend]") {
  Fixture fixture;
  fixture.Run({PutLarge(0, "k", 5)});
  const auto stamp = [&fixture] {
    KeyStamp found;
    fixture.Run({[&](Keyspace& keyspace) -> absl::Status {
      ASSIGN_OR_RETURN(found, keyspace.Stamp(0, "k"));
      return absl::OkStatus();
    }});
    return found;
  };
  const KeyStamp before = stamp();
  CHECK(stamp() == before);
  fixture.Run({[](Keyspace& keyspace) -> absl::Status {
    ASSIGN_OR_RETURN(const Object* object, keyspace.Find(0, "k"));
    const Object same = *object;
    keyspace.PutRecord(same.collection, "x", "value");
    return keyspace.Put(0, "k", same);
  }});
  CHECK(stamp() != before);
}

}  // namespace
}  // namespace nokv::backend
