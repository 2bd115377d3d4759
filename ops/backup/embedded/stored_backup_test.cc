#include "ops/backup/embedded/stored_backup.h"

#include "engine/vfs/mem_file_system.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::backup {
namespace {

// Makes backup 1 with a table and an unflushed write, and backup 2 with one more write.
void MakeTwoBackups(vfs::FileSystem& files) {
  Options options;
  options.directory = "/db";
  options.durability = Durability::kProcess;
  options.environment.files = &files;
  options.background_work = false;
  options.memory_bytes = 4 << 20;
  options.segment_bytes_max = 64 << 10;
  options.reserve_bytes = 0;
  const std::unique_ptr<DB> db = DB::Open(options).value();
  REQUIRE_OK(db->Set("flushed", std::string(1000, 'f')));
  REQUIRE_OK(db->Flush());
  REQUIRE_OK(db->Set("logged", "1"));
  REQUIRE_OK(db->Backup("/backups").status());
  REQUIRE_OK(db->Set("logged", "2"));
  REQUIRE_OK(db->Backup("/backups").status());
}

TEST_CASE("a stored backup is read in place, and can't be changed or deleted meanwhile") {
  vfs::MemFileSystem files;
  MakeTwoBackups(files);
  const std::vector<std::string> names = files.List("/backups").value();

  std::unique_ptr<StoredBackup> first = StoredBackup::Open(files, "/backups", 1).value();

  CHECK(first->db().Get("flushed").value() == std::string(1000, 'f'));
  CHECK(first->db().Get("logged").value() == "1");
  CHECK_FALSE(first->db().Set("key", "value").ok());
  CHECK(absl::IsFailedPrecondition(DeleteBackup("/backups", 1, &files)));
  const std::string fingerprint = first->fingerprint();
  first.reset();
  CHECK(StoredBackup::Open(files, "/backups", 1).value()->fingerprint() == fingerprint);
  CHECK(StoredBackup::Open(files, "/backups", 2).value()->fingerprint() != fingerprint);
  CHECK(absl::IsNotFound(StoredBackup::Open(files, "/backups", 3).status()));
  CHECK(files.List("/backups").value() == names);
}

TEST_CASE("a stored backup names each file that is missing or truncated") {
  vfs::MemFileSystem files;
  MakeTwoBackups(files);
  REQUIRE_OK(DeleteBackup("/backups", 1, &files));
  const std::vector<std::string> names = files.List("/backups").value();
  for (const std::string& name : names) {
    if (name.find('-') == std::string::npos) continue;
    const std::string path = "/backups/" + name;
    const std::string bytes = vfs::ReadFile(files, path, 1 << 20).value();
    REQUIRE_OK(files.Remove(path));
    for (const char* const cause : {"is missing", "is damaged"}) {
      const absl::Status status = StoredBackup::Open(files, "/backups", 2).status();
      CHECK(absl::IsDataLoss(status));
      CHECK_THAT(std::string(status.message()), Catch::Contains(name + ": " + cause));
      REQUIRE_OK(vfs::ReplaceFile(files, path, bytes.substr(0, bytes.size() - 1)));
    }
    REQUIRE_OK(vfs::ReplaceFile(files, path, bytes));
  }
  CHECK(StoredBackup::Open(files, "/backups", 2).ok());
}

}  // namespace
}  // namespace nokv::backup
