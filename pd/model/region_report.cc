#include "pd/model/region_report.h"

#include <algorithm>

namespace nokv::pd {
namespace {

// Returns the number of voters that PD wants for a region. `before` is the previous number, or 0 if
// it is not known yet.
size_t ReplicasWanted(size_t before, const Region& region) {
  const size_t voters = CountVoters(region);
  if (before == 0) return voters;
  return voters >= kReplicasUsual ? std::max(before, kReplicasUsual) : before;
}

// Estimates the statistics after a split or a merge. `next` still has those of `before`.
void TakeRange(const RegionReport& report, const Region& before,
               const std::vector<const KnownRegion*>& overlaps, KnownRegion& next) {
  next.has_stats = false;
  next.rates_since_ms = report.received_ms;
  next.stats = PartOf(next.stats, 1);
  for (const KnownRegion* const other : overlaps) {
    next.stats.size_bytes += other->stats.size_bytes;
    next.stats.reads_per_second += other->stats.reads_per_second;
    next.stats.writes_per_second += other->stats.writes_per_second;
    next.split_ms = std::max(next.split_ms, other->split_ms);
  }
  const std::string& end_key = report.region.end_key;
  const bool is_narrower = !end_key.empty() && before.Contains(end_key);
  if (!is_narrower && report.children.empty()) return;
  next.split_ms = report.received_ms;
  next.stats = PartOf(next.stats, std::max<size_t>(report.children.size(), 1) + 1);
}

}  // namespace

absl::Status CheckRegionReport(const RegionReport& report) {
  RETURN_IF_ERROR(CheckRegion(report.region));
  if (std::max({report.pending_peers.size(), report.down_peers.size(),
                report.left_behind_peers.size(), report.quarantined_peers.size()}) > kPeersMax) {
    return InvalidArgumentError(
        "{}: {} pending, {} down, {} left-behind and {} quarantined peers; at most {} are allowed",
        ToString(report.region), report.pending_peers.size(), report.down_peers.size(),
        report.left_behind_peers.size(), report.quarantined_peers.size(), kPeersMax);
  }
  const Peer* const leader = report.region.FindPeer(report.leader);
  if (leader == nullptr || leader->role == PeerRole::kLearner) {
    return InvalidArgumentError("{}: its leader {} is not a voter", ToString(report.region),
                                report.leader);
  }
  if (report.children.size() > kChildrenMax) {
    return InvalidArgumentError("{}: {} regions were split from it; at most {} are allowed",
                                ToString(report.region), report.children.size(), kChildrenMax);
  }
  for (const Region& child : report.children) {
    RETURN_IF_ERROR(CheckRegion(child));
    if (child.id == report.region.id || child.epoch.version > report.region.epoch.version) {
      return InvalidArgumentError("{}: {} can't have been split from it", ToString(report.region),
                                  ToString(child));
    }
  }
  return absl::OkStatus();
}

void TakeState(const RegionReport& report, KnownRegion& known) {
  const bool is_of_leader = report.term >= known.term;
  if (is_of_leader) {
    if (report.leader != known.leader) known.rates_since_ms = report.received_ms;
    known.leader = report.leader;
    known.term = report.term;
    known.sequence = report.sequence;
  } else if (known.region.FindPeer(known.leader) == nullptr) {
    // The report is from a deposed leader, and the known one is no peer any more.
    known.leader = kNoPeer;
  }
  RegionStats& stats = known.stats;
  const RegionStats before = stats;
  if (report.has_stats) {
    stats = report.stats;
    known.has_stats = true;
  }
  if (report.is_asleep) {  // No further report will lower the rates.
    stats.reads_per_second = 0;
    stats.writes_per_second = 0;
  } else if (report.received_ms < known.rates_since_ms + kRatesSettleMs) {
    stats.reads_per_second = std::max(stats.reads_per_second, before.reads_per_second);
    stats.writes_per_second = std::max(stats.writes_per_second, before.writes_per_second);
  }
  known.pending_peers = report.pending_peers;
  known.down_peers = report.down_peers;
  known.left_behind_peers = report.left_behind_peers;
  known.quarantined_peers = report.quarantined_peers;
  // Keep the larger limit. It is still valid: the region has the same keys, and there are no new
  // locks below it. A new leader may report a smaller limit until it has searched for locks itself.
  known.gc_limit_ts = std::max(known.gc_limit_ts, report.gc_limit_ts);
  // A region that has slept has no locks, and gets none before its leader has PD's answer.
  if (known.is_asleep) known.gc_limit_ts = std::max(known.gc_limit_ts, report.told_gc_limit_ts);
  known.reported_ms = report.received_ms;
  known.is_merging = report.is_merging;
  known.is_asleep = report.is_asleep && is_of_leader;
}

KnownRegion Successor(const RegionReport& report, const KnownRegion* known,
                      const std::vector<const KnownRegion*>& overlaps, size_t replicas_wanted) {
  KnownRegion next{.region = report.region,
                   .replicas_wanted = replicas_wanted,
                   .stats = report.stats,
                   .split_ms = report.received_ms,
                   .rates_since_ms = report.received_ms};
  if (known != nullptr) {
    next = *known;
    next.region = report.region;
    next.gc_limit_ts = 0;
    next.is_asleep = false;  // It may have taken over the locks of a neighbour.
    const size_t after_removal = known->replicas_after_removal;
    if (after_removal != 0 && CountVoters(next.region) == after_removal) {
      next.replicas_wanted = after_removal;
      next.replicas_after_removal = 0;
    }
    const Region& before = known->region;
    if (before.start_key != next.region.start_key || before.end_key != next.region.end_key) {
      TakeRange(report, before, overlaps, next);
    }
  }
  for (const KnownRegion* const other : overlaps) {
    next.replicas_wanted = std::max(next.replicas_wanted, other->replicas_wanted);
  }
  next.replicas_wanted = ReplicasWanted(next.replicas_wanted, next.region);
  TakeState(report, next);
  return next;
}

RegionStats PartOf(const RegionStats& whole, size_t parts) {
  return {.size_bytes = whole.size_bytes / parts,
          .reads_per_second = whole.reads_per_second / parts,
          .writes_per_second = whole.writes_per_second / parts};
}

bool AreRelated(const Region& a, const Region& b) {
  return std::any_of(a.peers.begin(), a.peers.end(),
                     [&b](const Peer& peer) { return b.FindPeer(peer.id) != nullptr; });
}

// The version rose by 1, so exactly one split lies between the known region and the child. If the
// peers have changed before the split, the result has an older epoch than the true region.
std::optional<RegionReport> ImpliedParent(const RegionReport& child, const RegionTree& regions) {
  const Region& right = child.region;
  if (regions.Find(right.id) != nullptr) return std::nullopt;
  const KnownRegion* const known = regions.FindByKey(right.start_key);
  if (known == nullptr) return std::nullopt;
  const Region& whole = known->region;
  if (whole.epoch.version + 1 != right.epoch.version || whole.start_key == right.start_key ||
      whole.end_key != right.end_key || !AreRelated(whole, right)) {
    return std::nullopt;
  }
  RegionReport parent{.region = whole,
                      .leader = known->leader,
                      .term = known->term,
                      .has_stats = false,
                      .pending_peers = known->pending_peers,
                      .down_peers = known->down_peers,
                      .left_behind_peers = known->left_behind_peers,
                      .quarantined_peers = known->quarantined_peers,
                      .received_ms = child.received_ms};
  parent.region.end_key = right.start_key;
  parent.region.epoch.version = right.epoch.version;
  return parent;
}

}  // namespace nokv::pd
