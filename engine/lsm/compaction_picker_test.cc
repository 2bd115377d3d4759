// The versions are made from table summaries, so no file is opened.
#include "engine/lsm/compaction_picker.h"

#include "engine/lsm/seek_cost.h"
#include "engine/table/test_table.h"

namespace nokv::lsm::compaction_picker_test {
namespace {

struct Tables {
  VersionEdit edit;
  uint64_t next_number = 1;

  Tables() { edit.new_families.push_back({0, "default"}); }

  table::TableSummary& Add(uint32_t level, const std::string& smallest, const std::string& largest,
                           uint64_t entries = 100) {
    NewTable& added = edit.new_tables.emplace_back();
    added.level = level;
    added.number = next_number++;
    added.summary.size_bytes = entries * 100;
    added.summary.entries = entries;
    added.summary.smallest_key = smallest;
    added.summary.largest_key = largest;
    // Lower levels are older.
    added.summary.sequence_min = 1 + 1000 * (kLevels - level);
    added.summary.sequence_max = 900 + 1000 * (kLevels - level) + added.number;
    return added.summary;
  }

  Version Fold() const {
    Version version;
    REQUIRE_OK(version.Fold(edit));
    return version;
  }
};

std::vector<uint64_t> Numbers(const TableList& tables) {
  std::vector<uint64_t> numbers;
  for (const TableRef& table : tables) numbers.push_back(table->number);
  return numbers;
}

using Picked = std::vector<uint64_t>;

PickerOptions Small() {
  PickerOptions options;
  options.level_base_bytes = 1000;
  options.level0_tables_max = 4;
  return options;
}

}  // namespace

TEST_CASE("an empty version, and a bottom level alone, need nothing", "[picker]") {
  Tables tables;
  REQUIRE_FALSE(PickCompaction(tables.Fold(), Small()).has_value());
  tables.Add(kBottomLevel, "a", "m", 1000);
  tables.Add(kBottomLevel, "n", "z", 1000);
  REQUIRE_FALSE(PickCompaction(tables.Fold(), Small()).has_value());
}

TEST_CASE("a small level 0 may wait for twice as many tables", "[picker]") {
  const uint64_t entries = GENERATE(100, 30'000);
  Tables tables;
  tables.Add(kBottomLevel, "a", "c", 100'000);
  PickerOptions options = Small();
  options.level_base_bytes = 1 << 30;
  options.upper_share_max = 100;
  options.saves_merges = true;
  int count = 0;
  for (; !PickCompaction(tables.Fold(), options).has_value(); ++count) {
    tables.Add(0, "b", "c", entries);
  }
  REQUIRE(count == (entries == 100 ? 8 : 4));
}

TEST_CASE("level 0 is merged when it has enough tables", "[picker]") {
  Tables tables;
  tables.Add(kBottomLevel, "a", "c", 100'000);
  tables.Add(kBottomLevel, "d", "f", 100'000);
  for (int i = 0; i < 3; ++i) tables.Add(0, "b", "c");
  PickerOptions options = Small();
  options.level_base_bytes = 1 << 30;
  REQUIRE_FALSE(PickCompaction(tables.Fold(), options).has_value());
  tables.Add(0, "b", "c");
  const auto picked = PickCompaction(tables.Fold(), options);
  REQUIRE(picked.has_value());
  REQUIRE(picked->level == 0);
  REQUIRE(picked->output_level == kBottomLevel);
  REQUIRE(Numbers(picked->inputs) == Picked{6, 5, 4, 3});  // Newest first.
  REQUIRE(Numbers(picked->overlapping) == Picked{1});
  REQUIRE_FALSE(picked->IsMove());
  REQUIRE_FALSE(picked->IsDrop());
}

TEST_CASE("the base level rises with the size of the bottom, and never passes a used level",
          "[picker]") {
  Tables tables;
  const auto base = [&](uint64_t level_base_bytes) {
    return BaseLevel(*tables.Fold().family(0), level_base_bytes);
  };
  REQUIRE(base(1000) == kBottomLevel);
  tables.Add(kBottomLevel, "a", "z", 1000);  // 100,000 bytes.
  REQUIRE(base(100'000) == kBottomLevel);
  REQUIRE(base(10'000) == kBottomLevel - 1);
  REQUIRE(base(1000) == kBottomLevel - 2);
  REQUIRE(base(1) == 1);
  tables.Add(3, "a", "b", 1);
  REQUIRE(base(100'000) == 3);
}

TEST_CASE("a level above its target gives its cheapest table to the next", "[picker]") {
  Tables tables;
  tables.Add(6, "a", "f", 5000);
  tables.Add(6, "g", "m", 100);
  tables.Add(6, "n", "z", 5000);
  tables.Add(5, "a", "c", 500);
  tables.Add(5, "h", "k", 500);
  tables.Add(5, "p", "r", 500);
  PickerOptions options = Small();
  options.upper_share_max = 10;
  const auto picked = PickCompaction(tables.Fold(), options);
  REQUIRE(picked.has_value());
  REQUIRE(picked->level == 5);
  REQUIRE(picked->output_level == 6);
  REQUIRE(Numbers(picked->inputs) == Picked{5});
  REQUIRE(Numbers(picked->overlapping) == Picked{2});
}

TEST_CASE("too many entries above the bottom are merged whatever the sizes", "[picker]") {
  Tables tables;
  tables.Add(6, "a", "z", 1000);
  tables.Add(0, "a", "b", 100);
  PickerOptions options = Small();
  options.level_base_bytes = 1 << 30;
  options.upper_share_max = 0.15;
  REQUIRE_FALSE(PickCompaction(tables.Fold(), options).has_value());
  tables.Add(0, "c", "d", 100);
  const auto picked = PickCompaction(tables.Fold(), options);
  REQUIRE(picked.has_value());
  REQUIRE(Numbers(picked->inputs) == Picked{3, 2});
  options.upper_share_max = 0.5;
  REQUIRE_FALSE(PickCompaction(tables.Fold(), options).has_value());
}

TEST_CASE("deletions are merged sooner than other entries where that is asked for", "[picker]") {
  Tables tables;
  tables.Add(6, "a", "z", 1000);
  table::TableSummary& upper = tables.Add(0, "a", "b", 100);
  PickerOptions options = Small();
  options.level_base_bytes = 1 << 30;
  options.upper_share_max = 0.15;
  options.deletion_share_max = 0.02;
  REQUIRE_FALSE(PickCompaction(tables.Fold(), options).has_value());
  upper.tombstones = 30;
  const auto picked = PickCompaction(tables.Fold(), options);
  REQUIRE(picked.has_value());
  REQUIRE(Numbers(picked->inputs) == Picked{2});
  options.deletion_share_max = 0.05;
  REQUIRE_FALSE(PickCompaction(tables.Fold(), options).has_value());
}

TEST_CASE("tables that touch nothing below move down as they are", "[picker]") {
  const auto move = [](uint32_t level, uint32_t output, uint64_t tombstones, bool overlaps) {
    Tables tables;
    tables.Add(level, "a", "b").tombstones = tombstones;
    const Version version = tables.Fold();
    Compaction compaction;
    compaction.level = level;
    compaction.output_level = output;
    compaction.inputs = version.family(0)->levels[level];
    if (overlaps) compaction.overlapping = compaction.inputs;
    return compaction.IsMove();
  };
  REQUIRE(move(0, 6, 0, false));
  REQUIRE(move(4, 5, 3, false));
  REQUIRE_FALSE(move(5, 6, 3, false));  // Deletions would stay at the bottom for good.
  REQUIRE_FALSE(move(4, 5, 0, true));
  REQUIRE(Compaction().IsDrop());
  REQUIRE_FALSE(Compaction().IsMove());
}

TEST_CASE("two tables that touch at a key move together", "[picker]") {
  Tables tables;
  tables.Add(6, "a", "z", 10);
  tables.Add(5, "a", "c", 500);
  tables.Add(5, "c", "f", 400);  // The first table's range tombstone ends where this one begins.
  const auto picked = PickCompaction(tables.Fold(), Small());
  REQUIRE(picked.has_value());
  REQUIRE(Numbers(picked->inputs) == Picked{2, 3});
}

TEST_CASE("a manual merge goes level by level until all of it is at the bottom", "[picker]") {
  Tables tables;
  tables.Add(6, "a", "z", 1000);
  tables.Add(5, "a", "c", 100);
  tables.Add(5, "x", "z", 100);
  tables.Add(0, "b", "d", 100);
  auto picked = PickManual(tables.Fold(), 0, "b", "c", {});
  REQUIRE(picked.has_value());
  REQUIRE(picked->level == 0);
  REQUIRE(picked->output_level == 5);
  REQUIRE(Numbers(picked->overlapping) == Picked{2});

  tables.edit.new_tables.pop_back();
  picked = PickManual(tables.Fold(), 0, "b", "c", {});
  REQUIRE(picked.has_value());
  REQUIRE(picked->level == 5);
  REQUIRE(picked->output_level == 6);
  REQUIRE(Numbers(picked->inputs) == Picked{2});
  REQUIRE_FALSE(PickManual(tables.Fold(), 0, "d", "e", {}).has_value());
  REQUIRE(Numbers(PickManual(tables.Fold(), 0, "d", "", {})->inputs) == Picked{3});
  REQUIRE_FALSE(PickManual(tables.Fold(), 9, "", "", {}).has_value());
}

TEST_CASE("a bottom table is rewritten once nobody needs what it could drop", "[picker]") {
  Tables tables;
  tables.Add(6, "a", "b", 1000);
  table::TableSummary& summary = tables.Add(6, "c", "d", 1000);
  summary.superseded = 125;  // An eighth.
  const auto picked = PickCompaction(tables.Fold(), Small());
  REQUIRE(picked.has_value());
  REQUIRE(picked->level == kBottomLevel);
  REQUIRE(picked->output_level == kBottomLevel);
  REQUIRE(Numbers(picked->inputs) == Picked{2});
  REQUIRE_FALSE(picked->IsMove());

  PickerOptions options = Small();
  options.snapshots = {summary.sequence_max - 1};
  REQUIRE_FALSE(PickCompaction(tables.Fold(), options).has_value());
  options.snapshots = {summary.sequence_max};
  REQUIRE(PickCompaction(tables.Fold(), options).has_value());

  tables.edit.new_tables.back().summary.superseded = 124;
  REQUIRE_FALSE(PickCompaction(tables.Fold(), Small()).has_value());
  REQUIRE(PickManual(tables.Fold(), 0, "c", "d", {}).has_value());
}

TEST_CASE("scanned values are sorted, after the entries above them were merged", "[picker]") {
  Tables tables;
  tables.Add(6, "a", "b", 1000).segments = {{7, 1000, 1'000'000}};
  tables.Add(6, "c", "d", 1000).segments = {{7, 1000, 1'000'000}};
  tables.Add(0, "c", "d", 400);
  Version version = tables.Fold();
  PickerOptions options = Small();
  options.level_base_bytes = 1 << 30;
  options.upper_share_max = 0.5;
  options.sorted_after_scans = 3;
  options.sorted_bytes_max = 5000;
  const Family& family = *version.family(0);
  REQUIRE_FALSE(CountScatteredReads(family, "c", 2999, 3));
  REQUIRE_FALSE(PickCompaction(version, options).has_value());
  REQUIRE_FALSE(WaitsForSorting(family, "c", 3));
  REQUIRE(CountScatteredReads(family, "c1", 1, 3));
  REQUIRE(WaitsForSorting(family, "c", 3));
  REQUIRE_FALSE(WaitsForSorting(family, "x", 3));            // No table.
  REQUIRE_FALSE(CountScatteredReads(family, "c2", 100, 3));  // Told once.
  REQUIRE_FALSE(CountScatteredReads(family, "x", 100, 3));   // No table.
  REQUIRE(Numbers(PickCompaction(version, options)->inputs) == Picked{3});

  tables.edit.new_tables.pop_back();
  version = tables.Fold();
  REQUIRE_FALSE(PickCompaction(version, options).has_value());
  CountScatteredReads(*version.family(0), "d", 3000, 3);
  const auto picked = PickCompaction(version, options);
  REQUIRE(Numbers(picked->inputs) == Picked{2});
  REQUIRE(picked->output_level == kBottomLevel);
  REQUIRE(picked->sorted_bytes == 5000);
  REQUIRE_FALSE(picked->IsMove());
  REQUIRE(Numbers(PickManual(version, 0, "", "", options)->inputs) == Picked{2});
  REQUIRE_FALSE(PickManual(version, 0, "a", "b", options).has_value());
  options.sorted_after_scans = kNeverSorted;
  REQUIRE_FALSE(PickCompaction(version, options).has_value());
}

TEST_CASE("values are not sorted if many are in order, or if they are large", "[picker]") {
  Tables tables;
  const uint32_t own = uint32_t{1} << 31;
  table::TableSummary& summary = tables.Add(6, "a", "b", 1000);
  const auto is_due = [&](std::vector<table::SegmentReference> segments) {
    summary.segments = std::move(segments);
    return HasTableToSort(tables.Fold(), 0);
  };
  REQUIRE_FALSE(is_due({}));
  REQUIRE(is_due({{7, 100, 100'000}}));
  REQUIRE(is_due({{7, 70, 70'000}, {own, 30, 30'000}}));
  REQUIRE_FALSE(is_due({{7, 60, 60'000}, {own, 40, 40'000}}));
  REQUIRE_FALSE(is_due({{own, 100, 100'000}}));
  REQUIRE_FALSE(is_due({{7, 100, 1'000'000}}));
}

TEST_CASE("a level is the bottom for a range if nothing below holds it", "[picker]") {
  Tables tables;
  tables.Add(5, "a", "c");
  tables.Add(6, "e", "g");
  const Version version = tables.Fold();
  const Family& family = *version.family(0);
  REQUIRE(IsBottomFor(family, 6, "a", "z"));
  REQUIRE(IsBottomFor(family, 5, "a", "d"));
  REQUIRE_FALSE(IsBottomFor(family, 5, "d", "e"));
  REQUIRE_FALSE(IsBottomFor(family, 0, "c", "c"));
  REQUIRE(IsBottomFor(family, 0, "d", "d"));
  REQUIRE(IsBottomFor(family, 0, "h", "z"));
}

TEST_CASE("level 0 is merged once seeks have cost as much as the merge", "[picker]") {
  Tables tables;
  tables.Add(kBottomLevel, "a", "m", 25'600);
  tables.Add(kBottomLevel, "n", "z", 25'600);
  tables.Add(0, "b", "c", 256);
  tables.Add(0, "c", "d", 256);
  const Version version = tables.Fold();
  const Family& family = *version.family(0);
  constexpr uint32_t kSeeks = (2'560'000 + 2 * 25'600 + kMergeOverheadBytes) / kMergedBytesPerSeek;

  REQUIRE_FALSE(CountSeeks(family, kBottomLevel, {kSeeks / 2 - 1, "x"}));  // Each searches both.
  REQUIRE_FALSE(PickCompaction(version, {}).has_value());
  REQUIRE(CountSeeks(family, kBottomLevel, {1, "x"}));
  REQUIRE_FALSE(CountSeeks(family, kBottomLevel, {1, "x"}));

  REQUIRE(CountSeeks(family, kBottomLevel, {kSeeks / 2, "x"}));  // A reminder.
  const auto picked = PickCompaction(version, {});
  REQUIRE(picked.has_value());
  REQUIRE(Numbers(picked->inputs) == Picked{4, 3});
  REQUIRE(Numbers(picked->overlapping) == Picked{1});
  PickerOptions little_space;
  little_space.seek_merge_bytes_max = 2'000'000;
  REQUIRE_FALSE(PickCompaction(version, little_space).has_value());
}

TEST_CASE("seeks merge only the table of a sorted level that they search", "[picker]") {
  Tables tables;
  tables.Add(kBottomLevel, "a", "m", 10'000);
  tables.Add(kBottomLevel, "n", "z", 10'000);
  tables.Add(kBottomLevel - 1, "b", "c");
  tables.Add(kBottomLevel - 1, "o", "p");
  const Version version = tables.Fold();
  const Family& family = *version.family(0);

  REQUIRE_FALSE(CountSeeks(family, kBottomLevel - 1, {1'000'000, "q"}));  // After the last table.
  REQUIRE_FALSE(PickCompaction(version, {}).has_value());
  REQUIRE(CountSeeks(family, kBottomLevel - 1, {1'000'000, "o"}));

  const auto picked = PickCompaction(version, {});
  REQUIRE(picked.has_value());
  REQUIRE(picked->output_level == kBottomLevel);
  REQUIRE(Numbers(picked->inputs) == Picked{4});
  REQUIRE(Numbers(picked->overlapping) == Picked{2});
}

TEST_CASE("seeks from the end merge the last table of a sorted level", "[picker]") {
  Tables tables;
  tables.Add(kBottomLevel, "a", "z", 10'000);
  tables.Add(kBottomLevel - 1, "b", "c");
  tables.Add(kBottomLevel - 1, "o", "p");
  const Version version = tables.Fold();
  const Seeks seeks{.count = 1'000'000, .key = GENERATE("", "q"), .is_backward = true};

  REQUIRE(CountSeeks(*version.family(0), kBottomLevel - 1, seeks));

  REQUIRE(Numbers(PickCompaction(version, {}).value().inputs) == Picked{3});
}

TEST_CASE("seeks rarely rewrite much for a small table, and never more than a level", "[picker]") {
  const uint64_t entries = GENERATE(as<uint64_t>(), 1'000'000, 10'000'000);  // 100 MB and 1 GB.
  Tables tables;
  tables.Add(kBottomLevel, "a", "z", entries);
  tables.Add(kBottomLevel - 1, "b", "y", entries / 1000);
  const Version version = tables.Fold();
  const auto seeks = static_cast<uint32_t>(entries * 100 / kMergedBytesPerSeek);

  CountSeeks(*version.family(0), kBottomLevel - 1, {19 * seeks, "c"});
  REQUIRE_FALSE(PickCompaction(version, {}).has_value());
  CountSeeks(*version.family(0), kBottomLevel - 1, {2 * seeks, "c"});
  REQUIRE(PickCompaction(version, {}).has_value() == (entries == 1'000'000));
}

}  // namespace nokv::lsm::compaction_picker_test
