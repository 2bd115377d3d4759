// Tests that Options::polling reaches the reads and the syncs of a database.
#include "engine/base/poller.h"
#include "engine/db/test_database.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/scratch_directory.h"
#include "engine/vfs/test_waiters.h"
#include "tests/support/require_ok.h"

#include <atomic>
#include <thread>
#include <vector>

namespace nokv::polling_test {
namespace {

// Nobody polls in a container that limits the processor time.
bool ShouldPoll(const Options& options) { return options.polling && ProcessorsForPolling() > 0; }

}  // namespace

TEST_CASE("without polling, a reader of a table doesn't poll", "[read][polling]") {
  const vfs::ScratchDirectory directory;
  TestDatabase bench;
  bench.options.directory = directory.Path("db");
  bench.options.environment.files = nullptr;
  bench.options.polling = GENERATE(true, false);
  bench.Open();
  REQUIRE_OK(bench.db->Set("key", "value"));
  REQUIRE_OK(bench.db->CompactRange(kDefaultColumnFamily, "", ""));
  bench.Open();
  const vfs::TestWaiters waiters;
  REQUIRE(bench.Get("key") == "value");
  REQUIRE(waiters.has_polled() == ShouldPoll(bench.options));
}

TEST_CASE("without polling, writers don't poll for a sync", "[write][polling]") {
  vfs::MemFileSystem disk;
  vfs::FaultFileSystem files(disk);
  Options options{.directory = "/db", .durability = Durability::kPower};
  options.environment.files = &files;
  options.reserve_bytes = 0;
  options.segment_bytes_max = 1 << 20;
  options.polling = GENERATE(true, false);
  const uint32_t writers =
      2 * Poller::kWaitersPerProcessorMin * std::thread::hardware_concurrency();
  // A sync takes long enough for all writers to arrive.
  files.SetHook([](const vfs::Operation& operation) {
    if (operation.kind == vfs::OperationKind::kSync) SystemClock().SleepFor(absl::Milliseconds(1));
    return vfs::FaultAction::Pass();
  });
  const auto db = DB::Open(options);
  REQUIRE_OK(db.status());

  const uint64_t polled_before = Poller::PolledWaits();
  std::atomic<int> failed{0};
  std::vector<std::jthread> threads;
  while (threads.size() < writers) {
    threads.emplace_back([&] {
      for (int i = 0; i < 50; ++i) {
        if (!(*db)->Set("key", "value").ok()) ++failed;
      }
    });
  }
  threads.clear();
  REQUIRE(failed == 0);
  REQUIRE((Poller::PolledWaits() > polled_before) == ShouldPoll(options));
}

}  // namespace nokv::polling_test
