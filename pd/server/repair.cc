// Replaces replicas, and carries out commands for single regions. The functions in pd/schedule make
// the decisions. This file allocates the IDs of new peers and regions, and adds the operators.
//
// The ID of a new peer must be higher than every ID that the region ever had. So PD allocates it
// after the decision. If the region has changed in the meantime, the decision is dropped.
// Allocating an ID may wait for the disk, so it happens without the lock.
#include "pd/schedule/region_state.h"
#include "pd/schedule/replica_surplus.h"
#include "pd/server/placement_driver.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {
namespace {

// Returns `first` or the ID after it: the one that has the meaning of `is_for_repair` (see
// IsForRepair()).
PeerId LearnerId(uint64_t first, bool is_for_repair) {
  return IsForRepair(PeerId{first}) == is_for_repair ? PeerId{first} : PeerId{first + 1};
}

// Orders twice as many copies as a store receives at a time, so that the next one is always ready.
RepairOptions WithCopies(RepairOptions options, const SchedulingSettings& settings) {
  options.copies_per_store_max =
      std::max(options.copies_per_store_max, size_t{2} * settings.copies_max);
  return options;
}

}  // namespace

absl::Status PlacementDriver::CheckPeersMayChangeLocked() const {
  if (state_.saved_version >= kPeerChangesVersion) return absl::OkStatus();
  const VersionStatus version = state_.VersionLocked();
  const bool is_missing = std::any_of(version.holders.begin(), version.holders.end(),
                                      [](const VersionHolder& held) { return held.supports == 0; });
  return FailedPreconditionError(
      "replicas can't be added or removed before cluster version {}; this is {}; {}",
      kPeerChangesVersion, version.Explain(),
      is_missing ? "start the stores that have not reported, or remove those that are lost with "
                   "`nokv store decommission`"
                 : "upgrade all stores first");
}

// Gives the new learner or region its ID. Adds the operator if its region has not changed since the
// decision.
absl::Status PlacementDriver::AddWithIdLocked(Operator op, uint64_t id, uint64_t now_ms) {
  const KnownRegion* const known = state_.cluster.regions().Find(op.region);
  if (known == nullptr || known->region.epoch != op.epoch ||
      state_.operators.Find(op.region) != nullptr) {
    return ResourceExhaustedError("region {} has changed meanwhile; try again", op.region);
  }
  if (auto* const split = std::get_if<SplitRegion>(&op.step)) {
    split->new_region = RegionId{id};
  } else {
    std::get<ChangePeers>(op.step).add.front().id = PeerId{id};
  }
  return state_.operators.Add(std::move(op), now_ms);
}

// Adds the operators that need no new ID, and returns the others. If an operator can't be added,
// here or in AddWithNewIds(), the next tick decides again.
std::vector<Operator> PlacementDriver::AddCompleteLocked(std::vector<Operator> steps,
                                                         uint64_t now_ms) {
  std::vector<Operator> without_ids;
  for (Operator& op : steps) {
    if (const auto* const change = std::get_if<ChangePeers>(&op.step)) {
      const Region& region = state_.cluster.regions().Find(op.region)->region;
      for (const PeerId id : change->remove) {
        // A learner may be the rest of a voter that an administrator has removed.
        const Peer& peer = *region.FindPeer(id);
        if (peer.role == PeerRole::kVoter) state_.operators.NoteOwnRemoval(op.region, peer.store);
      }
    }
    if (NeedsPeerId(op) || std::holds_alternative<SplitRegion>(op.step)) {
      without_ids.push_back(std::move(op));
    } else {
      state_.operators.Add(std::move(op), now_ms).IgnoreError();
    }
  }
  return without_ids;
}

// Each operator takes one of two IDs, because a learner needs an even one.
void PlacementDriver::AddWithNewIds(std::vector<Operator> steps) {
  if (steps.empty()) return;
  const absl::StatusOr<uint64_t> ids = state_.TakeIds(2 * steps.size());
  if (!ids.ok()) return;  // health() returns the error.
  MutexLock lock(state_.mutex);
  const uint64_t now_ms = state_.NowMs();
  uint64_t next = *ids;
  for (Operator& op : steps) {
    AddWithIdLocked(std::move(op), LearnerId(next, /*is_for_repair=*/true), now_ms).IgnoreError();
    next += 2;
  }
}

void PlacementDriver::RepairRegions() {
  std::vector<Operator> without_ids;
  {
    MutexLock lock(state_.mutex);
    const uint64_t now_ms = state_.NowMs();
    ExpireRemovalsLocked(now_ms);
    for (const StoreId host : state_.cluster.FindHosts(now_ms)) state_.dirty_stores.insert(host);
    state_.cluster.FindLeavingStores(now_ms);
    state_.operators.SetRoomMin(state_.scheduling.copies_max);
    RepairDecision decision = PlanRepairsLocked(now_ms);
    state_.repair_explanation = ExplainRepairsLocked(decision);
    regions_in_repair_ = decision.regions_in_repair;
    state_.replicas_to_replace = decision.replicas_to_replace;
    is_repairing_ = decision.is_under_way;
    if (!CheckPeersMayChangeLocked().ok()) return;
    last_repaired_ = decision.last_examined;
    // These come first: a voter that is one too many needs no replacement.
    AddCompleteLocked(PlanSurplusRemovals(state_.cluster, state_.operators, last_surplus_, now_ms),
                      now_ms);
    without_ids = AddCompleteLocked(std::move(decision.steps), now_ms);
  }
  AddWithNewIds(std::move(without_ids));
}

// Prevents PD's own rules from undoing the command.
void PlacementDriver::HoldLocked(const RegionCommand& command, uint64_t now_ms) {
  const bool is_transfer = command.kind == RegionCommand::Kind::kTransferLeader;
  state_.operators.Hold(command.region, is_transfer ? Held::kLeader : Held::kPlaces, now_ms);
  if (command.kind != RegionCommand::Kind::kRemovePeer) return;
  state_.operators.Hold(command.region, Held::kReplicas, now_ms);
  if (!command.is_for_good) CancelRemovalLocked(command.region);
}

void PlacementDriver::CancelRemovalLocked(RegionId region) {
  if (removals_.erase(region) == 0 || state_.cluster.regions().Find(region) == nullptr) return;
  state_.cluster.AwaitRemoval(region, 0);
  state_.dirty_regions.insert(region);
}

// Saves that the region needs one voter fewer after the removal, so that PD doesn't replace the
// removed voter. This must be durable before the leader gets the order. The leader may carry it out
// while PD restarts, and a restarted PD doesn't know the order any more.
absl::Status PlacementDriver::PrepareRemoval(const RegionCommand& command) {
  {
    MutexLock lock(state_.mutex);
    RETURN_IF_ERROR(CheckPeersMayChangeLocked());
    const uint64_t now_ms = state_.NowMs();
    RETURN_IF_ERROR(PlanCommand(state_.cluster, state_.operators, command, now_ms).status());
    const KnownRegion& known = *state_.cluster.regions().Find(command.region);
    const size_t voters = CountVoters(known.region) - 1;
    const bool is_voter = known.region.PeerOn(command.store)->role == PeerRole::kVoter;
    if (!is_voter || voters >= known.replicas_wanted) return absl::OkStatus();
    state_.cluster.AwaitRemoval(command.region, voters);
    removals_[command.region] = now_ms + kRemovalMsMax;
    state_.dirty_regions.insert(command.region);
  }
  return state_.SaveNow();
}

// Forgets removals that were not carried out in time. After a restart of PD, the leader has to
// report first: it may have carried out the removal before.
void PlacementDriver::ExpireRemovalsLocked(uint64_t now_ms) {
  std::vector<RegionId> expired;
  for (const auto& [region, end_ms] : removals_) {
    const KnownRegion* const known = state_.cluster.regions().Find(region);
    const bool is_over = known == nullptr || known->replicas_after_removal == 0;
    if (is_over || (now_ms >= end_ms && known->leader != kNoPeer)) expired.push_back(region);
  }
  for (const RegionId region : expired) CancelRemovalLocked(region);
}

absl::Status PlacementDriver::ChangeRegion(const RegionCommand& command) {
  if (command.kind == RegionCommand::Kind::kRemovePeer && command.is_for_good) {
    RETURN_IF_ERROR(PrepareRemoval(command));
  }
  Operator op;
  {
    MutexLock lock(state_.mutex);
    if (command.kind != RegionCommand::Kind::kTransferLeader) {
      RETURN_IF_ERROR(CheckPeersMayChangeLocked());
    }
    const uint64_t now_ms = state_.NowMs();
    if (IsOvertaken(state_.cluster, state_.operators, command, now_ms)) {
      // A move to or from this store would undo the command.
      const ReplicaMove* const move = state_.cluster.FindMove(command.region);
      const bool is_removal = command.kind == RegionCommand::Kind::kRemovePeer;
      if (move != nullptr && (is_removal ? move->to : move->from) == command.store) {
        RETURN_IF_ERROR(growth_.MakeWayLocked(command.region));
      }
      HoldLocked(command, now_ms);
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(op, PlanCommand(state_.cluster, state_.operators, command, now_ms));
    RETURN_IF_ERROR(growth_.MakeWayLocked(command.region));
    if (command.kind == RegionCommand::Kind::kRemovePeer &&
        std::holds_alternative<TransferLeader>(op.step)) {
      RETURN_IF_ERROR(state_.operators.Add(op, now_ms));
      state_.operators.Hold(command.region, Held::kLeader, now_ms);
      return ResourceExhaustedError(
          "store {} leads region {}, so PD transfers the leader first; try again in a few seconds",
          command.store, command.region);
    }
    if (!NeedsPeerId(op)) {
      RETURN_IF_ERROR(state_.operators.Add(op, now_ms));
      HoldLocked(command, now_ms);
    }
  }
  state_.RequestSaveOfRest();
  if (!NeedsPeerId(op)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t first, state_.TakeIds(2));
  MutexLock lock(state_.mutex);
  const uint64_t now_ms = state_.NowMs();
  RETURN_IF_ERROR(
      AddWithIdLocked(std::move(op), LearnerId(first, /*is_for_repair=*/false), now_ms));
  HoldLocked(command, now_ms);
  return absl::OkStatus();
}

RepairDecision PlacementDriver::PlanRepairsLocked(uint64_t now_ms) const {
  return PlanRepairs(state_.cluster, state_.operators,
                     WithCopies(state_.options.repair, state_.scheduling), last_repaired_, now_ms);
}

std::string PlacementDriver::ExplainRepairsLocked(const RepairDecision& decision) const {
  const absl::Status status = CheckPeersMayChangeLocked();
  if (status.ok() || decision.regions_in_repair == 0) return decision.Explain();
  return fmt::format("regions in repair: {}; {}", decision.regions_in_repair,
                     StdView(status.message()));
}

}  // namespace nokv::pd
