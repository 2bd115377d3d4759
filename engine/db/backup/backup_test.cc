#include "engine/backup.h"

#include "engine/db/files/backup_list.h"
#include "engine/db/test_database.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/scratch_directory.h"

#include <catch2/catch.hpp>

#include <atomic>
#include <map>
#include <string>
#include <thread>
#include <vector>

namespace nokv::backup_test {
namespace {

using Rows = std::map<std::string, std::string>;

Rows ReadAll(DB& db) {
  Rows rows;
  const std::unique_ptr<Iterator> it = db.NewIterator();
  for (it->SeekToFirst(); it->Valid(); it->Next()) rows.emplace(it->key(), it->value());
  REQUIRE(it->status().ok());
  return rows;
}

struct Bench : TestDatabase {
  int restored = 0;

  void Fill(int from, int to, char filler) const {
    for (int i = from; i < to; ++i) {
      REQUIRE(db->Set(fmt::format("key{:05}", i), std::string(i % 2 == 0 ? 20 : 900, filler)).ok());
    }
  }

  BackupInfo Backup() const {
    const auto info = db->Backup("/far/backups");
    INFO(info.status());
    REQUIRE(info.ok());
    return *info;
  }

  Rows Restore(uint32_t id) {
    Options copy = options;
    copy.directory = fmt::format("/restored{}", ++restored);
    copy.create_if_missing = false;
    const absl::Status status = RestoreBackup("/far/backups", id, copy.directory, &files);
    INFO(status);
    REQUIRE(status.ok());
    const auto opened = DB::Open(copy);
    INFO(opened.status());
    REQUIRE(opened.ok());
    REQUIRE((*opened)->Verify().ok());
    return ReadAll(**opened);
  }

  std::vector<uint32_t> Ids() {
    std::vector<uint32_t> ids;
    const std::vector<BackupInfo> infos = *ListBackups("/far/backups", &files);
    for (const BackupInfo& info : infos) ids.push_back(info.id);
    return ids;
  }

  std::string FindStored(std::string_view part) {
    const std::vector<std::string> names = *files.List("/far/backups");
    for (const std::string& name : names) {
      if (name.find(part) != std::string::npos) return "/far/backups/" + name;
    }
    FAIL("no file like " << part);
    return "";
  }
};

TEST_CASE("each backup has its own state, and copies only new files", "[db][backup]") {
  Bench bench;
  bench.Open();
  std::vector<Rows> states;
  std::vector<BackupInfo> backups;
  for (int round = 0; round < 4; ++round) {
    bench.Fill(200 * round, 200 * round + 300, static_cast<char>('a' + round));
    if (round == 1) REQUIRE(bench.db->Flush().ok());
    if (round == 2) bench.Open();
    states.push_back(ReadAll(*bench.db));
    backups.push_back(bench.Backup());
    REQUIRE(backups.back().id == static_cast<uint32_t>(round + 1));
  }
  REQUIRE(backups[0].copied_bytes == backups[0].size_bytes);
  REQUIRE(backups[3].copied_bytes < backups[3].size_bytes / 2);
  const BackupInfo again = bench.Backup();
  REQUIRE(again.copied_bytes < 2000);  // The manifest.
  REQUIRE(bench.Ids() == std::vector<uint32_t>{1, 2, 3, 4, 5});
  REQUIRE((*ListBackups("/far/backups", &bench.files))[2].size_bytes == backups[2].size_bytes);

  // The live database may free everything that the backups hold.
  REQUIRE(bench.db->DeleteRange("a", "z").ok());
  REQUIRE(bench.db->CompactRange(kDefaultColumnFamily, "", "").ok());
  REQUIRE(bench.db->RunValueLogGC().ok());
  for (uint32_t id = 1; id <= 4; ++id) REQUIRE(bench.Restore(id) == states[id - 1]);
}

TEST_CASE("deleting a backup keeps the files of the others", "[db][backup]") {
  Bench bench;
  bench.Open();
  std::vector<Rows> states;
  for (int round = 0; round < 3; ++round) {
    bench.Fill(100 * round, 100 * round + 200, static_cast<char>('a' + round));
    REQUIRE(bench.db->CompactRange(kDefaultColumnFamily, "", "").ok());
    states.push_back(ReadAll(*bench.db));
    bench.Backup();
  }
  REQUIRE(DeleteBackup("/far/backups", 2, &bench.files).ok());
  REQUIRE(absl::IsNotFound(DeleteBackup("/far/backups", 2, &bench.files)));
  REQUIRE(bench.Ids() == std::vector<uint32_t>{1, 3});
  REQUIRE(bench.Restore(1) == states[0]);
  REQUIRE(bench.Restore(3) == states[2]);
  REQUIRE(DeleteBackup("/far/backups", 1, &bench.files).ok());
  REQUIRE(DeleteBackup("/far/backups", 3, &bench.files).ok());
  REQUIRE(*bench.files.List("/far/backups") == std::vector<std::string>{"LOCK", "unfinished"});
}

TEST_CASE("a restored database that goes its own way can use the same directory", "[db][backup]") {
  Bench bench;
  bench.Open();
  bench.Fill(0, 100, 'a');
  bench.Backup();
  bench.Fill(100, 300, 'b');
  const Rows first = ReadAll(*bench.db);
  bench.Backup();

  // Its files get the same names and sizes as those of backup 2, but have other bytes.
  REQUIRE(RestoreBackup("/far/backups", 1, "/other", &bench.files).ok());
  bench.db.reset();
  bench.options.directory = "/other";
  bench.Open();
  bench.Fill(100, 300, 'c');
  const Rows second = ReadAll(*bench.db);
  bench.Backup();
  REQUIRE(bench.Restore(2) == first);
  REQUIRE(bench.Restore(3) == second);
}

TEST_CASE("damaged and missing files of a backup are found and named", "[db][backup]") {
  Bench bench;
  bench.Open();
  bench.Fill(0, 300, 'a');
  REQUIRE(bench.db->Flush().ok());
  bench.Backup();
  REQUIRE(VerifyBackup("/far/backups", 1, &bench.files).ok());
  REQUIRE(absl::IsNotFound(VerifyBackup("/far/backups", 7, &bench.files)));
  const std::string damaged = bench.FindStored(GENERATE(".log-", ".sst-", "MANIFEST-", "CURRENT-"));
  std::string bytes = *vfs::ReadFile(bench.files, damaged, 1 << 20);
  const int damage = GENERATE(0, 1, 2);
  if (damage == 0) bytes[bytes.size() / 2] ^= 1;
  if (damage == 1) bytes.pop_back();
  REQUIRE(bench.files.Remove(damaged).ok());
  if (damage != 2) REQUIRE(vfs::ReplaceFile(bench.files, damaged, bytes).ok());

  const absl::Status found = VerifyBackup("/far/backups", 1, &bench.files);
  REQUIRE(absl::IsDataLoss(found));
  REQUIRE(found.ToString().find(damaged) != std::string::npos);
  REQUIRE(absl::IsDataLoss(RestoreBackup("/far/backups", 1, "/copy", &bench.files)));
  Options copy = bench.options;
  copy.directory = "/copy";
  REQUIRE_FALSE(DB::Open(copy).ok());

  // The next backup doesn't depend on the damaged file.
  REQUIRE(bench.Restore(bench.Backup().id) == ReadAll(*bench.db));
}

TEST_CASE("a damaged list is reported, and no file is removed because of it", "[db][backup]") {
  Bench bench;
  bench.Open();
  bench.Fill(0, 300, 'a');
  const Rows rows = ReadAll(*bench.db);
  bench.Backup();
  bench.Backup();
  const std::string list = *vfs::ReadFile(bench.files, "/far/backups/000001.backup", 1 << 20);
  std::string wrong = list;
  wrong[wrong.size() / 2] ^= 1;
  REQUIRE(vfs::ReplaceFile(bench.files, "/far/backups/000001.backup", wrong).ok());
  const auto infos = *ListBackups("/far/backups", &bench.files);
  REQUIRE(absl::IsDataLoss(infos[0].status));
  REQUIRE(infos[1].status.ok());
  REQUIRE(absl::IsDataLoss(VerifyBackup("/far/backups", 1, &bench.files)));
  REQUIRE(DeleteBackup("/far/backups", 2, &bench.files).ok());
  REQUIRE(vfs::ReplaceFile(bench.files, "/far/backups/000001.backup", list).ok());
  REQUIRE(bench.Restore(1) == rows);
}

TEST_CASE("a backup that fails at any call harms nothing, and the next one works", "[db][backup]") {
  Bench bench;
  vfs::FaultFileSystem faulty(bench.files);
  bench.options.environment.files = &faulty;
  bench.Open();
  bench.Fill(0, 100, 'a');
  const Rows first = ReadAll(*bench.db);
  bench.Backup();
  bench.Fill(50, 200, 'b');
  const Rows second = ReadAll(*bench.db);
  int failures = 0;
  bool is_reached = true;
  for (int nth = 1; is_reached; ++nth) {
    is_reached = false;
    int calls = 0;
    // Only calls for the directory of backups: other failures can end the database's writing.
    faulty.SetHook([&](const vfs::Operation& operation) {
      if (!operation.path.starts_with("/far") || ++calls != nth) return vfs::FaultAction::Pass();
      is_reached = true;
      return vfs::FaultAction::Fail(InternalError("injected"));
    });
    if (!bench.db->Backup("/far/backups").ok()) ++failures;
    faulty.ClearFaults();
    REQUIRE(VerifyBackup("/far/backups", 1, &bench.files).ok());
    for (const uint32_t id : bench.Ids()) {
      if (id != 1) REQUIRE(DeleteBackup("/far/backups", id, &bench.files).ok());
    }
  }
  REQUIRE(failures > 10);
  REQUIRE(bench.Restore(1) == first);
  REQUIRE(bench.Restore(bench.Backup().id) == second);
  bench.db.reset();  // It uses `faulty`.
}

TEST_CASE("a backup refuses directories that can't be one", "[db][backup]") {
  Bench bench;
  bench.Open();
  bench.Fill(0, 10, 'a');
  REQUIRE(absl::IsFailedPrecondition(bench.db->Backup("/db").status()));
  REQUIRE(absl::IsNotFound(ListBackups("/none", &bench.files).status()));
  bench.Backup();
  REQUIRE(absl::IsAlreadyExists(RestoreBackup("/far/backups", 1, "/db", &bench.files)));
  REQUIRE(bench.db->Verify().ok());
}

TEST_CASE("the list of a backup has its documented form", "[db][backup]") {
  const BackupList list{.created_ms = 1700000000123,
                        .files = {{"000012.log", 65536, 0x0123456789abcdef}, {"CURRENT", 26, 7}}};
  const std::string text = list.Encode();
  REQUIRE(text ==
          "nokv-backup 1\n"
          "created 1700000000123\n"
          "000012.log 65536 0123456789abcdef\n"
          "CURRENT 26 0000000000000007\n"
          "end b49a504f\n");
  REQUIRE(*BackupList::Decode(text) == list);
  for (size_t i = 0; i < text.size(); ++i) {
    std::string wrong = text;
    wrong[i] ^= 1;
    REQUIRE_FALSE(BackupList::Decode(wrong).ok());
    REQUIRE_FALSE(BackupList::Decode(text.substr(0, i)).ok());
  }
  REQUIRE(absl::IsUnimplemented(BackupList::Decode("nokv-backup 2\n").status()));
  // A list can't name files outside of the database's directory.
  const BackupList outside{.created_ms = 1, .files = {{"../000012.log", 1, 1}}};
  REQUIRE(absl::IsDataLoss(BackupList::Decode(outside.Encode()).status()));
}

TEST_CASE("a backup works on real files while threads write", "[db][backup][threads]") {
  const vfs::ScratchDirectory scratch;
  const std::unique_ptr<DB> db = *DB::Open({.directory = scratch.Path("db"),
                                            .durability = Durability::kProcess,
                                            .memory_bytes = 1 << 20});
  std::atomic<bool> stop{false};
  std::thread writer([&] {
    // Both keys always have the same value.
    for (int i = 0; !stop; ++i) {
      WriteBatch batch;
      const std::string value = std::to_string(i) + std::string(400, 'x');
      batch.Set(fmt::format("a{}", i % 1000), value);
      batch.Set(fmt::format("b{}", i % 1000), value);
      if (!db->Write(batch).ok()) return;
    }
  });
  for (int i = 0; i < 5; ++i) REQUIRE(db->Backup(scratch.Path("backups")).ok());
  stop = true;
  writer.join();
  for (uint32_t id = 1; id <= 5; ++id) {
    const std::string target = scratch.Path(fmt::format("restored{}", id));
    REQUIRE(RestoreBackup(scratch.Path("backups"), id, target).ok());
    const Rows rows = ReadAll(**DB::Open({.directory = target}));
    REQUIRE(rows.size() % 2 == 0);
    for (const auto& [key, value] : rows) REQUIRE(rows.at("b" + key.substr(1)) == value);
  }
}

}  // namespace
}  // namespace nokv::backup_test
