// When a peer may sleep, and how it continues afterwards. sleep/ exchanges the signals.
#include "raftstore/store/peer/peer.h"

#include <algorithm>

namespace nokv::store {

bool Peer::IsAtRest() const {
  const raft::Raft& raft = *core_.raft;
  return raft.applied() == raft.last_index() && raft.log().persisted() == raft.last_index() &&
         !has_waiting() && !is_held && !is_frozen_ && !core_.is_quarantined &&
         !core_.region.merge.has_value();
}

// Runs for each leader of each round, so the cheap conditions come first.
bool Peer::MayLeadAsleep() const {
  if (leading_ == 0 || sleep_.is_asleep || shared_.cluster_version < kSleepVersion) return false;
  if (absl::Nanoseconds(shared_.now_nanos - sleep_.used_nanos) < shared_.options.sleep_after) {
    return false;
  }
  // By then a heartbeat has told the followers that the last entry is committed.
  if (shared_.ticks - sleep_.applied_tick <= shared_.options.heartbeat_ticks) return false;
  if (!LeadsIn(leading_) || !IsAtRest() || has_work() || shared_.is_leaving) return false;
  const bool is_changing = core_.raft->transferring_to() != raft::kNobody ||
                           core_.raft->configuration().is_joint() || HasMemberNews();
  const uint64_t garbage_ts = NextGarbageTs();
  const bool needs_limits = garbage_ts != 0 && garbage_ts <= shared_.gc_delete_ts;
  return !is_changing && !needs_limits && size.bytes().has_value() && AreMembersAtRest() &&
         !HasLocks();
}

// A voter may be missing if its whole store is silent, because the store's return wakes the leader.
// Otherwise the loss of one store would keep all its regions awake.
bool Peer::AreMembersAtRest() const {
  bool are_all_there = true;
  for (const raft::Progress& member : core_.raft->progress()) {
    if (member.id == core_.raft->id()) continue;
    if (shared_.Hears(StoreOf(member.id))) {
      if (!CanTakeOver(member.id) || member.match != core_.raft->last_index()) return false;
      continue;
    }
    if (HasHeard(member.id) || !core_.raft->configuration().IsVoter(member.id)) return false;
    are_all_there = false;
  }
  // The log can't be truncated while a member is missing.
  return are_all_there ? !HasLongLog() : HasQuorum(core_.region.peers);
}

bool Peer::HasLocks() const {
  if (!shared_.locks.CheckComplete(core_.region).ok()) return true;
  const LockIndex::Keys& keys = shared_.locks.keys();
  const auto first = keys.lower_bound(encoded_start_);
  return first != keys.end() && ContainsEncoded(first->first);
}

bool Peer::MayFollowAsleep(StoreId from, const transport::Envelope& signal) const {
  const raft::Raft& raft = *core_.raft;
  return raft.role() == raft::Role::kFollower && raft.term() == signal.message.term &&
         StoreOf(raft.leader()) == from && HasHeard(raft.leader()) &&
         core_.region.epoch == signal.epoch && raft.last_index() == signal.message.commit &&
         !raft.needs_snapshot() && IsAtRest();
}

void Peer::FallAsleep() {
  sleep_.is_asleep = true;
  sleep_.untold.clear();
  const auto leader = shared_.heard_stores.find(StoreOf(core_.raft->leader()));
  sleep_.leader_process = leader == shared_.heard_stores.end() ? 0 : leader->second.process;
  freshness_.AssumeCurrent(shared_.ticks);  // Only a peer with the leader's whole log sleeps.
  load.Clear();
  confirmed_time_.Reset();
  sleep_signals.clear();
  ReportSoon();
}

// A store stands only for a member that was there when this peer fell asleep. A restarted store has
// forgotten that it led.
uint64_t Peer::SilentTicksAsleep(raft::PeerId member) const {
  const auto heard = heard_ticks_.find(member);
  const auto store = shared_.heard_stores.find(StoreOf(member));
  if (heard == heard_ticks_.end() || store == shared_.heard_stores.end() ||
      heard->second + shared_.options.election_ticks < ticks_given_) {
    return UINT64_MAX;
  }
  if (!core_.raft->is_leader() && store->second.process != sleep_.leader_process) return UINT64_MAX;
  return shared_.ticks - store->second.tick;
}

bool Peer::IsSoundAsleep() const {
  if (!sleep_.is_asleep || sleep_.is_disturbed) return false;
  return core_.raft->is_leader() ? HasQuorum(core_.region.peers) : HasHeard(core_.raft->leader());
}

bool Peer::DependsOn(StoreId store) const {
  if (store == shared_.ident.store_id) return false;
  if (core_.raft->is_leader()) return core_.region.PeerOn(store) != nullptr;
  return StoreOf(core_.raft->leader()) == store;
}

void Peer::Wake() {
  if (!sleep_.is_asleep) return;
  for (const nokv::Peer& member : core_.region.peers) {
    if (DependsOn(member.store)) sleep_.untold.push_back(member.store);
  }
  sleep_.has_lost_leader = !core_.raft->is_leader() && !HasHeard(core_.raft->leader()) &&
                           shared_.health.GraceOf(StoreOf(core_.raft->leader())) == 0;
  SetElectionDelay();
  core_.raft->SkipTicks(shared_.ticks - ticks_given_,
                        [this](raft::PeerId member) { return SilentTicksAsleep(member); });
  for (auto& [member, tick] : heard_ticks_) {
    tick = std::max(tick, shared_.ticks - std::min(shared_.ticks, SilentTicksAsleep(member)));
  }
  ticks_given_ = shared_.ticks;
  sleep_.is_asleep = false;
  sleep_.is_disturbed = false;
  peer_states_ = PeerStates();
  freshness_.AssumeCurrent(shared_.ticks);  // The time of its sleep is no delay.
  NoteUsed();
  ReportSoon();
}

// A leader tells all members anyway, because its signal to sleep may still be on its way to them.
// A Raft message is no such signal: the leader may have sent it before it fell asleep.
void Peer::NoteAwake(StoreId store) {
  if (StoreOf(core_.raft->leader()) == store) std::erase(sleep_.untold, store);
}

}  // namespace nokv::store
