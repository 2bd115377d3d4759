// Tests what PD knows after splits and merges: regions, estimates, sums and pinned boundaries.
#include "engine/base/random.h"
#include "pd/model/cluster.h"
#include "pd/model/health.h"

#include <catch2/catch.hpp>

#include <set>
#include <string>
#include <utility>
#include <vector>

namespace nokv::pd::splits_test {
namespace {

// All regions have the same peers, as after splits.
RegionReport ReportOf(uint64_t id, std::string start, std::string end, uint64_t version) {
  return {.region = {.id = RegionId{id},
                     .start_key = std::move(start),
                     .end_key = std::move(end),
                     .epoch = {version, 1},
                     .peers = {{PeerId{11}, StoreId{1}}, {PeerId{12}, StoreId{2}}}},
          .leader = PeerId{11},
          .term = 1};
}

// One region with all keys and 1,000 bytes. It has two voters, and should have three.
struct Fixture {
  Cluster cluster{LivenessOptions()};
  RegionReport left = ReportOf(1, "", "m", 2);
  RegionReport right = ReportOf(2, "m", "", 2);

  Fixture() {
    cluster.LoadVersion(kSplitsVersion);
    RegionReport whole = ReportOf(1, "", "", 1);
    cluster.Load(whole.region, 3);
    whole.stats = {.size_bytes = 1'000, .reads_per_second = 600};
    Apply(whole);
  }

  Applied Apply(const RegionReport& report) {
    const RegionOutcome outcome = cluster.Apply(report);
    REQUIRE(std::holds_alternative<Applied>(outcome));
    return std::get<Applied>(outcome);
  }

  const KnownRegion& At(std::string_view key) const {
    const KnownRegion* const known = cluster.regions().FindByKey(key);
    REQUIRE(known != nullptr);
    return *known;
  }
};

TEST_CASE("the report of a split leaves no key without a region", "[pd][model]") {
  Fixture fixture;
  fixture.left.children = {fixture.right.region};
  fixture.left.stats.size_bytes = 900;
  fixture.left.received_ms = 77;
  REQUIRE(fixture.Apply(fixture.left).dirty == std::vector{RegionId{1}, RegionId{2}});
  REQUIRE(fixture.At("x").region == fixture.right.region);
  REQUIRE(fixture.At("x").leader == kNoPeer);
  REQUIRE(fixture.At("x").stats.size_bytes == 100);
  REQUIRE_FALSE(fixture.At("x").has_stats);
  REQUIRE(fixture.At("a").split_ms == 77);
  REQUIRE(fixture.At("x").split_ms == 77);

  fixture.Apply(fixture.right);
  REQUIRE(fixture.Apply(fixture.left).dirty.empty());
  REQUIRE(fixture.At("x").leader == PeerId{11});
}

TEST_CASE("a child that reports first leaves no key without a region", "[pd][model]") {
  Fixture fixture;
  REQUIRE(fixture.Apply(fixture.right).dirty == std::vector{RegionId{2}, RegionId{1}});
  REQUIRE(fixture.At("a").region == fixture.left.region);
  REQUIRE(fixture.At("a").leader == PeerId{11});
  REQUIRE(std::holds_alternative<Stale>(fixture.cluster.Apply(ReportOf(1, "", "", 1))));
  REQUIRE(fixture.Apply(fixture.left).dirty.empty());
}

TEST_CASE("all parts of a split want its number of replicas, in any order of reports",
          "[pd][model]") {
  const std::vector parts = {ReportOf(1, "", "g", 3), ReportOf(3, "g", "m", 3),
                             ReportOf(2, "m", "", 2)};
  using Order = std::vector<size_t>;
  for (const Order& order : {Order{0, 1, 2}, Order{1, 0, 2}, Order{2, 1, 0}, Order{0, 2, 1}}) {
    Fixture fixture;
    for (const size_t part : order) fixture.Apply(parts[part]);
    for (const char* const key : {"a", "h", "x"}) REQUIRE(fixture.At(key).replicas_wanted == 3);
    REQUIRE(fixture.cluster.regions_with_few_voters().size() == 3);
  }
}

TEST_CASE("a child that was merged meanwhile does not come back", "[pd][model]") {
  Fixture fixture;
  RegionReport merged = ReportOf(1, "", "", 3);
  merged.children = {fixture.right.region};
  fixture.Apply(merged);
  REQUIRE(fixture.cluster.regions().size() == 1);
  REQUIRE(fixture.At("x").region == merged.region);
}

TEST_CASE("a report with an impossible child changes nothing", "[pd][model]") {
  Fixture fixture;
  for (const RegionReport& child :
       {ReportOf(1, "m", "", 2), ReportOf(2, "m", "", 3), ReportOf(2, "m", "a", 2)}) {
    fixture.left.children = {child.region};
    REQUIRE(std::holds_alternative<Refused>(fixture.cluster.Apply(fixture.left)));
    REQUIRE(fixture.At("x").region.epoch.version == 1);
  }
}

TEST_CASE("sizes are estimates from a split or merge until they are reported", "[pd][model]") {
  Fixture fixture;
  fixture.left.has_stats = false;
  fixture.left.children = {fixture.right.region};
  fixture.left.received_ms = 77;
  fixture.Apply(fixture.left);
  REQUIRE(fixture.At("a").stats.size_bytes == 500);
  REQUIRE(fixture.cluster.index().by_size().empty());

  RegionReport merged = ReportOf(1, "", "", 3);
  merged.has_stats = false;
  merged.received_ms = 99;
  fixture.Apply(merged);
  REQUIRE(fixture.At("a").stats.size_bytes == 1'000);
  REQUIRE(fixture.At("a").split_ms == 77);
  REQUIRE(fixture.cluster.LoadOf(StoreId{2}).bytes == 1'000);
}

TEST_CASE("a new leader's rates count only when it has measured them", "[pd][model]") {
  Fixture fixture;
  RegionReport report = ReportOf(1, "", "", 1);
  report.leader = PeerId{12};
  report.term = 2;
  report.received_ms = 100'000;
  fixture.Apply(report);
  REQUIRE(fixture.cluster.LoadOf(StoreId{1}).requests == 0);
  REQUIRE(fixture.cluster.LoadOf(StoreId{2}).requests == 600);
  report.received_ms += kRatesSettleMs;
  report.stats.writes_per_second = 5;
  fixture.Apply(report);
  REQUIRE(fixture.cluster.LoadOf(StoreId{2}).requests == 5);
}

TEST_CASE("a sleeping region keeps its leader while the store reports", "[pd][model]") {
  Fixture fixture;
  RegionReport report = ReportOf(1, "", "", 1);
  report.is_asleep = true;
  fixture.Apply(report);
  REQUIRE(fixture.cluster.index().asleep() == 1);
  REQUIRE(fixture.cluster.index().requests() == 0);
  HealthWatch watch{HealthOptions()};
  const StoreReport store{
      .id = StoreId{1}, .identity = 1, .address = "s1:1", .cluster_version_max = kSplitsVersion};
  uint64_t now_ms = 0;
  for (; now_ms < 100'000; now_ms += 1'000) {
    REQUIRE(fixture.cluster.Apply(store, now_ms).ok());
    watch.Observe(fixture.cluster, now_ms);
    REQUIRE(watch.latest().regions_without_leader == 0);
  }
  for (; now_ms < 110'000; now_ms += 1'000) watch.Observe(fixture.cluster, now_ms);
  REQUIRE(watch.latest().regions_without_leader == 1);
}

TEST_CASE("the sums of stores stay exact, whatever is reported", "[pd][model]") {
  Random random(1);
  Cluster cluster{LivenessOptions()};
  for (uint64_t step = 0; step < 2'000; ++step) {
    const uint64_t start = 10 + random.Uniform(40);
    RegionReport report = ReportOf(1 + random.Uniform(20), std::to_string(start),
                                   std::to_string(start + 1 + random.Uniform(5)), 1 + step / 3);
    if (const KnownRegion* const known = cluster.regions().Find(report.region.id);
        known != nullptr && random.OneIn(2)) {
      report.region = known->region;
    }
    report.leader = PeerId{11 + random.Uniform(2)};
    report.stats = {.size_bytes = random.Uniform(100), .reads_per_second = random.Uniform(3)};
    report.has_stats = !random.OneIn(4);
    if (random.OneIn(3)) report.pending_peers = {PeerId{12}};
    cluster.Apply(report);
  }
  StoreLoad second;
  size_t measured = 0;
  for (const KnownRegion* const known : cluster.regions().Scan("", "", 100)) {
    second.bytes += known->stats.size_bytes;
    second.peers_catching_up += known->pending_peers.size();
    if (known->leader == PeerId{12}) second.requests += known->stats.requests();
    if (known->has_stats) ++measured;
  }
  REQUIRE(second.bytes > 0);
  REQUIRE(cluster.LoadOf(StoreId{2}).bytes == second.bytes);
  REQUIRE(cluster.LoadOf(StoreId{2}).peers_catching_up == second.peers_catching_up);
  REQUIRE(cluster.LoadOf(StoreId{2}).requests == second.requests);
  REQUIRE(cluster.index().by_size().size() == measured);
}

TEST_CASE("a kept border is unmet while it is inside a region", "[pd][model]") {
  Fixture fixture;
  const PinnedBoundaries& boundaries = fixture.cluster.boundaries();
  REQUIRE(fixture.cluster.KeepBoundary("m").ok());
  REQUIRE(boundaries.unmet().contains("m"));
  fixture.Apply(fixture.right);
  REQUIRE(boundaries.unmet().empty());
  fixture.Apply(ReportOf(1, "", "", 3));  // The merge had begun before the boundary was set.
  REQUIRE(boundaries.unmet().contains("m"));
  REQUIRE(fixture.cluster.ReleaseBoundary("m").ok());
  REQUIRE(boundaries.unmet().empty());
}

TEST_CASE("a wrong border is refused, and changes nothing", "[pd][model]") {
  Fixture fixture;
  Cluster& cluster = fixture.cluster;
  fixture.Apply(fixture.left);
  REQUIRE(cluster.KeepBoundary("c").ok());
  REQUIRE(absl::IsFailedPrecondition(cluster.KeepBoundary("c")));
  REQUIRE(absl::IsFailedPrecondition(cluster.KeepBoundary("x")));  // No region has this key.
  REQUIRE(absl::IsFailedPrecondition(cluster.ReleaseBoundary("d")));
  REQUIRE(absl::IsInvalidArgument(cluster.KeepBoundary("")));
  REQUIRE(absl::IsInvalidArgument(cluster.KeepBoundary(std::string(kBoundaryBytesMax + 1, 'a'))));
  REQUIRE(cluster.boundaries().kept() == std::set<std::string>{"c"});
}

TEST_CASE("the borders of a topology are kept, and those of splits are not", "[pd][model]") {
  Cluster cluster{LivenessOptions()};
  cluster.Load(ReportOf(1, "", "c", 5).region);
  cluster.LoadVersion(kSplitsVersion);
  cluster.Apply(ReportOf(2, "c", "m", 1));  // Its store has another topology file than PD.
  cluster.Apply(ReportOf(3, "f", "m", 2));
  REQUIRE(cluster.boundaries().kept() == std::set<std::string>{"c", "m"});
  REQUIRE(cluster.ReleaseBoundary("c").ok());
  cluster.Apply(ReportOf(2, "c", "f", 2));
  REQUIRE_FALSE(cluster.boundaries().IsKept("c"));
}

TEST_CASE("a PD that has replaced a lost one keeps no borders of splits when it restarts",
          "[pd][model]") {
  Cluster cluster{LivenessOptions()};
  cluster.Load(StoreRecord{.id = StoreId{3}}, 0);  // A host that has not reported yet.
  cluster.Load(ReportOf(1, "", "c", 5).region);
  cluster.Apply(ReportOf(2, "c", "f", 5));
  cluster.Load(ReportOf(3, "m", "", 1).region);
  REQUIRE(cluster.boundaries().kept() == std::set<std::string>{"m"});
}

TEST_CASE("the copy of a move is neither a repair nor a problem", "[pd][model]") {
  Cluster cluster{LivenessOptions()};
  REQUIRE(cluster.Apply({.id = StoreId{3}, .identity = 3, .address = "s3:1"}, 0).ok());
  RegionReport report = ReportOf(1, "", "", 1);
  report.region.peers.push_back({PeerId{14}, StoreId{3}, PeerRole::kLearner});
  report.left_behind_peers = {PeerId{14}};
  cluster.Apply(report);
  HealthWatch watch{HealthOptions()};
  cluster.BeginMove(RegionId{1}, {.from = StoreId{2}, .to = StoreId{3}});
  watch.Observe(cluster, 0);
  REQUIRE(cluster.regions_in_repair().empty());
  REQUIRE(watch.latest().behind.empty());
  REQUIRE(watch.latest().stores.at(0).peers_left_behind == 0);
  cluster.EndMove(RegionId{1});
  watch.Observe(cluster, 1'000);
  REQUIRE(cluster.regions_in_repair().size() == 1);
  REQUIRE(watch.latest().stores.at(0).peers_left_behind == 1);
}

}  // namespace
}  // namespace nokv::pd::splits_test
