// Databases with much more data than memory, whose values are staged before they are sorted.
#include "engine/base/random.h"
#include "engine/db/jobs/staging_plan.h"
#include "engine/db/test_database.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/scratch_directory.h"
#include "tests/support/require_ok.h"

#include <map>
#include <vector>

namespace nokv::value_staging_test {
namespace {

constexpr int kKeys = 3000;
constexpr uint64_t kValueBytes = 1000;
constexpr uint64_t kDataBytes = kKeys * kValueBytes;

std::string Key(int i) { return fmt::format("key{:05}", i); }

bool IsStaged(std::string_view path) { return path.ends_with(".staged"); }

struct Bench : TestDatabase {
  vfs::FaultFileSystem faults;
  std::map<std::string, std::string> rows;
  uint64_t value_bytes = kValueBytes;

  explicit Bench(vfs::FileSystem* base = nullptr) : faults(base != nullptr ? *base : files) {
    faults.SetMemoryBytes(256 << 10);
    options.environment.files = &faults;
    options.memory_bytes = 2 << 20;  // For about twelve buckets.
    options.background_work = true;
  }

  ~Bench() { db.reset(); }

  // Some values are in the tables, and some are too large to be staged.
  void Write(int i, int round) {
    std::string& value = rows[Key(i)] = fmt::format("value {} of round {} ", i, round);
    value.resize(i % 997 == 0 ? 40'000 : i % 31 == 0 ? 30 : value_bytes, 'v');
    REQUIRE_OK(db->Set(Key(i), value));
  }

  void Load() {
    Open();
    for (int i = 0; i < kKeys; ++i) Write(i * 1237 % kKeys, 1);
    REQUIRE_OK(db->CompactRange(kDefaultColumnFamily, "", ""));
    executor.RunUntilIdle();
  }

  void CheckRows() const {
    std::map<std::string, std::string> found;
    const std::unique_ptr<Iterator> it = db->NewIterator();
    for (it->SeekToFirst(); it->Valid(); it->Next()) found[std::string(it->key())] = it->value();
    REQUIRE_OK(it->status());
    REQUIRE((found == rows));
  }

  void Scan(int begin, int end, uint32_t times) const {
    const std::unique_ptr<Iterator> it = db->NewIterator();
    for (uint32_t i = 0; i < times; ++i) {
      for (it->Seek(Key(begin)); it->Valid() && it->key() < Key(end); it->Next()) it->value();
      REQUIRE_OK(it->status());
    }
  }

  // The work is left to the executor.
  void MakeSortingDue() {
    for (uint32_t i = 0; i <= options.sorted_after_scans + 1; ++i) CheckRows();
    files.DropPageCache();
  }

  void RunUntilStaged(uint64_t bytes) {
    while (db->GetStats().staged_bytes_written < bytes) REQUIRE(executor.RunOne());
  }

  std::vector<std::string> StagedFiles() const {
    std::vector<std::string> names = faults.List(options.directory).value();
    std::erase_if(names, [](const std::string& name) { return !IsStaged(name); });
    return names;
  }

  Stats SortAndCheck() {
    executor.RunUntilIdle();
    const Stats stats = db->GetStats();
    REQUIRE_FALSE(stats.read_only);
    REQUIRE(StagedFiles().empty());
    CheckRows();
    REQUIRE_OK(db->Verify());
    return stats;
  }
};

}  // namespace

TEST_CASE("staged values are sorted without another read of the log", "[order][disk]") {
  Bench bench;
  bench.options.compression = GENERATE(Compression::kNone, Compression::kLz4);
  bench.options.prefer_mapping = GENERATE(true, false);
  bench.Load();
  bench.MakeSortingDue();
  bench.RunUntilStaged(kDataBytes * 95 / 100);
  REQUIRE(bench.StagedFiles().size() > 1);
  while (bench.db->GetStats().sorted_bytes_written == 0) REQUIRE(bench.executor.RunOne());
  bench.files.DropPageCache();
  bench.executor.RunUntilIdle();
  REQUIRE(bench.files.disk_reads().copies < kKeys / 5);
  const Stats stats = bench.SortAndCheck();
  REQUIRE(stats.staged_bytes_written < kDataBytes * 11 / 10);
  for (const SegmentInfo& segment : bench.db->ListSegments()) {
    if (segment.number < (1u << 31) && segment.flushed) REQUIRE(segment.live_bytes == 0);
  }
}

TEST_CASE("values are staged only if that saves time and there is space", "[order][disk]") {
  Bench bench;
  SECTION("they fit into memory") { bench.faults.SetMemoryBytes(1 << 30); }
  SECTION("they are large") { bench.value_bytes = 4000; }
  SECTION("they are sorted without scans") { bench.options.sorted_after_scans = 0; }
  SECTION("the disk is half full") { bench.files.SetCapacityBytes(kDataBytes * 5 / 2); }
  bench.Load();
  bench.MakeSortingDue();
  const Stats stats = bench.SortAndCheck();
  REQUIRE(stats.sorted_bytes_written > 0);
  REQUIRE(stats.staged_bytes_written == 0);
}

TEST_CASE("tables with few scans join the staging of others, but don't start it", "[order][disk]") {
  Bench bench;
  bench.options.table_bytes_target = 4 << 10;
  bench.Load();
  const uint32_t scans = bench.options.sorted_after_scans;
  bench.Scan(0, kKeys * 7 / 10, scans / 2);

  SECTION("a large range is scanned often") {
    bench.Scan(0, kKeys * 4 / 10, scans);
    const Stats stats = bench.SortAndCheck();
    CHECK(stats.staged_bytes_written > kDataBytes * 6 / 10);
    CHECK(stats.sorted_bytes_written > kDataBytes * 6 / 10);
    CHECK(stats.sorted_bytes_written < kDataBytes * 85 / 100);  // Nobody has scanned the rest.
  }
  SECTION("a small range is scanned often") {
    bench.Scan(0, kKeys / 10, scans);
    const Stats stats = bench.SortAndCheck();
    CHECK(stats.staged_bytes_written == 0);
    CHECK(stats.sorted_bytes_written > 0);
    CHECK(stats.sorted_bytes_written < kDataBytes / 4);
  }
}

TEST_CASE("more values than the buckets take are staged in rounds", "[order][disk]") {
  Bench bench;
  bench.options.memory_bytes = 1 << 20;
  bench.options.table_bytes_target = 8 << 10;
  bench.options.compression = GENERATE(Compression::kNone, Compression::kLz4);
  bench.value_bytes = 600;
  bench.Load();
  bench.MakeSortingDue();
  const StagingLimits limits = StagingLimits::For(bench.options.memory_bytes);
  const uint64_t round_bytes = limits.bucket_bytes * limits.buckets_max;
  const Stats stats = bench.SortAndCheck();
  REQUIRE(stats.staged_bytes_written > round_bytes * 5 / 4);
  REQUIRE(stats.staged_bytes_written < 3 * round_bytes);
}

TEST_CASE("staged values don't count against the space for sorting", "[order][disk]") {
  Bench bench;
  bench.Load();
  bench.files.SetCapacityBytes(bench.files.UsedBytes() + kDataBytes * 5 / 2);
  bench.MakeSortingDue();
  bench.RunUntilStaged(1);
  while (bench.db->GetStats().sorted_bytes_written < kDataBytes * 3 / 4) {
    REQUIRE_FALSE(bench.StagedFiles().empty());
    REQUIRE(bench.executor.RunOne());
  }
  bench.SortAndCheck();
}

TEST_CASE("staging ends early if its space is needed", "[order][disk]") {
  Bench bench;
  bench.Load();
  bench.MakeSortingDue();
  bench.RunUntilStaged(kDataBytes / 4);
  SECTION("by CompactRange") { REQUIRE_OK(bench.db->CompactRange(kDefaultColumnFamily, "", "")); }
  SECTION("by others") {
    bench.files.SetCapacityBytes(bench.files.UsedBytes() + kDataBytes * 2 / 5);
    REQUIRE(bench.executor.RunOne());
  }
  REQUIRE(bench.StagedFiles().empty());
  REQUIRE_FALSE(bench.SortAndCheck().disk_full);
}

TEST_CASE("rows may change and move while they are staged", "[order][disk]") {
  const uint64_t seed = GENERATE(range(0, 6));
  CAPTURE(seed);
  Random random(seed);
  Bench bench;
  bench.Load();
  bench.MakeSortingDue();
  bench.RunUntilStaged(kDataBytes * seed / 6 + 1);
  for (int round = 2; round < 30; ++round) {
    const auto first = static_cast<int>(random.Uniform(kKeys - 200));
    if (random.OneIn(4)) {
      REQUIRE_OK(bench.db->DeleteRange(Key(first), Key(first + 200)));
      bench.rows.erase(bench.rows.lower_bound(Key(first)),
                       bench.rows.lower_bound(Key(first + 200)));
    }
    for (int i = 0; i < 50; ++i) bench.Write(first + 3 * i, round);
    if (random.OneIn(8)) REQUIRE_OK(bench.db->CompactRange(kDefaultColumnFamily, "", ""));
    for (uint64_t steps = random.Uniform(20); steps > 0; --steps) bench.executor.RunOne();
  }
  bench.SortAndCheck();
}

TEST_CASE("sorting goes on if a file for staging fails", "[order][disk]") {
  using enum vfs::OperationKind;
  const vfs::OperationKind kind = GENERATE(kCreate, kAppend, kOpen, kRead);
  const int passing = GENERATE(0, 5);
  CAPTURE(vfs::Name(kind), passing);
  Bench bench;
  bench.options.prefer_mapping = false;
  bench.Load();
  bench.MakeSortingDue();
  int seen = 0;
  bench.faults.SetHook([&](const vfs::Operation& operation) {
    if (operation.kind != kind || !IsStaged(operation.path) || ++seen <= passing) {
      return vfs::FaultAction::Pass();
    }
    return vfs::FaultAction::Short(100, absl::DataLossError("injected"));
  });
  const Stats stats = bench.SortAndCheck();
  REQUIRE(seen > passing);
  REQUIRE(stats.sorted_bytes_written > kDataBytes * 9 / 10);
  REQUIRE(stats.staged_bytes_written < 3 * kDataBytes);
  bench.faults.ClearFaults();
}

TEST_CASE("damaged copies of staged values are not used", "[order][disk]") {
  Bench bench;
  bench.Load();
  bench.MakeSortingDue();
  bench.RunUntilStaged(kDataBytes / 2);
  const uint64_t first = GENERATE(0, 4, 11, 500);  // In a handle, and in a record.
  for (const std::string& name : bench.StagedFiles()) {
    for (uint64_t offset = first; offset < 50'000; offset += 9973) {
      REQUIRE_OK(bench.files.FlipBit("/db/" + name, offset, 1));
    }
  }
  REQUIRE(bench.SortAndCheck().sorted_bytes_written > kDataBytes * 9 / 10);
}

TEST_CASE("no staged values remain after a close or a crash", "[order][disk]") {
  Bench bench;
  bench.Load();
  bench.MakeSortingDue();
  bench.RunUntilStaged(GENERATE(kDataBytes / 4, kDataBytes * 9 / 10));
  const std::unique_ptr<vfs::MemFileSystem> crashed = bench.files.Clone();
  bench.db.reset();
  REQUIRE(bench.StagedFiles().empty());

  Bench again(crashed.get());
  again.rows = bench.rows;
  REQUIRE_FALSE(again.StagedFiles().empty());
  again.Open();
  REQUIRE(again.StagedFiles().empty());
  again.MakeSortingDue();
  REQUIRE(again.SortAndCheck().staged_bytes_written > 0);
}

TEST_CASE("values are staged in files of the machine", "[order][disk]") {
  const vfs::ScratchDirectory directory;
  Bench bench(&vfs::PosixFileSystem());
  bench.options.directory = directory.Path("db");
  bench.options.segment_bytes_max = 4 << 20;
  bench.Load();
  bench.MakeSortingDue();
  const Stats stats = bench.SortAndCheck();
  REQUIRE(stats.staged_bytes_written > kDataBytes * 9 / 10);
  REQUIRE(stats.sorted_bytes_written > kDataBytes * 9 / 10);
}

}  // namespace nokv::value_staging_test
