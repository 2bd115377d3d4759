#include "engine/log/spares.h"

#include "engine/log/test_log.h"

#include <atomic>
#include <thread>

namespace nokv::log::spares_test {

TEST_CASE("one spare is prepared, used by the next roll, and wanted again", "[log][spares]") {
  TestLog log;
  log.Start();
  REQUIRE(log.writer->spares().Want());
  REQUIRE_FALSE(log.writer->spares().Want());  // The spare is being prepared.
  log.writer->spares().Prepare(8192);
  REQUIRE_FALSE(log.writer->spares().Want());
  REQUIRE(log.files.Exists("/db/000001.spare"));
  log.Roll(4096);
  REQUIRE_FALSE(log.files.Exists("/db/000001.spare"));
  REQUIRE(log.writer->active()->capacity_bytes() == 8192);
  REQUIRE(log.files.Exists(log.PathOf(2)));
  REQUIRE(log.writer->spares().Want());
}

TEST_CASE("a writer that needs the spare prepares it, if the executor hasn't begun",
          "[log][spares]") {
  TestLog log;
  log.Start();
  REQUIRE(log.writer->spares().Want());
  REQUIRE(log.writer->spares().is_late());

  log.writer->spares().Await(8192);

  REQUIRE_FALSE(log.writer->spares().is_late());
  log.writer->spares().Prepare(4096);  // The executor's step has nothing left to do.
  REQUIRE(Value(log.files.List(kTestDirectory)).size() == 2);
  log.Roll(4096);
  REQUIRE(log.writer->active()->capacity_bytes() == 8192);
}

TEST_CASE("writers that outrun one spare get a second one for a while, but no third",
          "[log][spares]") {
  FaultyLog log;
  log.StartFaulty();
  Spares& spares = log.writer->spares();
  std::atomic<int> begun{0};
  std::atomic<bool> is_awaited{false};
  log.faulty.SetHook([&](const vfs::Operation& operation) {
    if (operation.kind != vfs::OperationKind::kAllocate || ++begun > 2) {
      return vfs::FaultAction::Pass();
    }
    while (!is_awaited.load()) std::this_thread::yield();
    for (int i = 0; i < 1000; ++i) std::this_thread::yield();  // Lets the last writer fall asleep.
    return vfs::FaultAction::Pass();
  });
  REQUIRE(spares.Want());
  std::thread executor([&] { spares.Prepare(8192); });
  while (begun.load() < 1) std::this_thread::yield();
  std::thread writer([&] { spares.Await(8192); });
  while (begun.load() < 2) std::this_thread::yield();

  is_awaited.store(true);
  spares.Await(4096);

  CHECK_FALSE(spares.is_late());
  executor.join();
  writer.join();
  CHECK(begun.load() == 2);
  const auto spares_after_roll = [&] {
    log.Roll(4096);
    CHECK(log.writer->active()->capacity_bytes() == 8192);
    while (spares.Want()) spares.Prepare(8192);
    return Value(log.files.List(kTestDirectory)).size() - log.writer->active()->number();
  };
  CHECK(spares_after_roll() == 2);
  for (int i = 0; i < 10; ++i) CHECK(spares_after_roll() <= 2);
  CHECK(spares_after_roll() == 1);
}

TEST_CASE("a freed segment takes the place of a spare that is only wanted", "[log][spares]") {
  TestLog log;
  log.Start(1, 8192);
  log.Roll(8192);
  log.Sync();
  REQUIRE(log.writer->spares().Want());

  REQUIRE_OK(log.writer->RecycleOrRemove(1, 8192));
  log.writer->spares().Prepare(4096);

  log.Roll(4096);
  CHECK(log.writer->active()->capacity_bytes() == 8192);
  CHECK(Value(log.files.List(kTestDirectory)).size() == 2);
}

TEST_CASE("a spare that is too small stays, and one that is in the way goes", "[log][spares]") {
  TestLog log;
  log.Start();
  REQUIRE(log.writer->spares().Want());
  log.writer->spares().Prepare(4096);
  REQUIRE_OK(log.writer->Roll(4096, 10'000));
  REQUIRE(log.writer->active()->capacity_bytes() == 10'000);
  REQUIRE(log.files.Exists("/db/000001.spare"));
  log.writer->spares().Drop();
  REQUIRE_FALSE(log.files.Exists("/db/000001.spare"));
  log.writer->spares().Drop();
  REQUIRE(log.writer->spares().Want());
}

TEST_CASE("a full disk leaves no spare behind, and asks again", "[log][spares]") {
  FaultyLog log;
  log.StartFaulty();
  log.faulty.FailAll(vfs::OperationKind::kAllocate, ResourceExhaustedError("no space"));
  REQUIRE(log.writer->spares().Want());
  log.writer->spares().Prepare(4096);
  REQUIRE(Value(log.files.List(kTestDirectory)).size() == 1);
  REQUIRE(log.writer->spares().Want());
}

TEST_CASE("in a slow log, a freed segment becomes the spare, or goes if there is one",
          "[log][spares]") {
  TestLog log;
  log.Start(1, 8192);
  log.Roll(8192);
  log.Roll(8192);
  log.Sync();
  log.clock.Advance(absl::Seconds(2));
  REQUIRE_OK(log.writer->RecycleOrRemove(1, 8192));
  REQUIRE_FALSE(log.files.Exists(log.PathOf(1)));
  REQUIRE(log.files.Exists("/db/000001.spare"));
  REQUIRE_OK(log.writer->RecycleOrRemove(2, 8192));
  REQUIRE_FALSE(log.files.Exists(log.PathOf(2)));
  REQUIRE(Value(log.files.List(kTestDirectory)).size() == 2);
  log.Roll(8192);
  REQUIRE(log.writer->active()->number() == 4);
  log.Set("b");
  log.Sync();
}

namespace {

// A log with a spare, which has filled segments at the given pace and then freed six of them.
struct FreedLog : FaultyLog {
  explicit FreedLog(absl::Duration per_segment) {
    StartFaulty(8192);
    for (int i = 0; i < 6; ++i) {
      Set("old key", std::string(6000, 'o'));
      clock.Advance(per_segment);
      Roll(8192);
    }
    Sync();
    REQUIRE(writer->spares().Want());
    writer->spares().Prepare(8192);
    for (uint32_t number = 1; number <= 6; ++number)
      REQUIRE_OK(writer->RecycleOrRemove(number, 8192));
  }

  // Files besides the spare and the segments from the seventh on.
  size_t Waiting() {
    return Value(files.List(kTestDirectory)).size() + 5 - writer->active()->number();
  }

  // Uses the spare and prepares another. Returns whether the used one was an old file.
  bool RollsToOldFile() {
    Roll(4096);
    REQUIRE(writer->active()->capacity_bytes() == 8192);
    REQUIRE(writer->spares().Want());
    writer->spares().Prepare(8192);
    return writer->active()->mapped().find("old key") != std::string_view::npos;
  }
};

}  // namespace

TEST_CASE("as many freed segments wait as the log fills in a second, up to four", "[log][spares]") {
  CHECK(FreedLog(absl::Milliseconds(1100)).Waiting() == 0);
  CHECK(FreedLog(absl::Milliseconds(400)).Waiting() == 2);
  CHECK(FreedLog(absl::ZeroDuration()).Waiting() == 4);
}

TEST_CASE("waiting files become the next spares", "[log][spares]") {
  FreedLog log(absl::Milliseconds(400));
  CHECK_FALSE(log.RollsToOldFile());
  CHECK(log.RollsToOldFile());
  CHECK(log.RollsToOldFile());
  CHECK_FALSE(log.RollsToOldFile());
  CHECK(log.Waiting() == 0);
}

TEST_CASE("a new file replaces a waiting one that is of no use", "[log][spares]") {
  FreedLog log(absl::Milliseconds(600));
  REQUIRE(log.Waiting() == 1);
  SECTION("it has left the memory") { log.files.DropPageCache(); }
  SECTION("it is gone") { REQUIRE_OK(log.files.Remove(log.PathOf(1))); }
  SECTION("it can't be renamed") {
    log.faulty.SetHook([&](const vfs::Operation& operation) {
      const bool fails =
          operation.kind == vfs::OperationKind::kRename && operation.from == log.PathOf(1);
      return fails ? vfs::FaultAction::Fail(InternalError("refused")) : vfs::FaultAction::Pass();
    });
  }
  CHECK_FALSE(log.RollsToOldFile());
  CHECK_FALSE(log.RollsToOldFile());
  CHECK(log.Waiting() == 0);
}

TEST_CASE("waiting files are stale when the log stops, and go with the spares", "[log][spares]") {
  FreedLog log(absl::Milliseconds(10));
  CHECK_FALSE(log.writer->spares().has_stale_files());
  log.clock.Advance(absl::Seconds(2));
  CHECK(log.writer->spares().has_stale_files());
  log.writer->spares().Drop();
  CHECK_FALSE(log.writer->spares().has_stale_files());
  CHECK(Value(log.files.List(kTestDirectory)).size() == 1);
}

TEST_CASE("some spares are new although files always wait", "[log][spares]") {
  DeadFiles dead;
  dead.NoteSegment(0);
  dead.NoteSegment(1);
  int new_files = 0;
  for (int i = 0; i < 80; ++i) {
    dead.Add("file", 1);
    if (!dead.TakeForSpare().has_value()) ++new_files;
  }
  CHECK(new_files == 10);
}

}  // namespace nokv::log::spares_test
