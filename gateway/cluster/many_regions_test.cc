// Tests commands on thousands of regions, and on slots and collections that are split.
#include "engine/base/random.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/collection_sweep.h"
#include "gateway/cluster/stored_object.h"
#include "gateway/cluster/test_fixture.h"
#include "gateway/types/test_replies.h"

#include <algorithm>

namespace nokv::cluster::many_regions_test {
namespace {

// Divides the keys of database 0 evenly.
std::vector<std::string> Borders(uint64_t regions) {
  std::vector<std::string> borders = {"\xff"};
  for (uint64_t i = 1; i < regions; ++i) {
    borders.push_back(backend::PlaceStart(0, backend::kPlaces / regions * i));
  }
  return borders;
}

// Returns the keys of all records, of all collections.
std::vector<std::string> RecordKeys(Fixture& f) {
  const auto page = client::BlockingClient(f.client, f.world.time)
                        .Scan({.start = backend::SpaceStart(backend::kObjectSpace, 0),
                               .end = backend::SpaceEnd(backend::kObjectSpace, 0),
                               .is_keys_only = true,
                               .at = mvcc::Timestamp(f.world.NextTimestamp()),
                               .rows_max = 100'000});
  REQUIRE(page.ok());
  std::vector<std::string> keys;
  for (const client::Row& row : page->rows) {
    if (backend::IsRecordKey(row.key)) keys.push_back(row.key);
  }
  return keys;
}

void FillHash(Fixture& f, const std::string& key, int fields) {
  Words words = {"HSET", key};
  for (int i = 0; i < fields; ++i) words.insert(words.end(), {"field" + std::to_string(i), "v"});
  REQUIRE(f(words) == ":" + std::to_string(fields) + "\r\n");
}

TEST_CASE("commands over all keys pass more empty regions than fit into a timeout", "[cluster]") {
  // 64 regions take a round trip of 1 ms.
  Fixture f({.command_timeout = absl::Milliseconds(40)}, Borders(3000));
  REQUIRE(f({"MSET", "a", "1", "b", "2"}) == kOk);
  CHECK(f({"DBSIZE"}) == ":2\r\n");
  CHECK(f({"KEYS", "a*"}) == "*1\r\n" + Bulk("a"));
  CHECK_THAT(f({"SCAN", "0"}), Catch::StartsWith("*2\r\n" + Bulk("0") + "*2\r\n"));
  CHECK(f({"FLUSHALL"}) == kOk);
  CHECK(f({"EXISTS", "a", "b"}) == ":0\r\n");
}

TEST_CASE("SCAN returns each key once while regions split and merge", "[cluster]") {
  Random random(GENERATE(1u, 2u, 3u));
  Fixture f({}, Borders(100));
  Words keys;
  Words fill = {"MSET"};
  for (int i = 0; i < 300; ++i) {
    keys.push_back((i % 3 == 0 ? "{tag}" : "k") + std::to_string(i));
    fill.insert(fill.end(), {keys.back(), "v"});
  }
  REQUIRE(f(fill) == kOk);
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (random.OneIn(4)) f.world.Split(StoredKey(0, keys[random.Uniform(keys.size())]));
    if (random.OneIn(6)) f.world.Merge(command.scan().start_key());
    return Fate::kArrives;
  };
  Words found;
  std::string cursor = "0";
  do {
    const Words page = types::Strings(f({"SCAN", cursor, "COUNT", "7"}));
    cursor = page.at(0);
    found.insert(found.end(), page.begin() + 1, page.end());
  } while (cursor != "0");
  std::ranges::sort(keys);
  std::ranges::sort(found);
  CHECK(found == keys);
  CHECK(f({"DBSIZE"}) == ":300\r\n");
}

TEST_CASE("a collection in many regions is read, changed and swept", "[cluster]") {
  Fixture f;
  FillHash(f, "h", 1500);
  const std::vector<std::string> records = RecordKeys(f);
  REQUIRE(records.size() == 1500);
  for (size_t i = 0; i < records.size(); i += 10) f.world.Split(records[i]);
  CHECK(f({"HSET", "h", "field1", "w", "new", "w"}) == ":1\r\n");
  CHECK(f({"HDEL", "h", "field2", "field3"}) == ":2\r\n");
  CHECK(f({"HMGET", "h", "field1", "field2"}) == "*2\r\n" + Bulk("w") + std::string(kNil));
  CHECK(types::Strings(f({"HKEYS", "h"})).size() == 1499);
  CHECK(f({"DBSIZE"}) == ":1\r\n");
  CHECK(f({"DEL", "h"}) == ":1\r\n");
  CHECK(CollectionSweep(f.client, f.world.time).Run([] { return false; }).ok());
  CHECK(RecordKeys(f).empty());
}

// Runs the sweep after a pause. Returns the number of its requests to stores.
int SweepAfter(Fixture& f, CollectionSweep& sweep, absl::Duration pause) {
  f.world.time.RunFor(pause);
  const int before = f.world.commands;
  sweep.NoteWrites(f.backend.writes());
  REQUIRE(sweep.Run([] { return false; }).ok());
  return f.world.commands - before;
}

TEST_CASE("the sweep rests until something was written or has expired", "[cluster]") {
  Fixture f;
  CollectionSweep sweep(f.client, f.world.time);
  for (const char* const key : {"deleted", "expiring", "kept"}) FillHash(f, key, 600);
  REQUIRE(f({"EXPIRE", "expiring", "3600"}) == ":1\r\n");
  CHECK(SweepAfter(f, sweep, CollectionSweep::kPeriod) > 0);
  CHECK(f({"HLEN", "kept"}) == ":600\r\n");
  CHECK(SweepAfter(f, sweep, CollectionSweep::kPeriod) == 0);

  REQUIRE(f({"DEL", "deleted"}) == ":1\r\n");
  SweepAfter(f, sweep, CollectionSweep::kPeriod);
  CHECK(RecordKeys(f).size() == 1200);
  CHECK(SweepAfter(f, sweep, CollectionSweep::kPeriod) == 0);

  SweepAfter(f, sweep, absl::Hours(1));
  CHECK(RecordKeys(f).size() == 600);
  CHECK(SweepAfter(f, sweep, absl::Hours(1)) == 0);
  CHECK(SweepAfter(f, sweep, CollectionSweep::kIdlePeriod) > 0);
}

TEST_CASE("only writes that may leave a collection behind cause a sweep", "[cluster]") {
  Fixture f;
  CollectionSweep sweep(f.client, f.world.time);
  for (const char* const key : {"replaced", "kept"}) FillHash(f, key, 600);
  CHECK(SweepAfter(f, sweep, CollectionSweep::kPeriod) > 0);
  REQUIRE(f({"SET", "small", "v"}) == kOk);
  REQUIRE(f({"DEL", "small"}) == ":1\r\n");
  REQUIRE(f({"HSET", "kept", "field1", "w"}) == ":0\r\n");
  CHECK(SweepAfter(f, sweep, CollectionSweep::kPeriod) == 0);

  REQUIRE(f({"SET", "replaced", "v"}) == kOk);
  SweepAfter(f, sweep, CollectionSweep::kIdlePeriod);
  CHECK(RecordKeys(f).size() == 600);

  REQUIRE(f({"EXPIRE", "kept", "3600"}) == ":1\r\n");
  CHECK(SweepAfter(f, sweep, CollectionSweep::kPeriod) > 0);
  REQUIRE(f({"FLUSHALL"}) == kOk);
  SweepAfter(f, sweep, CollectionSweep::kPeriod);
  CHECK(RecordKeys(f).empty());
}

TEST_CASE("a sweep of many regions delays the next one of any gateway", "[cluster]") {
  constexpr int kCollections = 1500;
  Fixture f({}, Borders(kCollections));
  for (uint64_t i = 0; i < kCollections; ++i) {
    // The objects are missing, but the sweep is stopped before it removes anything.
    const backend::Collection collection{.id = i + 1};
    const std::string object = backend::PlaceStart(0, backend::kPlaces / kCollections * i) + "k";
    f.world.data.Add(backend::CollectionKey(backend::kOwnerSpace, collection),
                     {.commit = 5, .start = 4, .value = object});
  }
  CollectionSweep first(f.client, f.world.time);
  REQUIRE(first.Run([&f] { return f.world.commands > 2 * kCollections; }).ok());
  CollectionSweep second(f.client, f.world.time);
  CHECK(SweepAfter(f, second, CollectionSweep::kPeriod) == 1);
  f.world.time.RunFor(kCollections * CollectionSweep::kTimePerRegion - CollectionSweep::kPeriod);
  const int before = f.world.commands;
  REQUIRE(second.Run([&] { return f.world.commands > before + 10; }).ok());
  CHECK(f.world.commands > before + 10);
}

TEST_CASE("clients don't wait for the lost region of another client's records", "[cluster]") {
  Fixture f;
  Words push = {"RPUSH", "l"};
  push.resize(2000, std::string(100, 'e'));
  REQUIRE(f(push) == ":1998\r\n");
  const std::string record = RecordKeys(f).at(0);
  f.world.Split(record.substr(0, backend::kRecordPrefixBytes));
  f.world.RegionOf(record).leader_store = 0;
  CHECK_THAT(f({"LINDEX", "l", "1000"}), Catch::StartsWith("-TRYAGAIN"));
  f.Add(2, {"RPUSH", "l", std::string(3000, 'v')});
  f.Add(3, {"APPEND", "{l}other", "v"});
  f.Run();
  CHECK_THAT(f.TakeReplies(2), Catch::StartsWith("-TRYAGAIN"));
  CHECK(f.TakeReplies(3) == ":1\r\n");
}

}  // namespace
}  // namespace nokv::cluster::many_regions_test
