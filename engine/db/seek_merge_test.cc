// Many seeks cause the tables above the bottom level to be merged.
#include "engine/base/random.h"
#include "engine/db/test_database.h"
#include "engine/vfs/fault_file_system.h"
#include "tests/support/require_ok.h"

#include <absl/cleanup/cleanup.h>

namespace nokv::seek_merge_test {
namespace {

constexpr int kKeys = 1000;
constexpr int kManySeeks = 5000;

std::string Key(int i) { return fmt::format("key{:04}", i); }

// Has two tables in level 0, which are too few and too small for any other merge.
struct Layered : TestDatabase {
  Layered() {
    options.background_work = true;
    Open();
    for (int i = 0; i < kKeys; ++i) REQUIRE_OK(db->Set(Key(i), "old"));
    REQUIRE_OK(db->CompactRange(kDefaultColumnFamily, "", ""));
    for (const int i : {7, 900}) {
      REQUIRE_OK(db->Set(Key(i), "new"));
      REQUIRE_OK(db->Flush());
    }
    REQUIRE(Level0Tables() == 2);
  }

  uint64_t Level0Tables() {
    executor.RunUntilIdle();
    return db->GetStats().level_tables.at(0);
  }

  void Seek(Iterator& iterator, int count) {
    for (int i = 0; i < count; ++i) {
      const int key = i % kKeys;
      iterator.Seek(Key(key));
      REQUIRE(iterator.value() == (key == 7 || key == 900 ? "new" : "old"));
    }
  }
};

TEST_CASE("many seeks merge level 0, and few don't", "[seeks]") {
  Layered d;
  const auto iterator = d.db->NewIterator({});
  d.Seek(*iterator, kManySeeks / 10);
  REQUIRE(d.Level0Tables() == 2);

  d.Seek(*iterator, kManySeeks);

  REQUIRE(d.Level0Tables() == 0);
  const uint64_t compactions = d.db->GetStats().compactions;
  d.Seek(*iterator, kManySeeks);  // It still reads the old tables.
  d.Seek(*d.db->NewIterator({}), kManySeeks);
  d.executor.RunUntilIdle();
  REQUIRE(d.db->GetStats().compactions == compactions);
}

TEST_CASE("the seeks of many short iterators add up", "[seeks]") {
  Layered d;
  const int seeks = GENERATE(1, 10);
  for (int i = 0; i < kManySeeks / seeks; ++i) d.Seek(*d.db->NewIterator({}), seeks);
  REQUIRE(d.Level0Tables() == 0);
}

TEST_CASE("point reads merge nothing", "[seeks]") {
  Layered d;
  for (int i = 0; i < kManySeeks; ++i) REQUIRE(d.Get(Key(i % kKeys)).has_value());
  REQUIRE(d.Level0Tables() == 2);
}

TEST_CASE("seeks merge nothing without background work, or in a read-only database", "[seeks]") {
  Layered d;
  d.options.read_only = GENERATE(false, true);
  d.options.background_work = d.options.read_only;
  d.Open();
  const uint64_t tables = d.Level0Tables();
  d.Seek(*d.db->NewIterator({}), kManySeeks);
  REQUIRE(tables >= 2);
  REQUIRE(d.Level0Tables() == tables);
}

TEST_CASE("seeks merge nothing until the disk has space for it", "[seeks]") {
  Layered d;
  d.files.SetCapacityBytes(d.files.UsedBytes() + 1000);

  d.Seek(*d.db->NewIterator({}), kManySeeks);

  REQUIRE(d.Level0Tables() == 2);
  REQUIRE_FALSE(d.db->GetStats().disk_full);
  d.files.SetCapacityBytes(UINT32_MAX);
  d.Seek(*d.db->NewIterator({}), kManySeeks);
  REQUIRE(d.Level0Tables() == 0);
}

TEST_CASE("a power cut at any step of a merge for seeks loses nothing", "[seeks]") {
  Random random(1);
  for (uint64_t step = 1;; ++step) {
    CAPTURE(step);
    Layered d;
    vfs::FaultFileSystem faults(d.files);
    const absl::Cleanup close = [&] { d.db.reset(); };  // Before its files.
    d.options.environment.files = &faults;
    d.Open();
    REQUIRE(d.Level0Tables() >= 2);
    d.Seek(*d.db->NewIterator({}), kManySeeks);
    faults.CrashAt({.mutation = faults.mutation_count() + step, .then = {}});
    d.executor.RunUntilIdle();
    const bool has_crashed = faults.dead();
    faults.Kill();
    d.db.reset();
    d.files.PowerCut(random, vfs::PowerCutMode::kRandom);

    d.options.environment.files = &d.files;
    d.Open();

    if (!has_crashed) REQUIRE(d.Level0Tables() == 0);
    d.Seek(*d.db->NewIterator({}), kKeys);
    REQUIRE_OK(d.db->Verify());
    if (has_crashed) continue;
    REQUIRE(step > 5);
    break;
  }
}

}  // namespace
}  // namespace nokv::seek_merge_test
