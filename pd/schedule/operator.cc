#include "pd/schedule/operator.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv::pd {
namespace {

StoreId LeaderStoreOf(const Operator& op) {
  if (const auto* const change = std::get_if<ChangePeers>(&op.step)) return change->leader_store;
  if (const auto* const split = std::get_if<SplitRegion>(&op.step)) return split->leader_store;
  if (const auto* const merge = std::get_if<MergeRegions>(&op.step)) return merge->leader_store;
  return std::get<TransferLeader>(op.step).from_store;
}

// True if the region's report shows that the change was carried out. A joint configuration counts,
// because the leader leaves it without an order.
bool IsDone(const ChangePeers& change, const Epoch& before, const Region& region) {
  const auto is_added = [&region](const Peer& wanted) {
    const Peer* const peer = region.FindPeer(wanted.id);
    if (peer == nullptr) return false;
    return wanted.role == PeerRole::kLearner || peer->role == PeerRole::kVoter ||
           peer->role == PeerRole::kIncomingVoter;
  };
  // A voter that should leave first becomes a learner. The leader then removes it with another
  // change.
  const bool has_changed = region.epoch != before;
  const auto is_removed = [&region, has_changed](PeerId id) {
    const Peer* const peer = region.FindPeer(id);
    return peer == nullptr || peer->role == PeerRole::kDemotingVoter ||
           (has_changed && peer->role == PeerRole::kLearner);
  };
  return std::all_of(change.add.begin(), change.add.end(), is_added) &&
         std::all_of(change.remove.begin(), change.remove.end(), is_removed);
}

// These return the reason why the operator ends, given the region's present state. They return
// nullopt if it continues. `before` is the epoch for which it was decided.

std::optional<OperatorEnd> EndOf(const TransferLeader& transfer, const Epoch& before,
                                 const KnownRegion& known) {
  if (known.region.epoch != before) return OperatorEnd::kRegionChanged;
  if (known.leader == transfer.to) return OperatorEnd::kDone;
  if (known.leader != transfer.from) return OperatorEnd::kLeaderMoved;
  // The leader would ignore the order. End it now, so that the region can get another one.
  const std::vector<PeerId>& down = known.down_peers;
  if (std::find(down.begin(), down.end(), transfer.to) != down.end()) {
    return OperatorEnd::kTargetSilent;
  }
  return std::nullopt;
}

std::optional<OperatorEnd> EndOf(const ChangePeers& change, const Epoch& before,
                                 const KnownRegion& known) {
  if (IsDone(change, before, known.region)) return OperatorEnd::kDone;
  if (known.region.epoch != before) return OperatorEnd::kRegionChanged;
  return std::nullopt;
}

std::optional<OperatorEnd> EndOf(const SplitRegion& split, const Epoch& before,
                                 const KnownRegion& known) {
  if (known.region.epoch.version != before.version) return OperatorEnd::kDone;
  if (known.region.epoch != before) return OperatorEnd::kRegionChanged;
  if (split.goal != SplitGoal::kKey && known.stats.has_one_key) return OperatorEnd::kNoSplitKey;
  if (split.goal == SplitGoal::kLoad && known.stats.has_one_hot_key)
    return OperatorEnd::kNoSplitKey;
  return std::nullopt;
}

std::optional<OperatorEnd> EndOf(const MergeRegions& merge, const Epoch& before,
                                 const KnownRegion& known) {
  if (known.region.Contains(merge.right.start_key)) return OperatorEnd::kDone;
  if (known.region.epoch != before) return OperatorEnd::kRegionChanged;
  return std::nullopt;
}

}  // namespace

void SetLeaderStore(Operator& op, StoreId store) {
  if (auto* const change = std::get_if<ChangePeers>(&op.step)) change->leader_store = store;
  if (auto* const split = std::get_if<SplitRegion>(&op.step)) split->leader_store = store;
  if (auto* const merge = std::get_if<MergeRegions>(&op.step)) merge->leader_store = store;
}

std::vector<StoreId> StoresOf(const Operator& op) {
  if (const auto* const transfer = std::get_if<TransferLeader>(&op.step)) {
    return {transfer->from_store, transfer->to_store};
  }
  std::vector<StoreId> stores = {LeaderStoreOf(op)};
  if (const auto* const change = std::get_if<ChangePeers>(&op.step)) {
    for (const Peer& peer : change->add) {
      if (peer.store != change->leader_store) stores.push_back(peer.store);
    }
  }
  return stores;
}

std::string_view ToString(OperatorEnd end) {
  switch (end) {
    case OperatorEnd::kDone:
      return "done";
    case OperatorEnd::kRegionChanged:
      return "the region changed";
    case OperatorEnd::kRegionGone:
      return "the region is gone";
    case OperatorEnd::kLeaderMoved:
      return "another peer leads";
    case OperatorEnd::kTargetSilent:
      return "the leader does not hear the peer that should lead";
    case OperatorEnd::kNeverSent:
      return "the leader's store did not report in time";
    case OperatorEnd::kNotCarriedOut:
      return "the order had no effect in time";
    case OperatorEnd::kPaused:
      return "scheduling was paused";
    case OperatorEnd::kWithdrawn:
      return "an administrator's command came first";
    case OperatorEnd::kNoSplitKey:
      return "the leader finds no key for a split";
  }
  return "unknown";
}

absl::Status OperatorBook::Add(Operator op, uint64_t now_ms) {
  const auto* const merge = std::get_if<MergeRegions>(&op.step);
  for (const RegionId region : {op.region, merge == nullptr ? op.region : merge->right.id}) {
    if (Find(region) == nullptr) continue;
    return FailedPreconditionError("region {} already has an operator", region);
  }
  for (const StoreId store : StoresOf(op)) {
    if ((op.is_routine ? RoutineRoomOn(store) : RoomOn(store)) > 0) continue;
    const size_t limit =
        op.is_routine ? limits_.routine_per_store_max : std::max(limits_.per_store_max, room_min_);
    return ResourceExhaustedError("store {} already has {} operators", store, limit);
  }
  op.id = ++last_id_;
  op.created_ms = now_ms;
  op.sent_ms.reset();
  AddInfluence(op);
  const RegionId id = op.region;
  running_.emplace(id, std::move(op));
  return absl::OkStatus();
}

void OperatorBook::AddInfluence(const Operator& op) {
  if (const auto* const transfer = std::get_if<TransferLeader>(&op.step)) {
    --influence_[transfer->from_store].leaders;
    ++influence_[transfer->to_store].leaders;
  }
  if (const auto* const merge = std::get_if<MergeRegions>(&op.step)) {
    partners_[merge->right.id] = op.region;
  }
  influence_[LeaderStoreOf(op)].orders.insert(op.region);
  for (const StoreId store : StoresOf(op)) {
    Influence& influence = influence_[store];
    ++(op.is_routine ? influence.routine : influence.operators);
  }
}

void OperatorBook::RemoveInfluence(const Operator& op) {
  if (const auto* const transfer = std::get_if<TransferLeader>(&op.step)) {
    ++influence_[transfer->from_store].leaders;
    --influence_[transfer->to_store].leaders;
  }
  if (const auto* const merge = std::get_if<MergeRegions>(&op.step)) {
    partners_.erase(merge->right.id);
  }
  influence_[LeaderStoreOf(op)].orders.erase(op.region);
  for (const StoreId store : StoresOf(op)) {
    Influence& influence = influence_[store];
    --(op.is_routine ? influence.routine : influence.operators);
    if (influence.routine + influence.operators == 0) influence_.erase(store);
  }
}

void OperatorBook::CountDone(const Operator& op) {
  ++done_count_;
  if (std::holds_alternative<TransferLeader>(op.step)) ++done_.leader_transfers;
  if (std::holds_alternative<SplitRegion>(op.step)) ++done_.splits;
  if (std::holds_alternative<MergeRegions>(op.step)) ++done_.merges;
  const auto* const change = std::get_if<ChangePeers>(&op.step);
  if (change != nullptr && !op.is_routine && !change->add.empty() &&
      change->add.front().role == PeerRole::kVoter) {
    ++replaced_count_;
  }
}

OperatorBook::Running::iterator OperatorBook::End(Running::iterator op, OperatorEnd end,
                                                  uint64_t now_ms) {
  RemoveInfluence(op->second);
  if (end == OperatorEnd::kDone) {
    CountDone(op->second);
  } else {
    ++failed_count_;
  }
  ended_.push_back({std::move(op->second), end, now_ms});
  if (ended_.size() > limits_.ended_kept_max) ended_.pop_front();
  return running_.erase(op);
}

void OperatorBook::Observe(RegionId region, const KnownRegion* known, uint64_t now_ms) {
  const auto found = running_.find(region);
  if (found == running_.end()) return ObservePartner(region, known, now_ms);
  if (known == nullptr) {
    End(found, OperatorEnd::kRegionGone, now_ms);
    return;
  }
  Operator& op = found->second;
  const std::optional<OperatorEnd> end =
      std::visit([&](const auto& step) { return EndOf(step, op.epoch, *known); }, op.step);
  if (end.has_value()) {
    End(found, *end, now_ms);
    return;
  }
  const Peer* const leader = known->region.FindPeer(known->leader);
  if (leader == nullptr || leader->store == LeaderStoreOf(op)) return;
  RemoveInfluence(op);
  SetLeaderStore(op, leader->store);
  AddInfluence(op);
}

// The left region ignores the order for a merge if the right one has changed.
void OperatorBook::ObservePartner(RegionId right, const KnownRegion* known, uint64_t now_ms) {
  const auto partner = partners_.find(right);
  if (partner == partners_.end()) return;
  const auto op = running_.find(partner->second);
  if (known == nullptr) {
    End(op, OperatorEnd::kRegionGone, now_ms);
  } else if (!known->is_merging &&
             known->region.epoch != std::get<MergeRegions>(op->second.step).right.epoch) {
    End(op, OperatorEnd::kRegionChanged, now_ms);
  }
}

std::vector<Operator> OperatorBook::OrdersFor(StoreId store, uint64_t now_ms) {
  std::vector<Operator> orders;
  const auto influence = influence_.find(store);
  if (influence == influence_.end()) return orders;
  for (const RegionId region : influence->second.orders) {
    Operator& op = running_.at(region);
    if (!op.sent_ms.has_value()) op.sent_ms = now_ms;
    orders.push_back(op);
  }
  return orders;
}

void OperatorBook::Expire(uint64_t now_ms) {
  for (auto it = running_.begin(); it != running_.end();) {
    const Operator& op = it->second;
    if (!op.sent_ms.has_value() && now_ms - op.created_ms >= limits_.send_within_ms) {
      it = End(it, OperatorEnd::kNeverSent, now_ms);
    } else if (op.sent_ms.has_value() && now_ms - *op.sent_ms >= limits_.finish_within_ms) {
      it = End(it, OperatorEnd::kNotCarriedOut, now_ms);
    } else {
      ++it;
    }
  }
  std::erase_if(held_until_ms_, [now_ms](const auto& held) { return held.second <= now_ms; });
}

void OperatorBook::Hold(RegionId region, Held what, uint64_t now_ms) {
  held_until_ms_[{region, what}] = now_ms + kHeldMs;
}

bool OperatorBook::IsHeld(RegionId region, Held what, uint64_t now_ms) const {
  const auto found = held_until_ms_.find({region, what});
  return found != held_until_ms_.end() && now_ms < found->second;
}

void OperatorBook::NoteOwnRemoval(RegionId region, StoreId store) {
  constexpr size_t kOwnRemovalsMax = 4096;
  if (own_removals_.size() >= kOwnRemovalsMax) own_removals_.pop_front();
  own_removals_.emplace_back(region, store);
}

bool OperatorBook::IsOwnRemoval(RegionId region, StoreId store) const {
  return std::find(own_removals_.begin(), own_removals_.end(), std::pair(region, store)) !=
         own_removals_.end();
}

void OperatorBook::EndAll(OperatorEnd end, uint64_t now_ms) {
  for (auto it = running_.begin(); it != running_.end();) it = End(it, end, now_ms);
}

void OperatorBook::EndBalancing(uint64_t now_ms) {
  for (auto it = running_.begin(); it != running_.end();) {
    const Operator& op = it->second;
    const auto* const split = std::get_if<SplitRegion>(&op.step);
    const bool goes_on = !op.is_routine || std::holds_alternative<ChangePeers>(op.step) ||
                         (split != nullptr && split->goal != SplitGoal::kLoad);
    it = goes_on ? std::next(it) : End(it, OperatorEnd::kPaused, now_ms);
  }
}

void OperatorBook::Withdraw(RegionId region, uint64_t now_ms) {
  const Operator* const op = Find(region);
  if (op == nullptr || !op->is_routine) return;
  if (std::holds_alternative<TransferLeader>(op->step) ||
      std::holds_alternative<MergeRegions>(op->step)) {
    End(running_.find(op->region), OperatorEnd::kWithdrawn, now_ms);
  }
}

const Operator* OperatorBook::Find(RegionId region) const {
  const auto partner = partners_.find(region);
  const auto found = running_.find(partner == partners_.end() ? region : partner->second);
  return found == running_.end() ? nullptr : &found->second;
}

int64_t OperatorBook::InfluenceOn(StoreId store) const {
  const auto found = influence_.find(store);
  return found == influence_.end() ? 0 : found->second.leaders;
}

size_t OperatorBook::RoomOn(StoreId store) const {
  const auto found = influence_.find(store);
  const size_t limit = std::max(limits_.per_store_max, room_min_);
  return found == influence_.end() ? limit : limit - std::min(found->second.operators, limit);
}

size_t OperatorBook::RoutineRoomOn(StoreId store) const {
  const auto found = influence_.find(store);
  const size_t used = found == influence_.end() ? 0 : found->second.routine;
  return limits_.routine_per_store_max - std::min(used, limits_.routine_per_store_max);
}

}  // namespace nokv::pd
