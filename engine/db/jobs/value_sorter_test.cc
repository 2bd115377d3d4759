// Scans cause the values of their ranges to be copied into key order.
#include "engine/db/jobs/value_sorter.h"

#include "engine/db/test_groups.h"

#include <map>

namespace nokv::value_sorter_test {
namespace {

constexpr int kKeys = 3000;

std::string Key(int i) { return fmt::format("key{:05}", i); }

std::string ValueOf(int i, int round) {
  std::string value = fmt::format("value {} of round {} ", i, round);
  value.resize(300, static_cast<char>('a' + i % 26));
  return value;
}

// Rows that were written in another order than that of their keys.
struct Rows : GroupBench {
  std::map<std::string, std::string> rows;

  Rows() {
    options.groups = false;
    options.background_work = true;
    options.sorted_after_scans = 4;
    options.table_bytes_target = 8 << 10;
  }

  void Write(int first, int limit, int round) {
    const int count = limit - first;
    for (int i = 0; i < count; ++i) {
      const int key = first + i * 1237 % count;
      rows[Key(key)] = ValueOf(key, round);
      REQUIRE_OK(db->Set(Key(key), rows[Key(key)]));
    }
  }

  void Merge() {
    REQUIRE_OK(db->CompactRange(kDefaultColumnFamily, "", ""));
    executor.RunUntilIdle();
  }

  // Reads the range and compares it with what was written.
  void Scan(int first, int limit) {
    const auto it = db->NewIterator({.lower_bound = Key(first), .upper_bound = Key(limit)});
    auto expected = rows.lower_bound(Key(first));
    for (it->SeekToFirst(); it->Valid(); it->Next(), ++expected) {
      REQUIRE(it->key() == expected->first);
      REQUIRE(it->value() == expected->second);
    }
    REQUIRE_OK(it->status());
    REQUIRE(expected == rows.lower_bound(Key(limit)));
  }

  void ScanOften(int first, int limit) {
    for (int i = 0; i < 12; ++i) Scan(first, limit);
    executor.RunUntilIdle();
  }

  void OpenSorted() {
    Open();
    Write(0, kKeys, 1);
    Merge();
    ScanOften(0, kKeys);
  }

  uint64_t Sorted() const { return db->GetStats().sorted_bytes_written; }

  // Live bytes of values in files that have them in key order.
  uint64_t LiveInOrder() const {
    uint64_t bytes = 0;
    for (const SegmentInfo& segment : db->ListSegments()) {
      if (segment.number >= log::kFirstOwnSegment) bytes += segment.live_bytes;
    }
    return bytes;
  }
};

constexpr uint64_t kValueBytes = 300;

}  // namespace

TEST_CASE("the point table follows values into key order", "[order][points]") {
  Rows rows;
  rows.Open();
  rows.Write(0, kKeys, 1);
  rows.Merge();
  for (int i = 0; i < 12; ++i) rows.Scan(0, kKeys);
  rows.Write(0, 100, 2);  // The sorter still finds the old values of these keys in the tables.
  rows.executor.RunUntilIdle();
  REQUIRE(rows.LiveInOrder() > (kKeys - 400) * kValueBytes);
  const uint64_t before = rows.db->GetStats().point_reads;
  for (const auto& [key, value] : rows.rows) REQUIRE(*rows.db->Get(key) == value);
  REQUIRE(rows.db->GetStats().point_reads - before > kKeys * 9 / 10);
}

TEST_CASE("values are put into key order where they are scanned, and once", "[order]") {
  Rows rows;
  rows.options.prefer_mapping = GENERATE(true, false);
  rows.Open();
  rows.Write(0, kKeys, 1);
  rows.Merge();
  REQUIRE(rows.Sorted() == 0);

  rows.ScanOften(0, 1000);
  const uint64_t sorted = rows.Sorted();
  REQUIRE(sorted > 700 * kValueBytes);
  REQUIRE(sorted < 1600 * kValueBytes);
  REQUIRE(rows.LiveInOrder() > 700 * kValueBytes);
  rows.ScanOften(0, 700);
  REQUIRE(rows.Sorted() == sorted);

  rows.ScanOften(0, kKeys);
  REQUIRE(rows.LiveInOrder() > (kKeys - 300) * kValueBytes);
  REQUIRE_OK(rows.db->Verify());
  rows.Kill();
  rows.Open();
  rows.Scan(0, kKeys);
  REQUIRE(rows.LiveInOrder() > (kKeys - 300) * kValueBytes);
}

TEST_CASE("values aren't collected while most of them are being sorted", "[order]") {
  Rows rows;
  rows.OpenSorted();
  REQUIRE(rows.LiveInOrder() > (kKeys - 300) * kValueBytes);
  const Stats stats = rows.db->GetStats();
  REQUIRE(stats.collected_bytes_written < 300 * kValueBytes);
  REQUIRE(stats.segment_bytes < 2 * kKeys * kValueBytes);  // The old copies are gone.
}

TEST_CASE("writes without scans never cause values to be sorted", "[order]") {
  Rows rows;
  rows.Open();
  for (int round = 0; round < 4; ++round) {
    rows.Write(0, kKeys, round);
    rows.Merge();
    for (int i = 0; i < kKeys; ++i) REQUIRE(*rows.db->Get(Key(i)) == rows.rows[Key(i)]);
    const auto keys = rows.db->NewIterator({.keys_only = true});
    for (int i = 0; i < 10; ++i) {
      for (keys->SeekToFirst(); keys->Valid(); keys->Next()) {
      }
    }
  }
  rows.executor.RunUntilIdle();
  REQUIRE(rows.Sorted() == 0);
}

TEST_CASE("values that were written in key order are not copied", "[order]") {
  Rows rows;
  rows.Open();
  for (int i = 0; i < kKeys; ++i) {
    rows.rows[Key(i)] = ValueOf(i, 1);
    REQUIRE_OK(rows.db->Set(Key(i), ValueOf(i, 1)));
  }
  rows.Merge();
  rows.ScanOften(0, kKeys);
  REQUIRE(rows.Sorted() == 0);
}

TEST_CASE("a range is sorted again once most of it is new", "[order]") {
  Rows rows;
  rows.OpenSorted();
  const uint64_t first = rows.Sorted();
  REQUIRE(first > (kKeys - 300) * kValueBytes);

  for (int i = 0; i < kKeys; i += 3) {
    rows.rows[Key(i)] = ValueOf(i, 2);
    REQUIRE_OK(rows.db->Set(Key(i), ValueOf(i, 2)));
  }
  rows.Merge();
  rows.ScanOften(0, kKeys);
  REQUIRE(rows.Sorted() == first);

  rows.Write(0, kKeys, 3);
  rows.Merge();
  rows.ScanOften(0, kKeys);
  REQUIRE(rows.Sorted() > 2 * first - 600 * kValueBytes);
  REQUIRE_OK(rows.db->Verify());
}

TEST_CASE("new values above the bottom level are sorted with the others", "[order]") {
  Rows rows;
  rows.Open();
  rows.Write(0, kKeys, 1);
  rows.Merge();
  for (int i = 0; i < kKeys; i += 5) {
    const std::string key = Key(i) + " and a half";
    rows.rows[key] = ValueOf(i, 2);
    REQUIRE_OK(rows.db->Set(key, ValueOf(i, 2)));
  }
  REQUIRE_OK(rows.db->Flush());
  rows.executor.RunUntilIdle();
  REQUIRE(rows.db->GetStats().level_tables.front() > 1);
  rows.ScanOften(0, kKeys);
  REQUIRE(rows.db->GetStats().level_tables.front() == 0);
  REQUIRE(rows.LiveInOrder() > (kKeys - 300) * kValueBytes);
}

TEST_CASE("sorted ranges are freed separately", "[order]") {
  Rows rows;
  rows.OpenSorted();
  const uint64_t collected = rows.db->GetStats().collected_bytes_written;
  const uint64_t disk = rows.db->GetStats().segment_bytes;
  REQUIRE_OK(rows.db->DeleteRange(Key(0), Key(kKeys / 2)));
  rows.rows.erase(rows.rows.begin(), rows.rows.lower_bound(Key(kKeys / 2)));
  rows.Merge();
  rows.Scan(0, kKeys);
  const Stats stats = rows.db->GetStats();
  REQUIRE(stats.segment_bytes < disk - kKeys / 3 * kValueBytes);
  // At most the file with the end of the range was copied.
  REQUIRE(stats.collected_bytes_written - collected < 300 * 2 * kValueBytes);
}

TEST_CASE("sorting keeps old versions for snapshots, and the time at which rows expire",
          "[order]") {
  Rows rows;
  rows.options.sorted_after_scans = 0;
  rows.Open();
  rows.Write(0, 500, 1);
  const auto old_rows = rows.rows;
  const std::unique_ptr<Snapshot> snapshot = rows.db->NewSnapshot();
  rows.Write(0, 500, 2);
  REQUIRE_OK(rows.db->SetWithTTL("short", std::string(400, 's'), absl::Seconds(10)));
  rows.Merge();
  REQUIRE(rows.Sorted() > 900 * kValueBytes);
  rows.Scan(0, 500);
  std::string value;
  for (const auto& [key, expected] : old_rows) {
    REQUIRE(*rows.db->Get({.snapshot = snapshot.get()}, key, &value));
    REQUIRE(value == expected);
  }
  REQUIRE((*rows.db->Get("short")).has_value());
  REQUIRE_OK(rows.db->Verify());
  rows.clock.Advance(absl::Seconds(11));
  REQUIRE_FALSE((*rows.db->Get("short")).has_value());
}

TEST_CASE("sorted values are compressed, and stay readable without the option", "[order]") {
  Rows rows;
  rows.options.prefer_mapping = GENERATE(true, false);
  rows.options.compression = Compression::kLz4;
  rows.options.sorted_after_scans = 0;
  rows.Open();
  rows.Write(0, kKeys, 1);
  rows.Merge();
  REQUIRE(rows.LiveInOrder() > 0);
  REQUIRE(rows.LiveInOrder() < kKeys * kValueBytes / 3);
  const auto read_all = [&rows] {
    rows.Scan(0, kKeys);
    for (const auto& [key, value] : rows.rows) {
      REQUIRE(*rows.db->Get(key) == value);
      PinnedValue pinned;
      REQUIRE(*rows.db->Get({}, key, &pinned));
      REQUIRE(pinned.value() == value);
    }
    const std::vector<std::string_view> keys = {"key00001", "key00002", "nothing", "key02999"};
    const auto values = *rows.db->MultiGet({}, keys);
    for (size_t i = 0; i < keys.size(); ++i) {
      REQUIRE(values[i].has_value() == rows.rows.contains(std::string(keys[i])));
      if (values[i]) REQUIRE(*values[i] == rows.rows[std::string(keys[i])]);
    }
    REQUIRE_OK(rows.db->Verify());
  };
  read_all();

  // Garbage collection copies compressed values as they are.
  rows.Kill();
  rows.options.compression = Compression::kNone;
  rows.options.sorted_after_scans = UINT32_MAX;
  rows.Open();
  for (int i = 0; i < kKeys; i += 2) {
    rows.rows[Key(i)] = ValueOf(i, 2);
    REQUIRE_OK(rows.db->Set(Key(i), ValueOf(i, 2)));
  }
  rows.Merge();
  const uint64_t collected = rows.db->GetStats().collected_bytes_written;
  REQUIRE(rows.db->RunValueLogGC(0).ok());
  REQUIRE(rows.db->GetStats().collected_bytes_written > collected);
  read_all();
  rows.Kill();
  rows.Open();
  read_all();
}

TEST_CASE("values that are parts of entries are sorted too, and keep their heads", "[order]") {
  GroupBench store;
  store.options.sorted_after_scans = 0;
  store.options.prefer_mapping = GENERATE(true, false);
  store.Open();
  constexpr int kRows = 300;
  for (int i = 0; i < kRows; ++i) {
    const int key = i * 37 % kRows;
    const std::string payload = "before " + ValueOf(key, 1) + " behind";
    const auto index = static_cast<uint64_t>(i) + 1;
    REQUIRE_OK(store.AppendTo(1, index, 1, {payload}));
    WriteBatch batch;
    batch.SetFromEntry(Key(key), ValueOf(key, 1), {1, index, 7, 13});
    REQUIRE_OK(store.db->Write(batch));
  }
  REQUIRE_OK(store.Append({{.group = 1, .compact_to = kRows}}));
  REQUIRE_OK(store.db->CompactRange(kDefaultColumnFamily, "", ""));
  REQUIRE(store.db->GetStats().sorted_bytes_written > kRows * kValueBytes);
  REQUIRE(store.db->RunValueLogGC(0).ok());
  for (int round = 0; round < 2; ++round) {
    REQUIRE_OK(store.db->Verify());
    std::unique_ptr<Iterator> it = store.db->NewIterator({});
    it->SeekToFirst();
    for (int i = 0; i < kRows; ++i, it->Next()) {
      REQUIRE(it->Valid());
      REQUIRE(it->value_head() == ValueOf(i, 1).substr(0, 13));
      REQUIRE(it->value() == ValueOf(i, 1));
      REQUIRE(*store.db->Get(Key(i)) == ValueOf(i, 1));
    }
    it.reset();
    store.Kill();
    store.Open();
  }
}

}  // namespace nokv::value_sorter_test
