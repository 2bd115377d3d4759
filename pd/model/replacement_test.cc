#include "pd/model/replacement.h"

#include "pd/model/unknown_hosts.h"

#include <catch2/catch.hpp>

namespace nokv::pd::replacement_test {
namespace {

using Catch::Contains;

// Stores report every second, and remember PD's answers as real ones do.
struct Site {
  explicit Site(uint64_t stores) {
    for (uint64_t id = 1; id <= stores; ++id) Start(id, id);
    Place({1, 2, 3});
    Pass(3);
  }

  void Start(uint64_t id, uint64_t machine) {
    running[id] = {.id = StoreId{id},
                   .identity = id,
                   .address = fmt::format("m{}:1", machine),
                   .cluster_version_max = kClusterVersionMax,
                   .process = now_ms};
    missing[id] = "not admitted";
  }

  void Place(const std::vector<uint64_t>& stores) {
    region.peers.clear();
    for (const uint64_t id : stores) region.peers.push_back({PeerId{id}, StoreId{id}});
    ++region.epoch.conf_version;
    cluster->Apply({.region = region, .leader = region.peers.front().id, .term = 1});
  }

  void Pass(int seconds) {
    for (int second = 0; second < seconds; ++second) {
      now_ms += 1'000;
      for (auto& [id, report] : running) {
        if (std::holds_alternative<StoreRefused>(*cluster->Apply(report, now_ms))) continue;
        missing[id] = MissingRedundancy(*cluster, report, now_ms);
        report.stats.awaits_redundancy = !missing[id].empty();
        report.accepted_for_ms += 1'000;
      }
      cluster->FindLeavingStores(now_ms);
    }
  }

  void RestartPd() {
    auto next = std::make_unique<Cluster>(LivenessOptions());
    for (const auto& [id, store] : cluster->stores()) next->Load(store.record, now_ms);
    next->Load(region);
    cluster = std::move(next);
  }

  bool Repairs() const { return !cluster->regions_in_repair().empty(); }

  std::unique_ptr<Cluster> cluster = std::make_unique<Cluster>(LivenessOptions());
  Region region{.id = RegionId{1}};
  uint64_t now_ms = 1'000;
  std::map<uint64_t, StoreReport> running;
  std::map<uint64_t, std::string> missing;
};

TEST_CASE("a store at the address of another one waits for the repair", "[pd][model]") {
  Site site(5);
  site.running.erase(3);
  site.Start(6, 3);
  site.Pass(3);
  if (GENERATE(false, true)) {
    site.RestartPd();
    site.Pass(1);
  }
  REQUIRE(site.Repairs());
  REQUIRE_THAT(site.missing[6], Contains("replaces store 3"));
  REQUIRE(site.missing[4].empty());
  site.Place({1, 2, GENERATE(uint64_t{4}, uint64_t{6})});
  site.Pass(2);
  REQUIRE(site.missing[6].empty());
}

TEST_CASE("an old directory that returns replaces its replacement", "[pd][model]") {
  Site site(3);
  site.running.erase(3);
  site.Start(4, 3);
  site.Pass(3);
  const bool was_repaired = GENERATE(false, true);
  if (was_repaired) site.Place({1, 2, 4});
  site.running.erase(4);
  site.Start(3, 3);
  site.Pass(5);
  REQUIRE(site.Repairs() == was_repaired);
  REQUIRE(site.missing[3].empty() == !was_repaired);
}

TEST_CASE("a store at a new address waits for one that has just ended", "[pd][model]") {
  Site site(3);
  site.running.erase(3);
  site.Start(4, 4);
  for (int second = 0; second < 10; ++second) {
    site.Pass(1);
    REQUIRE_FALSE(site.missing[4].empty());
    REQUIRE_FALSE(site.Repairs());
  }
  SECTION("it was only restarted") { site.Start(3, 3); }
  SECTION("it stays away") {
    site.Pass(10);
    REQUIRE(site.Repairs());
    site.Place({1, 2, 4});
  }
  site.Pass(2);
  REQUIRE(site.missing[4].empty());
}

TEST_CASE("late reports of a store that has ended don't make a new store ready", "[pd][model]") {
  Site site(3);
  StoreReport late = site.running[3];
  site.running.erase(3);
  site.Start(4, 4);
  site.Pass(2);
  // The first was overtaken by later ones. The last was sent when the one before it had timed out.
  const uint64_t next = late.accepted_for_ms;
  for (const uint64_t age_ms : {next - 2'000, next, next + 2'000}) {
    late.accepted_for_ms = age_ms;
    REQUIRE(std::holds_alternative<StoreAdmitted>(*site.cluster->Apply(late, site.now_ms)));
    site.Pass(1);
    REQUIRE_THAT(site.missing[4], Contains("until store 3 reports"));
  }
}

TEST_CASE("a report of an old program counts 500 ms after a new store's start", "[pd][model]") {
  Site site(3);
  StoreReport old = site.running[3];
  old.process = 0;
  old.accepted_for_ms = 0;
  site.running.erase(3);
  site.Pass(20);
  REQUIRE(std::holds_alternative<StoreAdmitted>(*site.cluster->Apply(old, site.now_ms)));
  site.Start(4, 4);
  site.Pass(1);
  const uint64_t delay_ms = GENERATE(400U, 600U);
  site.cluster->Apply(old, site.now_ms + delay_ms).IgnoreError();
  site.Pass(2);
  REQUIRE(site.missing[4].empty() == (delay_ms > 500));
}

TEST_CASE("an old directory that returns at a third address waits, too", "[pd][model]") {
  Site site(3);
  site.running.erase(3);
  site.Start(4, 4);
  site.Pass(21);
  site.region.peers.push_back({PeerId{4}, StoreId{4}, PeerRole::kLearner});
  ++site.region.epoch.conf_version;
  site.cluster->Apply({.region = site.region, .leader = PeerId{1}, .term = 1});
  site.running.erase(4);
  site.Start(3, 5);
  site.Pass(5);
  REQUIRE_THAT(site.missing[3], Contains("store 4"));
}

TEST_CASE("an empty store can't take its old ID by reaching an empty PD first", "[pd][model]") {
  Site site(3);
  Cluster cluster{LivenessOptions()};
  cluster.Load(site.region);
  FirstStarts starts;
  StoreReport& empty = site.running[1];
  StoreReport& other = site.running[2];
  empty.incarnation = kIncarnationFirst;
  REQUIRE(absl::IsUnavailable(starts.Check(cluster, empty)));
  const bool is_new_cluster = GENERATE(false, true);
  other.incarnation = kIncarnationFirst + (is_new_cluster ? 0 : 1);
  REQUIRE(starts.Check(cluster, other).ok());
  REQUIRE(cluster.Apply(other, 0).ok());
  REQUIRE(starts.Check(cluster, empty).ok());
  REQUIRE(std::holds_alternative<StoreAdmitted>(*cluster.Apply(empty, 0)) == is_new_cluster);
}

TEST_CASE("a spare store that was ready does not hasten a repair", "[pd][model]") {
  Site site(4);
  site.running.erase(3);
  site.Pass(60);
  REQUIRE_FALSE(site.Repairs());
  REQUIRE(site.missing[4].empty());
}

TEST_CASE("a new store waits for regions with too few replicas", "[pd][model]") {
  Site site(3);
  site.Place({1, 2});
  site.Start(4, 4);
  site.Pass(5);
  REQUIRE_THAT(site.missing[4], Contains("too few replicas"));
}

TEST_CASE("a new directory waits while unknown regions may name its ID", "[pd][model]") {
  Site site(3);
  Cluster cluster{LivenessOptions()};
  site.Start(1, 1);
  StoreReport& empty = site.running[1];
  empty.incarnation = kIncarnationFirst;
  empty.has_regions = GENERATE(false, true);
  REQUIRE(absl::IsUnavailable(CheckUnknownHost(cluster, empty, /*is_recovery=*/true)));
  REQUIRE(CheckUnknownHost(cluster, empty, /*is_recovery=*/false).ok() == empty.has_regions);
  StoreReport& survivor = site.running[2];
  survivor.incarnation = kIncarnationFirst + 1;
  REQUIRE(CheckUnknownHost(cluster, survivor, /*is_recovery=*/true).ok());
  REQUIRE(cluster.Apply(survivor, 0).ok());
  REQUIRE(absl::IsUnavailable(CheckUnknownHost(cluster, empty, /*is_recovery=*/false)));
  cluster.Load(site.region);
  REQUIRE(CheckUnknownHost(cluster, empty, /*is_recovery=*/true).ok());
  REQUIRE(std::holds_alternative<StoreRefused>(*cluster.Apply(empty, 0)));
  empty.id = StoreId{4};
  REQUIRE(CheckUnknownHost(cluster, empty, /*is_recovery=*/true).ok());
}

}  // namespace
}  // namespace nokv::pd::replacement_test
