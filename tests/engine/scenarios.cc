#include "tests/engine/scenarios.h"

#include "engine/base/check.h"

#include <string>

namespace nokv::tests {
namespace {

constexpr Durability kL1 = Durability::kProcess;
constexpr Durability kL2 = Durability::kPower;

std::string Key(uint64_t number) { return fmt::format("key{:04}", number); }

Options Unmapped() {
  Options options = TinyOptions();
  options.prefer_mapping = false;
  return options;
}

Options EveryValueInTheLog() {
  Options options = TinyOptions();
  options.value_threshold_bytes = 1;
  return options;
}

Options PowerLevel() {
  Options options = TinyOptions();
  options.durability = kL2;
  return options;
}

Options WithBackground() {
  Options options = TinyOptions();
  options.background_work = true;
  options.memory_bytes = 256 << 10;
  options.log_distance_bytes_max = 128 << 10;
  return options;
}

// Every merge into the bottom level is followed by one that moves the values into key order.
Options AlwaysSorted() {
  Options options = TinyOptions();
  options.sorted_after_scans = 0;
  return options;
}

Options AlwaysSortedInBackground() {
  Options options = WithBackground();
  options.sorted_after_scans = 0;
  return options;
}

// A flush copies all values to tables, so that no table refers to the flushed segments.
Options NoValueInTheLog() {
  Options options = TinyOptions();
  options.value_threshold_bytes = 16 << 10;
  return options;
}

Options WithReserve() {
  Options options = TinyOptions();
  options.reserve_bytes = 256 << 10;
  return options;
}

// Small writes at both levels over few keys, with deletions; a log that is synced now and then.
void PlainWrites(Trial& trial) {
  trial.Open();
  for (uint64_t i = 0; i < 60; ++i) {
    const Durability level = i % 7 == 6 ? kL2 : kL1;
    if (i % 5 == 4) {
      trial.Del(Key(i * 3 % 16), level);
    } else {
      trial.SetNext(Key(i * 7 % 16), 20 + i * 11 % 200, level);
    }
    if (i % 20 == 13) trial.SyncLog();
  }
  trial.ExpectNewest();
}

void SyncedWrites(Trial& trial) {
  trial.Open();
  for (uint64_t i = 0; i < 40; ++i) trial.SetNext(Key(i % 10), 100 + i * 40);
  trial.ExpectNewest();
}

// Values that stay in the log, and one that needs a segment of its own.
void BigValues(Trial& trial) {
  trial.Open();
  for (uint64_t i = 0; i < 24; ++i) {
    trial.SetNext(Key(i % 9), 300 + i * 601 % 6000, i % 6 == 5 ? kL2 : kL1);
    if (i == 8) trial.SetNext("whale", 150 << 10);
    if (i == 16) trial.SetNext("whale", 90 << 10, kL2);
  }
  trial.Flush();
  trial.SetNext("whale", 70 << 10);
  trial.ExpectNewest();
}

// Batches over two column families, with range deletes, at both levels.
void Batches(Trial& trial) {
  trial.Open();
  const ColumnFamilyHandle other = trial.CreateFamily("other");
  for (uint64_t i = 0; i < 24; ++i) {
    WriteBatch batch;
    for (uint64_t j = 0; j < 2 + i % 9; ++j) {
      const std::string key = Key((i * 5 + j * 3) % 24);
      const uint64_t size = 30 + (i * 131 + j * 977) % 1800;
      batch.Set(key, MakeValue(key, trial.NextVersion(), size),
                j % 2 == 0 ? other : ColumnFamilyHandle{});
      if (j == 4) batch.Delete(Key(i), other);
      if (j == 6) batch.DeleteRange(Key(i % 12), Key(i % 12 + 3));
    }
    trial.Write(batch, i % 5 == 4 ? kL2 : kL1);
    if (i == 11) trial.Flush();
  }
  trial.ExpectNewest();
}

void Flushes(Trial& trial) {
  trial.Open();
  for (uint64_t round = 0; round < 4; ++round) {
    for (uint64_t i = 0; i < 10; ++i) {
      trial.SetNext(Key((round * 3 + i) % 20), i % 3 == 0 ? 700 : 60, i == 7 ? kL2 : kL1);
    }
    trial.Flush();
  }
  trial.SetNext("last", 400);
  trial.Reopen();
  trial.SetNext("laster", 40);
  trial.ExpectNewest();
}

// Closes and reopens the database with unflushed writes, with none, and with no new writes at all.
void Closings(Trial& trial) {
  trial.Open();
  for (uint64_t round = 0; round < 5; ++round) {
    for (uint64_t i = 0; i < round * 2; ++i) trial.SetNext(Key((round + i) % 8), 60 + i * 300);
    if (round == 3) trial.Flush();
    trial.Reopen();
  }
  trial.Reopen();
  trial.SetNext("last", 40);
  trial.ExpectNewest();
}

void Compactions(Trial& trial) {
  trial.Open();
  for (uint64_t round = 0; round < 5; ++round) {
    for (uint64_t i = 0; i < 24; ++i) {
      if ((round + i) % 6 == 5) {
        trial.Del(Key((round * 5 + i) % 40));
      } else {
        trial.SetNext(Key((round * 5 + i) % 40), i % 2 == 0 ? 900 : 120);
      }
    }
    trial.Flush();
    if (round % 2 == 1) trial.Compact();
  }
  trial.SetNext("tail", 50);
  trial.Compact();
  trial.ExpectNewest();
  trial.Verify();
}

// Overwrites until most values are dead, collects garbage, and continues: freed segments are
// reused.
void Collection(Trial& trial) {
  trial.Open();
  for (uint64_t round = 0; round < 3; ++round) {
    for (uint64_t i = 0; i < 22; ++i) trial.SetNext(Key(i * (round + 1) % 26), 5000 + i * 17);
    trial.Flush();
    trial.Compact();
    trial.Collect();
    trial.SetNext(Key(round), 3000, kL2);
  }
  trial.Reopen();
  trial.Collect(0.5);
  trial.SetNext("tail", 500);
  trial.ExpectNewest();
  trial.Verify();
}

// Like Collection(), while a snapshot still needs values that are dead for all other readers.
void CollectionUnderSnapshot(Trial& trial) {
  trial.Open();
  for (uint64_t i = 0; i < 20; ++i) trial.SetNext(Key(i), 6000);
  if (!trial.ok()) return;
  {
    const std::unique_ptr<Snapshot> snapshot = trial.db().NewSnapshot();
    const State frozen = trial.history().newest();
    for (uint64_t i = 0; i < 20; ++i) trial.SetNext(Key(i), 4000);
    trial.Flush();
    trial.Compact();
    trial.Collect();
    for (uint64_t i = 0; i < 12 && trial.ok(); ++i) trial.SetNext(Key(100 + i), 5000);
    std::string value;
    for (uint64_t i = 0; i < 20 && trial.ok(); ++i) {
      const auto found = trial.db().Get({.snapshot = snapshot.get()}, Key(i), &value);
      trial.Expect(found.status(), "reading under a snapshot");
      const Stored* stored = frozen.Find({}, Key(i), 0);
      if (trial.ok() && (!*found || value != *stored->value)) {
        trial.Fail("a snapshot lost the value of " + Key(i));
      }
    }
  }
  trial.Compact();
  trial.Collect();
  trial.ExpectNewest();
}

// Fills a dozen segments, few of which are needed for long, so that the log reuses segments.
void SegmentsRollAndReturn(Trial& trial) {
  trial.Open();
  for (uint64_t i = 0; i < 90; ++i) {
    trial.SetNext(Key(i % 6), 9000, i % 30 == 29 ? kL2 : kL1);
    if (i % 15 == 14) {
      trial.Flush();
      trial.Compact();
      trial.Collect();
    }
  }
  trial.ExpectNewest();
}

// The manifest has the first and last key of each table, so long keys soon cause a new manifest.
void ManifestRewrites(Trial& trial) {
  trial.Open();
  const std::string filler(30 << 10, 'k');
  for (uint64_t round = 0; round < 24; ++round) {
    for (uint64_t i = 0; i < 3; ++i) trial.SetNext(Key((round + i) % 7) + filler, 40);
    trial.Flush();
    if (round % 8 == 7) trial.Compact();
  }
  trial.ExpectNewest();
}

void Checkpoints(Trial& trial) {
  trial.Open();
  for (uint64_t i = 0; i < 16; ++i) trial.SetNext(Key(i), i % 2 == 0 ? 3000 : 90);
  trial.Checkpoint("/copy1");
  for (uint64_t i = 0; i < 16; ++i) trial.SetNext(Key(i * 3 % 20), 2500);
  trial.Flush();
  for (uint64_t i = 0; i < 4; ++i) trial.SetNext(Key(i), 70);
  trial.Checkpoint("/copy2");
  // Files shared with the checkpoints must not change while the original database is used.
  for (uint64_t round = 0; round < 3; ++round) {
    for (uint64_t i = 0; i < 20; ++i) trial.SetNext(Key(i), 6000);
    trial.Flush();
    trial.Compact();
    trial.Collect();
  }
  for (uint64_t i = 0; i < 20; ++i) trial.SetNext(Key(50 + i), 6000);
  trial.ExpectNewest();
  trial.ExpectCheckpoints();
}

void Backups(Trial& trial) {
  trial.Open();
  for (uint64_t i = 0; i < 12; ++i) trial.SetNext(Key(i), i % 2 == 0 ? 3000 : 90);
  trial.Backup();
  for (uint64_t i = 0; i < 12; ++i) trial.SetNext(Key(i * 3 % 20), 2500);
  trial.Flush();
  trial.Backup();
  trial.Compact();
  trial.Collect();
  trial.SetNext(Key(1), 70);
  trial.Backup();
  trial.DeleteBackup(1);
  trial.ExpectNewest();
  trial.ExpectBackups();
}

// A flushed segment is recycled only if there is no spare when it is removed. So each round uses up
// the spare and lets the creation of the next one fail. Checkpoints share some of the segments.
void CheckpointsOfRecycledSegments(Trial& trial) {
  trial.Open();
  const auto fill_more_than_a_segment = [&](uint64_t round) {
    for (uint64_t i = 0; i < 9; ++i) trial.SetNext(Key((round + i) % 12), 8000);
  };
  for (uint64_t round = 0; round < 6; ++round) {
    fill_more_than_a_segment(round);
    if (round % 3 == 0) trial.Checkpoint(fmt::format("/copy{}", round));
    trial.Flush();
    fill_more_than_a_segment(round + 2);
    trial.files().FailNth(vfs::OperationKind::kAllocate, 1,
                          ResourceExhaustedError("no space for a spare"));
    trial.Settle();
  }
  trial.ExpectNewest();
  trial.ExpectCheckpoints();
}

void RangeDeletes(Trial& trial) {
  trial.Open();
  for (uint64_t round = 0; round < 4; ++round) {
    for (uint64_t i = 0; i < 18; ++i) trial.SetNext(Key(i * 2 + round), i % 3 == 0 ? 800 : 50);
    trial.DeleteRange(Key(round * 7), Key(round * 7 + 9));
    if (round % 2 == 0) trial.Flush();
    trial.SetNext(Key(round * 7 + 3), 300);
    if (round == 2) trial.Compact();
  }
  trial.DeleteRange(Key(0), Key(10));
  trial.SyncLog();
  trial.Flush();
  trial.Compact();
  trial.Collect();
  trial.ExpectNewest();
}

void BulkLoads(Trial& trial) {
  trial.Open();
  for (uint64_t round = 0; round < 6; ++round) {
    for (uint64_t i = 0; i < 7; ++i) trial.SetNext(Key(i * 6 + round), i % 2 == 0 ? 800 : 50);
    if (round == 3) trial.Flush();
    // Every other load has keys of its own. The rest replace a range of rows.
    const bool is_apart = round % 2 == 0;
    const uint64_t first = is_apart ? 100 + 20 * round : 10;
    WriteBatch batch;
    if (!is_apart) batch.DeleteRange(Key(first), Key(first + 20));
    for (uint64_t i = first; i < first + 12; ++i) {
      batch.Set(Key(i), MakeValue(Key(i), trial.NextVersion(), i % 3 == 0 ? 60 : 900 + 97 * i));
    }
    trial.Load(batch);
    trial.SetNext(Key(first + 3), 300);
  }
  trial.ExpectNewest();
  trial.Compact();
  trial.Collect();
  trial.Reopen();
  trial.Verify();
}

// Old versions are at the bottom. Newer ones with an expiry are in higher levels and expire there.
void Expiry(Trial& trial) {
  trial.Open();
  for (uint64_t i = 0; i < 40; ++i) trial.SetNext(Key(i), i % 2 == 0 ? 600 : 40);
  trial.Compact();
  for (uint64_t round = 0; round < 6; ++round) {
    for (uint64_t i = 0; i < 10; ++i) {
      trial.SetWithTTL(Key((round * 3 + i * 2) % 40), i % 2 == 0 ? 900 : 40,
                       absl::Seconds(1 + static_cast<int64_t>(i)));
    }
    // In every other round rows expire in memory, before they reach a table.
    if (round % 2 == 0) trial.Flush();
    trial.Advance(absl::Seconds(4));
    trial.Flush();
    trial.ExpectNewest();
  }
  trial.Advance(absl::Seconds(20));
  trial.Reopen();
  trial.Compact();
  trial.ExpectNewest();
  trial.Collect();
  trial.ExpectNewest();
}

void ColumnFamilies(Trial& trial) {
  trial.Open();
  for (uint64_t round = 0; round < 4; ++round) {
    const ColumnFamilyHandle family = trial.CreateFamily(fmt::format("family{}", round));
    const ColumnFamilyHandle kept = trial.CreateFamily(fmt::format("kept{}", round));
    for (uint64_t i = 0; i < 6; ++i) {
      WriteBatch batch;
      batch.Set(Key(i), MakeValue(Key(i), trial.NextVersion(), 600), family);
      batch.Set(Key(i), MakeValue(Key(i), trial.NextVersion(), 60), kept);
      batch.Set(Key(i), MakeValue(Key(i), trial.NextVersion(), 1200));
      trial.Write(batch, i == 3 ? kL2 : kL1);
    }
    if (round % 2 == 1) trial.Flush();
    trial.DropFamily(family);
    trial.SetNext(Key(round), 30);
  }
  // The name of a dropped family can be used again, and its old rows must not come back.
  trial.CreateFamily("family0");
  trial.Reopen();
  trial.Compact();
  trial.ExpectNewest();
}

// Fills the disk. Written data must stay, also after a reopen. With more space, writes work again.
void DiskFull(Trial& trial) {
  trial.Open();
  trial.disk().SetCapacityBytes(1 << 20);
  bool was_full = false;
  for (uint64_t i = 0; i < 300 && !was_full && trial.ok(); ++i) {
    WriteBatch batch;
    batch.Set(Key(i), MakeValue(Key(i), trial.NextVersion(), 8000));
    was_full = !trial.TryWrite(batch);
  }
  if (trial.ok() && !was_full) trial.Fail("a disk of 1 MiB took 2.4 MB");
  trial.ExpectNewest();
  trial.Del(Key(0));
  trial.Reopen();
  trial.MakeRoom();
  trial.Settle();
  trial.SetNext("after", 500, kL2);
  trial.ExpectNewest();
}

// Random writes, with background work in between.
void Background(Trial& trial) {
  trial.Open();
  for (uint64_t i = 0; i < 160 && trial.ok(); ++i) {
    const std::string key = Key(trial.random().Uniform(40));
    switch (trial.random().Uniform(8)) {
      case 0:
        trial.Del(key);
        break;
      case 1:
        trial.SetNext(key, 7000, kL2);
        break;
      case 2:
        trial.DeleteRange(key, key + "5");
        break;
      case 3:
        trial.SetNext(key, 3000);
        break;
      case 4:
        trial.RunBackground(3);
        break;
      default:
        trial.SetNext(key, 100 + trial.random().Uniform(6000));
        break;
    }
    if (i == 90) trial.Reopen();
    if (i % 50 == 49) trial.Flush();
  }
  trial.Settle();
  trial.ExpectNewest();
  trial.Verify();
}

Options WithSmallFiles() {
  Options options = WithBackground();
  options.segment_bytes_max = 512 << 10;
  options.table_bytes_target = 128 << 10;
  return options;
}

// Some of the opens flush, absorb tables and merge small segments.
void ShortRuns(Trial& trial) {
  trial.Open();
  for (int run = 0; run < 18; ++run) {
    trial.SetNext(fmt::format("large/{}", run), 300);
    trial.SetNext(fmt::format("small/{}", run), 40);
    trial.Del(fmt::format("small/{}", run / 2));
    trial.Reopen();
  }
  trial.ExpectNewest();
}

constexpr Scenario kScenarios[] = {
    {"plain writes", TinyOptions, PlainWrites},
    {"plain writes without mapping", Unmapped, PlainWrites},
    {"synced writes", PowerLevel, SyncedWrites},
    {"big values", TinyOptions, BigValues},
    {"batches", TinyOptions, Batches},
    {"batches with every value in the log", EveryValueInTheLog, Batches},
    {"flushes", TinyOptions, Flushes},
    {"closings", TinyOptions, Closings},
    {"closings without mapping", Unmapped, Closings},
    {"short runs", WithSmallFiles, ShortRuns},
    {"compactions", TinyOptions, Compactions},
    {"compactions that sort values", AlwaysSorted, Compactions},
    {"collection", TinyOptions, Collection},
    {"collection of sorted values", AlwaysSorted, Collection},
    {"collection without mapping", Unmapped, Collection},
    {"collection under a snapshot", TinyOptions, CollectionUnderSnapshot},
    {"sorting under a snapshot", AlwaysSorted, CollectionUnderSnapshot},
    {"segments roll and return", TinyOptions, SegmentsRollAndReturn},
    {"manifest rewrites", TinyOptions, ManifestRewrites},
    {"checkpoints", TinyOptions, Checkpoints},
    {"checkpoints of recycled segments", NoValueInTheLog, CheckpointsOfRecycledSegments},
    {"backups", TinyOptions, Backups},
    {"range deletes", TinyOptions, RangeDeletes},
    {"bulk loads", TinyOptions, BulkLoads},
    {"expiry", TinyOptions, Expiry},
    {"column families", TinyOptions, ColumnFamilies},
    {"disk full", WithReserve, DiskFull},
    {"background", WithBackground, Background},
    {"background that sorts values", AlwaysSortedInBackground, Background},
};

}  // namespace

std::span<const Scenario> Scenarios() { return kScenarios; }

const Scenario& FindScenario(std::string_view name) {
  for (const Scenario& scenario : kScenarios) {
    if (scenario.name == name) return scenario;
  }
  NOKV_CHECK(!"there is a scenario of this name");
  return kScenarios[0];
}

}  // namespace nokv::tests
