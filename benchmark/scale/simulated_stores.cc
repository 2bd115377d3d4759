#include "benchmark/scale/simulated_stores.h"

#include "engine/base/clock.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace nokv::scale {
namespace {

constexpr uint64_t kReportSeconds = 10;

StoreId LeaderOf(const pd::RegionReport& report) {
  return report.region.FindPeer(report.leader)->store;
}

}  // namespace

void CallTimes::Add(uint64_t call_nanos) {
  ++calls;
  nanos += call_nanos;
  longest_nanos = std::max(longest_nanos, call_nanos);
}

std::string SimulatedStores::StartOf(uint64_t index) {
  return index == 0 ? std::string() : fmt::format("user{:020}", index);
}

// The regions have version 2, because PD would keep the boundaries of regions that were never
// split.
SimulatedStores::SimulatedStores(const ClusterShape& shape) : shape_(shape) {
  AddStores(shape.stores);
  Random random(shape.seed);
  regions_.reserve(shape.regions);
  for (uint64_t i = 0; i < shape.regions; ++i) {
    Region region{.id = RegionId{i + 1},
                  .start_key = StartOf(i),
                  .end_key = i + 1 == shape.regions ? std::string() : StartOf(i + 1),
                  .epoch = {.version = 2, .conf_version = 1}};
    // Each store has about the same number of replicas and leaders, but with changing partners.
    const uint64_t step = 1 + i / shape.stores % ((shape.stores - 1) / 2);
    for (uint64_t peer = 0; peer < 3; ++peer) {
      region.peers.push_back(
          {PeerId{3 * i + peer + 1}, StoreId{1 + (i + peer * step) % shape.stores}});
    }
    const bool is_awake = random.NextDouble() < shape.awake_part;
    if (is_awake) awake_.push_back(region.id);
    const uint64_t size_bytes = shape.region_bytes / 4 * 3 + random.Uniform(shape.region_bytes / 2);
    regions_.push_back(
        {.region = std::move(region),
         .leader = PeerId{3 * i + 1},
         .term = 1,
         .stats = {.size_bytes = size_bytes, .reads_per_second = is_awake ? 10u : 0u},
         .is_asleep = !is_awake});
  }
}

void SimulatedStores::AddStores(uint64_t count) {
  for (uint64_t i = 0; i < count; ++i) stores_.try_emplace(StoreId{stores_.size() + 1});
}

void SimulatedStores::Kill(StoreId id) {
  stores_.at(id).is_alive = false;
  for (pd::RegionReport& report : regions_) {
    const Peer* const lost = report.region.PeerOn(id);
    if (lost == nullptr) continue;
    report.down_peers = {lost->id};
    changed_.insert(report.region.id);
    for (const Peer& peer : report.region.peers) {
      if (report.leader != lost->id || peer.id == lost->id || peer.role != PeerRole::kVoter)
        continue;
      report.leader = peer.id;
      ++report.term;
    }
  }
}

absl::Status SimulatedStores::RunSecond(pd::PlacementDriver& driver, HeartbeatTimes& times) {
  ++second_;
  EndCopies();
  for (const auto& [id, store] : stores_) {
    if (store.is_alive) RETURN_IF_ERROR(ReportStore(driver, id, times));
  }
  return ReportRegions(driver, times);
}

absl::Status SimulatedStores::ReportStore(pd::PlacementDriver& driver, StoreId id,
                                          HeartbeatTimes& times) {
  // Like real stores, each one raises its incarnation every 10 s, which PD must save. The first
  // report has the incarnation of a new directory.
  SimulatedStore& store = stores_.at(id);
  const uint64_t incarnation = store.pd_process == 0 ? 1 : 1 + (second_ + id) / kReportSeconds;
  const pd::StoreHeartbeat heartbeat{.report = {.id = id,
                                                .identity = id,
                                                .address = fmt::format("store-{}:20160", id),
                                                .stats = {.replicas_behind = 0},
                                                .cluster_version_max = kClusterVersionMax,
                                                .incarnation = incarnation}};
  const uint64_t begun_nanos = SystemClock().MonotonicNanos();
  ASSIGN_OR_RETURN(const pd::StoreHeartbeatReply reply, driver.HandleStoreHeartbeat(heartbeat));
  times.stores.Add(SystemClock().MonotonicNanos() - begun_nanos);
  if (reply.refusal.has_value()) return InternalError("{}", reply.refusal->message);
  if (std::exchange(store.pd_process, reply.process) != reply.process) reporting_all_.insert(id);
  for (const pd::Operator& order : reply.orders) CarryOut(order);
  return absl::OkStatus();
}

absl::Status SimulatedStores::ReportRegions(pd::PlacementDriver& driver, HeartbeatTimes& times) {
  std::set<RegionId> changed = std::exchange(changed_, {});
  for (size_t i = second_ % kReportSeconds; i < awake_.size(); i += kReportSeconds) {
    changed.insert(awake_[i]);
  }
  const std::set<StoreId> reporting_all = std::exchange(reporting_all_, {});
  std::map<StoreId, std::vector<RegionId>> due;
  for (const RegionId id : changed) {
    const StoreId leader = LeaderOf(regions_[id - 1]);
    if (!reporting_all.contains(leader)) due[leader].push_back(id);
  }
  for (size_t i = 0; i < regions_.size() && !reporting_all.empty(); ++i) {
    const StoreId leader = LeaderOf(regions_[i]);
    if (reporting_all.contains(leader)) due[leader].push_back(regions_[i].region.id);
  }
  for (const auto& [store, ids] : due) {
    for (size_t first = 0; first < ids.size(); first += pd::kReportsPerCallMax) {
      std::vector<pd::RegionReport> reports;
      for (size_t i = first; i < std::min(ids.size(), first + pd::kReportsPerCallMax); ++i) {
        reports.push_back(regions_[ids[i] - 1]);
      }
      times.region_reports += reports.size();
      const uint64_t begun_nanos = SystemClock().MonotonicNanos();
      RETURN_IF_ERROR(driver.HandleRegionHeartbeats(store, std::move(reports)).status());
      times.regions.Add(SystemClock().MonotonicNanos() - begun_nanos);
    }
  }
  return absl::OkStatus();
}

// No region is large or busy enough for a split, and merges are off.
void SimulatedStores::CarryOut(const pd::Operator& order) {
  pd::RegionReport& report = regions_[order.region - 1];
  if (report.region.epoch != order.epoch) return;
  if (const auto* const transfer = std::get_if<pd::TransferLeader>(&order.step)) {
    if (!stores_.at(transfer->to_store).is_alive) return;
    report.leader = transfer->to;
    ++report.term;
  } else if (const auto* const change = std::get_if<pd::ChangePeers>(&order.step)) {
    ChangePeers(report, *change);
  }
  changed_.insert(order.region);
}

void SimulatedStores::ChangePeers(pd::RegionReport& report, const pd::ChangePeers& change) {
  std::vector<Peer>& peers = report.region.peers;
  for (const Peer& added : change.add) {
    std::erase_if(peers, [&added](const Peer& peer) { return peer.id == added.id; });
    peers.push_back(added);
    if (added.role != PeerRole::kLearner) continue;
    uint64_t& until = stores_.at(added.store).copies_until;
    until = std::max(until, second_) + 1 + report.stats.size_bytes / shape_.copy_bytes_per_second;
    copies_.emplace(until, report.region.id);
    report.pending_peers = {added.id};
  }
  for (const PeerId id : change.remove) {
    std::erase_if(peers, [id](const Peer& peer) { return peer.id == id; });
    std::erase(report.down_peers, id);
    if (report.leader != id) continue;
    report.leader = peers.back().id;  // The peer that has got its vote.
    ++report.term;
  }
  ++report.region.epoch.conf_version;
}

void SimulatedStores::EndCopies() {
  while (!copies_.empty() && copies_.begin()->first <= second_) {
    const RegionId id = copies_.begin()->second;
    copies_.erase(copies_.begin());
    regions_[id - 1].pending_peers.clear();
    changed_.insert(id);
  }
}

}  // namespace nokv::scale
