#include "pd/monitor/key_sweep.h"

#include "pd/monitor/test_cluster.h"

#include <catch2/catch.hpp>

#include <functional>

namespace nokv::pd::key_sweep_test {
namespace {

struct Folded {
  std::vector<KeySpan> spans;
  std::vector<std::string> grid;

  bool IsAlone(uint64_t id) const {
    return std::any_of(spans.begin(), spans.end(), [id](const KeySpan& span) {
      return span.region == id && span.regions == 1;
    });
  }
};

// Folds regions with the IDs 1 to `count`, and checks what holds for all profiles. Each region
// starts at the key of `first_key` plus its ID.
Folded Fold(uint64_t count, const std::function<SpanLoad(uint64_t)>& load_of,
            std::vector<std::string> grid = {}, uint64_t first_key = 1'000) {
  SpanFolder::Totals totals{.regions = count};
  for (uint64_t id = 1; id <= count; ++id) {
    totals.requests += load_of(id).requests();
    totals.size_bytes += load_of(id).size_bytes;
  }
  SpanFolder folder(totals, std::move(grid));
  KnownRegion known;
  for (uint64_t id = 1; id <= count; ++id) {
    known.region.id = RegionId{id};
    known.region.start_key = ReportedCluster::KeyOf(first_key + id);
    folder.Add(known, load_of(id));
  }
  Folded folded{.spans = folder.Finish(), .grid = folder.grid()};
  REQUIRE(folded.spans.size() <= kSpansMax);
  uint64_t id = 1;
  for (const KeySpan& span : folded.spans) {
    REQUIRE(span.start_key == ReportedCluster::KeyOf(first_key + id));
    std::pair<uint64_t, uint64_t> sum;
    std::pair<uint64_t, uint64_t> top;
    for (const uint64_t end = id + span.regions; id < end; ++id) {
      const SpanLoad load = load_of(id);
      sum = {sum.first + load.requests(), sum.second + load.size_bytes};
      top = std::max(top, std::pair(load.requests(), load.size_bytes));
    }
    REQUIRE(std::pair(span.load.requests(), span.load.size_bytes) == sum);
    REQUIRE(std::pair(load_of(span.region).requests(), load_of(span.region).size_bytes) == top);
  }
  REQUIRE(id == count + 1);
  return folded;
}

SpanLoad Quiet(uint64_t id) { return {.reads_per_second = 8 + id % 5, .size_bytes = 90 + id % 21}; }

TEST_CASE("each of a few regions is a span", "[pd][profile]") {
  for (const uint64_t count : {uint64_t{1}, uint64_t{7}, uint64_t{kSpansMax}}) {
    REQUIRE(Fold(count, Quiet).spans.size() == count);
  }
}

TEST_CASE("a hot or large region among many keeps its own span", "[pd][profile]") {
  const uint64_t count = GENERATE(257, 10'000, 1'000'000);
  const Folded folded = Fold(count, [count](uint64_t id) {
    SpanLoad load = Quiet(id);
    if (id == count / 3 || id == count) load.writes_per_second = 50;
    if (id == 100) load.size_bytes = 1'000;
    return load;
  });
  REQUIRE(folded.IsAlone(count / 3));
  REQUIRE(folded.IsAlone(count));
  REQUIRE(folded.IsAlone(100));
  REQUIRE(folded.grid.size() >= 64);
}

TEST_CASE("the busiest of too many hot regions stand alone, in any order", "[pd][profile]") {
  std::vector<std::string> grid;
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const uint64_t count = 257 + random.Uniform(seed % 2 == 0 ? 20'000 : 1'000);
    std::vector<SpanLoad> loads(count + 1);
    std::set<std::pair<uint64_t, uint64_t>, std::greater<>> ranking;
    for (uint64_t id = 1; id <= count; ++id) {
      if (random.OneIn(10)) loads[id].size_bytes = random.Uniform(1'000);
      if (!random.OneIn(5)) continue;
      loads[id].reads_per_second = (seed % 3 == 0 ? id : random.Uniform(count)) * count + id;
      ranking.emplace(loads[id].requests(), id);
    }
    const Folded folded = Fold(
        count, [&loads](uint64_t id) { return loads[id]; }, grid);
    grid = folded.grid;
    auto busy = ranking.begin();
    for (int i = 0; i < 20; ++i, ++busy) REQUIRE(folded.IsAlone(busy->second));
  }
}

TEST_CASE("borders stay while regions are added and the load moves", "[pd][profile]") {
  const Folded first = Fold(10'000, Quiet);
  REQUIRE(Fold(10'000, Quiet, first.grid).grid == first.grid);
  // There are 30 more regions before all others, and 500 after them.
  const auto hot = [](uint64_t id) { return id == 77 ? SpanLoad{9'000} : Quiet(id); };
  const Folded next = Fold(10'530, hot, first.grid, /*first_key=*/970);
  REQUIRE(
      std::includes(next.grid.begin(), next.grid.end(), first.grid.begin() + 1, first.grid.end()));
}

struct World : ReportedCluster {
  World() : ReportedCluster(3) {}

  const KeyProfile* Run(int seconds = 1) {
    for (int i = 0; i < seconds; ++i) {
      PassSeconds(1);
      sweep.Continue(cluster, now_ms);
    }
    return sweep.latest().get();
  }

  KeySweep sweep{/*last_id=*/7, /*page_regions=*/10};
};

TEST_CASE("load appears in the next profile, and ends with its reports", "[pd][profile]") {
  World world;
  REQUIRE(world.Run(5) == nullptr);
  RegionReport& report = world.AddRegion({2, 1, 3});
  REQUIRE(world.Run()->id == 8);
  report.stats = {.size_bytes = 5, .reads_per_second = 300, .writes_per_second = 20};
  world.Report(report);
  REQUIRE(world.Run(9)->id == 8);
  const KeySpan span = world.Run()->spans.at(0);
  REQUIRE(span.load.reads_per_second == 300);
  REQUIRE(span.load.writes_per_second == 20);
  REQUIRE(span.leader_store == 2);
  REQUIRE(span.stores.size() == 3);
  report.is_asleep = GENERATE(false, true);
  if (report.is_asleep) world.Report(report);
  const SpanLoad later = world.Run(10)->spans.at(0).load;
  REQUIRE(later.requests() == 0);
  REQUIRE(later.size_bytes == 5);
}

TEST_CASE("after PD's start, a profile without sizes is soon replaced", "[pd][profile]") {
  World world;
  RegionReport report = ReportedCluster(3).AddRegion({1, 2, 3});
  report.region.start_key = std::string(300, '0');
  world.cluster.Load(report.region);
  REQUIRE(world.Run(2)->spans.at(0).start_key.size() == kSpanKeyBytesMax);
  report.stats.size_bytes = 5;
  world.Report(report);
  REQUIRE(world.Run(2)->spans.at(0).load.size_bytes == 5);
}

TEST_CASE("a sweep takes one page in each tick, and survives a merge", "[pd][profile]") {
  World world;
  for (int i = 0; i < 25; ++i) world.AddRegion({1, 2, 3});
  REQUIRE(world.Run() == nullptr);
  RegionReport& left = world.regions[10];
  left.region.end_key = world.regions[11].region.end_key;
  ++left.region.epoch.version;
  world.Report(left);
  REQUIRE(world.Run() == nullptr);
  const std::vector<KeySpan>& spans = world.Run()->spans;
  REQUIRE(spans.size() == 24);
  for (size_t i = 1; i < spans.size(); ++i) REQUIRE(spans[i - 1].start_key < spans[i].start_key);
}

}  // namespace
}  // namespace nokv::pd::key_sweep_test
