// The number of files follows the amount of data (lsm/small_files.h).
#include "engine/base/random.h"
#include "engine/db/test_database.h"
#include "engine/vfs/fault_file_system.h"
#include "tests/support/require_ok.h"

#include <algorithm>
#include <map>
#include <vector>

namespace nokv::small_files_test {
namespace {

constexpr size_t kFilesMax = 40;

std::string Note(uint64_t number) { return fmt::format("note/{:05}", number); }

struct Tool : TestDatabase {
  Tool() {
    options.background_work = true;
    options.segment_bytes_max = 2 << 20;
  }

  size_t CountFiles() { return files.List("/db")->size(); }

  std::vector<ColumnFamilyHandle> OpenWithFamilies(int count) {
    Open();
    std::vector<ColumnFamilyHandle> families(count);
    for (int i = 0; i < count; ++i) families[i] = *db->CreateColumnFamily(std::to_string(i));
    executor.RunUntilIdle();
    return families;
  }
};

using Rows = std::map<std::string, std::string>;

void CompareRows(DB& db, const std::map<uint16_t, Rows>& model, const Snapshot* snapshot) {
  for (const auto& [id, expected] : model) {
    Rows found;
    const auto rows = db.NewIterator({.column_family = {id}, .snapshot = snapshot});
    for (rows->SeekToFirst(); rows->Valid(); rows->Next())
      found.emplace(rows->key(), rows->value());
    REQUIRE(found == expected);
  }
}

}  // namespace

TEST_CASE("short runs leave few files", "[small]") {
  const std::string end = GENERATE("close", "kill", "flush", "compact");
  const std::string value(GENERATE(0, 20, 400), 'v');  // With 0, the runs write nothing.
  CAPTURE(end, value.size());
  constexpr int kRuns = 80;
  Tool test;
  for (int run = 0; run < kRuns; ++run) {
    vfs::FaultFileSystem files(test.files);
    Options options = test.options;
    options.environment.files = &files;
    const auto db = DB::Open(options);
    REQUIRE_OK(db.status());
    REQUIRE(test.CountFiles() <= kFilesMax);
    if (!value.empty()) REQUIRE_OK((*db)->Set(Note(run), value));
    if (end == "kill") files.Kill();
    if (end == "flush") REQUIRE_OK((*db)->Flush());
    if (end == "compact") REQUIRE_OK((*db)->CompactRange({}, "", ""));
  }
  test.Open();
  for (int run = 0; run < kRuns; ++run) REQUIRE(test.Get(Note(run)).value_or("") == value);
}

TEST_CASE("one open merges the small files that a directory has", "[small]") {
  constexpr int kRuns = 300;
  const std::string value(300, 'v');
  Tool test;
  test.options.background_work = false;
  test.Open();
  for (int i = 0; i < kRuns; ++i) {
    REQUIRE_OK(test.db->Set(Note(i), value));
    if (i >= 270) test.Open();
    if (i < 270) REQUIRE_OK(i < 200 ? test.db->CompactRange({}, "", "") : test.db->Flush());
  }
  REQUIRE(test.CountFiles() > kRuns);
  test.options.background_work = true;
  test.Open();
  CHECK(test.CountFiles() <= kFilesMax);
  for (int i = 0; i < kRuns; ++i) REQUIRE(test.Get(Note(i)) == value);
}

TEST_CASE("a damaged value in a small file leaves the database writable", "[small]") {
  const std::string damaged(300, 'd');
  const std::string value(300, 'v');
  Tool test;
  test.options.background_work = false;
  test.Open();
  for (int i = 0; i < 10; ++i) {
    REQUIRE_OK(test.db->Set(Note(i), i == 0 ? damaged : value));
    REQUIRE_OK(test.db->Flush());
  }
  test.db.reset();
  const std::vector<std::string> names = *test.files.List("/db");
  for (const std::string& name : names) {
    const size_t at = vfs::ReadFile(test.files, "/db/" + name, 4 << 20).value_or("").find(damaged);
    if (at != std::string::npos) REQUIRE_OK(test.files.FlipBit("/db/" + name, at + 1, 1));
  }
  test.options.background_work = true;
  test.Open();
  test.executor.RunUntilIdle();
  CHECK(absl::IsDataLoss(test.db->Get(Note(0)).status()));
  REQUIRE_OK(test.db->Set(Note(0), value));
  CHECK(test.Get(Note(0)) == value);
}

TEST_CASE("small column families have one table each, and need no compactions", "[small]") {
  constexpr int kFamilies = 100;
  Tool test;
  const std::vector<ColumnFamilyHandle> families = test.OpenWithFamilies(kFamilies);
  const uint64_t flushes = test.db->GetStats().flushes;
  for (int i = 0; i < 100 * kFamilies; ++i) {
    WriteBatch batch;
    batch.Set(Note(i), "value", families[i % kFamilies]);
    REQUIRE_OK(test.db->Write(batch));
    test.executor.RunUntilIdle();
  }
  CHECK(test.db->GetStats().flushes - flushes <= 10);
  CHECK(test.db->GetStats().compactions == 0);
  CHECK(test.db->ListTables().size() == kFamilies);
  CHECK(test.CountFiles() <= kFamilies + 10);
}

TEST_CASE("flushes that absorb tables agree with a model, beside loads and merges", "[small]") {
  Tool test;
  test.options.memory_bytes = 256 << 10;
  test.options.table_bytes_target = GENERATE(128 << 10, 4 << 20);
  const std::vector<ColumnFamilyHandle> families = test.OpenWithFamilies(12);
  Random random(GENERATE(1, 2));
  std::map<uint16_t, Rows> now;
  std::map<uint16_t, Rows> before;
  std::unique_ptr<Snapshot> snapshot;
  for (int step = 1; step <= 8'000; ++step) {
    const ColumnFamilyHandle family = families[random.Uniform(families.size())];
    Rows& rows = now[family.id];
    const uint64_t at = random.Uniform(100);
    const std::string value = Note(step) + std::string(random.Uniform(300), 'v');
    const uint64_t choice = random.Uniform(200);
    WriteBatch batch;
    if (choice == 0) {
      const std::unique_ptr<BulkLoad> load = *test.db->NewBulkLoad();
      REQUIRE_OK(load->Set(Note(at), rows[Note(at)] = value, family));
      REQUIRE_OK(load->Commit());
    } else if (choice < 3) {
      batch.DeleteRange(Note(at), Note(at + 9), family);
      rows.erase(rows.lower_bound(Note(at)), rows.lower_bound(Note(at + 9)));
    } else if (choice < 50) {
      batch.Delete(Note(at), family);
      rows.erase(Note(at));
    } else {
      batch.Set(Note(at), rows[Note(at)] = value, family);
    }
    REQUIRE_OK(test.db->Write(batch));
    if (random.Uniform(4) == 0) test.executor.HelpOnce();
    if (step % 500 != 0) continue;
    CompareRows(*test.db, now, nullptr);
    CompareRows(*test.db, before, snapshot.get());
    snapshot = test.db->NewSnapshot();
    before = now;
  }
  snapshot.reset();
  test.Open();
  CompareRows(*test.db, now, nullptr);
  REQUIRE_OK(test.db->Verify());
}

}  // namespace nokv::small_files_test
