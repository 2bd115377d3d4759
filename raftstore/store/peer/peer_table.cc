#include "raftstore/store/peer/peer_table.h"

#include <algorithm>

namespace nokv::store {

Peer& PeerTable::Add(std::unique_ptr<Peer> peer) {
  Peer& added = *peer;
  timers_.Set(added.region().id, shared_.ticks + added.raft().ticks_until_action());
  peers_[added.region().id] = std::move(peer);
  index_[added.region().id] = &added;
  Relist(added);
  return added;
}

void PeerTable::Erase(Peer& peer) {
  const RegionId region = peer.region().id;
  std::erase(touched_, &peer);
  std::erase(watched_, &peer);
  SetLists(peer, 0);
  Reschedule(peer, 0, 0);
  SetStores(peer, {});
  index_.erase(region);
  peers_.erase(region);
}

Peer* PeerTable::Find(RegionId region) const {
  const auto peer = index_.find(region);
  return peer == index_.end() ? nullptr : peer->second;
}

void PeerTable::Touch(Peer& peer) {
  peer.Wake();
  Visit(peer);
  peer.NoteLostStores();
}

void PeerTable::Visit(Peer& peer) {
  peer.AdvanceTicks();
  if (!std::exchange(peer.is_touched, true)) touched_.push_back(&peer);
}

void PeerTable::TouchDue() {
  std::vector<RegionId> due;
  timers_.TakeDue(shared_.ticks, due);
  for (const auto& [nanos, region] : alarms_) {
    if (nanos > shared_.now_nanos) break;
    due.emplace_back(region);
  }
  for (const RegionId region : due) {
    if (Peer* const peer = Find(region)) Visit(*peer);
  }
}

void PeerTable::EndRound() {
  std::vector<Peer*> served;
  for (Peer* const peer : std::exchange(touched_, {})) {
    peer->is_touched = false;
    if (!peer->is_asleep()) {
      timers_.Set(peer->region().id, shared_.ticks + peer->raft().ticks_until_action());
    }
    Relist(*peer);
    const bool had_turn = peer->TakeTurn();
    if (!peer->has_work()) continue;
    if (had_turn) {
      served.push_back(peer);
    } else {
      Touch(*peer);
    }
  }
  for (Peer* const peer : served) Touch(*peer);
}

void PeerTable::Watch(Peer& peer) {
  if (!std::exchange(peer.is_watched, true)) watched_.push_back(&peer);
}

void PeerTable::ExpireCommands() {
  for (Peer* const peer : std::exchange(watched_, {})) {
    peer->Expire();
    Visit(*peer);  // Expired commands may have released latches, so other writes can continue.
    peer->is_watched = peer->has_waiting();
    if (peer->is_watched) watched_.push_back(peer);
  }
}

void PeerTable::Relist(Peer& peer) {
  SetLists(peer, ListsOf(peer));
  const bool leads_asleep = peer.is_asleep() && peer.raft().is_leader();
  Reschedule(peer, leads_asleep ? AlarmOf(peer) : 0, leads_asleep ? peer.NextGarbageTs() : 0);
  const RegionMeta& region = peer.region();
  if (peer.listing.stores.empty() || peer.listing.conf_version != region.epoch.conf_version) {
    peer.listing.conf_version = region.epoch.conf_version;
    SetStores(peer, region.peers);
  }
}

// Returns the next time at which the peer must join kSize or kComparison, or 0.
uint64_t PeerTable::AlarmOf(const Peer& peer) const {
  uint64_t alarm_nanos = UINT64_MAX;
  const bool has_changed = peer.compared.changed_at > peer.compared.compared_at;
  if (has_changed && peer.compared.due_nanos > shared_.now_nanos) {
    alarm_nanos = peer.compared.due_nanos;
  }
  if (!peer.size.IsDue(shared_.now_nanos)) {
    alarm_nanos = std::min(alarm_nanos, peer.size.due_nanos());
  }
  return alarm_nanos == UINT64_MAX ? 0 : alarm_nanos;
}

void PeerTable::Reschedule(Peer& peer, uint64_t alarm_nanos, uint64_t garbage_ts) {
  const uint64_t region = peer.region().id;
  const auto set = [region](Schedule& schedule, uint64_t& listed, uint64_t time) {
    if (listed == time) return;
    schedule.erase(std::make_pair(std::exchange(listed, time), region));
    if (time != 0) schedule.emplace(time, region);
  };
  set(alarms_, peer.listing.alarm_nanos, alarm_nanos);
  set(garbage_, peer.listing.garbage_ts, garbage_ts);
}

void PeerTable::SetStores(Peer& peer, const std::vector<nokv::Peer>& members) {
  for (const StoreId store : std::exchange(peer.listing.stores, {})) {
    if (--stores_[store] == 0) stores_.erase(store);
  }
  for (const nokv::Peer& member : members) {
    peer.listing.stores.push_back(member.store);
    ++stores_[member.store];
  }
}

// Runs for each peer of each round, so all conditions must be cheap.
uint32_t PeerTable::ListsOf(const Peer& peer) const {
  uint32_t lists = 0;
  const auto add_if = [&lists](WorkList list, bool is_met) {
    if (is_met) lists |= uint32_t{1} << static_cast<int>(list);
  };
  const raft::Raft& raft = peer.raft();
  const bool is_awake = !peer.is_asleep();
  add_if(is_awake ? WorkList::kAwake : WorkList::kAsleep, true);
  add_if(WorkList::kRemoved, peer.region().FindPeer(raft.id()) == nullptr);
  add_if(WorkList::kNeedsCopy, peer.is_frozen() || raft.needs_snapshot());
  add_if(WorkList::kMerging, peer.region().merge.has_value());
  add_if(WorkList::kLoad, !peer.load.empty());
  add_if(WorkList::kBehind, peer.IsBehind());
  if (!raft.is_leader()) {
    add_if(WorkList::kLeaderless, raft.leader() == raft::kNobody);
    add_if(WorkList::kSilent, is_awake && !peer.HasHeard(raft.leader()));
    return lists;
  }
  add_if(WorkList::kLeading, true);
  add_if(WorkList::kLeadingAwake, is_awake);
  add_if(WorkList::kLeftOthers, peer.HasMembersLeftBehind());
  add_if(WorkList::kMemberNews, is_awake && peer.HasMemberNews());
  add_if(WorkList::kLongLog, is_awake && peer.HasLongLog());
  add_if(WorkList::kGcLimits, is_awake && peer.HasOldGcLimits());
  add_if(WorkList::kGarbage, peer.HasGarbage());
  add_if(WorkList::kComparison, peer.IsComparisonDue());
  add_if(WorkList::kSize, peer.size.IsDue(shared_.now_nanos));
  return lists;
}

void PeerTable::SetLists(Peer& peer, uint32_t lists) {
  const uint32_t changed = std::exchange(peer.listing.work_lists, lists) ^ lists;
  for (size_t i = 0; (changed >> i) != 0; ++i) {
    if ((changed >> i & 1) == 0) continue;
    if ((lists >> i & 1) != 0) {
      lists_[i].insert(peer.region().id);
    } else {
      lists_[i].erase(peer.region().id);
    }
  }
}

std::vector<Peer*> PeerTable::In(WorkList list, RegionId after, size_t count_max) const {
  const std::set<RegionId>& regions = IdsIn(list);
  std::vector<Peer*> found;
  auto next = regions.upper_bound(after);
  while (found.size() < std::min(count_max, regions.size())) {
    if (next == regions.end()) next = regions.begin();
    found.push_back(Find(*next++));
  }
  return found;
}

std::vector<Peer*> PeerTable::SleepingWithGarbage(uint64_t delete_ts, size_t count_max) const {
  std::vector<Peer*> found;
  for (const auto& [garbage_ts, region] : garbage_) {
    if (garbage_ts > delete_ts || found.size() == count_max) break;
    found.push_back(Find(region));
  }
  return found;
}

}  // namespace nokv::store
