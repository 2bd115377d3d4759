#include "pd/schedule/replica_repair.h"

#include "pd/schedule/region_state.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <set>
#include <utility>

namespace nokv::pd {
namespace {

// How urgently the replicas of a store must be replaced. Later values are more urgent.
enum class Urgency : uint8_t { kNone, kDraining, kDown };

class RepairPlanner {
 public:
  RepairPlanner(const Cluster& cluster, const OperatorBook& operators, const RepairOptions& options,
                const RepairCursor& after, uint64_t now_ms)
      : cluster_(cluster), operators_(operators), options_(options), now_ms_(now_ms) {
    decision_.last_examined = after;
  }

  RepairDecision Plan();

 private:
  using Lists = std::vector<const std::set<RegionId>*>;

  Urgency UrgencyOf(StoreId id) const;
  void CountCopy(const KnownRegion& known, const Peer& learner);
  void ReserveSpace(const KnownRegion& known, const Peer& learner);
  void CountCopies();
  void Search(const Lists& lists, RegionId& after);
  void Examine(RegionId id);

  std::optional<RepairAction> Judge(const KnownRegion& known);
  const Peer* FindOld(const KnownRegion& known) const;
  bool IsLost(const Peer& learner) const;
  bool IsLate(const KnownRegion& known, const Peer& learner) const;
  RepairAction JudgeLearners(const KnownRegion& known);
  RepairAction Add(const KnownRegion& known, PeerId old);
  RepairAction Promote(const KnownRegion& known, const Peer& learner);
  RepairAction Replace(const KnownRegion& known, const Peer& old, const Peer& learner);
  RepairAction Change(const KnownRegion& known, RepairAction action, ChangePeers change);
  bool Order(const KnownRegion& known, OperatorStep step);

  const Cluster& cluster_;
  const OperatorBook& operators_;
  const RepairOptions& options_;
  const uint64_t now_ms_;
  size_t copies_ = 0;
  CopyLoads copy_loads_;
  std::map<StoreId, size_t> planned_;  // Number of new operators that involve each store.
  std::set<RegionId> examined_;
  RepairDecision decision_;
};

Urgency RepairPlanner::UrgencyOf(StoreId id) const {
  const Store* const store = cluster_.FindStore(id);
  if (store == nullptr) return Urgency::kNone;  // Until the next Cluster::FindHosts().
  if (store->record.intent == StoreIntent::kTombstone) return Urgency::kDown;
  if (IsDown(*store, cluster_.liveness(), now_ms_)) return Urgency::kDown;
  return store->record.intent == StoreIntent::kDraining ? Urgency::kDraining : Urgency::kNone;
}

void RepairPlanner::ReserveSpace(const KnownRegion& known, const Peer& learner) {
  if (!IsCaughtUp(known, learner.id) || known.region.FindPeer(learner.id) == nullptr) {
    copy_loads_[learner.store].incoming_bytes += known.stats.size_bytes;
  }
}

void RepairPlanner::CountCopy(const KnownRegion& known, const Peer& learner) {
  ++copies_;
  ++copy_loads_[learner.store].copies;
  if (const Peer* const leader = known.region.FindPeer(known.leader); leader != nullptr) {
    ++copy_loads_[leader->store].copies;
  }
}

// Counts the learners of all regions, and those that running operators will add. Late copies keep
// their space, but don't count: they must not keep other regions from being repaired. The same
// is true for the copies of moves.
void RepairPlanner::CountCopies() {
  std::map<PeerId, uint64_t>& copying_since_ms = decision_.last_examined.copying_since_ms;
  const std::map<PeerId, uint64_t> before = std::exchange(copying_since_ms, {});
  std::vector<std::pair<const KnownRegion*, const Peer*>> learners;
  for (const RegionId id : cluster_.regions_with_changes()) {
    const KnownRegion& known = *cluster_.regions().Find(id);
    for (const Peer& peer : known.region.peers) {
      if (peer.role != PeerRole::kLearner) continue;
      learners.emplace_back(&known, &peer);
      ReserveSpace(known, peer);
      if (IsCaughtUp(known, peer.id)) continue;
      const auto since = before.find(peer.id);
      copying_since_ms[peer.id] = since == before.end() ? now_ms_ : since->second;
    }
  }
  for (const auto& [known, learner] : learners) {
    const bool is_moving = cluster_.FindMove(known->region.id) != nullptr;
    if (!is_moving && !IsLate(*known, *learner)) CountCopy(*known, *learner);
  }
  for (const auto& [id, op] : operators_.running()) {
    const KnownRegion* const known = cluster_.regions().Find(id);
    const auto* const change = std::get_if<ChangePeers>(&op.step);
    if (known == nullptr || change == nullptr) continue;
    for (const Peer& peer : change->add) {
      if (peer.role != PeerRole::kLearner) continue;
      ReserveSpace(*known, peer);
      if (!op.is_routine) CountCopy(*known, peer);
    }
  }
}

// Returns the voter that should be replaced first, or null if there is none.
const Peer* RepairPlanner::FindOld(const KnownRegion& known) const {
  const Peer* old = nullptr;
  Urgency highest = Urgency::kNone;
  bool has_repair_learner = false;
  for (const Peer& peer : known.region.peers) {
    if (peer.role == PeerRole::kLearner) {
      has_repair_learner |= IsForRepair(peer.id);
    } else if (const Urgency urgency = UrgencyOf(peer.store); urgency > highest) {
      highest = urgency;
      old = &peer;
    }
  }
  if (old != nullptr || !has_repair_learner) return old;
  // After a restart, PD doesn't know how long a store was silent. But if the region has a learner
  // for a repair, PD was replacing a peer before the restart. This is the voter whose store has not
  // reported since then.
  for (const Peer& peer : known.region.peers) {
    const Store* const store = cluster_.FindStore(peer.store);
    if (peer.role == PeerRole::kVoter && store != nullptr && !HasReported(*store) &&
        IsSilent(*store, cluster_.liveness(), now_ms_)) {
      return &peer;
    }
  }
  return nullptr;
}

// True if another store should get the replica instead of this learner's store.
bool RepairPlanner::IsLost(const Peer& learner) const {
  if (UrgencyOf(learner.store) != Urgency::kNone) return true;
  const Store* const store = cluster_.FindStore(learner.store);
  return IsForRepair(learner.id) && store != nullptr &&
         now_ms_ - store->last_report_ms >= options_.learner_silent_ms_max;
}

// True if the copy to this learner takes too long, or if the learner's store is unhealthy. Then
// another store should get a copy, too. The late copy continues, because it may still be completed:
// PD doesn't know its progress.
//
// A region with too few voters doesn't wait for a silent store either. It may have only one
// replica, and PD may have chosen the store just after it failed.
bool RepairPlanner::IsLate(const KnownRegion& known, const Peer& learner) const {
  if (IsCaughtUp(known, learner.id)) return false;
  const Store* const store = cluster_.FindStore(learner.store);
  if (store != nullptr && IsUnhealthy(*store)) return true;
  const bool is_silent = store != nullptr && IsSilent(*store, cluster_.liveness(), now_ms_);
  if (is_silent && CountVoters(known.region) < known.replicas_wanted) return true;
  const std::map<PeerId, uint64_t>& copying_since_ms = decision_.last_examined.copying_since_ms;
  const auto since = copying_since_ms.find(learner.id);
  const auto load = copy_loads_.find(learner.store);
  if (since == copying_since_ms.end() || load == copy_loads_.end()) return false;
  const uint64_t seconds = load->second.incoming_bytes / options_.copy_bytes_per_second_min;
  return now_ms_ - since->second >= options_.copy_ms_max + seconds * 1'000;
}

std::optional<RepairAction> RepairPlanner::Judge(const KnownRegion& known) {
  if (operators_.Find(known.region.id) != nullptr) return RepairAction::kHasOperator;
  if (!HasLeader(cluster_, known, now_ms_)) return RepairAction::kNoLeader;
  if (IsChanging(known)) return RepairAction::kIsChanging;
  if (!HasQuorum(cluster_, known, kNoPeer, now_ms_)) return RepairAction::kNoQuorum;
  const Peer* learner = nullptr;  // If possible, one that has caught up, else one that is not late.
  for (const Peer& peer : known.region.peers) {
    if (peer.role != PeerRole::kLearner) continue;
    if (IsLost(peer)) return Change(known, RepairAction::kRemoveLearner, {.remove = {peer.id}});
    if (learner == nullptr || IsCaughtUp(known, peer.id) || IsLate(known, *learner)) {
      learner = &peer;
    }
  }
  const Peer* const old = FindOld(known);
  const bool has_few_voters = CountVoters(known.region) < known.replicas_wanted;
  if (old == nullptr && !has_few_voters) {
    return learner == nullptr ? std::nullopt : std::optional(JudgeLearners(known));
  }
  if (learner == nullptr || IsLate(known, *learner)) {
    const bool is_held =
        old == nullptr && operators_.IsHeld(known.region.id, Held::kReplicas, now_ms_);
    const RepairAction action =
        is_held ? RepairAction::kIsHeld : Add(known, old == nullptr ? kNoPeer : old->id);
    const bool is_copying = learner != nullptr && action == RepairAction::kNoStore;
    return is_copying ? RepairAction::kIsCopying : action;
  }
  if (!IsCaughtUp(known, learner->id)) return RepairAction::kIsCopying;
  return old == nullptr ? Promote(known, *learner) : Replace(known, *old, *learner);
}

// Decides about the learners of a region that has enough voters and no voter to replace.
RepairAction RepairPlanner::JudgeLearners(const KnownRegion& known) {
  const auto is_silent_voter = [this](const Peer& peer) {
    if (peer.role == PeerRole::kLearner) return false;
    const Store* const store = cluster_.FindStore(peer.store);
    return store == nullptr || !IsAlive(*store, cluster_.liveness(), now_ms_);
  };
  const std::vector<Peer>& peers = known.region.peers;
  const bool is_complete = std::none_of(peers.begin(), peers.end(), is_silent_voter);
  RepairAction waits = RepairAction::kIsCopying;
  for (const Peer& peer : peers) {
    if (peer.role != PeerRole::kLearner) continue;
    if (IsForRepair(peer.id)) {
      if (is_complete) {
        return Change(known, RepairAction::kRemoveLearner, {.remove = {peer.id}});
      }
      waits = RepairAction::kAwaitsStore;
    } else if (IsCaughtUp(known, peer.id)) {
      return Promote(known, peer);
    }
  }
  return waits;
}

RepairAction RepairPlanner::Promote(const KnownRegion& known, const Peer& learner) {
  return Change(known, RepairAction::kPromote,
                {.add = {{learner.id, learner.store, PeerRole::kVoter}}});
}

// Adds a learner. It will replace the peer `old`, or be an additional replica if `old` is kNoPeer.
RepairAction RepairPlanner::Add(const KnownRegion& known, PeerId old) {
  const StoreId leader_store = known.region.FindPeer(known.leader)->store;
  if (known.region.peers.size() >= kPeersMax || copies_ >= options_.copies_max ||
      copy_loads_[leader_store].copies >= options_.copies_per_store_max) {
    return RepairAction::kAwaitsTurn;
  }
  const ReplicaPlacement placement(cluster_, copy_loads_, options_.copies_per_store_max, now_ms_);
  const std::optional<StoreId> target = placement.FindStore(known, old);
  if (!target.has_value()) {
    const ReplicaPlacement later(cluster_, copy_loads_, std::numeric_limits<size_t>::max(),
                                 now_ms_);
    return later.FindStore(known, old).has_value() ? RepairAction::kAwaitsTurn
                                                   : RepairAction::kNoStore;
  }
  const Peer learner{kNoPeer, *target, PeerRole::kLearner};
  const RepairAction action = Change(known, RepairAction::kAddLearner, {.add = {learner}});
  if (action == RepairAction::kAddLearner) {
    ReserveSpace(known, learner);
    CountCopy(known, learner);
  }
  return action;
}

// Replaces the peer `old` by the learner. If `old` is the leader, another voter first becomes the
// leader, if possible. Otherwise the region would have to wait for an election.
RepairAction RepairPlanner::Replace(const KnownRegion& known, const Peer& old,
                                    const Peer& learner) {
  if (old.id == known.leader) {
    for (const Peer& peer : known.region.peers) {
      if (peer.id == old.id || !CanLead(cluster_, known, peer, now_ms_)) continue;
      if (cluster_.FindStore(peer.store)->stats.is_busy) continue;
      const bool is_ordered = Order(
          known,
          TransferLeader{
              .from = old.id, .to = peer.id, .from_store = old.store, .to_store = peer.store});
      return is_ordered ? RepairAction::kMoveLeader : RepairAction::kAwaitsTurn;
    }
  }
  return Change(known, RepairAction::kReplace,
                {.add = {{learner.id, learner.store, PeerRole::kVoter}}, .remove = {old.id}});
}

// Orders the change and returns `action`. Returns kAwaitsTurn if a store has too many operators.
RepairAction RepairPlanner::Change(const KnownRegion& known, RepairAction action,
                                   ChangePeers change) {
  change.leader_store = known.region.FindPeer(known.leader)->store;
  return Order(known, std::move(change)) ? action : RepairAction::kAwaitsTurn;
}

bool RepairPlanner::Order(const KnownRegion& known, OperatorStep step) {
  Operator op{.region = known.region.id, .epoch = known.region.epoch, .step = std::move(step)};
  const std::vector<StoreId> stores = StoresOf(op);
  const auto has_room = [this](StoreId store) {
    return planned_[store] < operators_.RoomOn(store);
  };
  if (!std::all_of(stores.begin(), stores.end(), has_room)) return false;
  for (const StoreId store : stores) ++planned_[store];
  decision_.steps.push_back(std::move(op));
  return true;
}

void RepairPlanner::Examine(RegionId id) {
  // If the region needs a repair, its move is given up, and the repair takes over the learner.
  if (cluster_.FindMove(id) != nullptr || !examined_.insert(id).second) return;
  const KnownRegion& known = *cluster_.regions().Find(id);
  const std::optional<RepairAction> action = Judge(known);
  if (!action.has_value()) return;
  if (action == RepairAction::kNoStore && decision_.why_no_store.empty()) {
    decision_.why_no_store =
        ReplicaPlacement(cluster_, copy_loads_, options_.copies_per_store_max, now_ms_)
            .WhyNone(known);
  }
  RepairDecision::Group& group = decision_.groups[*action];
  if (group.regions++ == 0) group.first = id;
}

// Examines the regions of `lists` in the order of their IDs, starting after `after`. After the last
// region it continues with the first.
void RepairPlanner::Search(const Lists& lists, RegionId& after) {
  const RegionId start = after;
  bool has_wrapped = false;
  for (size_t i = 0; i < options_.examined_max;) {
    std::optional<RegionId> next;
    for (const std::set<RegionId>* const regions : lists) {
      const auto region = regions->upper_bound(after);
      if (region != regions->end() && (!next || *region < *next)) next = *region;
    }
    if (!next && has_wrapped) return;
    if (!next) {
      has_wrapped = true;
      after = RegionId{};
      continue;
    }
    if (has_wrapped && *next > start) return;
    Examine(*next);
    after = *next;
    ++i;
  }
}

// 1. Continue with the regions whose peers are changing.
// 2. Add replicas to regions that have too few.
// 3. Replace peers on stores that are down or removed.
// 4. Replace peers on stores that are draining.
RepairDecision RepairPlanner::Plan() {
  Lists down;
  Lists draining;
  for (const StoreId id : cluster_.leaving_stores()) {
    const StoreLoad& load = cluster_.LoadOf(id);
    const Urgency urgency = UrgencyOf(id);
    if (load.regions.empty() || urgency == Urgency::kNone) continue;
    decision_.replicas_to_replace += load.regions.size();
    (urgency == Urgency::kDown ? down : draining).push_back(&load.regions);
  }
  decision_.replicas_to_replace += cluster_.regions_with_few_voters().size();
  decision_.regions_in_repair = cluster_.regions_in_repair().size();
  CountCopies();
  Search({&cluster_.regions_with_changes()}, decision_.last_examined.changing);
  Search({&cluster_.regions_with_few_voters()}, decision_.last_examined.few);
  Search(down, decision_.last_examined.down);
  Search(draining, decision_.last_examined.draining);
  decision_.is_under_way = copies_ > 0 || !decision_.steps.empty();
  return std::move(decision_);
}

std::string_view TextOf(RepairAction action) {
  switch (action) {
    case RepairAction::kAddLearner:
      return "get a new replica";
    case RepairAction::kReplace:
      return "put a new replica in the place of an old one";
    case RepairAction::kPromote:
      return "get another voter";
    case RepairAction::kRemoveLearner:
      return "remove a replica that is not needed";
    case RepairAction::kMoveLeader:
      return "move their leader before they remove its replica";
    case RepairAction::kNoLeader:
      return "have no leader";
    case RepairAction::kNoQuorum:
      return "have lost the majority of their replicas, and need their stores back";
    case RepairAction::kHasOperator:
      return "carry out an order";
    case RepairAction::kIsChanging:
      return "are changing their replicas";
    case RepairAction::kIsCopying:
      return "copy their data to a new replica";
    case RepairAction::kAwaitsStore:
      return "wait for a silent store";
    case RepairAction::kNoStore:
      return "find no store for a new replica";
    case RepairAction::kAwaitsTurn:
      return "wait until other regions are repaired";
    case RepairAction::kIsHeld:
      return "get a new replica 10 minutes after an administrator has removed one";
  }
  return "";
}

}  // namespace

std::string RepairDecision::Explain() const {
  if (regions_in_repair == 0) return "no region needs a repair";
  std::string text = fmt::format("regions in repair: {}, replicas to replace: {}",
                                 regions_in_repair, replicas_to_replace);
  for (const auto& [action, group] : groups) {
    text += fmt::format("; regions that {}: {} (the first is {})", TextOf(action), group.regions,
                        group.first);
    if (action == RepairAction::kNoStore) text += fmt::format(", because {}", why_no_store);
  }
  return text;
}

bool NeedsPeerId(const Operator& op) {
  const auto* const change = std::get_if<ChangePeers>(&op.step);
  return change != nullptr && !change->add.empty() && change->add.front().id == kNoPeer;
}

RepairDecision PlanRepairs(const Cluster& cluster, const OperatorBook& operators,
                           const RepairOptions& options, const RepairCursor& after,
                           uint64_t now_ms) {
  return RepairPlanner(cluster, operators, options, after, now_ms).Plan();
}

}  // namespace nokv::pd
