// Tests batches that run at the same time, on a simulated cluster.
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/busy_keys.h"
#include "gateway/cluster/stored_object.h"
#include "gateway/cluster/test_fixture.h"

#include <set>

namespace nokv::cluster::overlap_test {
namespace {

// A batch of its own for each client.
struct OwnBatch {
  OwnBatch(Fixture& f, uint64_t id) : fixture(f), commands(f.host) {
    session.id = id;
    session.is_authenticated = true;
  }

  void Add(const Words& words) { AddCommand(commands, session, kept, words); }

  void Start() {
    fixture.backend.Execute(commands, [this] { is_done = true; });
    fixture.backend.Continue();
  }

  Fixture& fixture;
  server::ClientBatch commands;
  command::Session session;
  std::deque<std::string> kept;
  bool is_done = false;
};

TEST_CASE("a region without a leader delays only the clients that use it", "[cluster]") {
  Fixture f({}, {"\xff", backend::PlaceStart(0, backend::kPlaces / 2), "\xffs"});
  const std::string lost = "a";
  const uint64_t lost_region = f.world.RegionOf(StoredKey(0, lost)).meta.id();
  std::string other = "b";
  while (f.world.RegionOf(StoredKey(0, other)).meta.id() == lost_region) other += "b";
  f({"MSET", lost, "1", other, "1"});
  f.world.RegionOf(StoredKey(0, lost)).leader_store = 0;
  OwnBatch waits(f, 10);
  waits.Add({"INCR", lost});
  waits.Start();
  const uint64_t before = f.world.time.MonotonicNanos();
  for (uint64_t id = 11; id < 31; ++id) {
    OwnBatch batch(f, id);
    batch.Add({"INCR", other});
    batch.Start();
    while (!batch.is_done) {
      REQUIRE(f.world.time.HelpOnce());
      f.backend.Continue();
    }
    CHECK(batch.session.output == ":" + std::to_string(id - 9) + "\r\n");
  }
  CHECK(f.world.time.MonotonicNanos() - before < 100'000'000);
  CHECK_FALSE(waits.is_done);
  f.backend.Finish();
  CHECK(waits.is_done);
  CHECK_THAT(waits.session.output, Catch::StartsWith("-TRYAGAIN"));
}

TEST_CASE("writes to a lost region don't hold keys of other regions", "[cluster]") {
  Fixture f({}, {"\xff", backend::PlaceStart(0, backend::kPlaces / 2), "\xffs"});
  const auto region_of = [&](const std::string& key) -> TestWorld::Region& {
    return f.world.RegionOf(StoredKey(0, key));
  };
  std::string lost = "a";
  std::string other = "b";
  while (&region_of(other) == &region_of(lost)) other += "b";
  if (GENERATE(true, false)) std::swap(lost, other);  // Either can be the primary key.
  f({"MSET", lost, "1", other, "1"});
  region_of(lost).leader_store = 0;
  const auto expect_quick_write = [&] {
    OwnBatch batch(f, 1);
    batch.Add({"APPEND", other, "x"});
    batch.Start();
    const uint64_t before = f.world.time.MonotonicNanos();
    while (!batch.is_done) {
      REQUIRE(f.world.time.HelpOnce());
      f.backend.Continue();
    }
    CHECK_THAT(batch.session.output, Catch::StartsWith(":"));
    CHECK(f.world.time.MonotonicNanos() - before < 100'000'000);
  };

  // This finds out that the region is lost. Its locks end with it.
  CHECK_THAT(f({"MSET", lost, "2", other, "2"}), Catch::StartsWith("-TRYAGAIN"));
  expect_quick_write();

  std::deque<OwnBatch> waiting;
  for (uint64_t id = 10; id < 20; ++id) {
    OwnBatch& batch = waiting.emplace_back(f, id);
    batch.Add(id % 2 == 0 ? Words{"APPEND", other, "y"} : Words{"MSET", lost, "3", other, "3"});
    batch.Add({"SET", lost, "3"});
    batch.Start();
    expect_quick_write();
  }
  f.backend.Finish();
  for (const OwnBatch& batch : waiting) {
    CHECK_THAT(batch.session.output, Catch::StartsWith("-TRYAGAIN"));
  }
  region_of(lost).leader_store = 1;
  CHECK(f({"MGET", lost, other}) == "*2\r\n" + Bulk("1") + Bulk("1" + std::string(11, 'x')));
  CHECK(f({"MSET", lost, "4", other, "4"}) == kOk);
}

TEST_CASE("after a conflict, writes of the key take turns at its store for a while", "[cluster]") {
  Fixture f;
  f({"RPUSH", "l", "v"});
  const bool is_answered = GENERATE(true, false);
  bool has_interfered = false;
  int taken = 0;
  std::multiset<uint64_t> ended;  // By owner.
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    taken += command.has_take_turn() ? 1 : 0;
    if (command.end_turns().ends_all()) ended.insert(command.end_turns().owner());
    if (const uint64_t owner = command.prewrite().turn_owner()) ended.insert(owner);
    if (command.has_take_turn()) return is_answered ? Fate::kArrives : Fate::kLost;
    if (command.has_get() || command.has_end_turns()) return Fate::kArrives;
    if (std::exchange(has_interfered, true)) return Fate::kArrives;
    const std::string key = StoredKey(0, "l");  // Another gateway writes it.
    client::TestData::Version version = f.world.data.Versions(key).back();
    version.start = ++f.world.last_timestamp;
    version.commit = ++f.world.last_timestamp;
    f.world.data.Add(key, version);
    return Fate::kArrives;
  };
  CHECK(f({"RPUSH", "l", "v"}) == ":2\r\n");
  CHECK(f({"RPUSH", "l", "v"}) == ":3\r\n");
  CHECK(f({"RPUSH", "other", "v"}) == ":1\r\n");
  f.world.time.RunFor(absl::Nanoseconds(BusyKeys::kBusyNanos));
  CHECK(f({"RPUSH", "l", "v"}) == ":4\r\n");
  CHECK(taken == 2);
  CHECK(std::set<uint64_t>(ended.begin(), ended.end()).size() == 2);
  // An abandoned request may still be granted, so its turn is ended again when it fails.
  // After the silence, each of these requests may go to a follower first.
  CHECK(ended.size() <= (is_answered ? 2U : 8U));
}

TEST_CASE("overlapping batches that use the same keys lose nothing", "[cluster]") {
  Fixture f;
  std::deque<OwnBatch> batches;
  for (uint64_t id = 1; id <= 100; ++id) {
    OwnBatch& batch = batches.emplace_back(f, id);
    batch.Add({"RPUSH", "l", "v"});
    batch.Add({"INCR", "n"});
    batch.Add({"APPEND", "s", "x"});
    batch.Start();
    if (id % 10 == 0) f.world.time.RunFor(absl::Microseconds(700));
    f.backend.Continue();
  }
  f.backend.Finish();
  for (const OwnBatch& batch : batches) {
    CHECK(batch.is_done);
    CHECK_THAT(batch.session.output, !Catch::Contains("-"));
  }
  CHECK(f({"LLEN", "l"}) == ":100\r\n");
  CHECK(f({"GET", "n"}) == Bulk("100"));
  CHECK(f({"STRLEN", "s"}) == ":100\r\n");
}

TEST_CASE("a command that waits for keys that others use ends in time", "[cluster]") {
  Fixture f({}, {"\xff", backend::PlaceStart(0, backend::kPlaces / 2), "\xffs"});
  std::string other = "b";
  const auto region_of = [&](const std::string& key) {
    return f.world.RegionOf(StoredKey(0, key)).meta.id();
  };
  while (region_of(other) == region_of("a")) other += "b";
  f({"MSET", "a", "1", other, "1"});
  f.world.RegionOf(StoredKey(0, "a")).leader_store = 0;
  std::deque<OwnBatch> busy;
  const auto start_busy = [&](uint64_t id) {
    busy.emplace_back(f, id).Add({"MSET", "a", "1", other, "1"});
    busy.back().Start();
  };
  for (uint64_t id = 2; id < 5; ++id) start_busy(id);
  f.world.time.RunFor(absl::Milliseconds(100));
  OwnBatch late(f, 1);
  late.Add({"APPEND", other, "x"});
  late.Start();
  const uint64_t before = f.world.time.MonotonicNanos();
  for (uint64_t id = 5; !late.is_done; ++id) {
    start_busy(id);
    for (int i = 0; i < 10 && !late.is_done; ++i) {
      f.world.time.RunFor(absl::Milliseconds(20));
      f.backend.Continue();
    }
  }
  CHECK(f.world.time.MonotonicNanos() - before < 2'400'000'000);
  f.backend.Finish();
  for (const OwnBatch& batch : busy) CHECK(batch.is_done);
  f.world.RegionOf(StoredKey(0, "a")).leader_store = 1;
  const std::string value = f({"GET", other});
  CHECK(value == (late.session.output.starts_with(":") ? Bulk("1x") : Bulk("1")));
}

}  // namespace
}  // namespace nokv::cluster::overlap_test
