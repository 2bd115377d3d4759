#include "pd/model/joining.h"

#include <catch2/catch.hpp>

namespace nokv::pd::joining_test {
namespace {

using Catch::Contains;

StoreReport StoreOf(uint64_t id) {
  return {.id = StoreId{id},
          .identity = id,
          .address = fmt::format("s{}:1", id),
          .cluster_version_max = kClusterVersionMax,
          .incarnation = kIncarnationFirst};
}

void Report(Cluster& cluster, const StoreReport& report) {
  const absl::StatusOr<StoreOutcome> outcome = cluster.Apply(report, 0);
  REQUIRE(outcome.ok());
  REQUIRE(std::holds_alternative<StoreAdmitted>(*outcome));
}

TEST_CASE("a directory gets its ID again, and a running store keeps its address", "[pd][model]") {
  Cluster cluster{LivenessOptions()};
  REQUIRE(NextStoreId(cluster) == StoreId{1});
  Report(cluster, StoreOf(4));
  REQUIRE(NextStoreId(cluster) == StoreId{5});
  REQUIRE(**CheckJoin(cluster, {.identity = 4, .address = "s4:1"}, 0) == StoreId{4});
  const JoinRequest other{.identity = 9, .address = "s4:1"};
  REQUIRE(absl::IsFailedPrecondition(CheckJoin(cluster, other, kTakeoverMs - 1).status()));
  REQUIRE_FALSE(CheckJoin(cluster, other, kTakeoverMs)->has_value());
  REQUIRE(absl::IsInvalidArgument(CheckJoin(cluster, {.address = "s:1"}, 0).status()));
  REQUIRE(absl::IsInvalidArgument(CheckJoin(cluster, {.identity = 9}, 0).status()));
}

TEST_CASE("only a cluster that can't have regions gets a first one", "[pd][model]") {
  Cluster cluster{LivenessOptions()};
  Report(cluster, StoreOf(1));
  cluster.Load({.id = StoreId{7}, .identity = 7}, 0);  // It has joined, and died at once.
  REQUIRE(MayFound(cluster, StoreId{1}));
  StoreReport other = StoreOf(2);
  SECTION("another store has regions") {
    other.has_regions = true;
    Report(cluster, other);
  }
  SECTION("an older program can't say whether it has regions") {
    other.cluster_version_max = kSplitsVersion - 1;
    Report(cluster, other);
  }
  SECTION("an earlier PD has admitted a store") {
    other.incarnation = kIncarnationFirst + 1;
    Report(cluster, other);
  }
  SECTION("a known store has not reported since the start") {
    cluster.Load({.id = other.id, .identity = other.identity, .address = other.address}, 0);
  }
  SECTION("the topology names a region") { cluster.Load(FirstRegionOn(StoreId{2})); }
  REQUIRE_FALSE(MayFound(cluster, StoreId{1}));
}

TEST_CASE("another store becomes the founder only when the first one is removed", "[pd][model]") {
  Cluster cluster{LivenessOptions()};
  Report(cluster, StoreOf(1));
  cluster.SetFounder(StoreId{1});
  Report(cluster, StoreOf(2));
  REQUIRE_THAT(ExplainNoRegions(cluster), Contains("`nokv store forget 1`"));
  REQUIRE(cluster.SetIntent(StoreId{1}, StoreIntent::kDraining, 0).ok());
  REQUIRE_FALSE(MayFound(cluster, StoreId{2}));
  REQUIRE(cluster.SetIntent(StoreId{1}, StoreIntent::kTombstone, 0).ok());
  REQUIRE(MayFound(cluster, StoreId{2}));
}

TEST_CASE("one store alone is healthy, and its region wants more replicas when others join",
          "[pd][model]") {
  Cluster cluster{LivenessOptions()};
  Report(cluster, StoreOf(1));
  cluster.SetFounder(StoreId{1});
  const Region first = FirstRegionOn(StoreId{1});
  cluster.Apply({.region = first, .leader = first.peers.front().id, .term = 1});
  cluster.Load({.id = StoreId{2}, .identity = 2}, 0);
  cluster.FindLeavingStores(0);
  REQUIRE(cluster.regions().Find(first.id)->replicas_wanted == kReplicasUsual);
  REQUIRE(cluster.regions_in_repair().empty());
  Report(cluster, StoreOf(2));
  cluster.FindLeavingStores(0);
  REQUIRE(cluster.regions_with_few_voters().size() == 1);
}

TEST_CASE("a store that joined and never reported does not hold the version back", "[pd][model]") {
  Cluster cluster{LivenessOptions()};
  cluster.Load(FirstRegionOn(StoreId{1}));
  cluster.Load({.id = StoreId{2}, .identity = 2}, 0);
  Report(cluster, StoreOf(1));
  REQUIRE(cluster.RaiseVersion(0));
}

}  // namespace
}  // namespace nokv::pd::joining_test
