#include "engine/db/files/live_files.h"

#include "engine/db/test_database.h"
#include "engine/log/test_log.h"

#include <algorithm>
#include <utility>

namespace nokv::live_files_test {
namespace {

// Counts the files of segments that the database doesn't list.
size_t DeadFileCount(TestDatabase& test) {
  const std::vector<SegmentInfo> listed = test.db->ListSegments();
  size_t count = 0;
  for (const std::string& name : log::Value(test.files.List(test.options.directory))) {
    const auto has_name = [&](const SegmentInfo& segment) { return segment.file.ends_with(name); };
    if (name.ends_with(".log") && std::none_of(listed.begin(), listed.end(), has_name)) ++count;
  }
  return count;
}

}  // namespace

TEST_CASE("a segment that two readers open at once stays until both are done", "[live_files]") {
  log::FaultyLog log;
  log.Start(1);
  log.Set("a");
  log.Roll();
  log.Sync();
  LiveFiles files({.files = &log.faulty,
                   .directory = log::kTestDirectory,
                   .database_id = log::kTestDatabase,
                   .cache = nullptr});
  std::shared_ptr<const log::Segment> second;
  bool has_begun = false;
  log.faulty.SetHook([&](const vfs::Operation&) {
    if (!std::exchange(has_begun, true)) second = log::Value(files.OpenLogSegment(1));
    return vfs::FaultAction::Pass();
  });

  REQUIRE_OK(files.OpenLogSegment(1).status());
  files.RetireSegment(1);

  CHECK(files.Purge(nullptr, 0) == 1);
  CHECK(log.files.Exists(log.PathOf(1)));
  second = nullptr;
  CHECK(files.Purge(nullptr, 0) == 0);
  CHECK_FALSE(log.files.Exists(log.PathOf(1)));
}

TEST_CASE("an idle database removes the files that wait to be reused", "[live_files]") {
  TestDatabase test;
  test.options.groups = true;  // Then the test can make the periodic call itself.
  test.options.background_work = true;
  test.Open();
  const auto upkeep = [&] {
    test.db->groups().FlushIfQuiet();
    while (test.executor.RunOne()) continue;
  };
  for (int i = 0; i < 1000 || DeadFileCount(test) == 0; ++i) {
    REQUIRE(i < 2000);
    REQUIRE_OK(test.db->Set("key", std::string(1000, 'v')));
    while (test.executor.RunOne()) continue;
  }
  for (int i = 0; i < 3; ++i) upkeep();
  REQUIRE(DeadFileCount(test) > 0);

  test.clock.Advance(absl::Seconds(2));
  upkeep();

  CHECK(DeadFileCount(test) == 0);
}

}  // namespace nokv::live_files_test
