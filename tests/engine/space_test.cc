// Measures the disk space per live byte during the whole run, not only at its end.
#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/random.h"
#include "engine/vfs/mem_file_system.h"
#include "engine/vfs/scratch_directory.h"
#include "tests/engine/crash_explorer.h"
#include "tests/engine/model.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <cmath>
#include <memory>
#include <string>
#include <vector>

namespace nokv::tests::space_test {
namespace {

constexpr size_t kValueBytes = 1000;

std::string Key(uint64_t number) { return fmt::format("user{:012}", number); }

uint64_t DirectoryBytes(const vfs::FileSystem& files, const std::string& directory) {
  uint64_t bytes = 0;
  const auto names = files.List(directory);
  REQUIRE(names.ok());
  for (const std::string& name : *names) {
    const auto size = files.FileSize(vfs::JoinPath(directory, name));
    if (size.ok()) bytes += *size;  // Background work may just have removed it.
  }
  return bytes;
}

// Returns a key. Rank r has a probability of about 1/r, and the ranks are spread over the keys.
uint64_t DrawZipfian(Random& random, uint64_t keys) {
  const double rank = std::exp(random.NextDouble() * std::log(static_cast<double>(keys)));
  return static_cast<uint64_t>(rank) * 0x9e3779b97f4a7c15ull % keys;
}

struct World {
  vfs::FileSystem* files;
  Executor* executor;
  ManualExecutor* manual;  // Null where threads do the work.
  Clock* clock;
  std::string directory;
  uint64_t keys;
  uint32_t sorted_after_scans = 4;
};

Options ScaledOptions(const World& world) {
  Options options;
  options.directory = world.directory;
  options.durability = Durability::kProcess;
  options.environment = {world.files, world.clock, world.executor};
  options.sorted_after_scans = world.sorted_after_scans;
  if (world.manual == nullptr) return options;  // The defaults.
  // These sizes have the same ratio to the data as the defaults have to a million rows.
  options.memory_bytes = 8 << 20;
  options.segment_bytes_max = 1 << 20;
  options.log_distance_bytes_max = 16 << 20;
  options.reserve_bytes = 0;
  options.table_bytes_target = 256 << 10;
  options.level_base_bytes = 1 << 20;
  return options;
}

void Pump(const World& world) {
  if (world.manual != nullptr) world.manual->RunOne();
}

// Writes every key, then makes five times as many overwrites. During the overwrites, measures the
// bytes in the directory per byte of live rows. Returns the highest ratio.
double WorstRatio(DB& db, const World& world, bool is_zipfian) {
  Random random(5);
  const std::string pool = MakeValue("pool", 1, 4 * kValueBytes);
  const auto write = [&](uint64_t key) {
    const std::string_view value(pool.data() + random.Uniform(3 * kValueBytes), kValueBytes);
    REQUIRE(db.Set(Key(key), value).ToString() == "OK");
    Pump(world);
  };
  for (uint64_t i = 0; i < world.keys; ++i) write(i);
  const auto live = static_cast<double>(world.keys * (kValueBytes + Key(0).size()));
  double worst = 0;
  for (uint64_t i = 0; i < 5 * world.keys; ++i) {
    write(is_zipfian ? DrawZipfian(random, world.keys) : random.Uniform(world.keys));
    if (i % (world.keys / 50) != 0) continue;
    const auto bytes = static_cast<double>(DirectoryBytes(*world.files, world.directory));
    worst = std::max(worst, bytes / live);
  }
  return worst;
}

void Measure(const World& world, bool is_zipfian) {
  auto db = DB::Open(ScaledOptions(world));
  REQUIRE(db.status().ToString() == "OK");
  const double worst = WorstRatio(**db, world, is_zipfian);
  fmt::print("{} keys, {}: at most {:.2f} bytes on disk for each live byte\n", world.keys,
             is_zipfian ? "zipfian" : "uniform", worst);
  CHECK(worst <= 1.6);
  CHECK(((*db)->GetStats().sorted_bytes_written > 0) == (world.sorted_after_scans == 0));

  const uint64_t full = DirectoryBytes(*world.files, world.directory);
  for (uint64_t i = 0; i < world.keys; ++i) {
    REQUIRE((*db)->Del(Key(i)).ToString() == "OK");
    Pump(world);
  }
  REQUIRE((*db)->Flush().ToString() == "OK");
  REQUIRE((*db)->CompactRange({}, "", "").ToString() == "OK");
  REQUIRE((*db)->RunValueLogGC().status().ToString() == "OK");
  REQUIRE((*db)->WaitForBackgroundWork().ToString() == "OK");
  const uint64_t empty = DirectoryBytes(*world.files, world.directory);
  fmt::print("{} bytes before everything was deleted, {} after\n", full, empty);
  const Options options = ScaledOptions(world);
  // The active segment, the spare, the reserve and a little more may remain.
  CHECK(empty <= 2 * options.segment_bytes_max + options.reserve_bytes + (64 << 10));
}

TEST_CASE("overwriting takes at most 1.6 bytes for each live one, and deleting gives them back",
          "[engine][space]") {
  for (const bool is_zipfian : {false, true}) {
    if (Scale() == 1) {
      vfs::MemFileSystem files;
      ManualExecutor executor;
      ManualClock clock;
      Measure({&files, &executor, &executor, &clock, "/db", 20'000}, is_zipfian);
    } else {
      const vfs::ScratchDirectory scratch;
      const std::unique_ptr<Executor> executor = NewThreadPool(2);
      Measure({&vfs::PosixFileSystem(), executor.get(), nullptr, &SystemClock(), scratch.Path("db"),
               1'000'000},
              is_zipfian);
    }
  }
}

TEST_CASE("putting values into key order takes no more space", "[engine][space]") {
  for (const bool is_zipfian : {false, true}) {
    vfs::MemFileSystem files;
    ManualExecutor executor;
    ManualClock clock;
    Measure({&files, &executor, &executor, &clock, "/db", 20'000, /*sorted_after_scans=*/0},
            is_zipfian);
  }
}

TEST_CASE("a range delete of everything gives the disk back", "[engine][space]") {
  vfs::MemFileSystem files;
  ManualExecutor executor;
  ManualClock clock;
  const World world{&files, &executor, &executor, &clock, "/db", 5000};
  auto db = DB::Open(ScaledOptions(world));
  REQUIRE(db.status().ToString() == "OK");
  for (uint64_t i = 0; i < world.keys; ++i) {
    REQUIRE((*db)->Set(Key(i), std::string(kValueBytes, 'v')).ok());
  }
  REQUIRE((*db)->DeleteRange("a", "v").ok());
  REQUIRE((*db)->CompactRange({}, "", "").ToString() == "OK");
  REQUIRE((*db)->RunValueLogGC().status().ToString() == "OK");
  REQUIRE((*db)->WaitForBackgroundWork().ToString() == "OK");
  CHECK(DirectoryBytes(files, world.directory) <= 2 * (1 << 20) + (64 << 10));
}

TEST_CASE("flushes don't end segments early", "[engine][space]") {
  vfs::MemFileSystem files;
  ManualExecutor executor;
  ManualClock clock;
  auto db = DB::Open(ScaledOptions({&files, &executor, &executor, &clock, "/db", 0}));
  REQUIRE(db.status().ToString() == "OK");

  for (uint64_t i = 0; i < 2000; ++i) {
    REQUIRE((*db)->Set(Key(i), std::string(4 * kValueBytes, 'v')).ok());
    while (executor.RunOne()) continue;
  }

  REQUIRE((*db)->GetStats().flushes >= 3);
  for (const SegmentInfo& segment : (*db)->ListSegments()) {
    if (segment.sealed) CHECK(segment.size_bytes > 60'000);  // The smallest have room for 64 KiB.
  }
}

TEST_CASE("a small, busy database collects dead values once they fill half of a segment",
          "[engine][space]") {
  vfs::MemFileSystem files;
  Options options = ScaledOptions({&files, nullptr, nullptr, &SystemClock(), "/db", 0});
  options.segment_bytes_max = 1 << 20;
  options.reserve_bytes = 0;
  const uint64_t first_upkeep = SystemClock().MonotonicNanos() + 2'000'000'000;
  auto db = DB::Open(options);
  REQUIRE(db.status().ToString() == "OK");
  const auto collections_after_writes = [&](uint64_t first, uint64_t step) {
    for (uint64_t i = first; i < 1200; i += step) {
      REQUIRE((*db)->Set(Key(i), std::string(kValueBytes, 'v')).ok());
    }
    REQUIRE((*db)->Flush().ToString() == "OK");
    REQUIRE((*db)->WaitForBackgroundWork().ToString() == "OK");
    return (*db)->GetStats().collections;
  };

  collections_after_writes(0, 1);
  const uint64_t early = collections_after_writes(0, 3);
  // On a slow machine, the database may count as quiet by now.
  if (SystemClock().MonotonicNanos() < first_upkeep) CHECK(early == 0);
  CHECK(collections_after_writes(1, 3) > 0);
}

}  // namespace

TEST_CASE("space comes back after deletes although nobody writes or asks for it",
          "[engine][space]") {
  const vfs::ScratchDirectory scratch;
  Options options;
  options.directory = scratch.Path("db");
  options.durability = Durability::kProcess;
  auto db = DB::Open(options);
  REQUIRE(db.status().ToString() == "OK");
  constexpr uint64_t kKeys = 100'000;
  for (uint64_t i = 0; i < kKeys; ++i) {
    REQUIRE((*db)->Set(Key(i), std::string(kValueBytes, 'v')).ok());
  }
  REQUIRE((*db)->Flush().ToString() == "OK");
  // Delete a quarter of the rows: too few for a merge while the database is busy.
  for (uint64_t i = 0; i < kKeys; i += 4) REQUIRE((*db)->Del(Key(i)).ok());
  const auto bytes = [&] { return DirectoryBytes(vfs::PosixFileSystem(), options.directory); };
  // Files with few dead values stay as they are, so not all of the space comes back.
  constexpr uint64_t kFreedBytes = kKeys / 4 * kValueBytes * 2 / 3;
  const uint64_t before = bytes();
  for (int seconds = 0; bytes() > before - kFreedBytes; ++seconds) {
    REQUIRE(seconds < 60);
    SystemClock().SleepFor(absl::Seconds(1));
  }
}

}  // namespace nokv::tests::space_test
