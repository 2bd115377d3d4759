// A disk that is full although the segment was allocated, and copies of a read-only database.
#include "engine/base/random.h"
#include "engine/db/test_database.h"
#include "engine/vfs/fault_file_system.h"
#include "tests/support/require_ok.h"

#include <absl/cleanup/cleanup.h>

#include <map>

namespace nokv::full_disk_test {
namespace {

std::map<std::string, std::string> RowsOf(DB& db) {
  std::map<std::string, std::string> rows;
  const std::unique_ptr<Iterator> iterator = db.NewIterator();
  for (iterator->SeekToFirst(); iterator->Valid(); iterator->Next()) {
    rows.emplace(iterator->key(), iterator->value());
  }
  REQUIRE_OK(iterator->status());
  return rows;
}

}  // namespace

TEST_CASE("a write that finds the disk full leaves no trace, and later ones work", "[space]") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 41));
  INFO("seed " << seed);
  Random random(seed);
  TestDatabase test;
  vfs::FaultFileSystem files(test.files);
  const absl::Cleanup close = [&test] { test.db.reset(); };
  test.options.environment.files = &files;
  test.options.durability = seed % 2 == 0 ? Durability::kPower : Durability::kProcess;
  test.Open();
  bool may_be_full = true;
  files.SetHook([&](const vfs::Operation& operation) {
    const bool fails =
        may_be_full && operation.kind == vfs::OperationKind::kSegmentWrite && random.OneIn(8);
    if (!fails) return vfs::FaultAction::Pass();
    // At least the last bytes that aren't zero are missing.
    const uint64_t written =
        operation.size_bytes < 32 ? 0 : random.Uniform(operation.size_bytes - 16);
    return vfs::FaultAction::Short(written, ResourceExhaustedError("no space"));
  });
  std::map<std::string, std::string> expected;
  int refused = 0;
  for (int step = 0; step < 200; ++step) {
    test.clock.Advance(absl::Seconds(1));
    WriteBatch batch;
    std::map<std::string, std::string> changes;
    for (uint64_t i = random.Uniform(5); i < 5; ++i) {
      changes[fmt::format("key{}", random.Uniform(1000))] =
          std::string(random.OneIn(2) ? 9 : 900, 'v');
    }
    for (const auto& [key, value] : changes) batch.Set(key, value);
    const absl::Status status = test.db->Write(batch);
    INFO(status);
    REQUIRE((status.ok() || absl::IsResourceExhausted(status)));
    refused += status.ok() ? 0 : 1;
    if (!status.ok()) continue;
    for (const auto& [key, value] : changes) expected[key] = value;
  }
  REQUIRE(refused > 0);
  REQUIRE(refused < 150);
  REQUIRE(RowsOf(*test.db) == expected);

  const std::unique_ptr<vfs::MemFileSystem> killed = test.files.Clone();
  killed->KillProcess();
  Options options = test.options;
  options.environment.files = killed.get();
  const absl::StatusOr<std::unique_ptr<DB>> recovered = DB::Open(options);
  REQUIRE_OK(recovered.status());
  REQUIRE(RowsOf(**recovered) == expected);

  may_be_full = false;
  test.Open();
  REQUIRE(RowsOf(*test.db) == expected);
  REQUIRE_OK(test.db->Verify());
}

TEST_CASE("a read-only database can be copied, also after a crash", "[backup]") {
  TestDatabase test;
  test.Open();
  for (int i = 0; i < 300; ++i) {
    REQUIRE_OK(test.db->Set(std::to_string(i), std::string(500, 'v')));
    if (i == 150) REQUIRE_OK(test.db->Flush());
  }
  const std::map<std::string, std::string> expected = RowsOf(*test.db);
  if (GENERATE(false, true)) test.db.reset();
  const std::unique_ptr<vfs::MemFileSystem> files = test.files.Clone();
  files->KillProcess();
  const auto open = [&](const std::string& directory, bool is_read_only) {
    Options options = test.options;
    options.directory = directory;
    options.read_only = is_read_only;
    options.environment.files = files.get();
    absl::StatusOr<std::unique_ptr<DB>> db = DB::Open(options);
    REQUIRE_OK(db.status());
    return *std::move(db);
  };
  REQUIRE_OK(open("/db", true)->Checkpoint("/checkpoint"));
  const absl::StatusOr<BackupInfo> backup = open("/db", true)->Backup("/backups");
  REQUIRE_OK(backup.status());
  REQUIRE_OK(RestoreBackup("/backups", backup->id, "/restored", files.get()));
  for (const char* const directory : {"/checkpoint", "/restored", "/db"}) {
    const std::unique_ptr<DB> db = open(directory, false);
    REQUIRE(RowsOf(*db) == expected);
    REQUIRE_OK(db->Set("new", "must stay in this copy"));
    REQUIRE_OK(db->Verify());
  }
}

}  // namespace nokv::full_disk_test
