#include "raftstore/store/storage/rows.h"

#include "engine/base/clock.h"
#include "engine/base/codec.h"
#include "engine/base/executor.h"
#include "engine/base/random.h"
#include "engine/vfs/mem_file_system.h"

#include <catch2/catch.hpp>

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace nokv::store::rows_test {
namespace {

struct Table {
  Table() {
    Options options;
    options.directory = "/db";
    options.background_work = false;
    options.environment = {&disk, &clock, &executor};
    db = DB::Open(options).value();
  }

  void Fill(const std::map<std::string, std::string>& rows) const {
    for (const auto& [key, value] : rows) REQUIRE(db->Set(key, value).ok());
  }

  std::map<std::string, std::string> All() const {
    std::map<std::string, std::string> rows;
    const std::unique_ptr<Iterator> at = db->NewIterator();
    for (at->SeekToFirst(); at->Valid(); at->Next()) {
      rows.emplace(at->key(), at->value());
    }
    return rows;
  }

  vfs::MemFileSystem disk;
  ManualClock clock;
  ManualExecutor executor;
  std::unique_ptr<DB> db;
};

std::string Row(std::string_view key, std::string_view value) {
  std::string row;
  PutLengthPrefixed(row, key);
  PutLengthPrefixed(row, value);
  return row;
}

std::map<std::string, std::string> RandomRows(Random& random) {
  std::map<std::string, std::string> rows;
  for (int i = 0; i < 50; ++i) {
    rows[fmt::format("k{:02}", random.Uniform(100))] = std::string(random.Uniform(40), 'v');
  }
  return rows;
}

}  // namespace

TEST_CASE("chunks have the rows of a range in order, each once", "[store][rows]") {
  Table table;
  table.Fill({{"a", "1"}, {"b", "2"}, {"c", "3"}, {"d", "4"}});
  const RowChunk first = ReadRows(*table.db, nullptr, {.start = "b", .end = "d"}, 1).value();
  REQUIRE(first.rows == Row("b", "2"));
  REQUIRE(first.next == "c");
  const RowChunk rest = ReadRows(*table.db, nullptr, {.start = "c", .end = "d"}, 1 << 20).value();
  REQUIRE(rest.rows == Row("c", "3"));
  REQUIRE(rest.next.empty());
  REQUIRE(HashRows(*table.db, nullptr, {.start = "c", .end = "d"}, 1 << 20)->hash == rest.hash);
}

TEST_CASE("differences make two stores equal", "[store][rows]") {
  Random random(7);
  for (int round = 0; round < 50; ++round) {
    const Table from;
    const Table to;
    from.Fill(RandomRows(random));
    to.Fill(RandomRows(random));
    RowRange range;
    do {
      const RowChunk chunk = ReadRows(*from.db, nullptr, range, 1 + random.Uniform(400)).value();
      range.end = chunk.next;
      const RowChanges found = Difference(*to.db, range, chunk.rows).value();
      REQUIRE(found.next.empty());
      REQUIRE(to.db->Write(found.changes).ok());
      REQUIRE(Difference(*to.db, range, chunk.rows)->changes.empty());
      REQUIRE(HashRows(*to.db, nullptr, range, UINT64_MAX)->hash == chunk.hash);
      range = {.start = chunk.next};
    } while (!range.start.empty());
    REQUIRE(to.All() == from.All());
  }
}

TEST_CASE("many rows to delete are several writes", "[store][rows]") {
  const Table table;
  std::map<std::string, std::string> rows;
  for (int i = 0; i < 20'000; ++i) rows[fmt::format("k{:05}", i)] = "v";
  table.Fill(rows);
  RowRange range;
  int writes = 0;
  do {
    const RowChanges found = Difference(*table.db, range, Row("k19999", "v")).value();
    REQUIRE(found.changes.size_bytes() < 1 << 20);
    REQUIRE(table.db->Write(found.changes).ok());
    range.start = found.next;
    ++writes;
  } while (!range.start.empty());
  REQUIRE(writes == 3);
  REQUIRE(table.All() == std::map<std::string, std::string>{{"k19999", "v"}});
}

TEST_CASE("work that a slow disk interrupts after each row has the same result", "[store][rows]") {
  Random random(3);
  const Table from;
  const Table to;
  from.Fill(RandomRows(random));
  to.Fill(RandomRows(random));
  ManualClock clock;
  const TimeLimit no_time{.clock = &clock, .end_nanos = clock.MonotonicNanos()};
  const RowChunk rows = ReadRows(*from.db, nullptr, {}, UINT64_MAX).value();
  REQUIRE(ReadRows(*from.db, nullptr, {}, UINT64_MAX, no_time)->rows.size() < rows.rows.size());

  RowChunk hashed = HashRows(*from.db, nullptr, {}, UINT64_MAX, no_time).value();
  REQUIRE_FALSE(hashed.next.empty());
  while (!hashed.next.empty()) {
    REQUIRE(HashMore(*from.db, {}, UINT64_MAX, no_time, hashed).ok());
  }
  REQUIRE(hashed.hash == rows.hash);
  REQUIRE(hashed.size_bytes == rows.size_bytes);

  std::string_view left = rows.rows;
  RowRange range;
  int writes = 0;
  do {
    const RowChanges found = Difference(*to.db, range, left, no_time).value();
    REQUIRE(found.changes.count() <= 2);
    REQUIRE(to.db->Write(found.changes).ok());
    range.start = found.next;
    left.remove_prefix(found.done_bytes);
    ++writes;
  } while (!range.start.empty());
  REQUIRE(writes > 10);
  REQUIRE(to.All() == from.All());
}

TEST_CASE("malformed rows change nothing", "[store][rows]") {
  const Table table;
  const std::vector<std::string> malformed = {
      "\x01",                         // Ends within a key.
      Row("", "v"),                   // An empty key.
      Row("b", "v") + Row("a", "v"),  // Out of order.
      Row("b", "v") + Row("b", "w"),
      Row("z", "v"),  // Outside the range.
      Row("b", "v") + "\x7f",
  };
  for (const std::string& rows : malformed) {
    REQUIRE(absl::IsDataLoss(Difference(*table.db, {.start = "a", .end = "m"}, rows).status()));
  }
}

}  // namespace nokv::store::rows_test
