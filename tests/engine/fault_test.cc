// Disks that fail a sync or another call: which errors are returned, and what still works.
#include "engine/vfs/scratch_directory.h"
#include "tests/engine/crash_explorer.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::tests::fault_test {
namespace {

using vfs::OperationKind;

std::string Key(uint64_t number) { return fmt::format("key{:04}", number); }

Remains FreshDisk() {
  Remains fresh;
  fresh.disk = std::make_shared<vfs::MemFileSystem>();
  fresh.now_ms = 1'700'000'000'000;
  return fresh;
}

TEST_CASE("after a failed sync nothing is written until the database is opened again",
          "[engine][fault]") {
  Remains left;
  {
    Trial trial(FreshDisk(), TinyOptions(), 1);
    trial.Open();
    for (uint64_t i = 0; i < 10; ++i) trial.SetNext(Key(i), 400, Durability::kPower);
    trial.SetNext(Key(5), 300);
    trial.files().FailNth(OperationKind::kSync, 1, InternalError("fdatasync: Input/output error"));
    REQUIRE(trial.ok());
    const absl::Status failed = trial.db().Set("doubtful", "1", {.durability = Durability::kPower});
    REQUIRE_FALSE(failed.ok());
    INFO(failed.ToString());
    for (int i = 0; i < 3; ++i) {
      const absl::Status refused = trial.db().Set("later", "2");
      REQUIRE(refused.code() == absl::StatusCode::kFailedPrecondition);
      REQUIRE(StdView(refused.message()).find("Input/output error") != std::string_view::npos);
    }
    REQUIRE(trial.db().GetStats().read_only);
    REQUIRE_FALSE(trial.db().GetStats().read_only_cause.empty());
    REQUIRE(trial.db().Get(Key(5))->has_value());
    WriteBatch doubtful;
    doubtful.Set("doubtful", "1");
    trial.history().Submit(doubtful);
    left = trial.Copy();
  }
  left.disk->KillProcess();
  static constexpr char kOrphan[] = "/db/000999.sst";
  REQUIRE(left.disk->Create(kOrphan).ok());
  Trial trial(std::move(left), TinyOptions(), 2);
  // Linux doesn't write the pages of a failed sync until they change again.
  std::string written;
  std::vector<OperationKind> steps;  // On manifests and orphans.
  trial.files().SetHook([&](const vfs::Operation& operation) {
    if (IsMutation(operation.kind) &&
        (operation.path.starts_with("/db/MANIFEST") || operation.path == kOrphan)) {
      steps.push_back(operation.kind);
    }
    for (const std::string_view piece : operation.pieces) written += piece;
    return vfs::FaultAction::Pass();
  });
  trial.Recover(Crash::kProcess);
  trial.files().SetHook(nullptr);
  const std::vector order = {OperationKind::kSegmentWrite, OperationKind::kSync,
                             OperationKind::kRemove};
  CHECK(std::search(steps.begin(), steps.end(), order.begin(), order.end()) != steps.end());
  CHECK(written.find("doubtful") != std::string::npos);
  CHECK(written.find(Key(0)) == std::string::npos);
  trial.SetNext("again", 40, Durability::kPower);
  trial.ExpectNewest();
  INFO(trial.violation());
  REQUIRE(trial.ok());
}

TEST_CASE("recovery goes on if the disk has no room to write pages again", "[engine][fault]") {
  Trial killed(FreshDisk(), TinyOptions(), 1);
  killed.Open();
  killed.SetNext(Key(0), 400);
  Remains left = killed.Copy();
  left.disk->KillProcess();
  Trial trial(std::move(left), TinyOptions(), 2);
  int refused = 0;
  std::string unsynced;
  trial.files().SetHook([&](const vfs::Operation& operation) {
    if (operation.kind == OperationKind::kSync && operation.path == unsynced) unsynced.clear();
    const bool is_old = operation.path == "/db/000001.log" || operation.path.starts_with("/db/MAN");
    const bool has_room = refused == 0 && operation.offset != 0;  // For the footer.
    if (operation.kind != OperationKind::kSegmentWrite || !is_old || has_room) {
      return vfs::FaultAction::Pass();
    }
    ++refused;
    CHECK(std::exchange(unsynced, operation.path).empty());
    return vfs::FaultAction::Fail(ResourceExhaustedError("no space"));
  });
  trial.Recover(Crash::kProcess);
  trial.files().SetHook(nullptr);
  INFO(trial.violation());
  CHECK(trial.ok());
  CHECK(refused == 2);
  CHECK(unsynced.empty());
}

Remains KilledCopy(Trial& trial) {
  Remains left = trial.Copy();
  left.disk->KillProcess();
  return left;
}

TEST_CASE("without room, recovery stops if the disk lacks a cached page", "[engine][fault]") {
  const std::string lost = GENERATE("/db/000001.log", "/db/MANIFEST");
  Trial killed(FreshDisk(), TinyOptions(), 1);
  killed.Open();
  killed.SetNext(Key(0), 400);
  const Remains left = KilledCopy(killed);
  vfs::FaultFileSystem files(*left.disk);
  std::optional<int> reads;  // Since the refusal. The second one is from the disk.
  files.SetHook([&](const vfs::Operation& operation) {
    if (!operation.path.starts_with(lost)) return vfs::FaultAction::Pass();
    if (operation.kind == OperationKind::kSegmentWrite && operation.offset == 0) {
      reads = 0;
      return vfs::FaultAction::Fail(ResourceExhaustedError("no space"));
    }
    if (operation.kind == OperationKind::kRead && reads.has_value() && ++*reads == 2) {
      REQUIRE(left.disk->FlipBit(std::string(operation.path), 8, 0).ok());
    }
    return vfs::FaultAction::Pass();
  });
  Options options = TinyOptions();
  options.environment.files = &files;
  CHECK(absl::IsResourceExhausted(DB::Open(options).status()));
}

TEST_CASE("without room or direct reads, recovery stops until there is room", "[engine][fault]") {
  const vfs::ScratchDirectory directory;
  Options options = TinyOptions();
  options.directory = directory.Path("db");
  vfs::FaultFileSystem killed(vfs::PosixFileSystem());
  options.environment.files = &killed;
  {
    const auto db = DB::Open(options);
    REQUIRE(db.ok());
    REQUIRE((*db)->Set("key", "value").ok());
    killed.Kill();
  }
  vfs::FaultFileSystem files(vfs::PosixFileSystem());  // All its reads use the page cache.
  options.environment.files = &files;
  files.SetHook([](const vfs::Operation& operation) {
    return operation.kind == OperationKind::kSegmentWrite && operation.offset == 0 &&
                   operation.path.find("/MANIFEST") != std::string_view::npos
               ? vfs::FaultAction::Fail(ResourceExhaustedError("no space"))
               : vfs::FaultAction::Pass();
  });
  CHECK(absl::IsResourceExhausted(DB::Open(options).status()));
  files.ClearFaults();
  const auto db = DB::Open(options);
  REQUIRE(db.ok());
  CHECK((*db)->Get("key").value() == "value");
}

TEST_CASE("a close makes everything durable", "[engine][fault]") {
  Trial trial(FreshDisk(), TinyOptions(), 1);
  trial.Open();
  for (uint64_t i = 0; i < 30; ++i) trial.SetNext(Key(i), i % 2 == 0 ? 60 : 6000);
  trial.Close();
  trial.history().MarkDurable();
  Remains left = trial.Copy();
  Random random(1);
  left.disk->PowerCut(random, vfs::PowerCutMode::kKeepNothing);
  Trial after(std::move(left), TinyOptions(), 2);
  after.Recover(Crash::kPower);
  after.ExpectNewest();
  INFO(after.violation());
  REQUIRE(after.ok());
}

TEST_CASE("a close that fails leaves what a death would", "[engine][fault]") {
  const OperationKind kind =
      GENERATE(OperationKind::kSync, OperationKind::kAppend, OperationKind::kSegmentWrite,
               OperationKind::kTruncate, OperationKind::kDirectorySync);
  const uint64_t nth = GENERATE(1u, 2u);
  Trial trial(FreshDisk(), TinyOptions(), 1);
  trial.Open();
  for (uint64_t i = 0; i < 30; ++i) trial.SetNext(Key(i), i % 2 == 0 ? 60 : 6000);
  trial.files().FailNth(kind, nth, InternalError("Input/output error"));
  trial.Close();
  Trial after(KilledCopy(trial), TinyOptions(), 2);
  after.Recover(Crash::kProcess);
  after.ExpectNewest();
  INFO(Name(kind) << " " << nth << ": " << after.violation());
  REQUIRE(after.ok());
}

TEST_CASE("a failed sync of a complete log segment ends writing before any flush",
          "[engine][fault]") {
  Trial trial(FreshDisk(), TinyOptions(), 1);
  trial.Open();
  trial.files().FailNth(OperationKind::kSync, 1, InternalError("Input/output error"));
  const uint64_t segments = trial.db().GetStats().segments;
  while (trial.db().GetStats().segments == segments) trial.SetNext("a", 6000);
  trial.db().WaitForBackgroundWork().IgnoreError();
  REQUIRE(trial.db().GetStats().flushes == 0);
  REQUIRE(trial.db().GetStats().read_only);
  REQUIRE(trial.db().Set("later", "2").code() == absl::StatusCode::kFailedPrecondition);
}

TEST_CASE("a failed sync outside of a write ends writing too", "[engine][fault]") {
  // This also holds if the sync reports a full disk: space comes back, but data that a sync has
  // lost does not.
  const absl::Status failure =
      GENERATE(InternalError("Input/output error"), ResourceExhaustedError("no space left"));
  const std::string call = GENERATE("create", "drop", "checkpoint", "compact");
  const bool is_checkpoint = call == "checkpoint";
  Trial trial(FreshDisk(), TinyOptions(), 1);
  trial.Open();
  const auto family = trial.db().CreateColumnFamily("other");
  REQUIRE(family.ok());
  for (int i = 0; i < 5; ++i) {
    trial.SetNext(Key(i % 2), 400);
    trial.Flush();
  }
  if (is_checkpoint) trial.SetNext("a", 400);
  trial.files().FailNth(is_checkpoint ? OperationKind::kSync : OperationKind::kDirectorySync, 1,
                        failure);
  absl::Status status;
  if (call == "create") status = trial.db().CreateColumnFamily("another").status();
  if (call == "drop") status = trial.db().DropColumnFamily(*family);
  if (call == "compact") status = trial.db().CompactRange({}, "", "");
  if (is_checkpoint) status = trial.db().Checkpoint("/copy");
  INFO(call << ": " << status.ToString());
  REQUIRE(status.code() == absl::StatusCode::kInternal);
  trial.MakeRoom();
  for (int i = 0; i < 2; ++i) {
    REQUIRE(trial.db().Set("later", "2").code() == absl::StatusCode::kFailedPrecondition);
  }
  REQUIRE(trial.db().GetStats().read_only);
  trial.ExpectNewest();
  INFO(trial.violation());
  REQUIRE(trial.ok());
}

TEST_CASE("a database that another process has just created is opened, not created again",
          "[engine][fault]") {
  Trial trial(FreshDisk(), TinyOptions(), 1);
  // Runs after we found no database and before we lock the directory.
  trial.files().SetHook([&, is_first = std::make_shared<bool>(true)](const auto& operation) {
    if (operation.kind != OperationKind::kLock || !*is_first) return vfs::FaultAction::Pass();
    *is_first = false;
    Remains same_disk = FreshDisk();
    same_disk.disk = std::shared_ptr<vfs::MemFileSystem>(&trial.disk(), [](auto*) {});
    Trial other(std::move(same_disk), TinyOptions(), 2);
    other.Open();
    WriteBatch batch;
    batch.Set("theirs", "1");
    other.Write(batch);
    other.Close();
    trial.history().Submit(batch);
    trial.history().Acknowledge(Durability::kProcess);
    return vfs::FaultAction::Pass();
  });
  trial.Open();
  trial.ExpectNewest();
  INFO(trial.violation());
  REQUIRE(trial.ok());
}

// Runs a script in which one call fails, and continues after the failure.
class StubbornRun {
 public:
  // The n-th change (or read) fails. Sets `has_ended` if there were fewer. Returns the first error.
  std::string Go(bool fail_reads, uint64_t n, bool* has_ended);

 private:
  void Write(uint64_t number);

  Trial* trial_ = nullptr;
  bool is_doubtful_ = false;  // The last write failed and may or may not be there.
};

void StubbornRun::Write(uint64_t number) {
  WriteBatch batch;
  const std::string key = Key(number % 12);
  batch.Set(key, MakeValue(key, number, number % 3 == 0 ? 3000 : 60));
  if (number % 4 == 1) batch.Delete(Key((number + 5) % 12));
  History before = trial_->history();
  if (is_doubtful_) trial_->history().Reject();
  trial_->history().Submit(batch);
  const bool is_load = number % 10 == 6;
  const Durability level = number % 5 == 0 || is_load ? Durability::kPower : Durability::kProcess;
  const absl::Status status =
      is_load ? LoadBatch(trial_->db(), batch) : trial_->db().Write(batch, {.durability = level});
  if (status.ok()) {
    trial_->history().Acknowledge(level);
    is_doubtful_ = false;
  } else if (is_doubtful_) {
    trial_->history() = before;  // The first failed write is still in doubt.
  } else {
    is_doubtful_ = true;
  }
}

std::string StubbornRun::Go(bool fail_reads, uint64_t n, bool* has_ended) {
  Remains left;
  Options options = TinyOptions();
  options.sorted_after_scans = 0;
  {
    Trial trial(FreshDisk(), options, 1);
    trial_ = &trial;
    uint64_t seen = 0;
    trial.files().SetHook([&](const vfs::Operation& operation) {
      const bool is_read = operation.kind == OperationKind::kRead;
      if ((fail_reads ? is_read : vfs::IsMutation(operation.kind)) && ++seen == n) {
        return vfs::FaultAction::Fail(
            InternalError("{} {}: Input/output error", Name(operation.kind), operation.path));
      }
      return vfs::FaultAction::Pass();
    });
    trial.Open();
    if (trial.ok()) {
      for (uint64_t i = 0; i < 60; ++i) {
        Write(i);
        if (i % 20 == 15) (void)trial.db().Flush();
        if (i == 36) (void)trial.db().CompactRange({}, "", "");
        if (i == 37) (void)trial.db().RunValueLogGC().status();
        if (i == 45) (void)trial.db().Checkpoint("/copy");
        // A read must return the right value or an error. A write in doubt may be there or not.
        std::string value;
        const auto found = trial.db().Get(ReadOptions{}, Key(i % 12), &value);
        uint64_t version = 0;
        if (found.ok() && *found && !ParseValue(Key(i % 12), value, &version)) {
          return "a wrong value came out: " + Quote(value);
        }
        const Stored* const expected = trial.history().newest().Find({}, Key(i % 12), 0);
        if (found.ok() && !is_doubtful_ &&
            (*found != (expected != nullptr) || (*found && value != *expected->value))) {
          return fmt::format("{} reads as {}", Key(i % 12), *found ? Quote(value) : "absent");
        }
      }
    }
    *has_ended = seen < n;
    left = trial.Copy();
  }
  left.disk->KillProcess();
  Trial trial(std::move(left), options, 2);
  trial.Recover(Crash::kProcess);
  trial.SetNext("after", 400, Durability::kPower);
  trial.Flush();
  trial.Compact();
  trial.Collect();
  trial.Verify();
  trial.ExpectNewest();
  return trial.violation();
}

TEST_CASE("any one call may fail: acknowledged writes are there, answers are right or errors",
          "[engine][fault]") {
  for (const bool fail_reads : {false, true}) {
    uint64_t n = 1;
    for (bool has_ended = false; !has_ended && n < 2000; ++n) {
      const std::string wrong = StubbornRun().Go(fail_reads, n, &has_ended);
      INFO((fail_reads ? "read " : "change ") << n << " fails");
      REQUIRE(wrong == "");
    }
    fmt::print("{} single failures of {}\n", n - 1, fail_reads ? "reads" : "changes");
  }
}

}  // namespace
}  // namespace nokv::tests::fault_test
