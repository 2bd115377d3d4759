#include "ops/backup/partial/selected_rows.h"

#include "gateway/backend/key_encoding.h"
#include "ops/backup/archive/test_rows.h"
#include "ops/backup/embedded/row_forms.h"

#include <catch2/catch.hpp>

#include <set>

namespace nokv::backup {
namespace {

using Keys = std::set<std::string>;

// Returns the keys of a hash with two records.
Keys AddHash(archive_test::MapRows& source, const std::string& key, const backend::Collection& id) {
  Keys keys = {key, backend::RecordKey(id, "a"), backend::RecordKey(id, "b"),
               backend::CollectionKey(backend::kOwnerSpace, id)};
  for (const std::string& each : keys) source.rows[each] = {key, 0};
  std::string buffer;
  const backend::Object hash{.type = backend::ObjectType::kHash, .collection = id, .payload = "p"};
  source.rows[key].first = RowOfObject(key, hash, &buffer).value;
  return keys;
}

Keys Select(RowSource& source, const Selection& selection, Progress& progress = NoProgress()) {
  SelectedRows rows(source, selection);
  REQUIRE_OK(rows.Prepare(progress).status());
  Keys keys;
  REQUIRE_OK(rows.Scan({}, [&](const Row& row) { return keys.emplace(row.key).second; }));
  return keys;
}

TEST_CASE("a prefix chooses its keys, and all users or none", "[backup]") {
  archive_test::MapRows source;
  source.rows = {{"a", {}}, {"b", {}}, {"b\xff", {}}, {"c", {}}, {"\xffu", {}}, {"\xffuroot", {}}};
  CHECK(Select(source, {.prefix = "b"}) == Keys{"b", "b\xff", "\xffu", "\xffuroot"});
  CHECK(Select(source, {.missing = {{"b", "c"}, {"\xffur", ""}}}) == Keys{"a", "c"});
}

TEST_CASE("a Redis key comes with all of its records, or not at all", "[backup]") {
  archive_test::MapRows source;
  const backend::Collection first{.id = 1, .database = 5};
  const Keys moved = AddHash(source, backend::EncodeObjectKey(2, "moved"), first);
  const Keys stayed =
      AddHash(source, backend::EncodeObjectKey(5, "stayed"), {.id = 2, .database = 5});
  CHECK(Select(source, {.redis_database = 2}) == moved);
  CHECK(Select(source, {.redis_database = 5, .prefix = "st"}) == stayed);
  CHECK(Select(source, {.redis_database = 5, .prefix = "mo"}).empty());

  archive_test::RecordedProgress progress;
  const KeyRange owners{"\xffo", "\xffp"};
  const KeyRange record{backend::RecordKey(first, "b"), backend::RecordKey(first, "c")};
  CHECK(Select(source, {.missing = {owners, record}}, progress) == stayed);
  CHECK_THAT(progress.said, Catch::Contains("moved"));
}

}  // namespace
}  // namespace nokv::backup
