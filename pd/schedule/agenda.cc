#include "pd/schedule/agenda.h"

#include "pd/schedule/load.h"
#include "pd/schedule/region_state.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {

Agenda::Agenda(Cluster& cluster, OperatorBook& operators, const GrowthOptions& options,
               const SchedulingSettings& settings, uint64_t now_ms)
    : cluster_(cluster),
      operators_(operators),
      options_(options),
      settings_(settings),
      now_ms_(now_ms),
      mean_requests_(MeanRequests(cluster, now_ms)) {
  for (const auto& [id, move] : cluster_.moves()) CountCopy(id, move, /*has_begun=*/true);
}

void Agenda::CountCopy(RegionId id, const ReplicaMove& move, bool has_begun) {
  const KnownRegion* const known = cluster_.regions().Find(id);
  if (known == nullptr) return;
  const auto count = [has_begun](auto& total, uint64_t part) {
    total = has_begun ? total + part : total - part;
  };
  count(incoming_[move.to].copies, 1);
  count(incoming_[move.to].incoming_bytes, known->stats.size_bytes);
  const Peer* const leader = known->region.FindPeer(known->leader);
  if (leader != nullptr) count(outgoing_[leader->store], 1);
}

uint64_t Agenda::SplitRequests() const {
  return std::max(options_.load.split_requests_min, OverloadAbove(mean_requests_));
}

bool Agenda::IsFree(const KnownRegion& known) const {
  const RegionId id = known.region.id;
  return !ordered_.contains(id) && operators_.Find(id) == nullptr && !IsChanging(known) &&
         HasLeader(cluster_, known, now_ms_);
}

bool Agenda::IsSettled(const KnownRegion& known, StoreId except) const {
  const RegionId id = known.region.id;
  const auto is_well = [&](const Peer& peer) {
    return (peer.store == except && peer.role == PeerRole::kVoter) ||
           CanLead(cluster_, known, peer, now_ms_);
  };
  return cluster_.FindMove(id) == nullptr && !cluster_.regions_in_repair().contains(id) &&
         known.replicas_after_removal == 0 && IsFree(known) &&
         std::all_of(known.region.peers.begin(), known.region.peers.end(), is_well);
}

bool Agenda::Order(const KnownRegion& known, OperatorStep step) {
  Operator op{.region = known.region.id,
              .epoch = known.region.epoch,
              .step = std::move(step),
              .is_routine = true};
  SetLeaderStore(op, known.region.FindPeer(known.leader)->store);
  const std::vector<StoreId> stores = StoresOf(op);
  const auto has_room = [this](StoreId store) {
    return planned_[store] < operators_.RoutineRoomOn(store);
  };
  if (!std::all_of(stores.begin(), stores.end(), has_room)) return false;
  for (const StoreId store : stores) ++planned_[store];
  ordered_.insert(op.region);
  if (const auto* const merge = std::get_if<MergeRegions>(&op.step)) {
    ordered_.insert(merge->right.id);
  }
  decision_.steps.push_back(std::move(op));
  return true;
}

bool Agenda::TakesCopies(const Store& store) const {
  const auto load = incoming_.find(store.record.id);
  return !store.stats.is_busy && cluster_.moves().size() < options_.moves_max &&
         (load == incoming_.end() || load->second.copies < settings_.copies_max);
}

bool Agenda::CanCopy(const KnownRegion& known, const Store& to) const {
  const auto sent = outgoing_.find(known.region.FindPeer(known.leader)->store);
  if (sent != outgoing_.end() && sent->second >= settings_.copies_max) return false;
  const ReplicaPlacement placement(cluster_, incoming_, settings_.copies_max, now_ms_);
  return known.region.peers.size() < kPeersMax && TakesCopies(to) &&
         placement.FitOf(to, known) == StoreFit::kFits;
}

bool Agenda::BeginMove(const KnownRegion& known, const Peer& from, StoreId to) {
  if (!Order(known, ChangePeers{.add = {{kNoPeer, to, PeerRole::kLearner}}})) return false;
  const ReplicaMove move{.from = from.store, .to = to, .begun_ms = now_ms_};
  cluster_.BeginMove(known.region.id, move);
  CountCopy(known.region.id, move, /*has_begun=*/true);
  decision_.changed_moves.push_back(known.region.id);
  return true;
}

void Agenda::EndMove(RegionId id) {
  CountCopy(id, *cluster_.FindMove(id), /*has_begun=*/false);
  cluster_.EndMove(id);
  decision_.changed_moves.push_back(id);
}

}  // namespace nokv::pd
