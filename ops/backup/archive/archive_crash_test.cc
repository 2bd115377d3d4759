#include "engine/vfs/fault_file_system.h"
#include "ops/backup/archive/archive.h"
#include "ops/backup/archive/test_rows.h"

#include <catch2/catch.hpp>

namespace nokv::backup::archive_test {
namespace {

// A directory with one backup, and rows that have changed since.
struct Night {
  Night() {
    source.Fill(random, 0, 120);
    REQUIRE_OK(AddBackup(disk, source).status());
    old_rows = source.rows;
    source.Fill(random, 50, 110);
  }

  // Adds a backup, and deletes the first one.
  absl::Status Run(vfs::FileSystem& files, bool* is_added) {
    RETURN_IF_ERROR(AddBackup(files, source).status());
    *is_added = true;
    return DeleteBackups(files, {1});
  }

  void RequireIntact(vfs::FileSystem& files, bool is_added) const {
    const std::vector<ArchiveInfo> infos = ListAll(files);
    REQUIRE_FALSE(infos.empty());
    REQUIRE((is_added ? infos.back().id > 1 : infos.front().id == 1));
    for (const ArchiveInfo& info : infos) {
      RequireBackup(files, info.id, info.id == 1 ? old_rows : source.rows);
    }
  }

  // The second run must finish, and must leave nothing of the first.
  void RequireSecondRun(vfs::MemFileSystem& files) {
    const absl::StatusOr<ArchiveInfo> added = AddBackup(files, source);
    REQUIRE_OK(added.status());
    files.PowerCut(random, vfs::PowerCutMode::kKeepNothing);
    RequireIntact(files, true);
    std::vector<uint32_t> older;
    for (const ArchiveInfo& info : ListAll(files)) older.push_back(info.id);
    older.pop_back();
    REQUIRE_OK(DeleteBackups(files, older));
    RequireBackup(files, added->id, source.rows);
    REQUIRE(PartPaths(files).size() + 1 == added->files);
  }

  Random random{11};
  vfs::MemFileSystem disk;
  MapRows source;
  RowMap old_rows;
};

TEST_CASE("a crash at any call harms no backup, and a second run finishes", "[archive][crash]") {
  Night night;
  const int kind = GENERATE(0, 1, 2, 3, 4);
  for (uint64_t mutation = 1;; ++mutation) {
    CAPTURE(kind, mutation);
    const std::unique_ptr<vfs::MemFileSystem> disk = night.disk.Clone();
    vfs::FaultFileSystem files(*disk);
    files.CrashAt({.mutation = mutation, .short_bytes = 40, .then = {}});
    bool is_added = false;
    const bool has_finished = night.Run(files, &is_added).ok();
    if (kind == 4) {
      disk->KillProcess();
    } else {
      disk->PowerCut(night.random, static_cast<vfs::PowerCutMode>(kind));
    }
    night.RequireIntact(*disk, is_added);
    night.RequireSecondRun(*disk);
    if (has_finished) break;
  }
}

TEST_CASE("an error of any call harms no backup", "[archive][crash]") {
  Night night;
  for (uint64_t failing = 1;; ++failing) {
    CAPTURE(failing);
    const std::unique_ptr<vfs::MemFileSystem> disk = night.disk.Clone();
    vfs::FaultFileSystem files(*disk);
    uint64_t calls = 0;
    files.SetHook([&](const vfs::Operation&) {
      if (++calls != failing) return vfs::FaultAction::Pass();
      return vfs::FaultAction::Short(10, InternalError("I/O error"));
    });
    bool is_added = false;
    night.Run(files, &is_added).IgnoreError();
    night.RequireIntact(*disk, is_added);
    night.RequireSecondRun(*disk);
    if (calls < failing) break;
  }
}

TEST_CASE("a backup that meets a full disk frees its space again", "[archive][crash]") {
  Night night;
  const uint64_t used_bytes = night.disk.UsedBytes();
  for (uint64_t free_bytes = 0;; free_bytes += 4096) {
    night.disk.SetCapacityBytes(used_bytes + free_bytes);
    const absl::Status status = AddBackup(night.disk, night.source).status();
    night.RequireIntact(night.disk, status.ok());
    if (status.ok()) break;
    REQUIRE(absl::IsResourceExhausted(status));
    REQUIRE(night.disk.UsedBytes() == used_bytes);
  }
  REQUIRE_OK(DeleteBackups(night.disk, {1}));
}

TEST_CASE("a backup uses the parts of an interrupted one", "[archive][crash]") {
  vfs::MemFileSystem disk;
  Random random(12);
  MapRows source;
  source.Fill(random, 0, 2000);
  vfs::FaultFileSystem files(disk);
  files.FailNth(vfs::OperationKind::kRename, 150, InternalError("I/O error"));
  REQUIRE_FALSE(AddBackup(files, source).ok());
  const ArchiveInfo info = AddBackup(disk, source).value();
  CHECK(info.copied_bytes < info.size_bytes * 2 / 3);
}

}  // namespace
}  // namespace nokv::backup::archive_test
