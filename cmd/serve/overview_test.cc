#include "cmd/serve/overview.h"

#include <catch2/catch.hpp>

namespace nokv::serve::overview_test {
namespace {

// Returns the report of a store with healthy replicas of the regions 1 to `count`.
store::Report ReportWith(uint64_t count) {
  store::Report report;
  report.peers.resize(count);
  for (uint64_t i = 0; i < count; ++i) {
    store::PeerStatus& peer = report.peers[i];
    peer.region.id = i + 1;
    peer.leader = 1;
    peer.is_leader = i % 2 == 0;
  }
  return report;
}

TEST_CASE("an overview counts all replicas, and names only those that matter most", "[serve]") {
  store::Report report = ReportWith(10'000);
  report.peers[9'999].leader = 0;
  report.peers[9'000].lag = 5;
  report.peers[8'000].may_need_copy = true;
  const Overview overview = OverviewOf(report);
  CHECK(overview.regions == 10'000);
  CHECK(overview.regions_led == 5'000);
  CHECK(overview.regions_without_leader == 1);
  CHECK(overview.lag_max == 5);
  REQUIRE(overview.peers.size() == kPeersShownMax);
  CHECK(overview.peers[0].region.id.number == 1);
  CHECK(overview.peers[kPeersShownMax - 3].region.id.number == 8'001);
  CHECK(overview.peers[kPeersShownMax - 2].region.id.number == 9'001);
  CHECK(overview.peers[kPeersShownMax - 1].region.id.number == 10'000);
}

TEST_CASE("an overview counts the sleeping replicas that the report leaves out", "[serve]") {
  store::Report report = ReportWith(10);
  report.asleep = {.peers = 94, .omitted_peers = 90, .omitted_leaders = 30};
  report.stores.insert(7);
  const Overview overview = OverviewOf(report);
  CHECK(overview.regions == 100);
  CHECK(overview.regions_led == 35);
  CHECK(overview.regions_asleep == 94);
  CHECK(overview.stores.contains(7));
}

TEST_CASE("an overview has a limited number of regions with old locks", "[serve]") {
  store::Report report = ReportWith(10'000);
  CHECK(OverviewOf(report).old_locks.empty());
  for (store::PeerStatus& peer : report.peers) peer.has_old_locks = peer.is_leader;
  const Overview overview = OverviewOf(report);
  REQUIRE(overview.old_locks.size() == kOldLockRegionsMax);
  CHECK(overview.old_locks[1].id.number == 3);
}

}  // namespace
}  // namespace nokv::serve::overview_test
