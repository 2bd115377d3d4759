// Iterators over a prefix, and the short forms of reads and writes.
#include "engine/db/scan/prefix_bounds.h"
#include "engine/db/test_database.h"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace nokv::prefix_test {
namespace {

std::vector<std::string> Keys(DB& db, const IteratorOptions& options) {
  std::vector<std::string> keys;
  const std::unique_ptr<Iterator> rows = db.NewIterator(options);
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) keys.emplace_back(rows->key());
  REQUIRE(rows->status().ok());
  std::vector<std::string> backwards;
  for (rows->SeekToLast(); rows->Valid(); rows->Prev()) backwards.emplace_back(rows->key());
  REQUIRE(std::vector<std::string>(backwards.rbegin(), backwards.rend()) == keys);
  return keys;
}

TEST_CASE("the end of a prefix is the next key that does not begin with it", "[db]") {
  REQUIRE(EndOfPrefix("user:") == "user;");
  REQUIRE(EndOfPrefix("a\xff\xff") == "b");
  REQUIRE(EndOfPrefix("\x7f") == "\x80");
  REQUIRE(EndOfPrefix("\xff\xff").empty());
  REQUIRE(EndOfPrefix("").empty());
}

TEST_CASE("an iterator with a prefix shows its keys and no others", "[db]") {
  TestDatabase bench;
  bench.Open();
  const std::vector<std::string> all = {"a",   "a\xff", "a\xff\x01", "a\xff\xff",   "b",
                                        "b:1", "\xff",  "\xff\x01",  "\xff\xff\xff"};
  for (const std::string& key : all) REQUIRE(bench.db->Set(key, "").ok());
  using Found = std::vector<std::string>;
  REQUIRE(Keys(*bench.db, {}) == all);
  REQUIRE(Keys(*bench.db, {.prefix = "a"}) == Found{"a", "a\xff", "a\xff\x01", "a\xff\xff"});
  REQUIRE(Keys(*bench.db, {.prefix = "a\xff"}) == Found{"a\xff", "a\xff\x01", "a\xff\xff"});
  REQUIRE(Keys(*bench.db, {.prefix = "\xff"}) == Found{"\xff", "\xff\x01", "\xff\xff\xff"});
  REQUIRE(Keys(*bench.db, {.prefix = "\xff\xff"}) == Found{"\xff\xff\xff"});
  REQUIRE(Keys(*bench.db, {.prefix = "c"}).empty());
  // Bounds can only narrow a prefix.
  REQUIRE(Keys(*bench.db, {.lower_bound = "a\xff\x01", .upper_bound = "b:", .prefix = "a"}) ==
          Found{"a\xff\x01", "a\xff\xff"});
  REQUIRE(Keys(*bench.db, {.upper_bound = "a", .prefix = "b"}).empty());
}

TEST_CASE("Get() without an output parameter reads snapshots and column families", "[db]") {
  TestDatabase bench;
  bench.Open();
  const ColumnFamilyHandle family = *bench.db->CreateColumnFamily("other");
  REQUIRE(bench.db->Set("k", "old").ok());
  const std::unique_ptr<Snapshot> snapshot = bench.db->NewSnapshot();
  WriteBatch batch;
  batch.Del("k");
  batch.Set("k", "other", family);
  REQUIRE(bench.db->Write(batch).ok());
  REQUIRE(*bench.db->Get("k") == std::nullopt);
  REQUIRE(*bench.db->Get("k", {.snapshot = snapshot.get()}) == "old");
  REQUIRE(*bench.db->Get("k", {.column_family = family}) == "other");
  REQUIRE(bench.db->Set("k", "new").ok());
  REQUIRE(bench.db->Delete("k").ok());
  REQUIRE(*bench.db->Get("k") == std::nullopt);
}

TEST_CASE("a time to live in a batch or a load counts from the write", "[db]") {
  TestDatabase bench;
  bench.Open();
  WriteBatch batch;
  batch.SetWithTTL("session", "1", absl::Seconds(10));
  batch.Set("user", "2");
  bench.clock.Advance(absl::Seconds(60));
  REQUIRE(bench.db->Write(batch).ok());
  const auto load = *bench.db->NewBulkLoad();
  REQUIRE(absl::IsInvalidArgument(load->SetWithTTL("x", "3", absl::ZeroDuration())));
  REQUIRE(load->SetWithTTL("x", "3", absl::Seconds(10)).ok());
  REQUIRE(load->Commit().ok());
  bench.clock.Advance(absl::Milliseconds(9'999));
  REQUIRE(bench.Get("session") == "1");
  REQUIRE(bench.Get("x") == "3");
  bench.clock.Advance(absl::Milliseconds(1));
  REQUIRE(bench.Get("session") == std::nullopt);
  REQUIRE(bench.Get("x") == std::nullopt);
  REQUIRE(bench.Get("user") == "2");

  WriteBatch wrong;
  wrong.Set("user", "3");
  wrong.SetWithTTL("session", "3", absl::Microseconds(999));
  REQUIRE(absl::IsInvalidArgument(bench.db->Write(wrong)));
  REQUIRE(bench.Get("user") == "2");
}

}  // namespace
}  // namespace nokv::prefix_test
