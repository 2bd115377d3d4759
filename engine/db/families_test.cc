#include "engine/db/test_database.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

namespace nokv::families_test {

TEST_CASE("each use of the handle of a dropped column family fails", "[db][families]") {
  TestDatabase test;
  test.options.merge = [](const MergeInput& input) { return std::string(input.operand); };
  test.Open();
  const ColumnFamilyHandle old = test.db->CreateColumnFamily("tenant").value();
  REQUIRE_OK(test.db->DropColumnFamily(old));
  // The second open reads a manifest that was written after the drop.
  for (int opens = GENERATE(0, 2); opens > 0; --opens) test.Open();
  DB& db = *test.db;
  const ColumnFamilyHandle next = db.CreateColumnFamily(GENERATE("tenant", "other")).value();
  REQUIRE_OK(db.Apply({ChangeKind::kSet, next, 0, "key", "kept"}));

  WriteBatch batch;
  batch.Set("key", "of the default family");
  batch.DeleteRange("a", "z", old);
  CHECK(absl::IsInvalidArgument(db.Write(batch)));
  CHECK(absl::IsInvalidArgument(db.Apply({ChangeKind::kSet, old, 0, "key", "late"})));
  CHECK(absl::IsInvalidArgument(db.Merge("key", "late", {}, old).status()));
  CHECK(absl::IsInvalidArgument(db.NewBulkLoad().value()->Set("key", "late", old)));
  CHECK(absl::IsInvalidArgument(db.Get("key", {old}).status()));
  const std::string_view keys[] = {"key"};
  CHECK(absl::IsInvalidArgument(db.MultiGet({old}, keys).status()));
  const std::unique_ptr<Iterator> rows = db.NewIterator({old});
  rows->SeekToFirst();
  CHECK(absl::IsInvalidArgument(rows->status()));
  const std::unique_ptr<Transaction> transaction = db.BeginTransaction();
  CHECK(absl::IsInvalidArgument(transaction->Get("key", old).status()));
  transaction->Set("key", "late", old);
  CHECK(absl::IsInvalidArgument(transaction->Commit()));
  CHECK(absl::IsInvalidArgument(db.ApproximateSize(old, "", "").status()));
  CHECK(absl::IsInvalidArgument(db.CompactRange(old, "", "")));
  CHECK(absl::IsNotFound(db.DropColumnFamily(old)));

  CHECK(db.Get("key", {next}).value() == "kept");
  CHECK(test.Get("key") == std::nullopt);
  CHECK(db.ListColumnFamilies().size() == 2);
}

TEST_CASE("a transaction fails if a family that it has read is dropped", "[db][families]") {
  TestDatabase test;
  test.Open();
  const ColumnFamilyHandle old = test.db->CreateColumnFamily("tenant").value();
  const std::unique_ptr<Transaction> transaction = test.db->BeginTransaction();
  if (GENERATE(false, true)) {
    REQUIRE_OK(transaction->Get("key", old).status());
  } else {
    transaction->NewIterator({old})->SeekToFirst();
  }
  transaction->Set("result", "from the dropped family");
  REQUIRE_OK(test.db->DropColumnFamily(old));
  REQUIRE_OK(test.db->CreateColumnFamily("tenant").status());

  CHECK(absl::IsInvalidArgument(transaction->Commit()));
  CHECK(test.Get("result") == std::nullopt);
}

}  // namespace nokv::families_test
