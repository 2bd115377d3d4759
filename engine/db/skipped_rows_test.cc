// Deleted and expired rows are removed when they slow readers down or keep space in use.
#include "engine/db/test_database.h"
#include "tests/support/require_ok.h"

namespace nokv::skipped_rows_test {
namespace {

std::string Job(int number) { return fmt::format("queue/{:08}", number); }

// Its memtables never become full in these tests.
struct Roomy : TestDatabase {
  explicit Roomy(bool has_groups = false) {
    options.background_work = true;
    options.groups = has_groups;  // Then the test can make the periodic call itself.
    options.memory_bytes = 256 << 20;
    options.segment_bytes_max = 4 << 20;
    Open();
  }

  void Fill(int first, int end) {
    for (int i = first; i < end; ++i) REQUIRE_OK(db->Set(Job(i), "payload"));
  }

  // Reads the first row `times` times. Returns how many rows the last read has skipped.
  uint64_t ReadHead(const std::string& expected, int times) {
    uint64_t before = 0;
    for (int i = 0; i < times; ++i) {
      executor.RunUntilIdle();
      before = db->GetStats().skipped_rows;
      const std::unique_ptr<Iterator> rows = db->NewIterator({.prefix = "queue/"});
      rows->SeekToFirst();
      REQUIRE(rows->key() == expected);
    }
    return db->GetStats().skipped_rows - before;
  }

  // Like a health check, writes a small key between periodic calls.
  void Trickle(int seconds, int writes = 1) {
    for (int i = 0; i < seconds; i += 2) {
      clock.Advance(absl::Seconds(2));
      for (int j = 0; j < writes; ++j) REQUIRE_OK(db->Set("health", std::string(50, 'h')));
      db->groups().FlushIfQuiet();
      executor.RunUntilIdle();
    }
  }
};

}  // namespace

TEST_CASE("a queue skips a bounded number of rows, in both directions", "[skipped]") {
  const bool is_forward = GENERATE(true, false);
  constexpr int kJobs = 12'000;
  constexpr int kLength = 100;
  const auto job = [&](int number) { return Job(is_forward ? number : 2 * kJobs - number); };
  Roomy test;
  const std::unique_ptr<Snapshot> report = GENERATE(false, true) ? test.db->NewSnapshot() : nullptr;
  for (int i = 0; i < kLength; ++i) REQUIRE_OK(test.db->Set(job(i), "payload"));
  for (int i = 0; i < kJobs; ++i) {
    REQUIRE_OK(test.db->Set(job(i + kLength), "payload"));
    {
      const std::unique_ptr<Iterator> rows = test.db->NewIterator({.prefix = "queue/"});
      is_forward ? rows->SeekToFirst() : rows->SeekToLast();
      REQUIRE(rows->key() == job(i));
    }
    REQUIRE_OK(test.db->Delete(job(i)));
    test.executor.RunUntilIdle();
  }
  const Stats stats = test.db->GetStats();
  CHECK(stats.skipped_rows / kJobs < 500);
  CHECK(stats.flushes < kJobs / 300);
}

TEST_CASE("reads remove the rows that they keep skipping, wherever these are", "[skipped]") {
  constexpr int kGone = 2'000;
  Roomy test;
  test.Fill(kGone, 40 * kGone);  // So many that the deletions alone cause no merge.
  const auto compact = [&] { REQUIRE_OK(test.db->CompactRange(kDefaultColumnFamily, "", "")); };
  SECTION("deletions in a table") {
    test.Fill(0, kGone);
    compact();
    for (int i = 0; i < kGone; ++i) REQUIRE_OK(test.db->Delete(Job(i)));
    REQUIRE_OK(test.db->Flush());
  }
  SECTION("a deleted range in a memtable") {
    test.Fill(0, kGone);
    compact();
    REQUIRE_OK(test.db->DeleteRange(Job(0), Job(kGone)));
  }
  SECTION("expired rows in the bottom level, beside one that lives long") {
    for (int i = 0; i < kGone; ++i) REQUIRE_OK(test.db->SetWithTTL(Job(i), "v", absl::Minutes(1)));
    REQUIRE_OK(test.db->SetWithTTL(Job(kGone), "v", absl::Hours(1000)));
    compact();
    test.clock.Advance(absl::Minutes(2));
  }
  REQUIRE(test.ReadHead(Job(kGone), 1) > kGone / 2);
  CHECK(test.ReadHead(Job(kGone), 200) == 0);
}

TEST_CASE("a read of one row doesn't pass the deletions behind it", "[skipped]") {
  Roomy test;
  test.Fill(0, 5'000);
  for (int i = 1; i < 5'000; ++i) REQUIRE_OK(test.db->Delete(Job(i)));
  CHECK(test.ReadHead(Job(0), 1) == 0);
}

TEST_CASE("deleted and shortened values are freed beside other writes", "[skipped]") {
  Roomy test(/*has_groups=*/true);
  const int small_keys = GENERATE(0, 30'000);
  constexpr int kFiles = 200;
  const std::string file(100'000, 'f');
  test.Fill(0, small_keys);
  for (int i = 0; i < kFiles; ++i) REQUIRE_OK(test.db->Set(fmt::format("file/{}", i), file));
  REQUIRE_OK(test.db->CompactRange(kDefaultColumnFamily, "", ""));
  test.Trickle(10);
  REQUIRE(test.db->GetStats().segment_bytes > kFiles * file.size());
  const bool is_deleted = GENERATE(true, false);
  for (int i = 0; i < kFiles; ++i) {
    const std::string key = fmt::format("file/{}", i);
    REQUIRE_OK(is_deleted ? test.db->Delete(key) : test.db->Set(key, "archived"));
  }
  test.Trickle(6, GENERATE(1, 4'000));  // With 4,000 the database is not quiet.
  CHECK(test.db->GetStats().segment_bytes < 10 * file.size());
}

TEST_CASE("expired values are freed although nobody reads them", "[skipped]") {
  Roomy test(/*has_groups=*/true);
  const bool has_late_one = GENERATE(false, true);
  const std::string value(10'000, 'v');
  for (int i = 0; i < 300; ++i) REQUIRE_OK(test.db->SetWithTTL(Job(i), value, absl::Hours(1)));
  if (has_late_one) REQUIRE_OK(test.db->SetWithTTL(Job(300), "v", absl::Hours(1000)));
  REQUIRE_OK(test.db->CompactRange(kDefaultColumnFamily, "", ""));
  test.Trickle(10);
  test.clock.Advance(absl::Hours(has_late_one ? 25 : 1));
  test.Trickle(10);
  CHECK(test.db->GetStats().segment_bytes < value.size());
}

}  // namespace nokv::skipped_rows_test
