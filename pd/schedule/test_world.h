// For tests of PD's decisions: a cluster whose stores live and die, and whose regions carry out
// PD's orders. PD only repairs, until Grow() lets it also split, merge and balance.
//
// Each Step() is one second. Stores and leaders that are alive report, PD decides, and leaders
// carry out orders that are still valid.
//
// Thread-safety: none.
#pragma once

#include "engine/base/random.h"
#include "pd/schedule/growth.h"
#include "pd/schedule/leader_balance.h"
#include "pd/schedule/replica_repair.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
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
    RegionId last_leader;
    std::optional<Growth> growth;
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

  // Lets PD split, merge and balance. Call it before the first Step().
  void Grow(const GrowthOptions& growth_options) {
    pd->cluster.LoadVersion(kClusterVersionMax);
    pd->growth.emplace(growth_options, now_ms);
  }

  // Keys for regions that split: a leader splits in the middle between two numbers.
  static std::string KeyAt(uint64_t number) { return fmt::format("{:018}", number); }

  // Adds `count` neighbours after the last ones, as splits have left them.
  void AddNeighbours(size_t count, const std::vector<uint64_t>& stores, uint64_t size_bytes) {
    for (size_t i = 0; i < count; ++i) {
      Region& region = AddRegion(stores);
      region.epoch.version = 2;
      region.start_key = KeyAt(next_key_);
      next_key_ += uint64_t{1} << 40;
      region.end_key = KeyAt(next_key_);
      reports.back().stats.size_bytes = size_bytes;
    }
  }

  const GrowthStatus& growth_status() const { return pd->growth->status(); }

  void Drain(uint64_t store) {
    hosts[StoreId{store}].is_draining = true;
    REQUIRE(pd->cluster.SetIntent(StoreId{store}, StoreIntent::kDraining, now_ms).ok());
  }

  // Restarts PD. It forgets everything that it doesn't save: operators, leaders, and when stores
  // reported.
  void RestartPd() {
    auto next = std::make_unique<Pd>();
    next->cluster.LoadVersion(pd->cluster.version());
    if (pd->growth.has_value()) next->growth.emplace(pd->growth->options(), now_ms);
    for (const std::string& key : pd->cluster.boundaries().kept()) next->cluster.LoadBoundary(key);
    for (const auto& [id, move] : pd->cluster.moves()) {
      next->cluster.BeginMove(id, {.from = move.from, .to = move.to, .begun_ms = now_ms});
    }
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
    AddAll(decision.steps);
    if (pd->growth.has_value()) PlanGrowth();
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
  SchedulingSettings settings;
  uint64_t copied_bytes = 0;  // The sizes of the regions when they got their learners.
  // Changes the statistics after a split. Without it, each part has half of the data and requests.
  std::function<void(RegionStats& left, RegionStats& right)> after_split;

 private:
  void AddAll(std::vector<Operator> steps) {
    for (Operator& op : steps) {
      if (NeedsPeerId(op)) {
        next_id += next_id % 2;
        std::get<ChangePeers>(op.step).add.front().id = PeerId{next_id++};
      }
      if (auto* const split = std::get_if<SplitRegion>(&op.step)) split->new_region = next_id++;
      REQUIRE(pd->book.Add(op, now_ms).ok());
    }
  }

  void PlanGrowth() {
    AddAll(pd->growth->Plan(pd->cluster, pd->book, settings, decision.is_under_way, now_ms).steps);
    if (settings.is_paused) return;
    const BalanceDecision leaders =
        PlanLeaderBalance(pd->cluster, pd->book, {.moves_max = 256}, pd->last_leader, now_ms);
    pd->last_leader = leaders.last_examined;
    AddAll(leaders.moves);
  }

  std::vector<RegionReport>::iterator FindReport(RegionId id) {
    return std::find_if(reports.begin(), reports.end(),
                        [id](const RegionReport& report) { return report.region.id == id; });
  }

  void Split(RegionReport& left, const SplitRegion& split) {
    const uint64_t middle =
        (std::stoull(left.region.start_key) + std::stoull(left.region.end_key)) / 2;
    ++left.region.epoch.version;
    left.stats = PartOf(left.stats, 2);
    RegionReport right = left;
    right.region.id = split.new_region;
    right.region.start_key = split.goal == SplitGoal::kKey ? split.key : KeyAt(middle);
    left.region.end_key = right.region.start_key;
    left.children = {right.region};
    if (after_split) after_split(left.stats, right.stats);
    reports.push_back(std::move(right));
  }

  void Merge(RegionReport& left, const MergeRegions& merge) {
    const auto right = FindReport(merge.right.id);
    REQUIRE(right != reports.end());
    REQUIRE(right->region == merge.right);
    REQUIRE(left.region.end_key == merge.right.start_key);
    REQUIRE(left.region.peers.size() == merge.right.peers.size());
    for (const Peer& peer : merge.right.peers) {
      const Peer* const own = left.region.PeerOn(peer.store);
      REQUIRE((own != nullptr && own->role == PeerRole::kVoter && peer.role == PeerRole::kVoter));
    }
    left.region.end_key = merge.right.end_key;
    left.region.epoch.version = std::max(left.region.epoch.version, merge.right.epoch.version) + 1;
    left.stats.size_bytes += right->stats.size_bytes;
    left.stats.reads_per_second += right->stats.reads_per_second;
    reports.erase(right);
  }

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
    report.received_ms = now_ms;
    REQUIRE(std::holds_alternative<Applied>(pd->cluster.Apply(report)));
    report.children.clear();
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
    const auto found = FindReport(order.region);
    REQUIRE(found != reports.end());
    Region& region = found->region;
    if (region.epoch != order.epoch || region.FindPeer(found->leader)->store != store) return;
    if (const auto* const transfer = std::get_if<TransferLeader>(&order.step)) {
      found->leader = transfer->to;
      ++found->term;
      return;
    }
    if (const auto* const split = std::get_if<SplitRegion>(&order.step)) {
      return Split(*found, *split);
    }
    if (const auto* const merge = std::get_if<MergeRegions>(&order.step)) {
      return Merge(*found, *merge);
    }
    const ChangePeers& change = std::get<ChangePeers>(order.step);
    const bool is_joint = !change.add.empty() && !change.remove.empty();
    for (const Peer& peer : change.add) {
      if (peer.role == PeerRole::kLearner) {
        REQUIRE(region.PeerOn(peer.store) == nullptr);
        for (const Peer& other : region.peers) REQUIRE(peer.id > other.id);
        region.peers.push_back(peer);
        copied_bytes += found->stats.size_bytes;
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
  uint64_t next_key_ = 0;
};

}  // namespace nokv::pd
