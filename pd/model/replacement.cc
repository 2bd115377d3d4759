#include "pd/model/replacement.h"

#include <algorithm>

namespace nokv::pd {
namespace {

bool VotesIn(const Cluster& cluster, StoreId store, RegionId region) {
  const Peer* const peer = cluster.regions().Find(region)->region.PeerOn(store);
  return peer != nullptr && peer->role == PeerRole::kVoter;
}

bool KnowsAllRegions(const Cluster& cluster) {
  return cluster.regions().size() > 0 && !cluster.MayLackRegions();
}

// True for a new directory, and for an old one whose replicas PD has replaced.
bool StartsWithoutData(const Cluster& cluster, const StoreReport& report) {
  if (report.accepted_for_ms != 0) return false;
  if (!KnowsAllRegions(cluster)) return !report.has_regions;
  const std::set<RegionId>& regions = cluster.LoadOf(report.id).regions;
  return std::none_of(regions.begin(), regions.end(),
                      [&](RegionId region) { return VotesIn(cluster, report.id, region); });
}

// While the peers of a region change, the store may have lost its vote without PD knowing it yet.
bool CouldRestore(const Cluster& cluster, StoreId store, const std::set<RegionId>& regions) {
  return std::any_of(regions.begin(), regions.end(), [&](RegionId region) {
    return !VotesIn(cluster, store, region) || cluster.regions_with_changes().contains(region);
  });
}

// A single report proves nothing: `other` may have sent it, and ended, before `store` started.
bool RunsBeside(const Store& other, const Store& store, uint64_t now_ms) {
  return HasReported(other) && !IsReplaced(other) && !other.process.is_leaving &&
         other.process.ran_ms > store.process.accepted_ms && now_ms - other.heard_ms < kTakeoverMs;
}

std::string ExplainLoss(StoreId lost) {
  return fmt::format(
      "this store replaces store {}, whose replicas are not restored yet; stop no other store, and "
      "see `nokv status`",
      lost);
}

}  // namespace

bool Replaces(const Cluster& cluster, const Store& store, const Store& other, uint64_t now_ms) {
  if (&other == &store) return false;
  if (other.record.address == store.record.address) return true;
  return store.stats.awaits_redundancy && !IsReplaced(other) &&
         IsSilent(other, cluster.liveness(), now_ms) &&
         CouldRestore(cluster, store.record.id, cluster.LoadOf(other.record.id).regions);
}

std::string MissingRedundancy(const Cluster& cluster, const StoreReport& report, uint64_t now_ms) {
  for (const auto& [id, other] : cluster.stores()) {
    if (other.replaced_by != report.id) continue;
    if (CouldRestore(cluster, report.id, cluster.LoadOf(id).regions)) return ExplainLoss(id);
  }
  const Store& store = *cluster.FindStore(report.id);
  if (!store.stats.awaits_redundancy && !StartsWithoutData(cluster, report)) return "";
  for (const auto& [id, load] : cluster.index().loads()) {
    const Store* const other = cluster.FindStore(id);
    if (id == report.id || (other != nullptr && RunsBeside(*other, store, now_ms))) continue;
    if (!CouldRestore(cluster, report.id, load.regions)) continue;
    return fmt::format(
        "this store is new, and waits until store {} reports or its replicas are restored", id);
  }
  // A saved region may lack the last change of its peers.
  if (!KnowsAllRegions(cluster) || !cluster.regions_without_leader().empty()) {
    return "this store is new, and waits until all regions have reported to PD";
  }
  if (CouldRestore(cluster, report.id, cluster.regions_with_few_voters())) {
    return "this store is new, and waits for Raft snapshots of the regions that have too few "
           "replicas";
  }
  return "";
}

absl::Status FirstStarts::Check(const Cluster& cluster, const StoreReport& report) {
  const auto is_admitted = [&](StoreId id) {
    const Store* const store = cluster.FindStore(id);
    return store != nullptr && !IsOnlyHost(*store);
  };
  const std::set<RegionId>& regions = cluster.LoadOf(report.id).regions;
  const bool is_in_doubt = report.incarnation == kIncarnationFirst && !regions.empty() &&
                           !is_admitted(report.id) && !cluster.has_predecessor();
  if (!is_in_doubt) return absl::OkStatus();
  asked_.insert(report.id);
  for (const RegionId id : regions) {
    const int spare = SpareVotersOf(cluster.regions().Find(id)->region, [&](const Peer& peer) {
      return asked_.contains(peer.store) || is_admitted(peer.store);
    });
    if (spare >= 0) return absl::OkStatus();
  }
  return UnavailableError(
      "PD can't tell yet whether store {} is new or has lost its directory; start the other stores",
      report.id);
}

}  // namespace nokv::pd
