// For tests of repairs: a cluster whose stores live and die, and whose regions carry out PD's
// orders.
//
// Each Step() is one second. Stores and leaders that are alive report, PD decides, and leaders
// carry out orders that are still valid.
//
// Thread-safety: none.
#pragma once

#include "engine/base/random.h"
#include "pd/schedule/replica_repair.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

namespace nokv::pd {

class RepairWorld {
 public:
  struct Host {
    bool is_alive = true;
    bool is_draining = false;
    bool gets_copies = true;  // False: leaders can't reach it, although PD can.
    StoreLocation location = {};
    StoreStats stats = {};
  };

  struct Pd {
    Cluster cluster{{.disconnected_after_ms = 5'000, .down_after_ms = 30'000}};
    OperatorBook book{OperatorLimits{}};
    RepairCursor cursor;
  };

  explicit RepairWorld(uint64_t seed = 1) : random(seed) {}

  void AddStore(uint64_t id, StoreLocation location = {}) {
    hosts[StoreId{id}].location = std::move(location);
    next_id = std::max(next_id, id + 1);
  }

  // Adds a region with peers on `stores`. The first store leads it.
  Region& AddRegion(const std::vector<uint64_t>& stores) {
    const uint64_t id = next_id++;
    RegionReport report{.region = {.id = RegionId{id},
                                   .start_key = fmt::format("{:06}", id),
                                   .end_key = fmt::format("{:06}!", id)},
                        .leader = PeerId{next_id},
                        .term = 1};
    for (const uint64_t store : stores) {
      report.region.peers.push_back({PeerId{next_id++}, StoreId{store}});
    }
    reports.push_back(std::move(report));
    return reports.back().region;
  }

  void Drain(uint64_t store) {
    hosts[StoreId{store}].is_draining = true;
    REQUIRE(pd->cluster.SetIntent(StoreId{store}, StoreIntent::kDraining, now_ms).ok());
  }

  // Restarts PD. It forgets everything that it doesn't save: operators, leaders, and when stores
  // reported.
  void RestartPd() {
    auto next = std::make_unique<Pd>();
    for (const auto& [id, store] : pd->cluster.stores()) next->cluster.Load(store.record, now_ms);
    for (const RegionReport& report : reports) {
      const KnownRegion* const known = pd->cluster.regions().Find(report.region.id);
      next->cluster.Load(report.region, known == nullptr ? 0 : known->replicas_wanted);
    }
    pd = std::move(next);
  }

  void ForgetOperators() { pd->book.EndAll(OperatorEnd::kPaused, now_ms); }

  void Step() {
    now_ms += 1'000;
    for (auto& [id, host] : hosts) {
      if (!host.is_alive) continue;
      REQUIRE(pd->cluster
                  .Apply({.id = id,
                          .identity = id,
                          .address = fmt::format("s{}:1", id),
                          .stats = host.stats,
                          .cluster_version_max = kClusterVersionMax,
                          .location = host.location},
                         now_ms)
                  .ok());
    }
    for (RegionReport& report : reports) Report(report);
    pd->book.Expire(now_ms);
    pd->cluster.FindHosts(now_ms);
    pd->cluster.FindLeavingStores(now_ms);
    decision = PlanRepairs(pd->cluster, pd->book, options, pd->cursor, now_ms);
    pd->cursor = decision.last_examined;
    for (Operator op : decision.steps) {
      if (NeedsPeerId(op)) {
        next_id += next_id % 2;
        std::get<ChangePeers>(op.step).add.front().id = PeerId{next_id++};
      }
      REQUIRE(pd->book.Add(op, now_ms).ok());
    }
    for (const auto& [id, host] : hosts) {
      if (!host.is_alive) continue;
      for (const Operator& order : pd->book.OrdersFor(id, now_ms)) CarryOut(id, order);
    }
  }

  void Step(int times) {
    for (int i = 0; i < times; ++i) Step();
  }

  bool IsAlive(const Peer& peer) { return hosts[peer.store].is_alive; }

  static size_t VotersOf(const Region& region) {
    return static_cast<size_t>(
        std::count_if(region.peers.begin(), region.peers.end(), [](const Peer& peer) {
          return peer.role == PeerRole::kVoter || peer.role == PeerRole::kIncomingVoter;
        }));
  }

  // Returns true if every peer is a voter on a store that is up and not draining.
  bool IsWell(const Region& region) {
    return std::all_of(region.peers.begin(), region.peers.end(), [this](const Peer& peer) {
      return peer.role == PeerRole::kVoter && IsAlive(peer) && !hosts[peer.store].is_draining;
    });
  }

  bool AreAllWell() {
    return std::all_of(reports.begin(), reports.end(),
                       [this](const RegionReport& report) { return IsWell(report.region); });
  }

  uint64_t now_ms = 1'000'000;
  uint64_t next_id = 1;
  uint64_t copy_steps = 3;  // Seconds that it takes to copy a region.
  Random random;
  RepairOptions options;
  std::unique_ptr<Pd> pd = std::make_unique<Pd>();
  RepairDecision decision;
  std::map<StoreId, Host> hosts;
  std::vector<RegionReport> reports;  // The true state of each region.

 private:
  // Elects a leader if there is none, lets learners catch up, and reports to PD.
  void Report(RegionReport& report) {
    Region& region = report.region;
    const auto live_voters = static_cast<size_t>(std::count_if(
        region.peers.begin(), region.peers.end(),
        [this](const Peer& peer) { return peer.role == PeerRole::kVoter && IsAlive(peer); }));
    if (!LeaveJoint(region) && live_voters <= VotersOf(region) / 2) return;
    const Peer* const leader = region.FindPeer(report.leader);
    if (leader == nullptr || !IsAlive(*leader) || leader->role != PeerRole::kVoter) {
      ++report.term;
      for (const Peer& peer : region.peers) {
        if (peer.role == PeerRole::kVoter && IsAlive(peer)) report.leader = peer.id;
      }
    }
    report.pending_peers.clear();
    report.down_peers.clear();
    for (const Peer& peer : region.peers) {
      if (!IsAlive(peer)) {
        report.down_peers.push_back(peer.id);
      } else if (peer.role == PeerRole::kLearner && copied_[peer.id] < copy_steps) {
        report.pending_peers.push_back(peer.id);
        if (hosts[peer.store].gets_copies) ++copied_[peer.id];
      }
    }
    REQUIRE(std::holds_alternative<Applied>(pd->cluster.Apply(report)));
    pd->book.Observe(region.id, pd->cluster.regions().Find(region.id), now_ms);
  }

  // Lets the region leave its joint configuration. Returns false if it has none, or if it keeps it
  // for another step.
  bool LeaveJoint(Region& region) {
    if (random.OneIn(2)) return false;
    const size_t removed = std::erase_if(
        region.peers, [](const Peer& peer) { return peer.role == PeerRole::kDemotingVoter; });
    if (removed == 0) return false;
    for (Peer& peer : region.peers) {
      if (peer.role == PeerRole::kIncomingVoter) peer.role = PeerRole::kVoter;
    }
    ++region.epoch.conf_version;
    return true;
  }

  void CarryOut(StoreId store, const Operator& order) {
    const auto found = std::find_if(
        reports.begin(), reports.end(),
        [&order](const RegionReport& report) { return report.region.id == order.region; });
    REQUIRE(found != reports.end());
    Region& region = found->region;
    if (region.epoch != order.epoch || region.FindPeer(found->leader)->store != store) return;
    if (const auto* const transfer = std::get_if<TransferLeader>(&order.step)) {
      found->leader = transfer->to;
      ++found->term;
      return;
    }
    const ChangePeers& change = std::get<ChangePeers>(order.step);
    const bool is_joint = !change.add.empty() && !change.remove.empty();
    for (const Peer& peer : change.add) {
      if (peer.role == PeerRole::kLearner) {
        REQUIRE(region.PeerOn(peer.store) == nullptr);
        for (const Peer& other : region.peers) REQUIRE(peer.id > other.id);
        region.peers.push_back(peer);
        continue;
      }
      Peer& learner = const_cast<Peer&>(*region.FindPeer(peer.id));
      REQUIRE(learner.role == PeerRole::kLearner);
      REQUIRE(copied_[peer.id] >= copy_steps);
      learner.role = is_joint ? PeerRole::kIncomingVoter : PeerRole::kVoter;
    }
    for (const PeerId id : change.remove) {
      if (is_joint) {
        const_cast<Peer&>(*region.FindPeer(id)).role = PeerRole::kDemotingVoter;
      } else {
        std::erase_if(region.peers, [id](const Peer& peer) { return peer.id == id; });
      }
    }
    ++region.epoch.conf_version;
  }

  std::map<PeerId, uint64_t> copied_;  // For each learner, the seconds since its copy began.
};

}  // namespace nokv::pd
