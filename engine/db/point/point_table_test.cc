// The point table must never return an older value than memtables and tables would.
#include "engine/db/point/point_table.h"

#include "engine/bulk_load.h"
#include "engine/db/point/point_budget.h"
#include "engine/db/test_groups.h"
#include "engine/log/test_log.h"

#include <map>

namespace nokv::point_table_test {
namespace {

constexpr int kKeys = 300;

std::string Key(int i) { return fmt::format("key{:04}", i); }

std::string Value(int i, int round) {
  std::string value = fmt::format("value {} of round {} ", i, round);
  value.resize(600, static_cast<char>('a' + i % 26));
  return value;
}

void SetAll(DB& db, int round) {
  for (int i = 0; i < kKeys; ++i) REQUIRE_OK(db.Set(Key(i), Value(i, round)));
}

// Reads all keys by each kind of read. `expected` returns the value of a key, or nothing.
template <typename Expected>
void Check(DB& db, const ReadOptions& options, Expected expected) {
  std::vector<std::string> keys;
  std::vector<Lookup> lookups;
  for (int i = 0; i < kKeys; ++i) keys.push_back(Key(i));
  for (const std::string& key : keys) lookups.push_back({.key = key});
  PinnedValues pins;
  REQUIRE_OK(db.MultiGet(options, lookups, &pins));
  for (int i = 0; i < kKeys; ++i) {
    const std::optional<std::string> value = expected(i);
    INFO(keys[i]);
    std::string found;
    REQUIRE(*db.Get(options, keys[i], &found) == value.has_value());
    REQUIRE(lookups[i].is_found == value.has_value());
    if (!value.has_value()) continue;
    REQUIRE(found == *value);
    REQUIRE(lookups[i].value == *value);
  }
}

void CheckRound(DB& db, int round, const ReadOptions& options = {}) {
  Check(db, options, [round](int i) { return std::optional(Value(i, round)); });
}

// One Check() makes at least this many reads through the point table.
constexpr uint64_t kReadsMin = kKeys;

uint64_t PointReads(DB& db) { return db.GetStats().point_reads; }

}  // namespace

TEST_CASE("values are found at once after a write, a flush and a restart", "[points]") {
  GroupBench bench;
  bench.options.groups = false;
  bench.Open();
  SetAll(*bench.db, 1);
  CheckRound(*bench.db, 1);
  REQUIRE(PointReads(*bench.db) >= kReadsMin);
  REQUIRE_OK(bench.db->Flush());
  CheckRound(*bench.db, 1);
  REQUIRE(PointReads(*bench.db) >= 2 * kReadsMin);
  bench.db.reset();
  bench.Open();
  CheckRound(*bench.db, 1);  // The first read of a key in a table remembers its place.
  const uint64_t before = PointReads(*bench.db);
  CheckRound(*bench.db, 1);
  REQUIRE(PointReads(*bench.db) >= before + kReadsMin);
}

TEST_CASE("places of values that have changed or moved lead to no old value", "[points]") {
  GroupBench bench;
  bench.options.groups = false;
  bench.Open();
  DB& db = *bench.db;
  SetAll(db, 1);
  const bool has_flush = GENERATE(false, true);
  if (has_flush) REQUIRE_OK(db.Flush());
  CheckRound(db, 1);
  const auto odd = [](int i) {
    return i % 2 == 1 ? std::optional(Value(i, 1)) : std::optional<std::string>();
  };

  SECTION("new values, and a snapshot of the old ones") {
    const auto snapshot = db.NewSnapshot();
    SetAll(db, 2);
    CheckRound(db, 2);
    CheckRound(db, 1, {.snapshot = snapshot.get()});
  }
  SECTION("deletions") {
    for (int i = 0; i < kKeys; i += 2) REQUIRE_OK(db.Del(Key(i)));
    Check(db, {}, odd);
    REQUIRE_OK(db.Flush());
    Check(db, {}, odd);
  }
  SECTION("a deleted range, which leaves the memtables") {
    const auto snapshot = db.NewSnapshot();
    REQUIRE_OK(db.DeleteRange(Key(100), Key(200)));
    const auto outside = [](int i) {
      return i < 100 || i >= 200 ? std::optional(Value(i, 1)) : std::optional<std::string>();
    };
    Check(db, {}, outside);
    REQUIRE_OK(db.Flush());
    Check(db, {}, outside);
    CheckRound(db, 1, {.snapshot = snapshot.get()});
    Check(db, {}, outside);
  }
  SECTION("a bulk load") {
    const auto load = *db.NewBulkLoad();
    for (int i = 0; i < kKeys; ++i) REQUIRE_OK(load->Set(Key(i), Value(i, 2)));
    CheckRound(db, 1);
    REQUIRE_OK(load->Commit());
    CheckRound(db, 2);
    CheckRound(db, 2);
    REQUIRE(PointReads(db) > 0);
  }
  SECTION("values that garbage collection has moved") {
    for (int i = 0; i < kKeys; i += 2) REQUIRE_OK(db.Del(Key(i)));
    REQUIRE_OK(db.CompactRange(kDefaultColumnFamily, "", ""));
    const uint64_t before = PointReads(db);
    const uint64_t log_bytes = db.GetStats().segment_bytes;
    REQUIRE(*db.RunValueLogGC(0.1) > 0);
    REQUIRE(db.GetStats().segment_bytes < log_bytes * 3 / 4);  // The old files no longer count.
    Check(db, {}, odd);
    // Two reads of each value. Without a known place, only the second would count.
    REQUIRE(PointReads(db) >= before + kReadsMin * 3 / 4);
  }
  SECTION("a dropped column family") {
    const ColumnFamilyHandle first = *db.CreateColumnFamily("first");
    REQUIRE_OK(db.Apply({.kind = ChangeKind::kSet,
                         .column_family = first,
                         .expiry_ms = 0,
                         .key = Key(1),
                         .value = Value(1, 7)}));
    std::string value;
    REQUIRE(*db.Get({.column_family = first}, Key(1), &value));
    REQUIRE(value == Value(1, 7));
    REQUIRE(*db.Get({}, Key(1), &value));
    REQUIRE(value == Value(1, 1));
    REQUIRE_OK(db.DropColumnFamily(first));
    const ColumnFamilyHandle second = *db.CreateColumnFamily("second");
    REQUIRE(absl::IsInvalidArgument(db.Get({.column_family = first}, Key(1), &value).status()));
    REQUIRE(!*db.Get({.column_family = second}, Key(1), &value));
  }
}

TEST_CASE("places stay known when the table is enlarged", "[points]") {
  GroupBench bench;
  bench.options.groups = false;
  bench.options.memory_bytes = 64 << 20;
  bench.options.segment_bytes_max = 8 << 20;
  bench.Open();
  DB& db = *bench.db;
  constexpr int kManyKeys = 120'000;  // The first table has room for half of them.
  for (int i = 0; i < kManyKeys; ++i) REQUIRE_OK(db.Set(fmt::format("{}", i), Value(i, 1)));
  REQUIRE_OK(db.Flush());
  const uint64_t before = PointReads(db);
  constexpr int kReads = 1000;
  for (int i = 0; i < kReads; ++i) {
    const int key = i * (kManyKeys / kReads);
    std::string value;
    REQUIRE(*db.Get({}, fmt::format("{}", key), &value));
    REQUIRE(value == Value(key, 1));
  }
  REQUIRE(PointReads(db) >= before + kReads * 9 / 10);
}

TEST_CASE("a crowded table grows before the next flush, and all reads use it", "[points]") {
  GroupBench bench;
  bench.options.groups = false;
  bench.options.memory_bytes = 512 << 20;
  bench.options.segment_bytes_max = 64 << 20;
  bench.options.log_distance_bytes_max = 1 << 30;
  bench.Open();
  DB& db = *bench.db;
  constexpr int kManyKeys = 160'000;  // The first table has 114,688 slots.
  const std::string value(100, 'v');
  for (int i = 0; i < kManyKeys; ++i) {
    REQUIRE_OK(db.Set(fmt::format("{}", i), value));
    if (i % 1000 == 0) bench.executor.RunUntilIdle();
  }
  REQUIRE(db.GetStats().flushes == 0);
  std::vector<std::string> keys;
  for (int i = 0; i < kManyKeys; i += 16) keys.push_back(fmt::format("{}", i));
  const uint64_t before = PointReads(db);
  REQUIRE_OK(db.MultiGet({}, std::vector<std::string_view>(keys.begin(), keys.end())).status());
  REQUIRE(PointReads(db) - before >= keys.size() * 97 / 100);
}

TEST_CASE("the table takes memory from the block cache only for large values", "[points]") {
  constexpr uint64_t kMiB = 1 << 20;
  const auto mib_for = [](uint64_t large_values, uint64_t entries) {
    return PointBytesFor(64 * kMiB, {large_values, entries}) / kMiB;
  };
  CHECK(mib_for(0, 0) == 8);
  CHECK(mib_for(1000, 2'500'000) == 8);
  CHECK(mib_for(1'000'000, 1'000'000) == 16);
  CHECK(mib_for(2'500'000, 2'500'000) == 32);
  CHECK(mib_for(10'000'000, 10'000'000) == 16);  // The filters need the memory.
  CHECK(mib_for(100'000'000, 100'000'000) == 8);
  CHECK(PointBytesTolerated(64 * kMiB, {500'000, 500'000}) == 32 * kMiB);
}

TEST_CASE("the block cache gets its memory back when the large values are gone", "[points]") {
  GroupBench bench;
  bench.options.groups = false;
  bench.options.background_work = true;
  bench.Open();
  DB& db = *bench.db;
  for (int i = 0; i < 20'000; ++i) {
    REQUIRE_OK(db.Set(Key(i), Value(i, 1)));
    if (i % 100 == 0) bench.executor.RunUntilIdle();
  }
  REQUIRE_OK(db.Flush());
  const uint64_t memory_bytes = bench.options.memory_bytes;
  REQUIRE(db.GetStats().block_cache_bytes >= memory_bytes / 2 - UsualPointBytes(memory_bytes));
  REQUIRE_OK(db.DeleteRange("a", "z"));
  REQUIRE_OK(db.Flush());
  bench.executor.RunUntilIdle();
  REQUIRE(db.GetStats().block_cache_bytes < memory_bytes / 16);
}

TEST_CASE("an expired value is not found, although its place is known", "[points]") {
  GroupBench bench;
  bench.options.groups = false;
  bench.Open();
  REQUIRE_OK(bench.db->SetWithTTL("key", Value(1, 1), absl::Seconds(10), {}));
  std::string value;
  REQUIRE(*bench.db->Get({}, "key", &value));
  REQUIRE(value == Value(1, 1));
  bench.clock.Advance(absl::Seconds(11));
  REQUIRE(!*bench.db->Get({}, "key", &value));
  REQUIRE(PointReads(*bench.db) > 0);
}

TEST_CASE("a place stays at its record if a write changes the slot meanwhile", "[points]") {
  struct Owner final : ReadState::Owner {
    void OnStateReleased() override {}

    void OnScatteredReads(const lsm::Version&, uint16_t, std::string_view, uint32_t) override {}

    void OnSeeks(const lsm::Version&, uint16_t, const lsm::Seeks&) override {}

    void OnSkippedRows(const lsm::Version&, uint16_t, const SkippedRows&) override {}
  } owner;

  const ReadStateRef state(new ReadState({}, std::make_shared<lsm::Version>(), 0, owner));
  state->Unref();  // The reference of its creator.
  log::TestLog log;
  log.Start();
  PointTable table(1 << 20);
  table.Replace(table.NewBuckets(0), 0);
  table.SetActive(log.writer->active());
  constexpr uint64_t kHash = 0x1234'5678'9abc'def0;  // Of both keys.
  const Sequence bound = log.Set("other");
  table.NoteWrite(kHash, bound, 40);

  PointTable::Place place;
  REQUIRE(PointTable::Search(table, *state, 0, bound).Find("key", kHash, &place));
  table.NoteWrite(kHash, log.Set("key", "too new"), 40);
  const PointTable::Wanted wanted{.key = "key", .hash = kHash, .bound = bound};
  log::Record record;
  REQUIRE_FALSE(place.Read(wanted, &record));
  std::string scratch;
  REQUIRE(place.Copy(&scratch));
  REQUIRE_FALSE(place.Read(wanted, &record));
}

TEST_CASE("numbers of files are used again only when no place refers to them", "[points]") {
  PointFiles files;

  struct Reader final : log::ValueLogReader {
    std::string name;

    absl::StatusOr<log::Record> ReadValue(uint32_t, uint32_t, log::ReadChecks,
                                          std::string*) const override {
      return absl::UnimplementedError("");
    }

    absl::StatusOr<std::string_view> ReadRaw(uint32_t, uint32_t, log::Position*,
                                             std::string*) const override {
      return absl::UnimplementedError("");
    }

    uint64_t OffsetOf(uint32_t) const override { return 0; }

    log::Position PositionAt(uint64_t) const override { return 0; }

    bool StartRead(uint32_t, uint32_t, uint32_t) const override { return false; }

    bool StartReadAt(uint64_t, uint32_t) const override { return false; }

    absl::StatusOr<std::string_view> CopyAt(uint64_t, uint32_t, std::string*) const override {
      return std::string_view();
    }

    std::string_view mapped() const override { return {}; }

    const vfs::SegmentFile& file() const override { std::abort(); }

    const std::string& file_name() const override { return name; }

    uint32_t format_version() const override { return log::kFormatVersion; }
  };

  const auto reader = std::make_shared<Reader>();
  for (uint32_t segment = 0; segment < PointFiles::kNone; ++segment) {
    REQUIRE(files.NumberOf({segment, reader}) == segment);
  }
  REQUIRE(files.NumberOf({7, reader}) == 7);
  REQUIRE(files.NumberOf({7, std::make_shared<Reader>()}) == PointFiles::kNone);
  REQUIRE(files.NumberOf({PointFiles::kNone, reader}) == PointFiles::kNone);
  files.Forget([](const PointFiles::File& file) { return file.segment == 7; });
  REQUIRE(files.Get(7) == nullptr);
  REQUIRE(files.NumberOf({PointFiles::kNone, reader}) == PointFiles::kNone);
  files.ReuseNumbers();
  REQUIRE(files.NumberOf({PointFiles::kNone, reader}) == 7);
}

}  // namespace nokv::point_table_test
