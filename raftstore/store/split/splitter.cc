#include "raftstore/store/split/splitter.h"

#include "raftstore/store/split/load_boundary.h"
#include "raftstore/store/split/size_boundary.h"

#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kBoundarySearchesMax = 16;

}  // namespace

void Splitter::CarryOut(Peer& peer, const pd::v1::SplitRegion& order) {
  const RegionId child = order.new_region_id();
  // With an ID that was used before, the stores would not create the child, and its rows would go.
  if (!peer.LeadsIn(peer.raft().term()) || replicas_.Knows(child)) return;
  if (order.border_case() == pd::v1::SplitRegion::kKey) {
    return peer.ProposeSplit(order.key(), child);
  }
  if (order.goal() == pd::v1::SPLIT_GOAL_SIZE) return SearchBySize(peer, child);
  if (order.goal() != pd::v1::SPLIT_GOAL_LOAD) return;
  const LoadBoundary boundary = BoundaryByLoad(peer.region(), peer.load.sampled_keys());
  boundary.key.has_value() ? peer.ProposeSplit(*boundary.key, child) : peer.ReportSoon();
}

void Splitter::SearchBySize(const Peer& peer, RegionId child) {
  const Region& region = peer.region();
  if (searching_.size() >= kBoundarySearchesMax || !searching_.insert(region.id).second) return;
  SizeGoal goal{.span = SpanOf(region), .split_bytes = parts_.shared.split_bytes};
  std::optional<std::string> latest = LatestIfAscending(peer.load.written_keys());
  if (latest.has_value() && region.Contains(*latest)) goal.ascending_at = std::move(latest);
  const Search search{.region = region.id, .epoch = region.epoch, .child = child};
  // The region grows meanwhile, so the search goes before copies and garbage collection.
  parts_.background().Submit(Priority::kHigh, [this, search, goal = std::move(goal),
                                               mailbox = parts_.mailbox, families = parts_.families,
                                               &db = parts_.shared.db] {
    const absl::StatusOr<std::optional<std::string>> boundary = BoundaryBySize(db, families, goal);
    mailbox->Post([this, search, boundary] { TakeBoundary(search, boundary); });
  });
}

void Splitter::TakeBoundary(const Search& search,
                            const absl::StatusOr<std::optional<std::string>>& boundary) {
  searching_.erase(search.region);
  Peer* const peer = parts_.peers.Find(search.region);
  // If the rows can't be read, reads report the damage.
  if (peer == nullptr || peer->region().epoch != search.epoch || !boundary.ok()) return;
  if (replicas_.Knows(search.child)) return;
  parts_.peers.Touch(*peer);
  if (boundary->has_value()) return peer->ProposeSplit(**boundary, search.child);
  peer->size.set_has_one_key(true);
  peer->ReportSoon();
}

void Splitter::ElectForChildren() {
  std::erase_if(parents_, [this](const auto& ids) {
    Peer* const child = parts_.peers.Find(ids.first);
    const Peer* const parent = parts_.peers.Find(ids.second);
    if (child == nullptr || parent == nullptr) return true;
    raft::Raft& raft = child->raft();
    if (raft.term() > raft::kBootstrapTerm || raft.role() != raft::Role::kFollower) return true;
    if (!parent->raft().is_leader()) return false;
    parts_.peers.Touch(*child);
    return raft.Campaign().ok();
  });
}

}  // namespace nokv::store
