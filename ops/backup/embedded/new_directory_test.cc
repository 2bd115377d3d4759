#include "ops/backup/embedded/new_directory.h"

#include "engine/base/random.h"
#include "engine/db.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/mem_file_system.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <memory>
#include <string>

namespace nokv::backup {
namespace {

absl::StatusOr<std::unique_ptr<DB>> OpenNewDirectory(vfs::FileSystem& files,
                                                     const std::string& path) {
  Options options;
  options.directory = path;
  options.environment.files = &files;
  options.durability = Durability::kPower;
  options.background_work = false;
  options.memory_bytes = 4 << 20;
  return DB::Open(options);
}

absl::Status FillNewDirectory(vfs::FileSystem& files, const std::string& path = "/data") {
  ASSIGN_OR_RETURN(const std::unique_ptr<NewDirectory> directory,
                   NewDirectory::Begin(files, path, NewDirectory::Leftovers::kRemove));
  {
    ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenNewDirectory(files, directory->work_path()));
    RETURN_IF_ERROR(db->Set("first", "1"));
    RETURN_IF_ERROR(vfs::ReplaceFile(files, directory->scratch_path() + "/run", "bytes"));
    RETURN_IF_ERROR(db->Set("last", "2"));
  }
  return directory->Finish();
}

TEST_CASE("a new directory opens only when it is complete, and a second run finishes it") {
  uint64_t refusals = 0;
  for (uint64_t mutation = 1;; ++mutation) {
    CAPTURE(mutation);
    vfs::MemFileSystem disk;
    vfs::FaultFileSystem files(disk);
    files.CrashAt({.mutation = mutation, .short_bytes = 0, .then = {}});
    if (FillNewDirectory(files).ok()) break;
    disk.KillProcess();

    const std::unique_ptr<vfs::MemFileSystem> early = disk.Clone();
    if (const auto db = OpenNewDirectory(*early, "/data"); db.ok()) {
      CHECK((*db)->Get("first").value().has_value() == (*db)->Get("last").value().has_value());
    } else {
      CHECK(absl::IsFailedPrecondition(db.status()));
      ++refusals;
    }

    const absl::Status again = FillNewDirectory(disk);
    CHECK((again.ok() || absl::IsAlreadyExists(again)));  // The first run may have been complete.
    const auto db = OpenNewDirectory(disk, "/data");
    REQUIRE_OK(db.status());
    CHECK((*db)->Get("last").value() == "2");
  }
  CHECK(refusals > 20);
}

TEST_CASE("a finished directory survives a power cut, even if its path ends with a slash") {
  vfs::MemFileSystem files;
  REQUIRE_OK(FillNewDirectory(files, GENERATE("/data", "/data/")));
  Random random(1);
  files.PowerCut(random, vfs::PowerCutMode::kKeepNothing);
  const auto db = OpenNewDirectory(files, "/data");
  REQUIRE_OK(db.status());
  CHECK((*db)->Get("last").value() == "2");
}

TEST_CASE("an open makes the removal of the mark durable") {
  vfs::MemFileSystem disk;
  REQUIRE_OK(FillNewDirectory(disk));
  REQUIRE_OK(disk.CreateDirectory("/data/incomplete"));  // As after a kill in Finish().
  vfs::FaultFileSystem files(disk);
  absl::Status fault = absl::InternalError("the disk is broken");
  bool is_synced = false;
  files.SetHook([&](const vfs::Operation& operation) {
    if (operation.path != "/data/incomplete") return vfs::FaultAction::Pass();
    if (!fault.ok()) return vfs::FaultAction::Fail(fault);
    is_synced |= operation.kind == vfs::OperationKind::kDirectorySync;
    return vfs::FaultAction::Pass();
  });
  CHECK(absl::IsInternal(OpenNewDirectory(files, "/data").status()));
  fault = absl::OkStatus();
  REQUIRE_OK(OpenNewDirectory(files, "/data").status());
  CHECK(is_synced);
}

TEST_CASE("a new directory never takes the files of others") {
  vfs::MemFileSystem files;
  REQUIRE_OK(files.CreateDirectory("/data"));
  REQUIRE_OK(files.CreateDirectory("/data/incomplete"));
  REQUIRE_OK(vfs::ReplaceFile(files, "/data/incomplete/film", "bytes"));
  CHECK(absl::IsAlreadyExists(FillNewDirectory(files)));
  CHECK(files.Exists("/data/incomplete/film"));
  CHECK_FALSE(files.Exists("/data/LOCK"));
}

TEST_CASE("a new directory has one user, and vanishes when it is abandoned") {
  vfs::MemFileSystem files;
  const auto directory = NewDirectory::Begin(files, "/data", NewDirectory::Leftovers::kKeep);
  REQUIRE_OK(directory.status());
  REQUIRE_OK(OpenNewDirectory(files, (*directory)->work_path()).status());
  CHECK(absl::IsFailedPrecondition(FillNewDirectory(files)));
  REQUIRE_OK((*directory)->Abandon());
  CHECK_FALSE(files.Exists("/data"));
}

}  // namespace
}  // namespace nokv::backup
