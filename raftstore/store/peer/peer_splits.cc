// Splits, as the parent and the child see them.
#include "raftstore/store/peer/peer.h"
#include "raftstore/store/runtime/injected_fault.h"

#include <utility>

namespace nokv::store {
namespace {

// PD orders a split only after it has accepted a report of the last one. So reports and refusals
// need only the latest children.
constexpr size_t kChildrenKept = 8;

}  // namespace

void Peer::ProposeSplit(std::string_view key, RegionId child) {
  if (shared_.cluster_version < kSplitsVersion || shared_.is_disk_at_floor()) return;
  if (!LeadsIn(core_.raft->term()) || !WithSplit(core_.region, key, child).ok()) return;
  command::EntryBuilder builder;
  builder.AddSplit(core_.region.epoch.version, key, child);
  // If this fails, PD repeats its order.
  static_cast<void>(core_.raft->Propose({raft::Payload(builder.Take())}, core_.raft->term()));
}

void Peer::Split(const Halves& halves) {
  if (core_.children.size() == kChildrenKept) core_.children.erase(core_.children.begin());
  core_.children.push_back(halves.child);
  SetRegion(halves.parent);
  ChangeRange();
}

// Drops everything that was decided for the old range. The commands that wait were checked against
// it: a get would miss later writes of the child, and a scan would skip the child's keys.
void Peer::ChangeRange() {
  encoded_start_ = EncodedBound(core_.region.start_key);
  encoded_end_ = EncodedBound(core_.region.end_key);
  writes_.DismissUnproposed();
  confirmed_time_.Reset();
  if (!Injected(Fault::kReadWithOldBounds)) reads_.DismissAll();
  reads_.ForgetEmptyRanges();
  // The last deletions of a sweep may follow in the log, where they have no effect.
  swept_ts_ = 0;
  next_limit_ = mvcc::Timestamp();
  size = RegionSize();
}

void Peer::DescendFrom(const Peer& parent) {
  deleted_rows = parent.deleted_rows;
  indexed = {.above_ts = parent.indexed.above_ts, .newest_ts = parent.indexed.newest_ts};
  if (!parent.freshness_.is_behind()) freshness_.AssumeCurrent(shared_.ticks);
  load = parent.load;
  load.Narrow(core_.region);
  core_.expected_leader = parent.raft().leader();
  core_.expected_until_tick = shared_.ticks + shared_.options.election_ticks;
  // If this fails, the usual timeout starts an election.
  if (parent.raft().is_leader() && !parent.is_quarantined()) core_.raft->Campaign().IgnoreError();
}

bool Peer::IsAboutToLead() const {
  const raft::Role role = core_.raft->role();
  return core_.ExpectedLeader() == core_.raft->id() &&
         (role == raft::Role::kPreCandidate || role == raft::Role::kCandidate);
}

std::vector<Region> Peer::UnreportedChildren() const {
  std::vector<Region> children;
  for (const Region& child : core_.children) {
    if (child.epoch.version > reported_version_) children.push_back(child);
  }
  return children;
}

}  // namespace nokv::store
