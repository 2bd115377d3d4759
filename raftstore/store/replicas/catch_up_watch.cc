#include "raftstore/store/replicas/catch_up_watch.h"

#include <utility>

namespace nokv::store {
namespace {

// After the known replicas have caught up, the store waits so many election timeouts for messages
// about others. It waits longer if it has rows without an owner, which a missed split leaves.
constexpr uint64_t kListenTimeouts = 1;
constexpr uint64_t kListenTimeoutsAfterSplit = 5;

}  // namespace

bool CatchUpWatch::Run() {
  report_ = {};
  AddPeers();
  const bool has_learner_copy = AddCopies();
  if (report_.replicas_behind > 0) behind_tick_ = shared_.ticks;
  if (!shared_.has_caught_up) {
    // An invitation doesn't say whether it is for a voter. While replicas move here, some may wait
    // all the time, and the store would never catch up.
    if (!has_learner_copy || replicas_.has_ownerless_rows()) AddInvitations();
    if (report_.replicas_behind == 0 && MayLackUnknownReplicas()) report_.replicas_behind = 1;
  }
  const bool has_caught_up = report_.replicas_behind == 0;
  return std::exchange(shared_.has_caught_up, has_caught_up) != has_caught_up;
}

void CatchUpWatch::Add(RegionId region, Shortfall shortfall) {
  ++report_.replicas_behind;
  if (report_.examples.size() == CatchUpReport::kExamplesMax) return;
  report_.examples.push_back({.region = region, .shortfall = shortfall});
}

void CatchUpWatch::AddPeers() {
  for (const Peer* const peer : peers_.In(WorkList::kBehind, 0, CatchUpReport::kExamplesMax)) {
    Add(peer->region().id, peer->freshness().shortfall());
  }
  report_.replicas_behind = peers_.IdsIn(WorkList::kBehind).size();
}

// Adds the copies for voters that have no peer yet. Returns true if there is one for a learner.
bool CatchUpWatch::AddCopies() {
  bool has_learner_copy = false;
  for (const auto& [region, copy] : replicas_.copies()) {
    const nokv::Peer* const own = copy.region.PeerOn(shared_.ident.store_id);
    if (own == nullptr || peers_.Find(region) != nullptr) continue;
    if (own->role == PeerRole::kLearner) {
      has_learner_copy = true;
    } else {
      Add(region, Shortfall::kCopy);
    }
  }
  return has_learner_copy;
}

// A candidate's invitation doesn't count, because it may come from a store with a wrong topology.
void CatchUpWatch::AddInvitations() {
  for (const RegionId region : replicas_.invitations().FromLeaders()) {
    if (!replicas_.copies().contains(region)) Add(region, Shortfall::kCopy);
  }
}

bool CatchUpWatch::MayLackUnknownReplicas() const {
  if (!replicas_.has_regions()) return false;
  const uint64_t timeouts =
      replicas_.has_ownerless_rows() ? kListenTimeoutsAfterSplit : kListenTimeouts;
  return shared_.ticks - behind_tick_ < timeouts * shared_.options.election_ticks;
}

}  // namespace nokv::store
