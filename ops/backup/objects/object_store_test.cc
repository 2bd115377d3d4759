#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/mem_file_system.h"
#include "ops/backup/objects/directory_store.h"
#include "ops/backup/objects/encrypted_store.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

namespace nokv::backup {
namespace {

using Catch::Contains;

std::shared_ptr<ObjectStore> StoreOn(vfs::FileSystem& files, bool is_encrypted) {
  const auto store = NewDirectoryStore(files, "/backups/");
  return is_encrypted ? NewEncryptedStore(store, {1}) : store;
}

std::string NamesIn(ObjectStore& store, const Listing& listing) {
  std::string names;
  REQUIRE_OK(store.List(listing, [&](const ObjectInfo& object) {
    CHECK(object.size_bytes == object.name.size());
    names += object.name + " ";
    return true;
  }));
  return names;
}

TEST_CASE("the first writer creates an object, also without hard links", "[objects]") {
  vfs::MemFileSystem disk;
  vfs::FaultFileSystem files(disk);
  const bool has_links = GENERATE(true, false);
  files.SetHook([&](const vfs::Operation& operation) {
    if (has_links || operation.kind != vfs::OperationKind::kLink) return vfs::FaultAction::Pass();
    return vfs::FaultAction::Short(0, PermissionDeniedError("no links"));
  });
  const auto store = StoreOn(files, GENERATE(false, true));
  REQUIRE_OK(store->Create("a/b", "one"));
  REQUIRE_OK(store->Create("a/b", "one"));
  for (const char* other : {"", "two", "three"}) {
    CHECK(absl::IsAlreadyExists(store->Create("a/b", other)));
  }
  CHECK(store->Get("a/b", 3).value() == "one");
  CHECK(absl::IsDataLoss(store->Get("a/b", 2).status()));
  REQUIRE_OK(store->Delete("a/b"));
  REQUIRE_OK(store->Delete("a/b"));
  CHECK(absl::IsNotFound(store->Get("a/b", 3).status()));
  CHECK(NamesIn(*store, {kUnfinishedFolder}).empty());
}

TEST_CASE("a listing is in the order of whole names, and starts anywhere", "[objects]") {
  vfs::MemFileSystem files;
  const auto store = StoreOn(files, GENERATE(false, true));
  CHECK(NamesIn(*store, {}).empty());
  for (const char* name : {"top", "f/a/1", "f/a/2", "f/a.b", "f/ab", "g/c"}) {
    REQUIRE_OK(store->Put(name, name));
  }
  CHECK(NamesIn(*store, {}) == "top ");
  CHECK(NamesIn(*store, {"f"}) == "f/a.b f/a/1 f/a/2 f/ab ");
  CHECK(NamesIn(*store, {"f", "f/a.b"}) == "f/a/1 f/a/2 f/ab ");
  CHECK(NamesIn(*store, {"f", "f/a/1"}) == "f/a/2 f/ab ");
  CHECK(NamesIn(*store, {"f", "f/ab"}).empty());
}

TEST_CASE("a creation that is repeated after a kill survives a power cut", "[objects]") {
  const bool is_encrypted = GENERATE(false, true);
  Random random(1);
  bool has_finished = false;
  for (uint64_t mutation = 1; !has_finished; ++mutation) {
    vfs::MemFileSystem disk;
    vfs::FaultFileSystem files(disk);
    files.CrashAt({.mutation = mutation, .short_bytes = 2, .then = {}});
    has_finished = StoreOn(files, is_encrypted)->Create("a/b/c", "whole").ok();
    disk.KillProcess();
    if (!has_finished) REQUIRE_OK(StoreOn(disk, is_encrypted)->Create("a/b/c", "whole"));
    disk.PowerCut(random, vfs::PowerCutMode::kKeepNothing);
    CHECK(StoreOn(disk, is_encrypted)->Get("a/b/c", 5).value_or("") == "whole");
  }
}

TEST_CASE("a changed, cut or renamed object is damage, and not a wrong key", "[objects]") {
  vfs::MemFileSystem files;
  const auto plain = StoreOn(files, false);
  const auto store = StoreOn(files, true);
  REQUIRE_OK(store->Put("a", "private text"));
  const std::string sealed = plain->Get("a", 100).value();
  CHECK_THAT(sealed, !Contains("private"));
  REQUIRE_OK(store->Put("a", "private text"));
  CHECK(plain->Get("a", 100).value() != sealed);
  CHECK(store->Conceal({}) != NewEncryptedStore(plain, {2})->Conceal({}));
  for (size_t at = 0; at < sealed.size(); ++at) {
    std::string changed = sealed;
    ++changed[at];
    for (const std::string& bytes : {changed, sealed.substr(0, at)}) {
      REQUIRE_OK(plain->Put("a", bytes));
      CHECK(absl::IsDataLoss(store->Get("a", 100).status()));
    }
  }
  REQUIRE_OK(plain->Put("b", sealed));
  CHECK(absl::IsDataLoss(store->Get("b", 100).status()));
}

TEST_CASE("a store is opened only with its own key", "[objects]") {
  vfs::MemFileSystem files;
  const auto plain = StoreOn(files, false);
  const auto open = [&](std::optional<BackupKey> key) {
    return WithEncryption(plain, {key, true}).status().ToString();
  };
  REQUIRE_OK(plain->Put("000001.cluster", "list"));
  CHECK_THAT(open(BackupKey{1}), Contains("not encrypted"));
  REQUIRE_OK(StoreOn(files, true)->Put("000001.cluster", "list"));
  for (int is_marked = 0; is_marked < 2; ++is_marked) {
    CHECK_THAT(open({}), Contains("are encrypted"));
    CHECK_THAT(open(BackupKey{2}), Contains("another key"));
    CHECK(open(BackupKey{1}) == "OK");
  }
  CHECK(ParseBackupKey("01" + std::string(62, '0') + "\r\n").value() == BackupKey{1});
  CHECK_FALSE(ParseBackupKey(std::string(63, '0')).has_value());
  CHECK_FALSE(ParseBackupKey(std::string(64, 'g')).has_value());
}

}  // namespace
}  // namespace nokv::backup
