// For the tests of this folder: a cluster whose stores and regions report what the test says.
//
// Thread-safety: none.
#pragma once

#include "engine/base/random.h"
#include "pd/model/cluster.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace nokv::pd {

struct ReportedCluster {
  explicit ReportedCluster(uint64_t store_count) {
    for (uint64_t id = 1; id <= store_count; ++id) {
      stores[id] = {.id = StoreId{id},
                    .identity = id,
                    .address = fmt::format("s{}:1", id),
                    .stats = {.replicas_behind = 0},
                    .cluster_version_max = kClusterVersionMax,
                    .process = id};
    }
    ReportStores();
  }

  static std::string KeyOf(uint64_t id) { return fmt::format("{:09}", id); }

  static PeerId PeerOf(uint64_t store) { return PeerId{100 + store}; }

  // Adds the next region, and reports it. The first store leads it.
  RegionReport& AddRegion(const std::vector<uint64_t>& hosts) {
    const uint64_t id = regions.size() + 1;
    RegionReport& report = regions[id];
    report = {.region = {.id = RegionId{id},
                         .start_key = KeyOf(id),
                         .end_key = KeyOf(id + 1),
                         .epoch = {2, 1}},
              .leader = PeerOf(hosts.front()),
              .term = 1};
    for (const uint64_t host : hosts) report.region.peers.push_back({PeerOf(host), StoreId{host}});
    Report(report);
    return report;
  }

  void Report(RegionReport report) {
    report.received_ms = now_ms;
    if (!std::holds_alternative<Applied>(cluster.Apply(std::move(report)))) FAIL("not applied");
  }

  void ChangePeers(RegionReport& report, std::vector<Peer> peers) {
    report.region.peers = std::move(peers);
    ++report.region.epoch.conf_version;
    Report(report);
  }

  void ReportStores() {
    for (const auto& [id, report] : stores) {
      if (!stopped.contains(id) && !cluster.Apply(report, now_ms).ok()) FAIL("not applied");
    }
  }

  void PassSeconds(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      now_ms += 1'000;
      ReportStores();
    }
  }

  // Gives the region any peers, roles and troubles, and reports it. The leader stays a voter.
  void Scramble(RegionReport& report, Random& random) {
    const Peer leader = *report.region.FindPeer(report.leader);
    if (random.OneIn(2)) {
      report.region.peers = {leader};
      for (const auto& [id, store] : stores) {
        if (store.id == leader.store || random.OneIn(4)) continue;
        const auto role = static_cast<PeerRole>(random.OneIn(4) ? 1 + random.Uniform(4) : 1);
        report.region.peers.push_back({PeerOf(id), store.id, role});
      }
      ++report.region.epoch.conf_version;
    }
    for (std::vector<PeerId>* const list : {&report.pending_peers, &report.down_peers,
                                            &report.left_behind_peers, &report.quarantined_peers}) {
      list->clear();
      for (const Peer& peer : report.region.peers) {
        if (peer.id != report.leader && random.OneIn(25)) list->push_back(peer.id);
      }
    }
    Report(report);
  }

  static bool Has(const std::vector<PeerId>& peers, PeerId peer) {
    return std::find(peers.begin(), peers.end(), peer) != peers.end();
  }

  // True if the voters on `serving` are a majority in each half of the configuration.
  static bool HasMajority(const Region& region, const std::set<uint64_t>& serving) {
    for (const PeerRole other_half : {PeerRole::kIncomingVoter, PeerRole::kDemotingVoter}) {
      int lead = 0;
      for (const Peer& peer : region.peers) {
        if (peer.role == PeerRole::kLearner || peer.role == other_half) continue;
        lead += serving.contains(peer.store) ? 1 : -1;
      }
      if (lead <= 0) return false;
    }
    return true;
  }

  uint64_t now_ms = 1'000'000;
  Cluster cluster{LivenessOptions{}};
  std::map<uint64_t, StoreReport> stores;
  std::set<uint64_t> stopped;  // These stores don't report.
  std::map<uint64_t, RegionReport> regions;
};

}  // namespace nokv::pd
