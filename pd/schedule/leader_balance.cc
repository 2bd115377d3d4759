#include "pd/schedule/leader_balance.h"

#include "pd/schedule/load.h"
#include "pd/schedule/region_state.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace nokv::pd {
namespace {

// Transfers leave this much of a store's room for routine operators to splits, moves and merges.
constexpr size_t kRoomReserved = 16;

// A difference of less than this part of a store's leaders is not worth a transfer.
constexpr int64_t kLeadersTolerated = 20;

class LeaderPlanner {
 public:
  LeaderPlanner(const Cluster& cluster, const OperatorBook& operators,
                const BalanceOptions& options, RegionId after, uint64_t now_ms)
      : cluster_(cluster),
        operators_(operators),
        options_(options),
        now_ms_(now_ms),
        mean_requests_(MeanRequests(cluster, now_ms)) {
    decision_.last_examined = after;
  }

  BalanceDecision Plan();

 private:
  // A store as it will be after the running and the planned transfers.
  struct Side {
    StoreId id{};
    int64_t leaders = 0;
    uint64_t requests = 0;
    size_t room = 0;
    bool may_give = false;
    bool must_give = false;
    bool may_take = false;
    size_t unexamined = 0;  // How many of its regions this call may still examine.
    RegionId after{};
  };

  size_t RoomOn(StoreId id) const;
  StoreRole RoleOf(const Store& store) const;
  void JudgeStores();
  bool MayMove(const KnownRegion& known, const Side& source) const;
  std::vector<Side*> TargetsFor(const KnownRegion& known, const Side& source);
  void Move(const KnownRegion& known, Side& source, Side& target);
  void RelieveBusyStores();
  bool IsWorthIt(const Side& source, const Side& target) const;
  Side* NextSource();
  const Side* LowestBut(StoreId source) const;
  bool TryRegion(const KnownRegion& known, Side& source);
  void TrySource(Side& source);
  void EvenOutNumbers();

  const Cluster& cluster_;
  const OperatorBook& operators_;
  const BalanceOptions& options_;
  const uint64_t now_ms_;
  const uint64_t mean_requests_;
  std::map<StoreId, Side> sides_;
  std::set<RegionId> planned_;
  BalanceDecision decision_;
};

size_t LeaderPlanner::RoomOn(StoreId id) const {
  const size_t room = operators_.RoutineRoomOn(id);
  return room - std::min(room, kRoomReserved);
}

StoreRole LeaderPlanner::RoleOf(const Store& store) const {
  if (store.record.intent == StoreIntent::kTombstone) return StoreRole::kGone;
  if (!IsAlive(store, cluster_.liveness(), now_ms_)) return StoreRole::kSilent;
  if (RoomOn(store.record.id) == 0) return StoreRole::kHasOperators;
  const bool gives_only = store.record.intent == StoreIntent::kDraining || store.stats.is_busy;
  return gives_only ? StoreRole::kGivesOnly : StoreRole::kEven;
}

void LeaderPlanner::JudgeStores() {
  for (const auto& [id, store] : cluster_.stores()) {
    const StoreLoad& load = cluster_.LoadOf(id);
    const StoreVerdict verdict{
        .store = id,
        .state = cluster_.StateOf(store, now_ms_),
        .role = RoleOf(store),
        .leaders = load.leaders.size(),
        .score = static_cast<int64_t>(load.leaders.size()) + operators_.InfluenceOn(id)};
    decision_.stores.push_back(verdict);
    const bool may_take = verdict.role == StoreRole::kEven;
    sides_[id] = {
        .id = id,
        .leaders = verdict.score,
        .requests = load.requests,
        .room = RoomOn(id),
        .may_give = (may_take || verdict.role == StoreRole::kGivesOnly) && verdict.leaders > 0,
        .must_give = verdict.state == StoreState::kDraining,
        .may_take = may_take,
        .unexamined = std::min(verdict.leaders, options_.candidates_max),
        .after = decision_.last_examined};
  }
  for (const auto& [region, op] : operators_.running()) {
    const auto* const transfer = std::get_if<TransferLeader>(&op.step);
    const KnownRegion* const known = cluster_.regions().Find(region);
    if (transfer == nullptr || known == nullptr) continue;
    uint64_t& left = sides_[transfer->from_store].requests;
    left -= std::min(left, known->stats.requests());
    sides_[transfer->to_store].requests += known->stats.requests();
  }
}

bool LeaderPlanner::MayMove(const KnownRegion& known, const Side& source) const {
  const RegionId id = known.region.id;
  if (planned_.contains(id) || operators_.Find(id) != nullptr || IsChanging(known)) return false;
  if (source.must_give) return true;
  return cluster_.FindMove(id) == nullptr && !operators_.IsHeld(id, Held::kLeader, now_ms_);
}

// Returns the stores that could lead the region instead of `source`.
std::vector<LeaderPlanner::Side*> LeaderPlanner::TargetsFor(const KnownRegion& known,
                                                            const Side& source) {
  std::vector<Side*> targets;
  for (const Peer& peer : known.region.peers) {
    const auto side = sides_.find(peer.store);
    if (side == sides_.end() || peer.store == source.id) continue;
    if (side->second.may_take && side->second.room > 0 && CanLead(cluster_, known, peer, now_ms_)) {
      targets.push_back(&side->second);
    }
  }
  return targets;
}

void LeaderPlanner::Move(const KnownRegion& known, Side& source, Side& target) {
  planned_.insert(known.region.id);
  decision_.moves.push_back({.region = known.region.id,
                             .epoch = known.region.epoch,
                             .step = TransferLeader{.from = known.leader,
                                                    .to = known.region.PeerOn(target.id)->id,
                                                    .from_store = source.id,
                                                    .to_store = target.id},
                             .is_routine = true});
  --source.leaders;
  ++target.leaders;
  source.requests -= std::min(source.requests, known.stats.requests());
  target.requests += known.stats.requests();
  --source.room;
  --target.room;
}

void LeaderPlanner::RelieveBusyStores() {
  for (const KnownRegion* const known : BusiestRegions(cluster_, kBusyRegionsMax)) {
    if (decision_.moves.size() >= options_.moves_max || !IsBusy(*known, mean_requests_)) return;
    const Peer* const leader = known->region.FindPeer(known->leader);
    if (leader == nullptr || now_ms_ < known->rates_since_ms + kRatesSettleMs) continue;
    Side& source = sides_[leader->store];
    if (!source.may_give || source.room == 0 || !MayMove(*known, source)) continue;
    Side* best = nullptr;
    for (Side* const target : TargetsFor(*known, source)) {
      if (best == nullptr || target->requests < best->requests) best = target;
    }
    if (best == nullptr) continue;
    if (IsRelief(*known, {.from = source.requests, .to = best->requests, .mean = mean_requests_})) {
      Move(*known, source, *best);
    }
  }
}

bool LeaderPlanner::IsWorthIt(const Side& source, const Side& target) const {
  const int64_t needed = std::max(options_.difference_min, source.leaders / kLeadersTolerated);
  return source.must_give || source.leaders - target.leaders >= needed;
}

// Returns a draining store, else the one with the most leaders. Null if no store is left.
LeaderPlanner::Side* LeaderPlanner::NextSource() {
  Side* next = nullptr;
  for (auto& [id, side] : sides_) {
    if (!side.may_give || side.room == 0 || side.unexamined == 0) continue;
    if (next == nullptr ||
        std::pair(side.must_give, side.leaders) > std::pair(next->must_give, next->leaders)) {
      next = &side;
    }
  }
  return next;
}

// Returns the target with the fewest leaders, except `source`. Null if there is none.
const LeaderPlanner::Side* LeaderPlanner::LowestBut(StoreId source) const {
  const Side* lowest = nullptr;
  for (const auto& [id, side] : sides_) {
    if (id == source || !side.may_take || side.room == 0) continue;
    if (lowest == nullptr || side.leaders < lowest->leaders) lowest = &side;
  }
  return lowest;
}

// A busy region moves only if this doesn't make the requests more uneven. Otherwise it would move
// back.
bool LeaderPlanner::TryRegion(const KnownRegion& known, Side& source) {
  if (!MayMove(known, source)) return false;
  const bool load_counts = !source.must_give && IsBusy(known, mean_requests_);
  Side* best = nullptr;
  for (Side* const target : TargetsFor(known, source)) {
    if (load_counts && target->requests + known.stats.requests() > source.requests) continue;
    if (best == nullptr || target->leaders < best->leaders) best = target;
  }
  if (best == nullptr || !IsWorthIt(source, *best)) return false;
  Move(known, source, *best);
  return true;
}

// Moves at most one leader.
void LeaderPlanner::TrySource(Side& source) {
  const std::set<RegionId>& leaders = cluster_.LoadOf(source.id).leaders;
  while (source.unexamined > 0) {
    --source.unexamined;
    ++decision_.regions_examined;
    const auto next = leaders.upper_bound(source.after);
    source.after = next == leaders.end() ? *leaders.begin() : *next;
    decision_.last_examined = source.after;
    if (TryRegion(*cluster_.regions().Find(source.after), source)) return;
  }
}

void LeaderPlanner::EvenOutNumbers() {
  while (decision_.moves.size() < options_.moves_max &&
         decision_.regions_examined < options_.examined_max) {
    Side* const source = NextSource();
    if (source == nullptr) return;
    const Side* const lowest = LowestBut(source->id);
    if (lowest == nullptr) {
      decision_.result = BalanceResult::kNoTarget;
      source->unexamined = 0;
      continue;
    }
    if (!IsWorthIt(*source, *lowest)) return;  // The other sources have fewer leaders.
    decision_.result = BalanceResult::kNoRegion;
    TrySource(*source);
  }
}

// 1. Decide for each store whether leaders may move away from it or to it.
// 2. Move busy regions away from stores that get too many requests.
// 3. Move leaders away from draining stores, and then from those with the most leaders.
BalanceDecision LeaderPlanner::Plan() {
  JudgeStores();
  const auto has = [this](bool Side::*ability) {
    return std::any_of(sides_.begin(), sides_.end(),
                       [ability](const auto& entry) { return entry.second.*ability; });
  };
  if (!has(&Side::may_give) || !has(&Side::may_take)) {
    const bool is_temporary = std::any_of(
        decision_.stores.begin(), decision_.stores.end(),
        [](const StoreVerdict& store) { return store.role == StoreRole::kHasOperators; });
    decision_.result = is_temporary           ? BalanceResult::kTemporary
                       : has(&Side::may_give) ? BalanceResult::kNoTarget
                                              : BalanceResult::kNoSource;
    return std::move(decision_);
  }
  RelieveBusyStores();
  EvenOutNumbers();
  if (!decision_.moves.empty()) decision_.result = BalanceResult::kMove;
  return std::move(decision_);
}

}  // namespace

std::string_view ToString(StoreRole role) {
  switch (role) {
    case StoreRole::kEven:
      return "may give and take leaders";
    case StoreRole::kGivesOnly:
      return "takes no leaders";
    case StoreRole::kSilent:
      return "silent";
    case StoreRole::kHasOperators:
      return "has enough operators";
    case StoreRole::kGone:
      return "gone";
  }
  return "";
}

std::string BalanceDecision::Explain() const {
  std::string text;
  switch (result) {
    case BalanceResult::kMove: {
      const TransferLeader& transfer = std::get<TransferLeader>(moves.front().step);
      text = fmt::format("region {}: its leader should move from store {} to store {}",
                         moves.front().region, transfer.from_store, transfer.to_store);
      break;
    }
    case BalanceResult::kBalanced:
      text = "leaders are balanced";
      break;
    case BalanceResult::kNoTarget:
      text = "no store may take a leader";
      break;
    case BalanceResult::kNoSource:
      text = "no store that PD could order to transfer a leader leads a region";
      break;
    case BalanceResult::kNoRegion:
      text = fmt::format(
          "none of {} examined regions has a leader that PD may move, and a caught-up voter on a "
          "store with fewer leaders",
          regions_examined);
      break;
    case BalanceResult::kTemporary:
      text = "running operators come first";
      break;
  }
  for (const StoreVerdict& store : stores) {
    text += fmt::format("; store {}: {}, {} leaders, score {}", store.store, ToString(store.state),
                        store.leaders, store.score);
    if (store.role != StoreRole::kEven) text += fmt::format(", {}", ToString(store.role));
  }
  return text;
}

BalanceDecision PlanLeaderBalance(const Cluster& cluster, const OperatorBook& operators,
                                  const BalanceOptions& options, RegionId after, uint64_t now_ms) {
  return LeaderPlanner(cluster, operators, options, after, now_ms).Plan();
}

}  // namespace nokv::pd
