#include "engine/db/test_groups.h"
#include "engine/log/segment.h"

namespace nokv::groups_space_test {
namespace {

// Appends `count` entries of 1,000 bytes to the group.
void Fill(GroupBench& bench, GroupId group, uint64_t count, uint64_t term = 1) {
  const std::string payload(1000, static_cast<char>('a' + group));
  for (uint64_t i = 0; i < count; ++i) {
    const uint64_t last = bench.groups().LastIndex(group).value_or(0);
    REQUIRE_OK(bench.AppendTo(group, last + 1, term, {payload}));
  }
}

// Moves the log boundary past everything written so far.
void FlushAll(GroupBench& bench) {
  REQUIRE_OK(bench.db->Set("key", "value"));
  REQUIRE_OK(bench.db->Flush());
}

void Collect(GroupBench& bench) {
  const auto freed = bench.db->RunValueLogGC();
  INFO(freed.status().ToString());
  REQUIRE(freed.ok());
}

bool HasSegment(GroupBench& bench, uint32_t number) {
  return bench.disk.Exists(vfs::JoinPath("/db", log::SegmentFileName(number)));
}

}  // namespace

TEST_CASE("segments that groups need stay behind a flush, and go when they need them no more",
          "[groups]") {
  GroupBench bench;
  bench.Open();
  Fill(bench, 1, 200);
  FlushAll(bench);
  Collect(bench);
  REQUIRE(HasSegment(bench, 1));
  REQUIRE(bench.SegmentFiles() >= 4);
  bench.Kill();
  bench.Open();
  REQUIRE(bench.groups().LastIndex(1) == 200);
  REQUIRE(bench.Read(1).starts_with("1/1:bbbb"));

  REQUIRE_OK(bench.Append({{.group = 1, .compact_to = 200}}));
  FlushAll(bench);
  Collect(bench);
  REQUIRE_FALSE(HasSegment(bench, 1));
  REQUIRE(bench.SegmentFiles() <= 2);
  bench.Kill();
  bench.Open();
  REQUIRE(bench.Read(1).empty());
  REQUIRE(bench.groups().TermAt(1, 200) == 1);
  REQUIRE_OK(bench.db->Verify());
}

TEST_CASE("what was deleted last is freed though nothing is written any more", "[groups]") {
  GroupBench bench;
  bench.options.background_work = true;
  bench.options.segment_bytes_max = 4 << 20;
  bench.options.memory_bytes = 256 << 20;
  bench.options.log_distance_bytes_max = 64 << 20;
  bench.Open();
  const auto disk_bytes = [&bench] {
    bench.executor.RunUntilIdle();
    return bench.db->GetStats().segment_bytes;
  };
  constexpr int kKeys = 40'000;
  const std::string value(1000, 'v');
  for (int i = 0; i < kKeys; ++i) REQUIRE_OK(bench.db->Set(std::to_string(i), value));
  REQUIRE_OK(bench.db->Flush());
  for (int i = 0; i < kKeys; ++i) REQUIRE_OK(bench.db->Del(std::to_string(i)));
  REQUIRE(disk_bytes() > kKeys * value.size());
  bench.groups().FlushIfQuiet();
  bench.groups().FlushIfQuiet();
  REQUIRE(disk_bytes() < kKeys * value.size() / 10);
}

TEST_CASE("a few deletions are merged when hardly anything is written", "[groups]") {
  GroupBench bench;
  bench.options.background_work = true;
  bench.options.segment_bytes_max = 4 << 20;
  bench.options.memory_bytes = 256 << 20;
  bench.options.log_distance_bytes_max = 64 << 20;
  bench.Open();
  constexpr int kKeys = 25'000;
  const std::string value(300, 'v');
  for (int i = 0; i < kKeys; ++i) REQUIRE_OK(bench.db->Set(std::to_string(i), value));
  REQUIRE_OK(bench.db->CompactRange(kDefaultColumnFamily, "", ""));
  // Delete a tenth, spread over all segments. A busy database doesn't merge to free so little.
  for (int i = 0; i < kKeys; i += 10) REQUIRE_OK(bench.db->Del(std::to_string(i)));
  REQUIRE_OK(bench.db->Flush());
  const auto live_bytes = [&bench] {
    bench.executor.RunUntilIdle();
    return bench.db->GetStats().value_bytes_live;
  };
  const uint64_t before = live_bytes();
  REQUIRE(before > kKeys * value.size());
  for (int i = 0; i < 3; ++i) bench.groups().FlushIfQuiet();
  REQUIRE(live_bytes() < before * 91 / 100);
}

TEST_CASE("a quiet database comes to rest though few values of many are left", "[groups]") {
  GroupBench bench;
  bench.options.background_work = true;
  bench.options.segment_bytes_max = 4 << 20;
  bench.options.memory_bytes = 256 << 20;
  bench.options.log_distance_bytes_max = 64 << 20;
  bench.Open();
  constexpr int kKeys = 200'000;
  for (int i = 0; i < kKeys; ++i)
    REQUIRE_OK(bench.db->Set(std::to_string(i), std::string(260, 'v')));
  for (int i = 0; i < kKeys; ++i) {
    if (i % 100 != 0) REQUIRE_OK(bench.db->Del(std::to_string(i)));
  }
  REQUIRE_OK(bench.db->Flush());
  for (int i = 0; i < 3; ++i) bench.groups().FlushIfQuiet();
  int steps = 0;
  while (bench.executor.RunOne()) REQUIRE(++steps < 20'000);
  const Stats stats = bench.db->GetStats();
  REQUIRE(stats.value_bytes_live + stats.value_bytes_dead < kKeys * 260 / 10);
}

TEST_CASE("a compaction that is not durable frees nothing", "[groups][crash]") {
  GroupBench bench;
  bench.Open();
  Fill(bench, 1, 100);
  FlushAll(bench);
  REQUIRE_OK(bench.Append({{.group = 1, .compact_to = 100}}));
  Collect(bench);  // Syncs the compaction before it frees.
  REQUIRE_FALSE(HasSegment(bench, 1));
  bench.PowerCut();
  bench.Open();
  REQUIRE(bench.groups().Find(1)->start.index == 100);
}

TEST_CASE("the few records that live in the oldest segment are moved forward", "[groups]") {
  GroupBench bench;
  bench.options.prefer_mapping = GENERATE(true, false);
  bench.Open();
  REQUIRE_OK(bench.Append({{.group = 2, .state = "idle"}}));
  REQUIRE_OK(bench.AppendTo(3, 1, 1, {"old", "older"}));
  Fill(bench, 1, 150);
  REQUIRE_OK(bench.AppendTo(3, 3, 2, {"newer"}));
  FlushAll(bench);
  Collect(bench);
  REQUIRE(HasSegment(bench, 1));  // Most of its records are live.
  REQUIRE_OK(bench.Append({{.group = 1, .compact_to = 150}}));
  Collect(bench);
  REQUIRE_FALSE(HasSegment(bench, 1));
  for (int round = 0; round < 2; ++round) {
    REQUIRE(bench.Read(3) == "1/1:old 2/1:older 3/2:newer");
    REQUIRE(bench.StateOf(2) == "idle");
    REQUIRE(bench.groups().TermAt(3, 3) == 2);
    bench.PowerCut();
    bench.Open();
  }
  // Again, now with records that were moved before.
  Fill(bench, 1, 150);
  FlushAll(bench);
  REQUIRE_OK(bench.Append({{.group = 1, .compact_to = 300}}));
  Collect(bench);
  REQUIRE(bench.SegmentFiles() <= 2);
  REQUIRE(bench.Read(3) == "1/1:old 2/1:older 3/2:newer");
  REQUIRE_OK(bench.AppendTo(3, 2, 3, {"cut"}));
  bench.Kill();
  bench.Open();
  REQUIRE(bench.Read(3) == "1/1:old 2/3:cut");
}

TEST_CASE("a segment is held for values and for groups until neither needs it", "[groups]") {
  GroupBench bench;
  bench.Open();
  const std::string value(3000, 'v');
  REQUIRE_OK(bench.db->Set("stays", value));
  Fill(bench, 1, 40);
  FlushAll(bench);
  const bool groups_first = GENERATE(true, false);
  if (groups_first) {
    REQUIRE_OK(bench.Append({{.group = 1, .compact_to = 40}}));
  } else {
    REQUIRE_OK(bench.db->Del("stays"));
    REQUIRE_OK(bench.db->CompactRange(kDefaultColumnFamily, "", ""));
  }
  Collect(bench);
  bench.Kill();
  bench.Open();
  if (groups_first) {
    REQUIRE(**bench.db->Get("stays") == value);
    REQUIRE_OK(bench.db->Del("stays"));
    REQUIRE_OK(bench.db->CompactRange(kDefaultColumnFamily, "", ""));
  } else {
    REQUIRE(bench.groups().LastIndex(1) == 40);
    REQUIRE(bench.Read(1).starts_with("1/1:bbbb"));
    REQUIRE_OK(bench.Append({{.group = 1, .compact_to = 40}}));
  }
  FlushAll(bench);
  Collect(bench);
  REQUIRE_FALSE(HasSegment(bench, 1));
  REQUIRE(bench.SegmentFiles() <= 2);
}

TEST_CASE("groups that hold more log than they may are named, the largest first", "[groups]") {
  GroupBench bench;
  bench.options.group_log_bytes_max = 100 << 10;
  bench.Open();
  Fill(bench, 1, 10);
  Fill(bench, 2, 20);
  REQUIRE(bench.groups().Pressure().must_compact.empty());
  Fill(bench, 3, 100);
  const GroupPressure pressure = bench.groups().Pressure();
  REQUIRE(pressure.held_bytes > pressure.held_bytes_max);
  REQUIRE(pressure.must_compact == std::vector<GroupId>{3, 2, 1});
  // New entries may stay, for replicas that lag a little.
  REQUIRE(pressure.compact_to[0] < 90);
  REQUIRE(pressure.compact_to[1] == 20);
  REQUIRE(pressure.compact_to[2] == 10);
  REQUIRE_OK(bench.Append({{.group = 3, .compact_to = 100}}));
  REQUIRE_OK(bench.Append({{.group = 1, .compact_to = 10}, {.group = 2, .remove = true}}));
  REQUIRE(bench.groups().Pressure().must_compact.empty());
}

TEST_CASE("a checkpoint has the groups of its moment", "[groups]") {
  GroupBench bench;
  bench.Open();
  Fill(bench, 1, 100);
  FlushAll(bench);
  REQUIRE_OK(bench.AppendTo(2, 1, 1, {"late"}));
  const GroupMark mark{2, 1};
  REQUIRE_OK(bench.db->Set("k", "v", {.marks = std::span(&mark, 1)}));
  REQUIRE_OK(bench.db->Checkpoint("/copy"));
  REQUIRE_OK(bench.Append({{.group = 1, .compact_to = 100}, {.group = 2, .remove = true}}));
  FlushAll(bench);
  Collect(bench);
  bench.db.reset();
  bench.options.directory = "/copy";
  bench.options.groups = false;  // The manifest says that it has groups.
  bench.Open();
  REQUIRE(bench.groups().LastIndex(1) == 100);
  REQUIRE(bench.Read(2) == "1/1:late");
  REQUIRE(bench.groups().MarkOf(2) == 1);
  REQUIRE(bench.Read(1).starts_with("1/1:bbbb"));
}

TEST_CASE("a database is verified while groups free what is about to be read", "[groups]") {
  GroupBench bench;
  bench.Open();
  Fill(bench, 1, 100);
  FlushAll(bench);
  REQUIRE(HasSegment(bench, 1));
  bool is_freed = false;
  REQUIRE_OK(bench.db->Verify([&](uint64_t, uint64_t) {
    if (is_freed) return;
    is_freed = true;
    REQUIRE((bench.Append({{.group = 1, .compact_to = 100}})).ok());
    Collect(bench);
  }));
  REQUIRE(is_freed);
  REQUIRE_OK(bench.db->WaitForBackgroundWork());
  REQUIRE_FALSE(HasSegment(bench, 1));
}

TEST_CASE("damage in a held segment is found when it is opened", "[groups][damage]") {
  GroupBench bench;
  bench.Open();
  Fill(bench, 1, 100);
  FlushAll(bench);
  bench.db.reset();
  SECTION("a flipped bit") {
    REQUIRE_OK(bench.disk.FlipBit("/db/000001.log", 5000, 3));
    const absl::Status status = bench.TryOpen();
    REQUIRE(absl::IsDataLoss(status));
    REQUIRE_THAT(std::string(status.message()), Catch::Contains("000001.log at"));
  }
  SECTION("a missing file") {
    REQUIRE_OK(bench.disk.Remove("/db/000002.log"));
    const absl::Status status = bench.TryOpen();
    REQUIRE(absl::IsDataLoss(status));
    REQUIRE_THAT(std::string(status.message()), Catch::Contains("000002.log"));
  }
}

TEST_CASE("a damaged entry is an error with its place, not a wrong answer", "[groups][damage]") {
  GroupBench bench;
  bench.options.prefer_mapping = GENERATE(true, false);
  bench.Open();
  Fill(bench, 1, 10);
  REQUIRE_OK(bench.disk.FlipBit("/db/000001.log", 3000, 3));
  REQUIRE_THAT(bench.Read(1), Catch::Contains("000001.log at") && Catch::Contains("checksum"));
}

TEST_CASE("a full disk refuses entries, and lets groups free what they hold", "[groups]") {
  GroupBench bench;
  bench.Open();
  Fill(bench, 1, 100);
  bench.disk.SetCapacityBytes(bench.disk.UsedBytes() + (64 << 10));
  absl::Status status;
  const std::string payload(5000, 'p');
  for (uint64_t index = 101; status.ok(); ++index) {
    REQUIRE(index < 200);
    status = bench.AppendTo(1, index, 1, {payload});
  }
  REQUIRE(status.code() == absl::StatusCode::kResourceExhausted);
  REQUIRE_OK(bench.Append({{.group = 1, .compact_to = 100}}));
  bench.disk.SetCapacityBytes(UINT64_MAX);
  bench.clock.Advance(absl::Seconds(1));
  const uint64_t last = *bench.groups().LastIndex(1);
  REQUIRE_OK(bench.AppendTo(1, last + 1, 2, {"again"}));
}

}  // namespace nokv::groups_space_test
