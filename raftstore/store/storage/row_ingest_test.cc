#include "raftstore/store/storage/row_ingest.h"

#include "engine/base/clock.h"
#include "engine/base/codec.h"
#include "engine/base/executor.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/mem_file_system.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::store::row_ingest_test {
namespace {

struct Replica {
  Replica() { Open(); }

  ~Replica() { files.ClearFaults(); }

  void Open() {
    db.reset();
    Options options;
    options.directory = "/db";
    options.groups = true;
    options.durability = Durability::kProcess;
    options.background_work = false;
    options.reserve_bytes = 0;
    options.environment = {&files, &clock, &executor};
    db = DB::Open(options).value();
  }

  RowChunk Rows(ColumnFamilyHandle family = kDefaultColumnFamily) const {
    return ReadRows(*db, nullptr, {.family = family}, UINT64_MAX).value();
  }

  vfs::MemFileSystem disk;
  vfs::FaultFileSystem files{disk};
  ManualClock clock;
  ManualExecutor executor;
  std::unique_ptr<DB> db;
};

void Fill(DB& db, ColumnFamilyHandle family) {
  for (int i = 0; i < 400; ++i) {
    WriteBatch batch;
    batch.Set(fmt::format("k{:04}", i), std::string(i % 2 == 0 ? 30 : 2000, 'v'), family);
    REQUIRE_OK(db.Write(batch));
  }
}

std::string Row(std::string_view key, std::string_view value) {
  std::string row;
  PutLengthPrefixed(row, key);
  PutLengthPrefixed(row, value);
  return row;
}

}  // namespace

TEST_CASE("ingested chunks make a new replica equal to the old one", "[store][ingest]") {
  const Replica from;
  Replica to;
  const ColumnFamilyHandle other = *from.db->CreateColumnFamily("other");
  REQUIRE(*to.db->CreateColumnFamily("other") == other);
  for (const ColumnFamilyHandle family : {kDefaultColumnFamily, other}) Fill(*from.db, family);

  RowIngest ingest(*to.db, /*load_bytes=*/100'000);
  for (const ColumnFamilyHandle family : {kDefaultColumnFamily, other}) {
    RowRange range{.family = family};
    do {
      const RowChunk chunk = ReadRows(*from.db, nullptr, range, 30'000).value();
      RowRange sent = range;
      sent.end = chunk.next;
      REQUIRE_OK(ingest.Add(sent, chunk.rows));
      range.start = chunk.next;
    } while (!range.start.empty());
  }
  REQUIRE_OK(ingest.Commit());
  REQUIRE(to.db->GetStats().loads > 5);
  for (const ColumnFamilyHandle family : {kDefaultColumnFamily, other}) {
    REQUIRE(to.Rows(family).size_bytes > 400'000);
    REQUIRE(to.Rows(family).hash == from.Rows(family).hash);
  }
  const std::string rows = to.Rows().rows;
  to.Open();
  REQUIRE(to.Rows().rows == rows);
}

TEST_CASE("damaged rows are refused as a whole, and good ones can follow", "[store][ingest]") {
  Replica replica;
  RowIngest ingest(*replica.db);
  const RowRange range{.start = "b", .end = "m"};
  for (const std::string& bad :
       {Row("a", "below the range"), Row("m", "above it"), Row("c", "1") + Row("b", "out of order"),
        Row("c", "1") + Row("c", "twice"), Row("", "no key"), Row("c", "cut").substr(0, 4)}) {
    REQUIRE(absl::IsDataLoss(ingest.Add(range, bad)));
  }
  REQUIRE_OK(ingest.Commit());
  REQUIRE(replica.Rows().size_bytes == 0);
  REQUIRE_OK(ingest.Add(range, Row("b", "1") + Row("c", "2")));
  REQUIRE_OK(ingest.Commit());
  REQUIRE(replica.Rows().rows == Row("b", "1") + Row("c", "2"));
}

TEST_CASE("a full disk costs only the rows since the last load", "[store][ingest]") {
  Replica replica;
  RowIngest ingest(*replica.db, /*load_bytes=*/1000);
  const std::string first = Row("a", std::string(1000, 'v'));
  REQUIRE_OK(ingest.Add({}, first));
  replica.files.FailAll(vfs::OperationKind::kAppend, ResourceExhaustedError("no space left"));
  absl::Status status = ingest.Add({}, Row("b", "2"));
  if (status.ok()) status = ingest.Commit();
  REQUIRE(absl::IsResourceExhausted(status));
  replica.files.ClearFaults();
  REQUIRE(replica.Rows().rows == first);
  REQUIRE_OK(ingest.Add({}, Row("b", "3")));
  REQUIRE_OK(ingest.Commit());
  REQUIRE(replica.Rows().rows == first + Row("b", "3"));
}

}  // namespace nokv::store::row_ingest_test
