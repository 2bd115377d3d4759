#include "engine/db/files/disk_space.h"

#include "engine/db.h"
#include "engine/db/files/file_names.h"
#include "engine/db/state/current_state.h"
#include "engine/db/state/failures.h"
#include "engine/db/state/write_throttle.h"
#include "engine/db/test_database.h"
#include "engine/log/test_log.h"
#include "engine/vfs/fault_file_system.h"

namespace nokv::disk_space_test {
namespace {

constexpr uint64_t kReserve = 1 << 20;

// The parts of a database that decide whether it takes writes.
struct Bench final : private ReadState::Owner {
  log::TestLog log;
  const Options options{.directory = log::kTestDirectory, .reserve_bytes = kReserve};
  DiskSpace space{options, log.files, log.clock};
  WriteThrottle throttle{options, space};
  CurrentState state{*this, throttle};
  Failures failures{options.directory, state};

  bool HasReserve() const {
    return log.files.Exists(vfs::JoinPath(options.directory, kReserveFileName));
  }

 private:
  void OnStateReleased() override {}

  void OnScatteredReads(const lsm::Version&, uint16_t, std::string_view, uint32_t) override {}

  void OnSeeks(const lsm::Version&, uint16_t, const lsm::Seeks&) override {}

  void OnSkippedRows(const lsm::Version&, uint16_t, const SkippedRows&) override {}
};

}  // namespace

TEST_CASE("an optional merge may use a quarter of the space that the log leaves", "[space]") {
  Bench bench;
  bench.log.Start();
  const uint64_t needed = bench.log.files.UsedBytes() + 2 * bench.space.NextSegmentBytes();
  bench.log.files.SetCapacityBytes(needed + 4000);
  REQUIRE(bench.space.OptionalMergeBytesMax() == 1000);
  bench.log.files.SetCapacityBytes(needed - 1);
  REQUIRE(bench.space.OptionalMergeBytesMax() == 0);
}

TEST_CASE("the disk counts as full until the reserve fits on it again", "[space]") {
  Bench bench;
  bench.log.Start();
  REQUIRE_OK(bench.space.MakeReserve());
  REQUIRE(bench.HasReserve());
  const uint64_t segment_bytes = bench.space.NextSegmentBytes();

  bench.log.files.SetCapacityBytes(bench.log.files.UsedBytes());
  bench.space.NoteFull(*bench.log.writer);
  REQUIRE(bench.space.is_full());
  REQUIRE_FALSE(bench.HasReserve());
  REQUIRE(bench.space.NextSegmentBytes() <= segment_bytes);
  REQUIRE_FALSE(bench.space.TryToLeaveFull());
  REQUIRE_FALSE(bench.HasReserve());

  bench.log.files.SetCapacityBytes(1 << 30);
  REQUIRE(bench.space.TryToLeaveFull());
  REQUIRE_FALSE(bench.space.is_full());
  REQUIRE(bench.HasReserve());
}

TEST_CASE("one caller in 100 ms tries to leave the state of a full disk", "[space]") {
  Bench bench;
  bench.log.Start();
  bench.space.NoteFull(*bench.log.writer);
  REQUIRE_FALSE(bench.space.IsTimeToRetry());
  bench.log.clock.Advance(absl::Milliseconds(100));
  REQUIRE(bench.space.IsTimeToRetry());
  REQUIRE_FALSE(bench.space.IsTimeToRetry());
}

TEST_CASE("failures on a full disk don't postpone the next retry", "[space]") {
  Bench bench;
  bench.log.Start();
  bench.space.NoteFull(*bench.log.writer);
  bench.log.clock.Advance(absl::Milliseconds(60));
  bench.space.NoteFull(*bench.log.writer);
  bench.log.clock.Advance(absl::Milliseconds(60));
  REQUIRE(bench.space.IsTimeToRetry());
}

TEST_CASE("a reserve that a crash left too short is replaced", "[space]") {
  Bench bench;
  const std::string path = vfs::JoinPath(log::kTestDirectory, kReserveFileName);
  REQUIRE_OK(bench.log.files.Create(path).status());
  REQUIRE_OK(bench.space.MakeReserve());
  REQUIRE(log::Value(bench.log.files.FileSize(path)) == kReserve);
}

TEST_CASE("the first fatal failure is the cause that writers see", "[space]") {
  Bench bench;
  REQUIRE_OK(bench.failures.Check());
  bench.failures.NoteFatal(DataLossError("damage"));
  bench.failures.NoteFatal(InternalError("something later"));
  const absl::Status refusal = bench.failures.Check();
  REQUIRE(absl::IsFailedPrecondition(refusal));
  REQUIRE_THAT(std::string(refusal.message()), Catch::Contains("/db") && Catch::Contains("damage"));
  REQUIRE(absl::IsDataLoss(bench.failures.fatal()));
}

TEST_CASE("a shortage passes and refuses no writes", "[space]") {
  Bench bench;
  bench.failures.NoteShortage(UnavailableError("too many open files"), 0);
  REQUIRE(bench.failures.is_short());
  REQUIRE_OK(bench.failures.Check());
  REQUIRE(bench.failures.EndShortage());
  REQUIRE_FALSE(bench.failures.is_short());
}

TEST_CASE("a flush that failed in a shortage is tried again when the shortage ends", "[space]") {
  vfs::MemFileSystem disk;
  vfs::FaultFileSystem files(disk);
  ManualClock clock;
  ManualExecutor executor;
  const auto db =
      DB::Open({.directory = "/db",
                .durability = Durability::kProcess,
                .environment = {.files = &files, .clock = &clock, .executor = &executor}});
  REQUIRE_OK(db.status());
  REQUIRE_OK((*db)->Set("key", "value"));
  REQUIRE_OK((*db)->CreateColumnFamily("first").status());  // Starts new memtables.
  files.FailAll(vfs::OperationKind::kCreate, UnavailableError("too many open files"));
  executor.RunUntilIdle();
  REQUIRE((*db)->GetStats().immutable_memtables == 1);

  files.ClearFaults();
  // This edit ends the shortage, although no flush was tried since.
  REQUIRE_OK((*db)->CreateColumnFamily("second").status());
  executor.RunUntilIdle();
  REQUIRE((*db)->GetStats().immutable_memtables == 0);
}

TEST_CASE("garbage delays writers before the space target, but the reserve doesn't",
          "[disk_space][throttle]") {
  constexpr int kRows = 10'000;
  TestDatabase test;
  test.options.groups = GENERATE(false, true);
  test.options.reserve_bytes = GENERATE(0u, 4'000'000u);
  test.Open();
  const auto is_delayed_after = [&](int rows) {
    for (int i = 0; i < rows; ++i) {
      REQUIRE_OK(test.db->Set(std::to_string(i), std::string(1000, 'v')));
    }
    REQUIRE_OK(test.db->CompactRange({}, "", ""));
    return test.db->WriteDelay(1000) > absl::ZeroDuration();
  };

  CHECK_FALSE(is_delayed_after(kRows));
  if (test.options.reserve_bytes > 0) return;
  CHECK(is_delayed_after(kRows * 4 / 10) == !test.options.groups);
  REQUIRE_OK(test.db->RunValueLogGC().status());
  CHECK_FALSE(is_delayed_after(0));
}

TEST_CASE("below the space target, garbage delays no writer while values wait to be sorted",
          "[disk_space][throttle]") {
  TestDatabase test;
  test.Open();
  for (const int rows : {10'000, 4'000}) {
    for (int i = 0; i < rows; ++i) {
      REQUIRE_OK(test.db->Set(std::to_string(i * 7919 % 10'000), std::string(1000, 'v')));
    }
    REQUIRE_OK(test.db->CompactRange({}, "", ""));
  }
  test.Open();
  REQUIRE(test.db->WriteDelay(1000) > absl::ZeroDuration());

  test.options.sorted_after_scans = 0;
  test.Open();

  CHECK(test.db->WriteDelay(1000) == absl::ZeroDuration());
}

TEST_CASE("overwrites after a load delay writers while no flush runs, but new keys don't",
          "[disk_space][throttle]") {
  constexpr int kRows = 200;
  const bool overwrites = GENERATE(false, true);
  const bool is_load_flushed = GENERATE(false, true);
  TestDatabase test;
  test.options.background_work = true;  // It waits in the executor.
  test.options.segment_bytes_max = 1 << 20;
  test.Open();
  const auto write = [&](int first, int count) {
    for (int i = 0; i < count; ++i) {
      REQUIRE_OK(test.db->Set(std::to_string(first + i), std::string(20'000, 'v')));
    }
  };
  write(0, kRows);
  if (is_load_flushed) REQUIRE_OK(test.db->Flush());
  const uint64_t flushes = test.db->GetStats().flushes;

  write(overwrites ? 0 : kRows, kRows);
  write(overwrites ? 0 : 2 * kRows, kRows / 2);

  REQUIRE(test.db->GetStats().flushes == flushes);
  REQUIRE(test.db->GetStats().immutable_memtables <= 2);  // More would delay writers anyway.
  CHECK((test.db->WriteDelay(1000) > absl::ZeroDuration()) == overwrites);
}

}  // namespace nokv::disk_space_test
