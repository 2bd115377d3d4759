#include "pd/schedule/replica_moves.h"

#include "pd/schedule/region_splits.h"
#include "pd/schedule/region_state.h"

#include <vector>

namespace nokv::pd {
namespace {

// A move is late after this time, plus the time for its copy. It shares the rate with the store's
// other copies.
constexpr uint64_t kMoveMsMax = 10 * 60'000;
constexpr uint64_t kUsualCopyBytesPerSecond = 16 << 20;

bool HasNewVoter(const Region& region, const ReplicaMove& move) {
  const Peer* const peer = region.PeerOn(move.to);
  return peer != nullptr && peer->role != PeerRole::kLearner;
}

bool IsMoveLate(const Agenda& agenda, const KnownRegion& known, const ReplicaMove& move) {
  const SchedulingSettings& settings = agenda.settings();
  const uint64_t rate = settings.copy_bytes_per_second == 0 ? kUsualCopyBytesPerSecond
                                                            : settings.copy_bytes_per_second;
  const uint64_t seconds = known.stats.size_bytes * settings.copies_max / rate;
  return agenda.now_ms() - move.begun_ms >= kMoveMsMax + seconds * 1'000;
}

bool IsMoveUnwanted(const Agenda& agenda, const KnownRegion& known, const ReplicaMove& move) {
  const Cluster& cluster = agenda.cluster();
  const Peer* const old = known.region.PeerOn(move.from);
  const Store* const to = cluster.FindStore(move.to);
  if (old == nullptr || old->role != PeerRole::kVoter || to == nullptr) return true;
  if (to->record.intent != StoreIntent::kServing || IsUnhealthy(*to) ||
      IsSilent(*to, cluster.liveness(), agenda.now_ms())) {
    return true;
  }
  const bool has_copy = known.region.PeerOn(move.to) != nullptr;
  return (agenda.settings().is_paused && !has_copy) || IsOverdue(known, agenda.options()) ||
         cluster.regions_in_repair().contains(known.region.id);
}

// Returns the voter that should lead instead of the present leader, or null if there is none.
const Peer* NextLeader(const Agenda& agenda, const KnownRegion& known) {
  const Cluster& cluster = agenda.cluster();
  const Peer* best = nullptr;
  for (const Peer& peer : known.region.peers) {
    if (peer.id == known.leader || !CanLead(cluster, known, peer, agenda.now_ms())) continue;
    if (cluster.FindStore(peer.store)->stats.is_busy) continue;
    if (best == nullptr ||
        cluster.LoadOf(peer.store).leaders.size() < cluster.LoadOf(best->store).leaders.size()) {
      best = &peer;
    }
  }
  return best;
}

// The region must be free, and must have the old peer.
void OrderNextStep(Agenda& agenda, const KnownRegion& known, const ReplicaMove& move) {
  const Peer& old = *known.region.PeerOn(move.from);
  const Peer* const learner = known.region.PeerOn(move.to);
  if (learner == nullptr) {
    agenda.Order(known, ChangePeers{.add = {{kNoPeer, move.to, PeerRole::kLearner}}});
    return;
  }
  if (old.role == PeerRole::kLearner) {  // Usually the leader removes it without an order.
    agenda.Order(known, ChangePeers{.remove = {old.id}});
    return;
  }
  if (!IsCaughtUp(known, learner->id)) return;
  const Peer* const next = old.id == known.leader ? NextLeader(agenda, known) : nullptr;
  if (next != nullptr) {
    agenda.Order(
        known,
        TransferLeader{
            .from = old.id, .to = next->id, .from_store = old.store, .to_store = next->store});
    return;
  }
  agenda.Order(known, ChangePeers{.add = {{learner->id, learner->store, PeerRole::kVoter}},
                                  .remove = {old.id}});
}

// Returns true if the move has ended.
bool ContinueMove(Agenda& agenda, const KnownRegion& known, const ReplicaMove& move,
                  CompletedMoves& completed) {
  if (HasNewVoter(known.region, move)) {
    const Peer* const old = known.region.PeerOn(move.from);
    if (old == nullptr) {
      ++completed.moves;
      completed.bytes += known.stats.size_bytes;
      return true;
    }
    if (old->role == PeerRole::kVoter) return true;  // The learner has replaced another peer.
  } else if (CanGiveUpMove(agenda.cluster(), agenda.operators(), known.region.id)) {
    if (IsMoveUnwanted(agenda, known, move)) return true;
    if (IsMoveLate(agenda, known, move)) {
      agenda.HoldPlaces(known.region.id);  // Otherwise the same move could begin again at once.
      return true;
    }
  }
  if (agenda.IsFree(known)) OrderNextStep(agenda, known, move);
  return false;
}

}  // namespace

void ContinueMoves(Agenda& agenda, CompletedMoves& completed) {
  std::vector<RegionId> ended;
  for (const auto& [id, move] : agenda.cluster().moves()) {
    const KnownRegion* const known = agenda.cluster().regions().Find(id);
    if (known == nullptr || ContinueMove(agenda, *known, move, completed)) ended.push_back(id);
  }
  for (const RegionId id : ended) agenda.EndMove(id);
}

bool CanGiveUpMove(const Cluster& cluster, const OperatorBook& operators, RegionId id) {
  const ReplicaMove* const move = cluster.FindMove(id);
  const KnownRegion* const known = cluster.regions().Find(id);
  return move != nullptr && known != nullptr && operators.Find(id) == nullptr &&
         !HasNewVoter(known->region, *move);
}

}  // namespace nokv::pd
