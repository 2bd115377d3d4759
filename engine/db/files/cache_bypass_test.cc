// Databases with much more data than memory, whose readers bypass the page cache.
#include "engine/db/files/cache_bypass.h"

#include "engine/base/random.h"
#include "engine/db/test_database.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/scratch_directory.h"
#include "tests/support/require_ok.h"

#include <map>
#include <vector>

namespace nokv::cache_bypass_test {
namespace {

constexpr int kKeys = 3000;

std::string Key(int i) { return fmt::format("key{:05}", i); }

struct LargeDatabase : TestDatabase {
  std::map<std::string, std::string> rows;
  uint32_t expected_rows = 0;  // For Wander() and ScanFrom().

  LargeDatabase() {
    files.SetMemoryBytes(256 << 10);
    options.background_work = true;
    options.sorted_after_scans = UINT32_MAX;
  }

  // Mostly values that fit a slot of the point table; some small ones, and some too large for a
  // direct read.
  void Write(int i, int round) {
    std::string& value = rows[Key(i)] = fmt::format("value {} of round {} ", i, round);
    value.resize(i % 97 == 0 ? 40'000 : i % 13 == 0 ? 30 : 1000, static_cast<char>('a' + i % 26));
    REQUIRE_OK(db->Set(Key(i), value));
  }

  void Load() {
    Open();
    for (int i = 0; i < kKeys; ++i) Write(i * 1237 % kKeys, 1);
    REQUIRE_OK(db->CompactRange(kDefaultColumnFamily, "", ""));
    executor.RunUntilIdle();
    MakeCold();
  }

  // Empties the page cache, and lets the database notice that.
  void MakeCold() {
    files.DropPageCache();
    for (int i = 0; i < kKeys; i += 7) REQUIRE_OK(db->Get(Key(i)).status());
    files.DropPageCache();
  }

  // Moves back and forth at random, reads some of the values, and compares them with `rows`.
  void Wander(uint64_t seed) {
    Random random(seed);
    const std::unique_ptr<Iterator> it = db->NewIterator({.expected_rows = expected_rows});
    for (int scan = 0; scan < 60; ++scan) {
      if (random.Uniform(3) == 0) files.DropPageCache();
      const std::string first = Key(static_cast<int>(random.Uniform(kKeys)));
      it->Seek(first);
      auto expected = rows.lower_bound(first);
      bool is_forward = true;
      for (uint64_t left = random.Uniform(200); left > 0 && expected != rows.end(); --left) {
        REQUIRE(it->Valid());
        REQUIRE(it->key() == expected->first);
        if (random.Uniform(4) != 0) REQUIRE(it->value() == expected->second);
        if (random.Uniform(50) == 0) is_forward = !is_forward;
        if (expected == rows.begin()) is_forward = true;
        is_forward ? it->Next() : it->Prev();
        std::advance(expected, is_forward ? 1 : -1);
      }
      REQUIRE_OK(it->status());
    }
  }

  void ScanFrom(int first, int count) {
    const std::unique_ptr<Iterator> it = db->NewIterator({.expected_rows = expected_rows});
    for (it->Seek(Key(first)); it->Valid(); it->Next()) {
      REQUIRE(it->value() == rows.at(std::string(it->key())));
      if (--count == 0) break;
    }
    REQUIRE_OK(it->status());
  }
};

// The same in files of the machine, where reads can really be direct.
struct MachineDatabase : LargeDatabase {
  const vfs::ScratchDirectory directory;
  vfs::FaultFileSystem machine_files{vfs::PosixFileSystem()};

  MachineDatabase() {
    machine_files.SetMemoryBytes(256 << 10);
    options.directory = directory.Path("db");
    options.environment.files = &machine_files;
    options.segment_bytes_max = 4 << 20;
  }

  ~MachineDatabase() { db.reset(); }  // Before its files.
};

}  // namespace

TEST_CASE("only the first read in a while bypasses the cache of a large database", "[disk]") {
  constexpr uint64_t kMemory = 64 << 20;
  CacheBypass bypass(kMemory);
  bypass.SetLiveValueBytes(2 * kMemory);
  REQUIRE_FALSE(bypass.NotePointRead(1));
  REQUIRE_FALSE(bypass.NoteScanFrom({7, 64, 1000}));
  bypass.SetLiveValueBytes(3 * kMemory);
  REQUIRE(bypass.NotePointRead(1));
  REQUIRE_FALSE(bypass.NotePointRead(1));
  REQUIRE(bypass.NoteScanFrom({7, 64, 1000}));
  REQUIRE_FALSE(bypass.NoteScanFrom({7, 70, 1000}));
  int bypassed = 0;
  for (uint64_t hash = 2; hash < 100'002; ++hash) bypassed += bypass.NotePointRead(hash) ? 1 : 0;
  REQUIRE(bypassed > 99'000);
  REQUIRE(bypass.NotePointRead(1));
}

TEST_CASE("single reads use the cache near the pages that were read lately", "[disk]") {
  CacheBypass bypass(64 << 20);
  REQUIRE_FALSE(bypass.NoteReadAt(log::MakePosition(7, 0)));
  bypass.SetLiveValueBytes(1 << 30);
  REQUIRE(bypass.NoteReadAt(log::MakePosition(7, 0)));
  for (uint32_t offset = 0; offset < 100'000; offset += 1000) {
    REQUIRE_FALSE(bypass.NoteReadAt(log::MakePosition(7, offset)));
  }
  REQUIRE(bypass.NoteReadAt(log::MakePosition(7, 200'000)));
  REQUIRE_FALSE(bypass.NoteReadAt(log::MakePosition(7, 196'000)));
  REQUIRE(bypass.NoteReadAt(log::MakePosition(8, 0)));
}

TEST_CASE("a scan uses the page cache when it is repeated", "[read][disk]") {
  LargeDatabase bench;
  bench.Load();
  bench.ScanFrom(500, 100);
  REQUIRE(bench.files.disk_reads().looks >= 80);
  REQUIRE(bench.files.disk_reads().waits == 0);
  bench.files.DropPageCache();
  bench.ScanFrom(500, 100);
  REQUIRE(bench.files.disk_reads().looks == 0);
  REQUIRE(bench.files.disk_reads().started >= 80);
}

TEST_CASE("Get uses the page cache when it is repeated", "[read][disk]") {
  LargeDatabase bench;
  bench.Load();
  // Only a read that may be direct looks at the cache without starting to fill it.
  uint64_t looks = 0;
  for (int i = 100; i < 200; ++i) {
    bench.files.DropPageCache();
    REQUIRE(bench.Get(Key(i)) == bench.rows.at(Key(i)));
    const uint64_t first = bench.files.disk_reads().looks;
    looks += first;
    REQUIRE(bench.Get(Key(i)) == bench.rows.at(Key(i)));
    REQUIRE(bench.files.disk_reads().looks == first);
  }
  REQUIRE(looks >= 20);
}

TEST_CASE("MultiGet uses the page cache when it is repeated", "[read][disk]") {
  LargeDatabase bench;
  bench.Load();
  std::vector<std::string> keys;
  for (int i = 90; i < 110; ++i) keys.push_back(Key(i));
  const auto looks_of_read = [&] {
    bench.files.DropPageCache();
    const auto values =
        bench.db->MultiGet({}, std::vector<std::string_view>(keys.begin(), keys.end()));
    REQUIRE_OK(values.status());
    for (size_t i = 0; i < keys.size(); ++i) REQUIRE((*values)[i] == bench.rows.at(keys[i]));
    return bench.files.disk_reads().looks;
  };
  REQUIRE(looks_of_read() >= 15);
  REQUIRE(looks_of_read() <= 4);
}

TEST_CASE("without direct_reads, no reader bypasses the page cache", "[read][disk]") {
  LargeDatabase bench;
  bench.options.direct_reads = GENERATE(true, false);
  bench.options.sorted_after_scans = 4;
  bench.Load();
  SECTION("Get") {
    for (int i = 100; i < 200; ++i) REQUIRE(bench.Get(Key(i)) == bench.rows.at(Key(i)));
  }
  SECTION("MultiGet") {
    std::vector<std::string> keys;
    for (int i = 90; i < 110; ++i) keys.push_back(Key(i));
    const std::vector<std::string_view> wanted(keys.begin(), keys.end());
    REQUIRE_OK(bench.db->MultiGet({}, wanted).status());
  }
  SECTION("a scan") { bench.ScanFrom(500, 100); }
  SECTION("sorting") {
    for (int i = 0; i < 5; ++i) bench.ScanFrom(0, kKeys);
    bench.files.DropPageCache();  // Also resets the counts.
    bench.executor.RunUntilIdle();
    REQUIRE(bench.db->GetStats().sorted_bytes_written > 0);
  }
  REQUIRE((bench.files.disk_reads().direct > 0) == bench.options.direct_reads);
}

TEST_CASE("scans past the page cache return the right rows, sorted or not", "[read][disk]") {
  LargeDatabase bench;
  bench.options.sorted_after_scans = 4;
  bench.expected_rows = GENERATE(0u, 1u, 70u, UINT32_MAX);
  bench.options.compression = GENERATE(Compression::kNone, Compression::kLz4);
  bench.files.SetCapacityBytes(10 << 20);  // Too little for staging, so the sorter reads the log.
  bench.Load();
  bench.Wander(1);
  // The sorter drops these entries, whose values it has begun to read.
  REQUIRE_OK(bench.db->DeleteRange(Key(1000), Key(1700)));
  bench.rows.erase(bench.rows.find(Key(1000)), bench.rows.find(Key(1700)));
  bench.files.DropPageCache();
  bench.executor.RunUntilIdle();
  REQUIRE(bench.db->GetStats().sorted_bytes_written > 0);
  REQUIRE(bench.files.disk_reads().looks > 500);
  for (int i = 0; i < kKeys; i += 11) bench.Write(i, 2);
  bench.MakeCold();
  bench.Wander(2);
  REQUIRE_OK(bench.db->Flush());
  bench.Wander(3);
  REQUIRE_OK(bench.db->Verify());
}

TEST_CASE("a short scan of sorted values reads few of them", "[read][disk]") {
  LargeDatabase bench;
  bench.options.sorted_after_scans = 0;
  bench.Load();
  bench.ScanFrom(2000, 2);
  bench.files.DropPageCache();
  bench.ScanFrom(500, 3);
  REQUIRE(bench.files.disk_reads().looks > 0);
  REQUIRE(bench.files.disk_reads().copies <= 5);
}

TEST_CASE("expected rows in key order share their requests and copies", "[read][disk]") {
  LargeDatabase bench;
  bench.files.SetMemoryBytes(1 << 30);  // All scans use the page cache.
  bench.options.sorted_after_scans = 0;
  bench.options.segment_bytes_max = 4 << 20;
  bench.expected_rows = 80;
  bench.Load();

  bench.ScanFrom(1, 80);

  CHECK(bench.files.disk_reads().started == 1);
  CHECK(bench.files.disk_reads().waits == 0);
  CHECK(bench.files.disk_reads().copies <= 20);
}

TEST_CASE("expected rows beyond a prefix are not read", "[read][disk]") {
  LargeDatabase bench;
  bench.files.SetMemoryBytes(1 << 30);
  bench.options.sorted_after_scans = 0;
  bench.options.segment_bytes_max = 4 << 20;
  bench.Load();

  const auto it = bench.db->NewIterator({.prefix = Key(1), .expected_rows = 1000});
  it->SeekToFirst();
  REQUIRE(it->value() == bench.rows.at(Key(1)));
  bench.ScanFrom(20, 1);

  CHECK(bench.files.disk_reads().started == 2);
}

TEST_CASE("a few scans of cached rows don't make the next scan wait for page faults",
          "[read][disk]") {
  LargeDatabase bench;
  bench.options.sorted_after_scans = 0;
  bench.options.segment_bytes_max = 4 << 20;
  bench.expected_rows = GENERATE(0u, 80u);
  bench.Load();

  for (int i = 0; i < 6; ++i) bench.ScanFrom(1, 80);
  bench.ScanFrom(2000, 80);

  CHECK(bench.files.disk_reads().faults == 0);
}

TEST_CASE("values on the disk are sorted for repeated scans, but not for one pass",
          "[order][disk]") {
  LargeDatabase bench;
  bench.options.sorted_after_scans = Options().sorted_after_scans;
  bench.Load();
  const bool is_repeated = GENERATE(false, true);
  for (int first = 0; first < kKeys; first += 100) {
    bench.files.DropPageCache();
    bench.ScanFrom(is_repeated ? first % 500 : first, 100);
  }
  bench.executor.RunUntilIdle();
  REQUIRE((bench.db->GetStats().sorted_bytes_written > 0) == is_repeated);
}

TEST_CASE("files of the machine are scanned and sorted with direct reads", "[read][disk]") {
  MachineDatabase bench;
  bench.options.sorted_after_scans = 4;
  bench.Load();
  for (uint64_t round = 0; round < 2; ++round) {
    bench.Open();  // Mapped pages would stay in the cache.
    bench.directory.DropPageCache();
    bench.Wander(round);
    for (int i = 0; i < 5; ++i) bench.ScanFrom(100 * i, kKeys);
    bench.executor.RunUntilIdle();
    if (round == 0) REQUIRE(bench.db->GetStats().sorted_bytes_written > 0);
  }
  REQUIRE_OK(bench.db->Verify());
}

TEST_CASE("single reads of a large database return the values of files of the machine",
          "[read][disk]") {
  MachineDatabase bench;
  bench.Load();
  const bool is_multi_get = GENERATE(false, true);
  bench.Open();
  for (int round = 0; round < 3; ++round) {  // The first one fills the point table.
    bench.directory.DropPageCache();
    for (const auto& [key, value] : bench.rows) {
      const std::string_view keys[] = {key};
      REQUIRE((is_multi_get ? bench.db->MultiGet({}, keys)->at(0) : bench.Get(key)) == value);
    }
  }
  REQUIRE(bench.db->GetStats().point_reads > kKeys);
}

TEST_CASE("a damaged value is found when it is read past the page cache", "[read][disk]") {
  LargeDatabase bench;
  bench.Load();
  bench.Open();  // Forgets which values were checked.
  REQUIRE_OK(bench.files.FlipBit("/db/000005.log", 500, 1));
  const std::unique_ptr<Iterator> it = bench.db->NewIterator();
  for (int i = 0; i < kKeys && it->status().ok(); i += 100) {
    bench.files.DropPageCache();
    int left = 100;
    for (it->Seek(Key(i)); it->Valid() && left-- > 0; it->Next()) {
      const std::string key(it->key());
      const std::string_view value = it->value();
      if (!it->Valid()) break;
      REQUIRE(value == bench.rows.at(key));
    }
  }
  REQUIRE(bench.files.disk_reads().looks > 0);
  REQUIRE(absl::IsDataLoss(it->status()));
}

}  // namespace nokv::cache_bypass_test
