// How often readers wait for the disk when values are not in memory, on files that count it.
#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/db.h"
#include "engine/db/scan/read_ahead.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/mem_file_system.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::disk_reads_test {
namespace {

constexpr int kKeys = 600;
constexpr size_t kValueBytes = 9'000;  // Each value has a page of its own, so it needs a read.

std::string Key(int i) { return fmt::format("key{:06}", i); }

std::string Value(int i, size_t bytes = kValueBytes) {
  std::string value = fmt::format("value {} ", i);
  value.resize(bytes, 'v');
  return value;
}

enum class Order { kOfKeys, kScattered };

// A database whose values are not in memory, and which knows it from earlier reads.
struct ColdBench {
  vfs::MemFileSystem disk;
  vfs::FaultFileSystem files{disk};
  ManualClock clock;
  ManualExecutor executor;
  std::unique_ptr<DB> db;

  explicit ColdBench(bool is_flushed, Order order = Order::kScattered) {
    Options options;
    options.directory = "/db";
    options.durability = Durability::kProcess;
    options.memory_bytes = 64 << 20;
    options.reserve_bytes = 0;
    options.environment = {&files, &clock, &executor};
    auto opened = DB::Open(options);
    REQUIRE_OK(opened.status());
    db = *std::move(opened);
    for (int i = 0; i < kKeys; ++i) {
      const int key = order == Order::kOfKeys ? i : i * 7 % kKeys;
      REQUIRE_OK(db->Set(Key(key), Value(key)));
    }
    if (is_flushed) REQUIRE_OK(db->Flush());
    disk.DropPageCache();
    for (int i = 0; i < 100; ++i) REQUIRE(*db->Get(Key(i)) == Value(i));
    disk.DropPageCache();
  }
};

// A database with so many values that their table entries exceed the block cache, and their places
// a seventh of the memory budget.
struct CrowdedBench {
  static constexpr int kManyKeys = 30'000;
  static constexpr uint64_t kMemoryBytes = 1 << 20;

  static std::string LongKey(int i) { return fmt::format("{:06}{:040}", i * 7919 % kManyKeys, i); }

  static std::string ValueOf(int i) { return Value(i, 300 + static_cast<size_t>(i) % 200); }

  CrowdedBench() {
    Open();
    for (int i = 0; i < kManyKeys; ++i) {
      REQUIRE_OK(db->Set(LongKey(i), ValueOf(i)));
      if (i % 100 == 0) executor.RunUntilIdle();
    }
    REQUIRE_OK(db->Flush());
    executor.RunUntilIdle();
  }

  void Open() {
    db.reset();
    Options options;
    options.directory = "/db";
    options.durability = Durability::kProcess;
    options.memory_bytes = kMemoryBytes;
    options.segment_bytes_max = 1 << 20;
    options.reserve_bytes = 0;
    options.environment = {&disk, &clock, &executor};
    auto opened = DB::Open(options);
    REQUIRE_OK(opened.status());
    db = *std::move(opened);
  }

  // Empties the page cache, and lets the database notice that.
  void MakeCold() {
    disk.DropPageCache();
    for (int i = 0; i < 400; ++i) REQUIRE_OK(db->Get(LongKey(70 * i + 1)).status());
    disk.DropPageCache();
  }

  // Reads 1,000 keys in calls of `together`. Returns how many were found through the point table.
  uint64_t ReadSome(size_t together, const std::function<std::optional<std::string>(int)>& value) {
    MakeCold();
    const uint64_t before = db->GetStats().point_reads;
    for (int i = 0; i < kManyKeys;) {
      const int first = i;
      std::vector<std::string> keys;
      for (; keys.size() < together; i += 30) keys.push_back(LongKey(i));
      if (together == 1) {
        REQUIRE(*db->Get(keys[0]) == value(first));
        continue;
      }
      const auto found = db->MultiGet({}, std::vector<std::string_view>(keys.begin(), keys.end()));
      REQUIRE_OK(found.status());
      for (size_t k = 0; k < together; ++k) {
        REQUIRE((*found)[k] == value(first + 30 * static_cast<int>(k)));
      }
    }
    REQUIRE(disk.disk_reads().faults < 50);  // After a restart, the footers of segments are read.
    return db->GetStats().point_reads - before;
  }

  vfs::MemFileSystem disk;
  ManualClock clock;
  ManualExecutor executor;
  std::unique_ptr<DB> db;
};

}  // namespace

TEST_CASE("values on the disk are read without their table blocks", "[read][disk]") {
  CrowdedBench bench;
  const size_t together = GENERATE(1, 10);
  const auto first_value = [](int i) { return std::optional(CrowdedBench::ValueOf(i)); };
  REQUIRE(bench.ReadSome(together, first_value) >= 900);
  SECTION("after a restart, from the second read on") {
    bench.Open();
    REQUIRE(bench.ReadSome(together, first_value) < 100);
    REQUIRE(bench.ReadSome(together, first_value) >= 900);
  }
  SECTION("never with an older value") {
    const auto later_value = [](int i) -> std::optional<std::string> {
      if (i % 90 == 0) return std::nullopt;
      return Value(-i, i % 90 == 30 ? 400 : 3000);  // A slot can't tell the larger size.
    };
    for (int i = 0; i < CrowdedBench::kManyKeys; i += 30) {
      const std::string key = CrowdedBench::LongKey(i);
      REQUIRE_OK(later_value(i) ? bench.db->Set(key, *later_value(i)) : bench.db->Delete(key));
    }
    REQUIRE(bench.ReadSome(together, later_value) >= 300);
    REQUIRE_OK(bench.db->Flush());
    bench.executor.RunUntilIdle();
    REQUIRE(bench.ReadSome(together, later_value) >= 300);
  }
}

TEST_CASE("a scan starts to read the next values before it needs them", "[read][disk]") {
  ColdBench bench(GENERATE(true, false));
  const bool is_forward = GENERATE(true, false);
  const std::unique_ptr<Iterator> rows = bench.db->NewIterator();
  if (is_forward) {
    rows->SeekToFirst();
  } else {
    rows->SeekToLast();
  }
  REQUIRE(bench.disk.disk_reads().started == 1);  // Many readers need only one row.
  uint64_t most_ahead = 0;
  for (uint64_t used = 1; rows->Valid(); ++used) {
    const auto i = static_cast<int>(is_forward ? used - 1 : kKeys - used);
    REQUIRE(rows->key() == Key(i));
    REQUIRE(rows->value() == Value(i));
    most_ahead = std::max(most_ahead, bench.disk.disk_reads().started - used);
    if (is_forward) {
      rows->Next();
    } else {
      rows->Prev();
    }
  }
  REQUIRE_OK(rows->status());
  REQUIRE(bench.disk.disk_reads().faults == 0);
  REQUIRE(bench.disk.disk_reads().started == kKeys);
  REQUIRE(most_ahead >= 8);
  REQUIRE(most_ahead <= 16);
}

TEST_CASE("a scan reads the expected rows together, and no others", "[read][disk]") {
  ColdBench bench(GENERATE(true, false));
  const uint32_t expected = GENERATE(2u, 15u, 50u);
  const std::unique_ptr<Iterator> rows = bench.db->NewIterator({.expected_rows = expected});
  rows->SeekToFirst();
  for (int i = 1; i < static_cast<int>(expected); ++i) {
    rows->Next();
    REQUIRE(bench.disk.disk_reads().started >= std::min(expected, 16u));
    REQUIRE(rows->value() == Value(i));
  }
  REQUIRE(bench.disk.disk_reads().started == expected);
  rows->Next();
  REQUIRE(rows->value() == Value(static_cast<int>(expected)));
}

TEST_CASE("a scan in the order of the file reads many values with one request", "[read][disk]") {
  ColdBench bench(/*is_flushed=*/true, Order::kOfKeys);
  const std::unique_ptr<Iterator> rows = bench.db->NewIterator();
  int i = 0;
  for (rows->SeekToFirst(); rows->Valid(); rows->Next(), ++i) {
    REQUIRE(rows->value() == Value(i));
    if (i == 9) REQUIRE(bench.disk.disk_reads().started <= 10);
  }
  REQUIRE_OK(rows->status());
  REQUIRE(i == kKeys);
  REQUIRE(bench.disk.disk_reads().faults == 0);
  REQUIRE(bench.disk.disk_reads().waits == 0);
  REQUIRE(bench.disk.disk_reads().started < 60);  // All values together have 41 times 128 KiB.
}

TEST_CASE("a scan that meets values on the disk begins to read ahead", "[read][disk]") {
  ColdBench bench(true);
  for (int i = 0; i < 2; ++i) {  // The first scan finds everything in memory again.
    const std::unique_ptr<Iterator> rows = bench.db->NewIterator();
    for (rows->SeekToFirst(); rows->Valid(); rows->Next()) REQUIRE(rows->value().size() > 0);
  }
  bench.disk.DropPageCache();
  const std::unique_ptr<Iterator> rows = bench.db->NewIterator();
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) REQUIRE(rows->value().size() > 0);
  REQUIRE(bench.disk.disk_reads().faults < 300);  // All values together have 1,320 pages.
  REQUIRE(bench.disk.disk_reads().started > kKeys / 2);
}

TEST_CASE("values in memory cause few questions to the system", "[read][disk]") {
  ColdBench bench(GENERATE(true, false));
  const auto read_all = [&] {
    const std::unique_ptr<Iterator> rows = bench.db->NewIterator();
    for (rows->SeekToFirst(); rows->Valid(); rows->Next()) REQUIRE(rows->value().size() > 0);
    for (int i = 0; i < kKeys; ++i) REQUIRE(bench.db->Get(Key(i))->has_value());
  };
  read_all();
  const vfs::MemDiskReads before = bench.disk.disk_reads();
  read_all();
  REQUIRE(bench.disk.disk_reads().questions - before.questions < 2 * kKeys / 32);
  REQUIRE(bench.disk.disk_reads().copies == before.copies);
}

TEST_CASE("questions are rare after a long time in memory, until a value is on the disk",
          "[read][disk]") {
  ReadAhead read_ahead;
  const auto questions_for = [&](int values) {
    int questions = 0;
    for (int i = 0; i < values; ++i) {
      if (!read_ahead.ShouldAsk(1000)) continue;
      read_ahead.Note(/*was_on_disk=*/false);
      ++questions;
    }
    return questions;
  };
  questions_for(200'000);
  REQUIRE(questions_for(10'240) == 10);
  read_ahead.Note(/*was_on_disk=*/true);
  REQUIRE(questions_for(128) == 128);
  REQUIRE(questions_for(10'240) == 80);
}

TEST_CASE("MultiGet starts to read its values together", "[read][disk]") {
  ColdBench bench(GENERATE(true, false));
  std::vector<std::string> keys;
  for (int i = 0; i < 32; ++i) keys.push_back(Key(10 * i));
  const std::vector<std::string_view> wanted(keys.begin(), keys.end());
  uint64_t started_before_first_read = 0;
  bench.files.SetHook([&](const vfs::Operation& operation) {
    if (operation.kind == vfs::OperationKind::kRead && started_before_first_read == 0) {
      started_before_first_read = bench.disk.disk_reads().started;
    }
    return vfs::FaultAction::Pass();
  });
  const auto values = bench.db->MultiGet(ReadOptions{}, wanted);
  bench.files.ClearFaults();
  REQUIRE_OK(values.status());
  for (int i = 0; i < 32; ++i) REQUIRE((*values)[static_cast<size_t>(i)] == Value(10 * i));
  REQUIRE(started_before_first_read == 32);
  REQUIRE(bench.disk.disk_reads().faults == 0);
}

TEST_CASE("a point read of a value on the disk takes one disk read", "[read][disk]") {
  ColdBench bench(GENERATE(true, false));
  const uint64_t reads_before = bench.files.count(vfs::OperationKind::kRead);
  for (int i = 0; i < 50; ++i) {
    REQUIRE(*bench.db->Get(Key(10 * i)) == Value(10 * i));
    const vfs::MemDiskReads reads = bench.disk.disk_reads();
    REQUIRE(reads.started + reads.waits == static_cast<uint64_t>(i) + 1);
  }
  REQUIRE(bench.disk.disk_reads().faults == 0);
  REQUIRE(bench.disk.disk_reads().copies == 50);
  // Nothing but the values was read, and one block of the table with all keys.
  REQUIRE(bench.files.count(vfs::OperationKind::kRead) - reads_before <= 50 + 10);
}

}  // namespace nokv::disk_reads_test
