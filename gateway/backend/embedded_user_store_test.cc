#include "gateway/backend/embedded_user_store.h"

#include "engine/base/random.h"
#include "gateway/backend/format_record.h"
#include "gateway/backend/test_fixture.h"

#include <catch2/catch.hpp>

#include <atomic>
#include <memory>
#include <string>
#include <thread>

namespace nokv::backend::user_store_test {
namespace {

// The database must stay open while this exists.
struct OpenUsers {
  explicit OpenUsers(DB& db) : store(OpenEmbeddedUserStore(db, directory).value()) {}

  absl::Status Write(const users::Change& change) const {
    return store->Write(change, directory.Current()->version());
  }

  users::Directory directory;
  const std::unique_ptr<users::UserStore> store;
};

users::User Alice() {
  return {.name = "alice",
          .grants = {{.prefix = "a:", .may_read = true, .may_write = true},
                     {.prefix = "b:", .may_read = true}}};
}

users::Change TwoUsers() {
  return {.users = {Alice(), {.name = "root", .is_administrator = true}}, .is_checking = true};
}

std::string StoredFormat(DB& db) { return db.Get(FormatKey()).value().value(); }

absl::Status AddCollection(Keyspace& keyspace) {
  ASSIGN_OR_RETURN(const Collection collection, keyspace.NewCollection(0, "set"));
  keyspace.PutRecord(collection, "member", "");
  return keyspace.Put(0, "set",
                      {.type = ObjectType::kSet, .collection = collection, .payload = {}});
}

TEST_CASE("users survive a power cut and FLUSHALL, and are no keys", "[backend][users]") {
  Fixture fixture;
  {
    const OpenUsers first(*fixture.db);
    CHECK(first.directory.Current()->accounts().empty());
    CHECK(StoredFormat(*fixture.db) == "\x01");
    fixture.Run({Put(0, "key", "value")});
    REQUIRE(first.Write(TwoUsers()).ok());
    CHECK(first.directory.Current()->is_checking());
    fixture.Run({Clear(std::nullopt)});
    REQUIRE(first.Write({.users = {{.name = "bob"}}}).ok());
  }
  Random random(1);
  fixture.memory.PowerCut(random, vfs::PowerCutMode::kKeepNothing);
  fixture.Reopen();

  const OpenUsers second(*fixture.db);
  const std::shared_ptr<const users::UserSet> all = second.store->Read().value();
  CHECK(all->is_checking());
  REQUIRE(all->accounts().size() == 3);
  CHECK(all->Find("alice")->user == Alice());
  CHECK(fixture.backend->Counts(0).keys == 0);
}

TEST_CASE("a change of users that is refused writes nothing", "[backend][users]") {
  const Fixture fixture;
  const OpenUsers opened(*fixture.db);
  CHECK(absl::IsFailedPrecondition(opened.Write({.users = {Alice()}, .is_checking = true})));
  CHECK(absl::IsAborted(opened.store->Write(TwoUsers(), 7)));
  CHECK(OpenUsers(*fixture.db).directory.Current()->accounts().empty());
  CHECK(StoredFormat(*fixture.db) == "\x01");
}

TEST_CASE("a running backend keeps the format of a database with users", "[backend][users]") {
  const uint64_t collections_before = GENERATE(0U, 2U);
  Fixture fixture;
  for (uint64_t i = 0; i < collections_before; ++i) fixture.Run({AddCollection});
  REQUIRE(OpenUsers(*fixture.db).Write({.users = {Alice()}}).ok());
  CHECK(StoredFormat(*fixture.db) == EncodeFormat({collections_before + 1, true}));
  fixture.Run({AddCollection});
  CHECK(StoredFormat(*fixture.db) == EncodeFormat({collections_before + 2, true}));
}

TEST_CASE("a start raises the format that a crash has left too low for users", "[backend][users]") {
  Fixture fixture;
  fixture.Run({AddCollection});
  const std::string without_users = StoredFormat(*fixture.db);
  REQUIRE(OpenUsers(*fixture.db).Write({.users = {Alice()}}).ok());
  REQUIRE(fixture.db->Set(FormatKey(), without_users).ok());
  fixture.Reopen();
  CHECK(StoredFormat(*fixture.db) == EncodeFormat({2, true}));
}

TEST_CASE("the first user and new collections may come at the same time", "[backend][users]") {
  for (int run = 0; run < 20; ++run) {
    vfs::MemFileSystem files;
    Options options;
    options.directory = "/db";
    options.durability = Durability::kProcess;
    options.memory_bytes = 8 << 20;
    options.reserve_bytes = 0;
    options.segment_bytes_max = 1 << 20;
    options.environment.files = &files;
    const std::unique_ptr<DB> db = DB::Open(options).value();
    const auto backend = EmbeddedBackend::Create(*db, SystemClock()).value();
    const OpenUsers opened(*db);
    absl::Status written;
    std::atomic<bool> is_written = false;
    std::thread writer([&] {
      written = opened.Write({.users = {Alice()}});
      is_written = true;
    });
    uint64_t collections = 0;
    for (; !is_written && collections < 1000; ++collections) {
      TestBatch commands({AddCollection});
      backend->Execute(commands, [] {});
    }
    writer.join();
    REQUIRE(written.ok());
    CHECK(StoredFormat(*db) == EncodeFormat({collections + 1, true}));
  }
}

TEST_CASE("permissions can be taken away on a full disk", "[backend][users]") {
  Fixture fixture(4 << 20);
  const OpenUsers opened(*fixture.db);
  REQUIRE(opened.Write(TwoUsers()).ok());
  fixture.FillDisk();
  CHECK(absl::IsResourceExhausted(
      opened.Write({.users = {{.name = "new", .redis_rules = std::string(8000, 'x')}}})));
  CHECK(opened.directory.Current()->Find("new") == nullptr);
  users::User alice = Alice();
  alice.grants.pop_back();
  CHECK(opened.Write({.users = {alice}}).ok());
  CHECK(OpenUsers(*fixture.db).directory.Current()->Find("alice")->user == alice);
  CHECK(opened.Write({.removed_names = {"alice"}}).ok());
  CHECK(OpenUsers(*fixture.db).directory.Current()->Find("alice") == nullptr);
}

TEST_CASE("a damaged user is an error, and never means that checking is off", "[backend][users]") {
  const Fixture fixture;
  REQUIRE(OpenUsers(*fixture.db).Write(TwoUsers()).ok());
  const std::string root = std::string(users::kRowsStart) + "root";
  REQUIRE((GENERATE(true, false) ? fixture.db->Del(root) : fixture.db->Set(root, "\x01")).ok());
  users::Directory directory;
  CHECK(absl::IsDataLoss(OpenEmbeddedUserStore(*fixture.db, directory).status()));
  CHECK(directory.Current() == nullptr);
}

}  // namespace
}  // namespace nokv::backend::user_store_test
