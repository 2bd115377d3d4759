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

TEST_CASE("a freed segment becomes the spare, or goes if there is one", "[log][spares]") {
  TestLog log;
  log.Start(1, 8192);
  log.Roll(8192);
  log.Roll(8192);
  log.Sync();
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

}  // namespace nokv::log::spares_test
