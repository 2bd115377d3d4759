#include "engine/integrity.h"

#include "engine/db/test_groups.h"
#include "engine/vfs/scratch_directory.h"

#include <fstream>
#include <map>

namespace nokv::integrity_test {
namespace {

std::string Key(uint64_t number) { return fmt::format("key{:04}", number); }

// Plays a store: writes rows through the logs of groups, and restores lost ones from `rows`.
struct Store : GroupBench {
  std::map<std::string, std::string> rows;
  uint64_t writes = 0;

  Store() {
    options.repair_damage = options.background_work = true;
    options.table_bytes_target = 4 << 10;
    options.block_bytes_target = 512;
  }

  Integrity& integrity() { return *db->integrity(); }

  void Reopen() {
    db.reset();
    Open();
  }

  // Writes two rows with one entry.
  void Put(uint64_t number, size_t size) {
    const GroupId group = 1 + number % 3;
    const uint64_t index = groups().LastIndex(group).value_or(0) + 1;
    std::string payload;
    for (const uint64_t key : {number, number + 1}) {
      payload += rows[Key(key)] = fmt::format("{:.<{}}", fmt::format("<{}>", ++writes), size);
    }
    REQUIRE_OK(AppendTo(group, index, 1, {payload}));
    WriteBatch batch;
    batch.SetFromEntry(Key(number), rows[Key(number)], {group, index, 0});
    batch.SetFromEntry(Key(number + 1), rows[Key(number + 1)],
                       {group, index, static_cast<uint32_t>(size)});
    REQUIRE_OK(db->Write(batch));
  }

  std::vector<std::string> Paths(std::string_view part) {
    const std::vector<std::string> names = *disk.List("/db");
    std::vector<std::string> paths;
    for (const std::string& name : names) {
      const bool is_wanted = name != "LOCK" && name.find(part) != std::string::npos;
      if (is_wanted) paths.push_back("/db/" + name);
    }
    return paths;
  }

  // Damages the last copy of `text` in the first such file that has one.
  void Flip(std::string_view part, std::string_view text) {
    for (const std::string& path : Paths(part)) {
      const size_t at = vfs::ReadFile(disk, path, 1 << 20)->rfind(text);
      if (at == std::string::npos) continue;
      REQUIRE_OK(disk.FlipBit(path, at + 1, 1));
      return;
    }
    FAIL("no file has " << text);
  }

  std::string Scrub(const std::string& position, uint64_t bytes) {
    const absl::StatusOr<ScrubStep> step = integrity().Scrub(position, bytes);
    REQUIRE_OK(step.status());
    return step->position;
  }

  void ScrubAll() {
    for (std::string at = Scrub("", 5000); !at.empty();) at = Scrub(at, 5000);
    executor.RunUntilIdle();
  }

  void Restore(const LostKeys& keys) {
    REQUIRE_OK(db->DeleteRange(keys.first, keys.last + '\0'));
    for (auto row = rows.lower_bound(keys.first); row != rows.upper_bound(keys.last); ++row) {
      REQUIRE_OK(db->Set(row->first, row->second));
    }
  }

  void DropEntry(const LostEntry& entry) {
    if (entry.index <= groups().Start(entry.group)->index) return;
    REQUIRE_OK(Append({{.group = entry.group, .compact_to = entry.index}}));
  }

  void Heal() {
    std::vector<LostKeys> lost;
    for (int round = 0; !integrity().List().empty(); ++round) {
      INFO(integrity().List()[0].message);
      REQUIRE(round < 20);
      for (const Damage& damage : integrity().List()) {
        for (const LostEntry& entry : damage.entries) DropEntry(entry);
        lost.insert(lost.end(), damage.keys.begin(), damage.keys.end());
        integrity().Discard(damage.id);
      }
      groups().FlushIfQuiet();
      executor.RunUntilIdle();
    }
    for (const LostKeys& keys : lost) Restore(keys);
  }

  // Reads in each way. Returns how many of them have found damage.
  int Check(const std::string& key) {
    const auto row = rows.find(key);
    const auto expected = row == rows.end() ? std::nullopt : std::optional(row->second);
    const auto one = db->Get(key);
    if (one.ok()) REQUIRE(*one == expected);
    const std::string_view keys[] = {key, key};
    const auto many = db->MultiGet({}, keys);
    if (many.ok()) REQUIRE(many->back() == expected);
    const std::unique_ptr<Iterator> scan = db->NewIterator({.prefix = key});
    scan->SeekToFirst();
    const auto scanned = scan->Valid() ? std::optional<std::string>(scan->value()) : std::nullopt;
    if (scan->status().ok()) REQUIRE(scanned == expected);
    int failures = 0;
    for (const absl::Status& status : {one.status(), many.status(), scan->status()}) {
      if (!absl::IsDataLoss(status)) REQUIRE_OK(status);
      failures += status.ok() ? 0 : 1;
    }
    if (failures > 0) REQUIRE_FALSE(integrity().List().empty());
    return failures;
  }

  void RequireWhole() {
    REQUIRE(integrity().List().empty());
    Sync();
    Kill();
    Open();
    REQUIRE_OK(db->Verify());
    for (const auto& [key, value] : rows) REQUIRE(Check(key) == 0);
    ScrubAll();
    REQUIRE(integrity().counts().found == 0);
  }

  // Makes one table, of which no block is cached.
  void FillTable() {
    Open();
    for (uint64_t i = 0; i < 100; i += 2) Put(i, 40);
    REQUIRE_OK(db->Flush());
    Reopen();
  }
};

TEST_CASE("each read checks a value that was right before, and only its key is lost",
          "[integrity]") {
  const size_t size = GENERATE(40, 600);
  const bool is_part = GENERATE(false, true);
  Store store;
  store.options.prefer_mapping = GENERATE(true, false);
  store.Open();
  store.Put(0, size);
  if (!is_part) REQUIRE_OK(store.db->Set(Key(0), store.rows[Key(0)]));
  if (GENERATE(false, true) && size > 256) REQUIRE_OK(store.db->Flush());
  REQUIRE(store.Check(Key(0)) == 0);
  store.Flip(".log", "<1>");
  REQUIRE(store.Check(Key(0)) == 3);
  REQUIRE_OK(store.db->WaitForBackgroundWork());
  REQUIRE_OK(store.db->CompactRange(kDefaultColumnFamily, "", ""));
  REQUIRE_OK(store.db->RunValueLogGC().status());
  REQUIRE(store.Check(Key(0)) == 3);
  REQUIRE(store.Check(Key(1)) == 0);
  const Damage damage = store.integrity().List().at(0);
  REQUIRE(damage.keys.size() == 1);
  REQUIRE(damage.keys[0].first == Key(0));
  REQUIRE(damage.keys[0].last == Key(0));
  REQUIRE(damage.entries.size() == (is_part && size > 256 ? 1 : 0));
  store.Heal();
  store.RequireWhole();
}

TEST_CASE("without groups, a lost key fails across restarts until it is overwritten",
          "[integrity]") {
  Store store;
  store.options.groups = false;
  store.Open();
  REQUIRE_OK(store.db->Set("key", "<1>" + std::string(GENERATE(10, 600), '.')));
  store.Flip(".log", "<1>");
  store.ScrubAll();
  store.Reopen();
  REQUIRE(store.Check("key") == 3);
  REQUIRE_OK(store.db->Set("key", store.rows["key"] = "new"));
  store.executor.RunUntilIdle();
  store.RequireWhole();
}

TEST_CASE("damage that loses nothing goes away by itself", "[integrity]") {
  const auto [file, text] =
      GENERATE(Catch::Generators::table<std::string, std::string>({{"MANIFEST", "default"},
                                                                   {"CURRENT", "NOKV"},
                                                                   {".sst", "NKVTABLE"},
                                                                   {".sst", "<7>"},
                                                                   {".log", "NOKVLOG"},
                                                                   {".log", "NOKVSEAL"},
                                                                   {".log", "<7>"},
                                                                   {".log", "a vote"}}));
  Store store;
  store.FillTable();
  REQUIRE_OK(store.Append({{.group = 1, .state = "a vote"}}));
  REQUIRE(store.Check(Key(6)) == 0);              // Caches its block.
  REQUIRE_OK(store.db->WaitForBackgroundWork());  // Removes the old manifest.
  CAPTURE(file, text);
  const std::string entries = store.Read(1);
  store.Flip(file, text);
  store.ScrubAll();
  REQUIRE(store.integrity().counts().repaired == 1);
  store.RequireWhole();
  REQUIRE(store.StateOf(1) == "a vote");
  REQUIRE(store.Read(1) == entries);
}

TEST_CASE("a lost block goes only with consent, and after older snapshots", "[integrity]") {
  Store store;
  store.FillTable();
  store.Flip(".sst", "<51>");
  std::unique_ptr<Snapshot> snapshot = store.db->NewSnapshot();
  store.Put(10, 40);
  REQUIRE(absl::IsDataLoss(store.db->CompactRange(kDefaultColumnFamily, "", "")));
  store.Put(12, 40);
  store.executor.RunUntilIdle();
  const Damage damage = store.integrity().List().at(0);
  REQUIRE(damage.keys.at(0).first > Key(30));
  REQUIRE(damage.keys.at(0).last < Key(70));
  store.integrity().Discard(damage.id);
  store.executor.RunUntilIdle();
  REQUIRE(store.Check(Key(50)) == 3);
  snapshot.reset();
  store.executor.RunUntilIdle();
  store.Restore(damage.keys[0]);
  REQUIRE_OK(store.db->CompactRange(kDefaultColumnFamily, "", ""));
  store.RequireWhole();
}

TEST_CASE("a store opens with a table that is damaged anywhere", "[integrity]") {
  Store store;
  store.FillTable();
  store.db.reset();
  const std::string path = store.Paths(".sst").at(0);
  REQUIRE_OK(store.disk.FlipBit(path, *store.disk.FileSize(path) - GENERATE(range(1, 500, 23)), 0));
  store.Open();
  for (uint64_t i = 0; i < 100; ++i) store.Check(Key(i));
  REQUIRE(store.integrity().counts().found == 1);
  REQUIRE(store.Check("below the table") == 0);
  store.Heal();
  store.RequireWhole();
}

TEST_CASE("a damaged footer loses only rows that are flushed before its repair", "[integrity]") {
  Store store;
  store.Open();
  const std::string& value = store.rows["key"] = std::string(600, 'v');
  REQUIRE_OK(store.AppendTo(1, 1, 1, {value}));
  store.Reopen();
  WriteBatch batch;
  batch.SetFromEntry("key", value, {1, 1, 0});
  REQUIRE_OK(store.db->Write(batch));
  REQUIRE_OK(store.disk.FlipBit("/db/000001.log", *store.disk.FileSize("/db/000001.log") - 32, 0));
  if (GENERATE(false, true)) {
    REQUIRE_OK(store.db->Flush());
    store.executor.RunUntilIdle();
    REQUIRE(store.integrity().List().at(0).keys.at(0).first == "key");
    store.Heal();
  }
  store.ScrubAll();
  store.RequireWhole();
}

TEST_CASE("a power cut at any step of a repair loses only the discarded key", "[integrity]") {
  Store store;
  store.Open();
  for (uint64_t i = 0; i < 30; i += 3) store.Put(i, 600);
  REQUIRE_OK(store.Append({{.group = 1, .remove = true}}));
  REQUIRE_OK(store.db->Flush());
  store.executor.RunUntilIdle();
  store.Flip(".log", "<1>");
  store.ScrubAll();
  store.integrity().Discard(store.integrity().List().at(0).id);
  for (int steps = GENERATE(range(0, 16)); steps > 0; --steps) store.executor.RunOne();
  store.PowerCut();
  store.Open();
  store.end = 0;
  store.rows.erase(Key(0));
  store.ScrubAll();
  store.Heal();
  store.RequireWhole();
}

TEST_CASE("backups and checkpoints refuse damaged files", "[integrity]") {
  Store store;
  store.options.repair_damage = store.options.verify_reads = false;
  store.FillTable();
  store.Flip(GENERATE(".sst", ".log"), "<51>");
  for (int i = 0; i < 2; ++i) REQUIRE(absl::IsDataLoss(store.db->Backup("/backups").status()));
  REQUIRE(ListBackups("/backups", &store.disk)->empty());
  REQUIRE(absl::IsDataLoss(store.db->Checkpoint("/copy")));
  REQUIRE_FALSE(store.disk.Exists("/copy/CURRENT"));
}

TEST_CASE("a backup doesn't reuse a damaged copy", "[integrity]") {
  Store store;
  store.FillTable();
  const absl::StatusOr<BackupInfo> first = store.db->Backup("/backups");
  REQUIRE_OK(first.status());
  const std::vector<std::string> names = *store.disk.List("/backups");
  for (const std::string& name : names) {
    if (name.starts_with("000001.log")) REQUIRE_OK(store.disk.FlipBit("/backups/" + name, 70, 0));
  }
  if (GENERATE(false, true)) store.Reopen();
  REQUIRE(absl::IsDataLoss(VerifyBackup("/backups", first->id, &store.disk)));

  const absl::StatusOr<BackupInfo> second = store.db->Backup("/backups");

  REQUIRE_OK(second.status());
  REQUIRE_OK(RestoreBackup("/backups", second->id, "/restored", &store.disk));
  REQUIRE_OK(VerifyBackup("/backups", first->id, &store.disk));
  REQUIRE(store.integrity().List().empty());
}

TEST_CASE("without groups, a lost block ends writes before they crawl", "[integrity]") {
  Store store;
  store.options.groups = false;
  store.Open();
  REQUIRE_OK(store.db->Set("key", "<1>"));
  REQUIRE_OK(store.db->Flush());
  store.Flip(".sst", "<1>");
  for (int i = 0; i < 30 && store.db->Set("key", "new").ok(); ++i) {
    store.db->Flush().IgnoreError();
    store.executor.RunUntilIdle();
  }
  REQUIRE_THAT(store.db->Set("key", "x").ToString(), Catch::Contains(".sst has lost keys"));
  REQUIRE(*store.db->Get("key") == "new");
}

TEST_CASE("a pass of the scrub ends despite writes and power cuts", "[integrity]") {
  Store store;
  store.FillTable();
  int steps = 0;
  for (std::string at = store.Scrub("no position", 500); !at.empty(); at = store.Scrub(at, 500)) {
    REQUIRE(++steps < 200);
    store.Put(steps, 2000);
    store.executor.RunUntilIdle();
    REQUIRE(store.integrity().counts().found == 0);
    if (steps != 5) continue;
    store.PowerCut();
    store.Open();
  }
  REQUIRE(steps > 5);
}

TEST_CASE("the scrub finds damage in real files", "[integrity]") {
  const vfs::ScratchDirectory scratch;
  const std::unique_ptr<DB> db = *DB::Open({.directory = scratch.path() + "/db"});
  for (uint64_t i = 0; i < 20; ++i) {
    REQUIRE_OK(db->Set(Key(i), std::string(1001, 'v')));
    if (i == 10) REQUIRE_OK(db->Flush());
  }
  REQUIRE(db->integrity()->Scrub("", 1 << 30)->bytes_read > 20'000);
  REQUIRE(db->integrity()->List().empty());
  std::fstream(scratch.path() + "/db/000002.log").seekp(5000).put('x');
  REQUIRE_OK(db->integrity()->Scrub("", 1 << 30).status());
  REQUIRE(db->integrity()->List().at(0).file == "000002.log");
}

TEST_CASE("a flipped bit in a store's last synced record is no torn write", "[integrity]") {
  Store store;
  store.Open();
  REQUIRE_OK(store.AppendTo(1, 1, 1, {"first"}));
  const auto begin = static_cast<uint32_t>(store.end);
  REQUIRE_OK(store.AppendTo(1, 2, 1, {"synced."}));
  store.Sync();
  store.PowerCut();
  for (uint32_t bit = 8 * begin; bit < 8 * static_cast<uint32_t>(store.end); bit += 3) {
    CAPTURE(bit);
    REQUIRE_OK(store.disk.FlipBit("/db/000001.log", bit / 8, static_cast<int>(bit % 8)));
    REQUIRE(absl::IsDataLoss(store.TryOpen()));
    REQUIRE_OK(store.disk.FlipBit("/db/000001.log", bit / 8, static_cast<int>(bit % 8)));
  }
}

TEST_CASE("50 flipped bits under load give no wrong value, and all go away", "[integrity]") {
  const int seed = GENERATE(range(1, 13));
  CAPTURE(seed);
  Random random(seed);
  Store store;
  store.options.prefer_mapping = seed % 3 != 0;
  store.options.memory_bytes = seed % 2 == 0 ? 64 << 10 : 1 << 20;
  if (seed % 4 == 0) store.options.compression = Compression::kLz4;
  store.Open();
  std::string position;
  for (int step = 1; step <= 1500; ++step) {
    store.Put(random.Uniform(800), random.OneIn(2) ? 40 : 600);
    const std::string key = Key(random.Uniform(800));
    store.Check(key);
    if (random.OneIn(10) && store.rows.erase(key) > 0) REQUIRE_OK(store.db->Del(key));
    for (uint64_t tasks = random.Uniform(8); tasks > 0; --tasks) store.executor.RunOne();
    if (random.OneIn(10)) position = store.Scrub(position, 20'000);
    if (random.OneIn(100)) store.Heal();
    if (step % 30 != 0) continue;
    const GroupId group = 1 + random.Uniform(3);
    REQUIRE_OK(store.Append({{.group = group, .compact_to = *store.groups().LastIndex(group)}}));
    const std::vector<std::string> paths = store.Paths("");
    const std::string& path = paths[random.Uniform(paths.size())];
    if (const uint64_t size = *store.disk.FileSize(path); size > 0) {
      REQUIRE_OK(
          store.disk.FlipBit(path, random.Uniform(size), static_cast<int>(random.Uniform(8))));
    }
  }
  store.executor.RunUntilIdle();
  store.ScrubAll();
  store.Heal();
  REQUIRE(store.integrity().counts().repaired > 10);
  store.RequireWhole();
}

}  // namespace
}  // namespace nokv::integrity_test
