#include "pd/schedule/region_command.h"

#include "pd/schedule/region_state.h"
#include "pd/schedule/replica_placement.h"
#include "pd/schedule/replica_repair.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace nokv::pd {
namespace {

// The region and store of a command. `peer` is the region's peer on this store, or null.
struct Target {
  const Cluster& cluster;
  const KnownRegion& known;
  const Store& store;
  const Peer* peer = nullptr;
  uint64_t now_ms = 0;

  RegionId region() const { return known.region.id; }

  StoreId store_id() const { return store.record.id; }

  StoreId leader_store() const { return known.region.FindPeer(known.leader)->store; }
};

Operator OperatorFor(const KnownRegion& known, OperatorStep step) {
  return {.region = known.region.id, .epoch = known.region.epoch, .step = std::move(step)};
}

Operator TransferTo(const Target& target, const Peer& peer) {
  return OperatorFor(target.known, TransferLeader{.from = target.known.leader,
                                                  .to = peer.id,
                                                  .from_store = target.leader_store(),
                                                  .to_store = peer.store});
}

absl::Status HasNoPeer(const Target& target) {
  return FailedPreconditionError(
      "region {} has no replica on store {}; `nokv region list` shows where its replicas are",
      target.region(), target.store_id());
}

// The leader ignores an order that leaves the region without a majority of up-to-date voters.
absl::Status CheckCurrentQuorum(const Target& target, PeerId removed) {
  if (HasCurrentQuorum(target.cluster, target.known, removed, target.now_ms)) {
    return absl::OkStatus();
  }
  return ResourceExhaustedError(
      "region {} can't be changed yet: a majority of {} replicas must be up to date; `nokv region "
      "list` shows which ones are missing, left behind or catching up",
      target.region(), removed == kNoPeer ? "its" : "the other");
}

absl::StatusOr<Operator> AddPeer(const Target& target) {
  if (target.peer != nullptr && target.store.record.intent != StoreIntent::kServing) {
    return FailedPreconditionError(
        "store {} is draining, so it keeps no replica; choose another store", target.store_id());
  }
  if (target.peer != nullptr) {
    return ResourceExhaustedError(
        "PD removes an unused copy of region {} from store {} first; try again in a few seconds",
        target.region(), target.store_id());
  }
  if (target.known.region.peers.size() >= kPeersMax) {
    return FailedPreconditionError(
        "region {} has {} replicas, and can't have more; remove one first", target.region(),
        target.known.region.peers.size());
  }
  const CopyLoads no_loads;
  const ReplicaPlacement placement(target.cluster, no_loads, std::numeric_limits<size_t>::max(),
                                   target.now_ms);
  const StoreFit fit = placement.FitOf(target.store, target.known);
  if (fit == StoreFit::kSilent && IsAlive(target.store, target.cluster.liveness(), target.now_ms)) {
    return ResourceExhaustedError("store {} is silent at the moment; try again in a few seconds",
                                  target.store_id());
  }
  if (fit != StoreFit::kFits) {
    return FailedPreconditionError(
        "store {} can't take a replica of region {}: it {}; choose another store",
        target.store_id(), target.region(), ToString(fit));
  }
  RETURN_IF_ERROR(CheckCurrentQuorum(target, kNoPeer));
  return OperatorFor(target.known,
                     ChangePeers{.add = {{kNoPeer, target.store_id(), PeerRole::kLearner}},
                                 .leader_store = target.leader_store()});
}

absl::StatusOr<Operator> RemovePeer(const Target& target) {
  if (target.peer == nullptr) return HasNoPeer(target);
  const bool is_voter = target.peer->role == PeerRole::kVoter;
  if (is_voter && CountVoters(target.known.region) == 1) {
    return FailedPreconditionError(
        "store {} has the last voter of region {}; add a replica on another store first",
        target.store_id(), target.region());
  }
  if (is_voter && !HasQuorum(target.cluster, target.known, target.peer->id, target.now_ms)) {
    return FailedPreconditionError(
        "without its replica on store {}, region {} would have no live majority; start its other "
        "stores, or add a replica first",
        target.store_id(), target.region());
  }
  RETURN_IF_ERROR(CheckCurrentQuorum(target, target.peer->id));
  if (target.peer->id == target.known.leader) {
    for (const Peer& peer : target.known.region.peers) {
      if (&peer != target.peer && CanLead(target.cluster, target.known, peer, target.now_ms))
        return TransferTo(target, peer);
    }
  }
  return OperatorFor(target.known, ChangePeers{.remove = {target.peer->id},
                                               .leader_store = target.leader_store()});
}

absl::StatusOr<Operator> MoveLeader(const Target& target) {
  if (target.peer == nullptr) return HasNoPeer(target);
  if (target.peer->id == target.known.leader) {
    return FailedPreconditionError("store {} already leads region {}", target.store_id(),
                                   target.region());
  }
  if (target.store.record.intent != StoreIntent::kServing) {
    return FailedPreconditionError(
        "store {} is draining, so it should lead no region; choose another store",
        target.store_id());
  }
  if (!CanLead(target.cluster, target.known, *target.peer, target.now_ms)) {
    if (IsAlive(target.store, target.cluster.liveness(), target.now_ms)) {
      return ResourceExhaustedError(
          "the replica of region {} on store {} can't lead now: it has not caught up; try again in "
          "a few seconds",
          target.region(), target.store_id());
    }
    return FailedPreconditionError(
        "the replica of region {} on store {} can't lead now: it is silent; "
        "`nokv region list` shows its state",
        target.region(), target.store_id());
  }
  return TransferTo(target, *target.peer);
}

// False if PD will remove the learner, because the repair or the move that added it is over.
bool GetsVote(const Target& target) {
  const ReplicaMove* const move = target.cluster.FindMove(target.region());
  const std::vector<Peer>& peers = target.known.region.peers;
  const auto is_replaced = [&target](const Peer& peer) {
    const Store* const store = target.cluster.FindStore(peer.store);
    return peer.role == PeerRole::kVoter && store != nullptr &&
           (store->record.intent != StoreIntent::kServing ||
            IsDown(*store, target.cluster.liveness(), target.now_ms));
  };
  return !IsForRepair(target.peer->id) || (move != nullptr && move->to == target.store_id()) ||
         CountVoters(target.known.region) < target.known.replicas_wanted ||
         std::any_of(peers.begin(), peers.end(), is_replaced);
}

bool IsBeingRemoved(const Peer& peer, const ChangePeers& change) {
  return peer.role == PeerRole::kDemotingVoter ||
         std::find(change.remove.begin(), change.remove.end(), peer.id) != change.remove.end();
}

// `change` is that of the region's operator.
bool IsAddingOvertaken(const Target& target, const ChangePeers& change) {
  if (target.store.record.intent != StoreIntent::kServing) return false;
  for (const Peer& peer : change.add) {
    if (peer.store == target.store_id()) return true;
  }
  if (target.peer == nullptr || IsBeingRemoved(*target.peer, change)) return false;
  return target.peer->role != PeerRole::kLearner || GetsVote(target);
}

bool IsTransferOvertaken(const Target& target, const Operator* running) {
  if (running != nullptr) {
    const auto* const transfer = std::get_if<TransferLeader>(&running->step);
    return transfer != nullptr && transfer->to_store == target.store_id();
  }
  return HasLeader(target.cluster, target.known, target.now_ms) &&
         target.leader_store() == target.store_id();
}

}  // namespace

bool IsOvertaken(const Cluster& cluster, const OperatorBook& operators,
                 const RegionCommand& command, uint64_t now_ms) {
  const KnownRegion* const known = cluster.regions().Find(command.region);
  const Store* const store = cluster.FindStore(command.store);
  // PD's own removals don't lower the number of replicas.
  if (known == nullptr || store == nullptr || command.is_for_good) return false;
  const Target target{.cluster = cluster,
                      .known = *known,
                      .store = *store,
                      .peer = known->region.PeerOn(command.store),
                      .now_ms = now_ms};
  const Operator* const running = operators.Find(command.region);
  if (command.kind == RegionCommand::Kind::kTransferLeader)
    return IsTransferOvertaken(target, running);
  const bool changes_peers =
      running != nullptr && std::holds_alternative<ChangePeers>(running->step);
  const ChangePeers change = changes_peers ? std::get<ChangePeers>(running->step) : ChangePeers();
  if (command.kind == RegionCommand::Kind::kAddPeer) return IsAddingOvertaken(target, change);
  // Any other store without a replica is probably a typing error.
  if (!operators.IsOwnRemoval(command.region, command.store)) return false;
  return target.peer == nullptr || IsBeingRemoved(*target.peer, change);
}

absl::Status CheckNoWorkOn(const Cluster& cluster, const OperatorBook& operators, StoreId id) {
  const Store* const store = cluster.FindStore(id);
  const auto& regions = cluster.LoadOf(id).regions;
  const auto has_learner = [&](RegionId region) {
    return cluster.regions().Find(region)->region.PeerOn(id)->role == PeerRole::kLearner;
  };
  const bool is_draining = store != nullptr && store->record.intent == StoreIntent::kDraining;
  const bool has_work =
      regions.empty() ? operators.Involves(id)
                      : is_draining && std::all_of(regions.begin(), regions.end(), has_learner);
  if (!has_work) return absl::OkStatus();
  return ResourceExhaustedError("PD still has orders for store {}; try again in a minute", id);
}

absl::StatusOr<Operator> PlanCommand(const Cluster& cluster, const OperatorBook& operators,
                                     const RegionCommand& command, uint64_t now_ms) {
  const KnownRegion* const known = cluster.regions().Find(command.region);
  if (known == nullptr) {
    return FailedPreconditionError("there is no region {}; `nokv region list` shows all regions",
                                   command.region);
  }
  const Store* const store = cluster.FindStore(command.store);
  // A replica can also be removed from a store that was lost before it reported to this PD.
  const bool may_be_lost = command.kind == RegionCommand::Kind::kRemovePeer;
  if (store == nullptr || (IsOnlyHost(*store) && !may_be_lost)) {
    return FailedPreconditionError("there is no store {}; `nokv store list` shows all stores",
                                   command.store);
  }
  if (!HasLeader(cluster, *known, now_ms)) {
    return absl::AbortedError(AbslView(
        fmt::format("region {} has no leader, so it can't be changed; `nokv status` shows which "
                    "stores are silent",
                    command.region)));
  }
  if (operators.Find(command.region) != nullptr || IsChanging(*known)) {
    return ResourceExhaustedError("region {} is being changed already; try again in a few seconds",
                                  command.region);
  }
  const Target target{.cluster = cluster,
                      .known = *known,
                      .store = *store,
                      .peer = known->region.PeerOn(command.store),
                      .now_ms = now_ms};
  switch (command.kind) {
    case RegionCommand::Kind::kAddPeer:
      return AddPeer(target);
    case RegionCommand::Kind::kRemovePeer:
      return RemovePeer(target);
    case RegionCommand::Kind::kTransferLeader:
      return MoveLeader(target);
  }
  return InvalidArgumentError("unknown command");
}

}  // namespace nokv::pd
