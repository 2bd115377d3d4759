#include "engine/bulk_load.h"

#include "engine/db/state/current_manifest.h"
#include "engine/db/test_groups.h"

#include <map>

namespace nokv::bulk_load_test {
namespace {

using Rows = std::map<std::string, std::string>;

std::string Key(int i) { return fmt::format("key{:06}", i); }

// Every third value is small.
std::string Value(int i) {
  std::string value = fmt::format("value {} ", i);
  value.resize(i % 3 == 0 ? 20 : 700, static_cast<char>('a' + i % 26));
  return value;
}

std::unique_ptr<BulkLoad> NewLoad(DB& db) {
  auto load = db.NewBulkLoad();
  REQUIRE_OK(load.status());
  return *std::move(load);
}

Rows Read(DB& db, const Snapshot* snapshot = nullptr,
          ColumnFamilyHandle family = kDefaultColumnFamily) {
  Rows rows;
  IteratorOptions options;
  options.column_family = family;
  options.snapshot = snapshot;
  const auto it = db.NewIterator(options);
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    rows[std::string(it->key())] = std::string(it->value());
    std::string value;
    REQUIRE(*db.Get({.column_family = family, .snapshot = snapshot}, it->key(), &value));
    REQUIRE(value == it->value());
  }
  REQUIRE_OK(it->status());
  return rows;
}

void SetAll(DB& db, const Rows& rows) {
  for (const auto& [key, value] : rows) REQUIRE_OK(db.Set(key, value));
}

Rows MakeRows(int first, int end, int step = 1) {
  Rows rows;
  for (int i = first; i < end; i += step) rows[Key(i)] = Value(i);
  return rows;
}

void Load(DB& db, const Rows& rows) {
  const auto load = NewLoad(db);
  for (const auto& [key, value] : rows) REQUIRE_OK(load->Set(key, value));
  REQUIRE_OK(load->Commit());
}

std::vector<std::string> FilesWith(GroupBench& bench, std::string_view ending) {
  std::vector<std::string> found;
  const std::vector<std::string> names = bench.disk.List("/db").value();
  for (const std::string& name : names) {
    if (name.ends_with(ending)) found.push_back(name);
  }
  return found;
}

}  // namespace

TEST_CASE("loaded rows are read like others, and are never merged", "[load]") {
  GroupBench bench;
  bench.options.groups = GENERATE(false, true);
  bench.options.prefer_mapping = GENERATE(false, true);
  bench.options.background_work = true;
  bench.options.table_bytes_target = 4 << 10;
  bench.Open();
  const ColumnFamilyHandle other = *bench.db->CreateColumnFamily("other");
  const Rows rows = MakeRows(0, 2000);
  const Rows others = MakeRows(1000, 1100);
  const uint64_t written = bench.db->GetStats().log_bytes_written;
  {
    const auto load = NewLoad(*bench.db);
    auto beside = others.begin();
    for (const auto& [key, value] : rows) {
      REQUIRE_OK(load->Set(key, value));
      if (beside == others.end()) continue;
      REQUIRE_OK(load->Set(beside->first, beside->second, other));
      ++beside;
    }
    REQUIRE(Read(*bench.db).empty());
    REQUIRE_OK(load->Commit());
  }
  REQUIRE(bench.db->GetStats().log_bytes_written - written < 100);
  REQUIRE(Read(*bench.db) == rows);
  REQUIRE(Read(*bench.db, nullptr, other) == others);

  bench.executor.RunUntilIdle();
  const Stats stats = bench.db->GetStats();
  REQUIRE(stats.loads == 1);
  REQUIRE(stats.writes == rows.size() + others.size());
  REQUIRE(stats.tables > 10);
  REQUIRE(stats.level_tables.back() == stats.tables);
  REQUIRE(stats.compactions + stats.collections == 0);
  REQUIRE(stats.value_bytes_dead * 10 < stats.value_bytes_live);
  REQUIRE_OK(bench.db->Verify());
  bench.Kill();
  bench.Open();
  REQUIRE(Read(*bench.db) == rows);
  REQUIRE(Read(*bench.db, nullptr, other) == others);
}

TEST_CASE("a load replaces a range in one step, and older readers still see the old rows",
          "[load]") {
  GroupBench bench;
  bench.Open();
  const bool is_flushed = GENERATE(false, true);
  const Rows old = MakeRows(0, 300);
  SetAll(*bench.db, old);
  if (is_flushed) REQUIRE_OK(bench.db->Flush());
  auto snapshot = bench.db->NewSnapshot();
  auto iterator = bench.db->NewIterator();
  iterator->SeekToFirst();

  Rows expected = old;
  expected.erase(expected.lower_bound(Key(100)), expected.lower_bound(Key(200)));
  expected.erase(Key(250));
  const auto load = NewLoad(*bench.db);
  REQUIRE_OK(load->DeleteRange(Key(100), Key(200)));
  for (int i = 110; i < 190; i += 7) {
    expected[Key(i)] = Value(i + 1);
    REQUIRE_OK(load->Set(Key(i), Value(i + 1)));
  }
  REQUIRE_OK(load->Delete(Key(250)));
  REQUIRE(Read(*bench.db) == old);
  REQUIRE_OK(load->Commit());

  const auto check = [&] {
    REQUIRE(Read(*bench.db) == expected);
    if (snapshot != nullptr) REQUIRE(Read(*bench.db, snapshot.get()) == old);
  };
  check();
  for (const auto& [key, value] : old) {
    REQUIRE(iterator->Valid());
    REQUIRE(iterator->key() == key);
    REQUIRE(iterator->value() == value);
    iterator->Next();
  }
  iterator.reset();
  REQUIRE_OK(bench.db->CompactRange({}, "", ""));
  REQUIRE_OK(bench.db->RunValueLogGC().status());
  check();
  snapshot.reset();
  REQUIRE_OK(bench.db->CompactRange({}, "", ""));
  check();
  REQUIRE_OK(bench.db->Verify());
  bench.Kill();
  bench.Open();
  check();
}

TEST_CASE("a load is newer than earlier writes and older than later ones", "[load]") {
  GroupBench bench;
  bench.Open();
  SetAll(*bench.db, {{"a", "1"}, {"b", "1"}, {"c", "1"}});
  Load(*bench.db, {{"a", "2"}, {"b", "2"}, {"c", "2"}});
  REQUIRE_OK(bench.db->Set("b", "3"));
  REQUIRE_OK(bench.db->Del("c"));
  const Rows expected = {{"a", "2"}, {"b", "3"}};
  REQUIRE(Read(*bench.db) == expected);
  bench.Kill();  // Replays the later writes.
  bench.Open();
  REQUIRE(Read(*bench.db) == expected);
  REQUIRE_OK(bench.db->Flush());
  REQUIRE(Read(*bench.db) == expected);
  Load(*bench.db, {{"b", "4"}});
  Load(*bench.db, {{"b", "5"}});
  REQUIRE(Read(*bench.db) == Rows{{"a", "2"}, {"b", "5"}});
  REQUIRE_OK(bench.db->CompactRange({}, "", ""));
  REQUIRE(Read(*bench.db) == Rows{{"a", "2"}, {"b", "5"}});
}

TEST_CASE("a load that damage took out of the manifest is missed", "[load][golden]") {
  // As it is in the log.
  REQUIRE((ManifestEnd{.number = 5, .size_bytes = 0x1234}.Encode() ==
           std::string("\x05\0\0\0\0\0\0\0\x34\x12\0\0\0\0\0\0", 16)));
  GroupBench bench;
  bench.Open();
  REQUIRE_OK(bench.db->Set("a", "1"));
  const std::string manifest = "/db/MANIFEST-000002";
  const uint64_t before = bench.disk.FileSize(manifest).value();
  Load(*bench.db, {{"b", "2"}});
  const uint64_t after = bench.disk.FileSize(manifest).value();
  REQUIRE(after > before);
  bench.Kill();
  // The size depends on the random ID of the database, so each run must use its own.
  const bool is_whole_edit_lost = GENERATE(true, false);
  REQUIRE_OK(bench.disk.CutAt(manifest, is_whole_edit_lost ? before : after - 1));
  const absl::Status damaged = bench.TryOpen();
  INFO(damaged.ToString());
  REQUIRE(absl::IsDataLoss(damaged));
  REQUIRE(StdView(damaged.message()).find("MANIFEST-000002") != std::string_view::npos);
}

TEST_CASE("a load between rows of others goes to the bottom, whatever spans it", "[load]") {
  GroupBench bench;
  bench.Open();
  Load(*bench.db, MakeRows(0, 100));
  Load(*bench.db, MakeRows(900, 1000));
  SetAll(*bench.db, {{Key(5), "new"}, {Key(995), "new"}});
  REQUIRE_OK(bench.db->Flush());
  SetAll(*bench.db, {{Key(6), "new"}, {Key(996), "new"}});
  const uint64_t flushes = bench.db->GetStats().flushes;
  Load(*bench.db, MakeRows(500, 600));
  const Stats stats = bench.db->GetStats();
  REQUIRE(stats.flushes == flushes);
  REQUIRE(stats.level_tables.front() == 1);
  REQUIRE(stats.level_tables.back() == 3);
}

TEST_CASE("after a power cut a load is there with everything before it", "[load]") {
  GroupBench bench;
  bench.Open();
  Rows rows = MakeRows(0, 50);
  SetAll(*bench.db, rows);  // Not synced, and not flushed by the load.
  Load(*bench.db, MakeRows(100, 150));
  rows.merge(MakeRows(100, 150));
  const uint64_t sequence = bench.db->GetStats().last_sequence;
  REQUIRE_OK(bench.db->Set("later", "lost"));
  bench.PowerCut();
  bench.Open();
  REQUIRE(Read(*bench.db) == rows);
  REQUIRE(bench.db->GetStats().last_sequence == sequence);
  REQUIRE_OK(bench.db->Set(Key(120), "newer"));
  REQUIRE(**bench.db->Get(Key(120)) == "newer");
}

TEST_CASE("bad changes are refused, and the load goes on", "[load]") {
  GroupBench bench;
  bench.Open();
  REQUIRE_OK(bench.db->Set("m", "old"));
  const auto load = NewLoad(*bench.db);
  const auto refuses = [](const absl::Status& status) {
    INFO(status.ToString());
    return absl::IsInvalidArgument(status);
  };
  REQUIRE(refuses(load->Set("", "no key")));
  REQUIRE(refuses(load->Set("a", "no family", {7})));
  REQUIRE(refuses(load->DeleteRange("b", "a")));
  REQUIRE_OK(load->Set("b", "1"));
  REQUIRE(refuses(load->Set("b", "again")));
  REQUIRE(refuses(load->Delete("a")));
  REQUIRE(refuses(load->DeleteRange("b", "c")));
  REQUIRE_OK(load->DeleteRange("k", "p"));
  REQUIRE(refuses(load->Set("c", "before the range")));
  REQUIRE(refuses(load->DeleteRange("l", "z")));
  REQUIRE(refuses(load->Add({.kind = ChangeKind::kSet,
                             .column_family = {},
                             .expiry_ms = 0,
                             .key = "k",
                             .value = "part",
                             .part = {.group = 1, .index = 1}})));
  REQUIRE_OK(load->Set("k", "2"));
  REQUIRE(load->size_bytes() == 6);
  REQUIRE_OK(load->Commit());
  REQUIRE(Read(*bench.db) == Rows{{"b", "1"}, {"k", "2"}});
  REQUIRE(absl::IsFailedPrecondition(load->Commit()));
  REQUIRE(absl::IsFailedPrecondition(load->Set("z", "late")));

  REQUIRE_OK(NewLoad(*bench.db)->Commit());  // Without changes.
  const ColumnFamilyHandle other = *bench.db->CreateColumnFamily("other");
  const auto lost = NewLoad(*bench.db);
  REQUIRE_OK(lost->Set("k", "v", other));
  REQUIRE_OK(bench.db->DropColumnFamily(other));
  REQUIRE(absl::IsNotFound(lost->Commit()));
  bench.db->Flush().IgnoreError();
  bench.options.read_only = true;
  bench.db.reset();
  bench.Open();
  REQUIRE(absl::IsFailedPrecondition(bench.db->NewBulkLoad().status()));
}

TEST_CASE("a load can delete a thousand ranges, and one with nothing else", "[load]") {
  GroupBench bench;
  bench.Open();
  Rows rows = MakeRows(0, 3100);
  SetAll(*bench.db, rows);
  const auto load = NewLoad(*bench.db);
  for (int i = 0; i < 3000; i += 3) {
    REQUIRE_OK(load->DeleteRange(Key(i), Key(i + 2)));
    rows.erase(Key(i));
    rows.erase(Key(i + 1));
  }
  REQUIRE(absl::IsInvalidArgument(load->DeleteRange(Key(3000), Key(3001))));
  REQUIRE_OK(load->Commit());
  REQUIRE(Read(*bench.db) == rows);
  REQUIRE_OK(bench.db->CompactRange({}, "", ""));
  REQUIRE(Read(*bench.db) == rows);
}

TEST_CASE("a load that is not committed leaves nothing behind", "[load]") {
  GroupBench bench;
  bench.options.segment_bytes_max = 64 << 10;
  bench.options.table_bytes_target = 2 << 10;
  bench.Open();
  auto load = NewLoad(*bench.db);
  for (const auto& [key, value] : MakeRows(0, 500)) REQUIRE_OK(load->Set(key, value));
  REQUIRE(FilesWith(bench, ".val").size() > 2);
  REQUIRE(FilesWith(bench, ".sst").size() > 2);
  const bool is_killed = GENERATE(false, true);
  if (is_killed) {
    bench.files.Kill();
    load.reset();
    bench.Kill();
    REQUIRE(FilesWith(bench, ".val").size() > 2);
    bench.Open();
  } else {
    load.reset();
  }
  REQUIRE(FilesWith(bench, ".val").empty());
  REQUIRE(FilesWith(bench, ".sst").empty());
  REQUIRE(Read(*bench.db).empty());
}

TEST_CASE("no row is written while a load becomes visible, but groups go on", "[load]") {
  GroupBench bench;
  bench.Open();
  const auto load = NewLoad(*bench.db);
  REQUIRE_OK(load->Set("b", "loaded"));
  int edits = 0;
  bench.files.SetHook([&](const vfs::Operation& operation) {
    if (operation.kind != vfs::OperationKind::kAppend ||
        operation.path.find("MANIFEST") == std::string_view::npos) {
      return vfs::FaultAction::Pass();
    }
    ++edits;
    REQUIRE(absl::IsUnavailable(bench.db->Set("a", "early", {.never_wait = true})));
    REQUIRE_OK(bench.AppendTo(1, 1, 1, {"entry"}));
    REQUIRE(Read(*bench.db).empty());
    return vfs::FaultAction::Pass();
  });
  REQUIRE_OK(load->Commit());
  REQUIRE(edits == 1);
  REQUIRE(bench.Read(1) == "1/1:entry");
  REQUIRE_OK(bench.db->Set("a", "late", {.never_wait = true}));
  REQUIRE(Read(*bench.db) == Rows{{"a", "late"}, {"b", "loaded"}});
}

TEST_CASE("garbage collection frees the dead values of a load", "[load]") {
  GroupBench bench;
  bench.Open();
  Rows rows = MakeRows(0, 1500);
  Load(*bench.db, rows);
  const uint64_t before = bench.db->GetStats().disk_bytes;
  for (int i = 0; i < 1500; ++i) {
    if (i % 5 == 0) continue;
    REQUIRE_OK(bench.db->Del(Key(i)));
    rows.erase(Key(i));
  }
  REQUIRE_OK(bench.db->CompactRange({}, "", ""));
  REQUIRE(*bench.db->RunValueLogGC() > 0);
  REQUIRE_OK(bench.db->WaitForBackgroundWork());
  REQUIRE(bench.db->GetStats().disk_bytes < before / 2);
  REQUIRE(Read(*bench.db) == rows);
  REQUIRE_OK(bench.db->Verify());
  bench.Kill();
  bench.Open();
  REQUIRE(Read(*bench.db) == rows);
  REQUIRE_OK(bench.db->Checkpoint("/copy"));
  bench.options.directory = "/copy";
  bench.db.reset();
  bench.Open();
  REQUIRE(Read(*bench.db) == rows);
}

TEST_CASE("a load that fills the disk ends, and gives the space back", "[load]") {
  GroupBench bench;
  bench.options.reserve_bytes = 64 << 10;
  bench.Open();
  SetAll(*bench.db, MakeRows(0, 50));
  const uint64_t used = bench.disk.UsedBytes();
  bench.disk.SetCapacityBytes(used + (1 << 20));
  const auto load = NewLoad(*bench.db);
  absl::Status status;
  for (int i = 100; i < 10'000 && status.ok(); ++i) status = load->Set(Key(i), Value(i));
  if (status.ok()) status = load->Commit();
  INFO(status.ToString());
  REQUIRE(absl::IsResourceExhausted(status));
  REQUIRE(load->Set("z", "later") == status);
  REQUIRE(bench.disk.UsedBytes() <= used);
  REQUIRE_OK(bench.db->Set(Key(1), Value(1)));
  REQUIRE(Read(*bench.db) == MakeRows(0, 50));
}

TEST_CASE("a load whose edit meets a full disk changes nothing", "[load]") {
  GroupBench bench;
  bench.Open();
  const auto load = NewLoad(*bench.db);
  REQUIRE_OK(load->Set("a", Value(1)));
  bench.files.SetHook([&](const vfs::Operation& operation) {
    const bool is_edit = operation.kind == vfs::OperationKind::kAppend &&
                         operation.path.find("MANIFEST") != std::string_view::npos;
    return is_edit ? vfs::FaultAction::Fail(ResourceExhaustedError("no space left on device"))
                   : vfs::FaultAction::Pass();
  });
  REQUIRE(absl::IsResourceExhausted(load->Commit()));
  bench.files.ClearFaults();
  REQUIRE(FilesWith(bench, ".val").empty());
  REQUIRE(Read(*bench.db).empty());
  REQUIRE_OK(bench.db->Set("b", "1"));
  Load(*bench.db, {{"a", "2"}});
  bench.Kill();
  bench.Open();
  REQUIRE(Read(*bench.db) == Rows{{"a", "2"}, {"b", "1"}});
}

}  // namespace nokv::bulk_load_test
