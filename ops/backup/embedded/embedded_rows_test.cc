#include "ops/backup/embedded/embedded_rows.h"

#include "gateway/backend/embedded_user_store.h"
#include "gateway/backend/object_encoding.h"
#include "gateway/types/testing/test_random_hash.h"
#include "gateway/types/testing/test_random_list.h"
#include "gateway/types/testing/test_random_set.h"
#include "gateway/types/testing/test_random_sorted_set.h"
#include "gateway/types/testing/test_random_stream.h"
#include "ops/backup/embedded/cluster_plan.h"
#include "ops/backup/embedded/row_forms.h"
#include "ops/backup/embedded/test_rows.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <iterator>
#include <set>

namespace nokv::backup {
namespace {

using backend::EncodeObjectKey;
using Catch::Contains;
using server::EmbeddedServer;
using types::Bulk;

std::string Patterned(size_t size, char first) {
  std::string bytes(size, '\0');
  for (size_t i = 0; i < size; i += 7) bytes[i] = static_cast<char>(first + i / 7 % 23);
  return bytes;
}

void AddLargeSet(EmbeddedServer& server, const std::string& key) {
  EmbeddedServer::Words words = {"SADD", key};
  for (int i = 0; i < 1000; ++i) words.push_back("member" + std::to_string(i));
  REQUIRE(server(words) == ":1000\r\n");
}

size_t CountKind(const MemoryRows& all, KeyKind kind) {
  return static_cast<size_t>(std::count_if(all.rows.begin(), all.rows.end(), [&](const auto& row) {
    return KindOfKey(row.first) == kind;
  }));
}

bool IsJournal(std::string_view key) {
  return KindOfKey(key) == KeyKind::kRecord && key[backend::kRecordPrefixBytes] == 'j';
}

std::map<std::string, std::string> StoredRows(DB& db) {
  std::map<std::string, std::string> rows;
  const std::unique_ptr<Iterator> found = db.NewIterator();
  for (found->SeekToFirst(); found->Valid(); found->Next()) {
    rows.emplace(found->key(), found->value());
  }
  return rows;
}

// Checks what a cluster relies on: limits, no journals, and one owner row for each collection.
void CheckClusterForm(const MemoryRows& all) {
  std::map<std::string, std::string> owners;
  std::map<std::string, std::string> expected;
  for (const auto& [key, value] : all.rows) {
    const KeyKind kind = KindOfKey(key);
    if (key.size() + value.bytes.size() > kClusterRowBytesMax) FAIL("a row is too long");
    if (IsJournal(key)) FAIL("a sorted set has a journal");
    if (kind == KeyKind::kOfClusters) {
      owners[key] = value.bytes;
    } else if (kind == KeyKind::kObject) {
      const backend::Object object = DecodeObjectAt(key, value.bytes).value();
      REQUIRE(object.expiry_ms == 0);
      if (object.collection) expected[CollectionKey(backend::kOwnerSpace, object.collection)] = key;
    } else if (kind == KeyKind::kRecord) {
      const std::string owner = CollectionKey(backend::kOwnerSpace, backend::CollectionOf(key));
      if (!all.rows.contains(owner)) FAIL("a record has no owner");
    } else {
      REQUIRE(kind == KeyKind::kPlain);
    }
  }
  CHECK((owners == expected));
}

// Scans between any boundaries give the same rows as one scan.
void CheckPartialScans(DB& db, const MemoryRows& all, Random& random) {
  std::set<std::string> boundaries = {""};
  for (int i = 0; i < 12 && !all.rows.empty(); ++i) {
    const auto place = static_cast<ptrdiff_t>(random.Uniform(all.rows.size()));
    const std::string& key = std::next(all.rows.begin(), place)->first;
    boundaries.insert(key.substr(0, random.OneIn(2) ? key.size() : 1 + random.Uniform(key.size())));
  }
  const std::unique_ptr<RowSource> source = RowsOf(db).value();
  MemoryRows parts;
  for (auto boundary = boundaries.begin(); boundary != boundaries.end(); ++boundary) {
    const auto next = std::next(boundary);
    parts.Read(*source, {*boundary, next == boundaries.end() ? "" : *next});
  }
  CHECK((parts.rows == all.rows));
}

// Replaces the gateway by one whose data has passed through rows.
void MoveThroughRows(std::unique_ptr<EmbeddedServer>& server, Random& random) {
  MemoryRows all = AllRowsOf(*server->storage.db);
  CheckClusterForm(all);
  CheckPartialScans(*server->storage.db, all, random);
  const backend::KeyCounts counts = server->storage.backend->Counts(0);
  const uint64_t now_ms = server->storage.now();
  server = ServeRows(all);
  server->storage.clock.Advance(absl::Milliseconds(now_ms - server->storage.now()));
  CHECK(server->storage.backend->Counts(0) == counts);
  CHECK((AllRowsOf(*server->storage.db).rows == all.rows));
}

TEMPLATE_TEST_CASE("random commands don't notice that their data passes through rows", "",
                   types::RandomHashes, types::RandomLists, types::RandomSets,
                   types::RandomSortedSets, types::RandomStreams) {
  const uint64_t seed = GENERATE(1, 2);
  Random random(seed);
  auto server = std::make_unique<EmbeddedServer>();
  TestType commands(
      [&](const std::vector<std::vector<std::string>>& batch) {
        for (const std::vector<std::string>& words : batch) server->Add(1, words);
        server->Run();
        return server->TakeReplies(1);
      },
      seed);
  for (int step = 1; step <= 400; ++step) {
    CAPTURE(seed, step);
    commands.Step();
    if (step % 80 != 0) continue;
    MoveThroughRows(server, random);
    commands.CompareAll();
  }
}

// Changes scores in a way that makes an embedded database keep a journal.
void ChangeScores(EmbeddedServer& server, Random& random) {
  for (int batch = 0; batch < 80; ++batch) {
    EmbeddedServer::Words words = {"ZADD", "z"};
    for (int i = 0; i < (batch < 20 ? 500 : 10); ++i) {
      words.push_back(std::to_string(random.Uniform(100'000)));
      words.push_back("m" + std::to_string(random.Uniform(20'000)));
    }
    server(words);
  }
}

TEST_CASE("the rows of a sorted set have counts that include its journal") {
  Random random(3);
  auto server = std::make_unique<EmbeddedServer>();
  ChangeScores(*server, random);
  server->Add(1, {"RENAME", "z", "elsewhere"});
  server->Run();
  server->TakeReplies(1);
  const auto stored = StoredRows(*server->storage.db);
  const auto journal = std::find_if(stored.begin(), stored.end(),
                                    [](const auto& row) { return IsJournal(row.first); });
  REQUIRE(journal != stored.end());
  std::vector<RowChange> changes;
  CHECK(
      absl::IsFailedPrecondition(AppendRowChanges(*server->storage.db, journal->first, &changes)));
  const std::vector<std::string> members =
      types::Strings((*server)({"ZRANGE", "elsewhere", "0", "-1"}));

  MoveThroughRows(server, random);

  for (size_t rank = 0; rank < members.size(); rank += 37) {
    REQUIRE((*server)({"ZRANK", "elsewhere", members[rank]}) == fmt::format(":{}\r\n", rank));
  }
}

TEST_CASE("the plan has no keys for journals, and nothing for dropped collections") {
  Random random(6);
  auto server = std::make_unique<EmbeddedServer>();
  constexpr size_t kSets = 12;
  for (size_t set = 0; set < kSets; ++set) {
    const std::string key = fmt::format("{{{}}}:{}", set % 3, set);
    for (int batch = 0; batch < 6; ++batch) {
      EmbeddedServer::Words words = {"ZADD", key};
      for (int i = 0; i < (batch == 0 ? 1000 : 20); ++i) {
        words.push_back(std::to_string(random.Uniform(100'000)));
        words.push_back(fmt::format("{}:{}", batch, i));
      }
      (*server)(words);
    }
    (*server)({"RENAME", key, std::to_string(set)});
  }
  (*server)({"HSET", "hash", "field", Patterned(kClusterRowBytesMax, 'a')});
  (*server)({"HSET", "dropped", "field", Patterned(kClusterRowBytesMax, 'a')});
  (*server)({"DEL", "dropped"});
  REQUIRE(server->storage.StoredRecords(backend::kDroppedSpace, 0) == 1);
  {
    DB& db = *server->storage.db;
    const ClusterPlan plan = PlanForCluster(db, *db.NewSnapshot(), NoProgress()).value();
    CHECK(plan.journals.size() == kSets);
    CHECK(sizeof(plan.journals.front()) == 32);
    CHECK(plan.chunks.size() == 1);
  }

  MoveThroughRows(server, random);

  for (size_t set = 0; set < kSets; ++set) {
    const std::string key = std::to_string(set);
    const std::vector<std::string> members = types::Strings((*server)({"ZRANGE", key, "0", "-1"}));
    REQUIRE(members.size() == 1100);
    for (size_t rank = 0; rank < members.size(); rank += 37) {
      REQUIRE((*server)({"ZRANK", key, members[rank]}) == fmt::format(":{}\r\n", rank));
    }
  }
}

TEST_CASE("elements and strings that are too long for a cluster become pieces") {
  Random random(4);
  auto server = std::make_unique<EmbeddedServer>();
  const std::string value = Patterned(kClusterRowBytesMax + 1000, 'a');
  const std::string text = std::string(40'000, '\0') + value;
  const std::string long_field = Patterned(100'000, 'b');
  (*server)({"HSET", "old name", "small", "1", "field", value});
  (*server)({"RENAME", "old name", "hash"});
  (*server)({"HSET", "long field", long_field, value});
  (*server)({"RPUSH", "list", "first", value, "last"});
  (*server)({"XADD", "stream", "1-1", "field", value});
  // Programs before format 4 stored every string in one chunk.
  server->storage.Run({backend::Put(0, "string", text, server->storage.now() + 5000)});

  MoveThroughRows(server, random);

  EmbeddedServer& run = *server;
  CHECK((run({"HGET", "hash", "field"}) == Bulk(value)));
  CHECK((run({"HGET", "long field", long_field}) == Bulk(value)));
  CHECK((run({"LINDEX", "list", "1"}) == Bulk(value)));
  CHECK((types::Strings(run({"XRANGE", "stream", "-", "+"})).back() == value));
  CHECK((run({"GET", "string"}) == Bulk(text)));
  CHECK(run({"PTTL", "string"}) == ":5000\r\n");
  CHECK(run({"SETRANGE", "string", "5", "abc"}) == fmt::format(":{}\r\n", text.size()));
  CHECK(run({"DEL", "string", "long field"}) == ":2\r\n");
  CHECK(run({"HSET", "hash", "field", "short"}) == ":0\r\n");
  CHECK(run({"LSET", "list", "1", "short"}) == "+OK\r\n");
  CHECK(run({"XDEL", "stream", "1-1"}) == ":1\r\n");
  CHECK(AllRowsOf(*run.storage.db).rows.size() < 20);  // No chunks are left.
}

TEST_CASE("a row is gone at its expiry, and an object one millisecond after its own") {
  EmbeddedServer server;
  const uint64_t expiry_ms = server.storage.now() + 1000;
  server({"SET", "counter", "41", "PXAT", std::to_string(expiry_ms)});
  REQUIRE_OK(server.storage.db->SetWithTTL("plain", "value", absl::Seconds(1)));

  MemoryRows all = AllRowsOf(*server.storage.db);

  std::string counter;
  backend::EncodeObject({}, &counter);
  CHECK(all.rows.size() == 2);
  CHECK(all.rows[EncodeObjectKey(0, "counter")] ==
        MemoryRows::Value{counter + "41", expiry_ms + 1});
  CHECK(all.rows["plain"] == MemoryRows::Value{"value", expiry_ms});
  const std::unique_ptr<EmbeddedServer> restored = ServeRows(all);
  CHECK((StoredRows(*restored->storage.db) == StoredRows(*server.storage.db)));
  restored->storage.clock.Advance(absl::Seconds(1));
  CHECK((*restored)({"GET", "counter"}) == Bulk("41"));
  CHECK(restored->storage.db->Get("plain").value() == std::nullopt);
  restored->storage.clock.Advance(absl::Milliseconds(1));
  CHECK((*restored)({"DBSIZE"}) == ":0\r\n");
}

TEST_CASE("rows show the state at their creation, without the records of dropped collections") {
  EmbeddedServer server;
  AddLargeSet(server, "kept");
  AddLargeSet(server, "dropped");
  server({"DEL", "dropped"});
  REQUIRE(server.storage.StoredRecords(backend::kDroppedSpace, 0) == 1);
  const std::unique_ptr<RowSource> source = RowsOf(*server.storage.db).value();
  server({"FLUSHALL"});

  MemoryRows all;
  all.Read(*source);

  CheckClusterForm(all);
  CHECK(CountKind(all, KeyKind::kRecord) == 1000);
  CHECK(HighestCollectionId(*server.storage.db).value() > 2);
}

TEST_CASE("spans have a few MiB each, and a scan ends when its visitor says so") {
  EmbeddedServer server;
  for (int i = 0; i < 100; ++i) server({"SET", std::to_string(i), std::string(100'000, 'v')});
  const std::unique_ptr<RowSource> source = RowsOf(*server.storage.db).value();

  const std::vector<Span> spans = source->Spans().value();

  REQUIRE(spans.size() == 3);
  CHECK(spans[0].start.empty());
  CHECK(spans[1].start < spans[2].start);
  CHECK(spans[1].size_bytes / 100'000 == 42);
  int visits = 0;
  REQUIRE_OK(source->Scan({}, [&](const Row&) -> absl::StatusOr<bool> { return ++visits < 3; }));
  CHECK(visits == 3);
}

TEST_CASE("users pass through rows, and give the restored database format 4") {
  const backend::Fixture source;
  users::Directory directory;
  const users::User root{.name = "root", .is_administrator = true};
  REQUIRE_OK(backend::OpenEmbeddedUserStore(*source.db, directory)
                 .value()
                 ->Write({.users = {root}, .is_checking = true}, 0));
  const backend::Fixture target;
  REQUIRE_OK(target.db->Del(backend::FormatKey()));
  REQUIRE_OK(StoreRows(*CheckedRowsOf(*source.db, NoProgress()).value(), *target.db, NoProgress()));
  CHECK(StoredRows(*target.db) == StoredRows(*source.db));
  CHECK(target.db->Get(backend::FormatKey()).value().value()[0] == 4);

  REQUIRE_OK(source.db->Set("\xffunknown", "no user"));
  CHECK(absl::IsFailedPrecondition(CheckFitsCluster(*source.db, NoProgress())));
}

TEST_CASE("all content that a cluster can't hold is named") {
  backend::Fixture storage;
  DB& db = *storage.db;
  REQUIRE_OK(db.CreateColumnFamily("empty").status());
  REQUIRE_OK(db.Set("fits", std::string(kClusterRowBytesMax - 4, 'v')));
  const ColumnFamilyHandle family = db.CreateColumnFamily("mine").value();
  REQUIRE_OK(CheckFitsCluster(db, NoProgress()));
  WriteBatch batch;
  batch.Set("key", "value", family);
  REQUIRE_OK(db.Write(batch));
  REQUIRE_OK(RowsOf(db).value()->Spans().status());
  REQUIRE_OK(db.Set("large\n", std::string(kClusterRowBytesMax, 'v')));
  for (const char* const name : {"", "custom", "every", "first", "good", "other", "right"}) {
    REQUIRE_OK(db.Set(std::string("\xff") + name, "value"));
  }

  const absl::Status status = CheckFitsCluster(db, NoProgress());

  CHECK(absl::IsFailedPrecondition(status));
  CHECK_THAT(std::string(status.message()),
             Contains("default one: \"mine\";") && Contains("6 MiB: \"large\\n\"") &&
                 Contains("not Redis data: \"\\xff\", ") && Contains("and 2 more"));
  CHECK(absl::IsFailedPrecondition(RowsOf(db).value()->Spans().status()));
}

TEST_CASE("the changes of single keys keep a copy of the rows equal to the database") {
  Random random(5);
  EmbeddedServer server;
  server.storage.backend->set_payload_bytes_max(kClusterRowBytesMax);
  MemoryRows copy;
  std::map<std::string, std::string> before;
  const auto ship = [&] {
    const std::map<std::string, std::string> after = StoredRows(*server.storage.db);
    std::map<std::string, std::string> changed;
    std::set_symmetric_difference(before.begin(), before.end(), after.begin(), after.end(),
                                  std::inserter(changed, changed.end()));
    std::vector<RowChange> changes;
    for (const auto& [key, value] : changed) {
      if (!AppendRowChanges(*server.storage.db, key, &changes).ok()) FAIL("a key is refused");
    }
    for (const RowChange& change : changes) {
      copy.rows.erase(change.key);
      if (change.value) copy.rows[change.key] = {*change.value, change.expiry_ms};
    }
    before = after;
  };
  ChangeScores(server, random);
  server({"HSET", "hash", "field", Patterned(kClusterRowBytesMax, 'a')});
  AddLargeSet(server, "set");
  ship();
  server({"RENAME", "set", "renamed"});
  server({"EXPIRE", "z", "100"});
  AddLargeSet(server, "brief");
  server({"DEL", "brief"});
  ship();
  CHECK(CountKind(copy, KeyKind::kOfClusters) == 4);  // The sweep would find the dropped records.
  server.Run();
  ship();

  CheckClusterForm(copy);
  CHECK((copy.rows == AllRowsOf(*server.storage.db).rows));
}

TEST_CASE("records that no living object owns don't stay in a restored database") {
  EmbeddedServer source;
  for (const char* const key : {"kept", "swept", "leased", "expired"}) AddLargeSet(source, key);
  source({"RENAME", "kept", "renamed"});
  MemoryRows all = AllRowsOf(*source.storage.db);
  const std::string leased = EncodeObjectKey(0, "leased");
  const backend::Collection built = DecodeObjectAt(leased, all.rows[leased].bytes)->collection;
  all.rows[backend::RecordKey(built, "\xfflease")] = {all.rows[leased].bytes, UINT64_MAX / 2};
  all.rows.erase(leased);
  all.rows.erase(EncodeObjectKey(0, "swept"));
  all.rows[EncodeObjectKey(0, "expired")].expiry_ms = 1;
  const backend::Collection late{.id = uint64_t{1} << 58, .part = 7, .slot = 1, .database = 3};
  all.rows[backend::RecordKey(late, "m")] = {};

  const std::unique_ptr<EmbeddedServer> server = ServeRows(all);
  for (int i = 0; i < 3; ++i) server->Run();

  CHECK((*server)({"DBSIZE"}) == ":1\r\n");
  CHECK((*server)({"SCARD", "renamed"}) == ":1000\r\n");
  CHECK(StoredRows(*server->storage.db).size() == 1003);  // With the counts and the format.
  CHECK(HighestCollectionId(*server->storage.db).value() == late.id + 1);
}

TEST_CASE("rows that an embedded database can't hold are named") {
  MemoryRows all;
  all.rows[backend::FormatKey()] = {"x"};
  absl::Status status = CheckFitsEmbedded(all, NoProgress());
  CHECK(absl::IsFailedPrecondition(status));
  CHECK_THAT(std::string(status.message()), Contains("not Redis data"));

  all.rows = {{EncodeObjectKey(2, "new"), {"\x71\x01"}}};
  status = CheckFitsEmbedded(all, NoProgress());
  CHECK(absl::IsUnimplemented(status));
  CHECK_THAT(std::string(status.message()), Contains("key \"new\" of database 2"));
}

}  // namespace
}  // namespace nokv::backup
