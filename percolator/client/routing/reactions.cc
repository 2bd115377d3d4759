#include "percolator/client/routing/reactions.h"

#include "percolator/client/cause.h"
#include "percolator/client/routing/commands.h"
#include "percolator/mvcc/key_codec.h"

#include <algorithm>

namespace nokv::client {
namespace {

using errors::v1::RegionError;

constexpr int64_t kBusyMsMax = 5000;  // Limit for the wait that a store asks for.

Reaction FollowLeader(const errors::v1::NotLeader& error, const Target& target,
                      RegionCache& cache) {
  if (!error.has_leader() || error.leader().id() == target.peer.id()) {
    cache.TryNext(target.region->id(), target.peer.id());
    return {.wait = Wait::kMoved};
  }
  const bool is_known = cache.SetLeader(target.region->id(), error.leader().id());
  return {.wait = is_known ? Wait::kHint : Wait::kMoved};
}

// Returns the ID of the region's peer on a store, or 0. Used after a split: the store that refused
// the command for the old region probably leads the new ones too.
uint64_t PeerOnStore(const meta::v1::Region& region, uint64_t store_id) {
  for (const meta::v1::Peer& peer : region.peers()) {
    if (peer.store_id() == store_id) return peer.id();
  }
  return 0;
}

// Many commands can be under way when a region changes. The first refusal updates the cache. The
// others must not make the new route doubtful.
Reaction TakeRegions(const errors::v1::EpochNotMatch& error, const Target& target,
                     RegionCache& cache) {
  for (const meta::v1::Region& region : error.current_regions()) {
    if (!IsUsable(region) || cache.Has(region)) continue;
    cache.Insert(region, PeerOnStore(region, target.peer.store_id()));
  }
  if (!cache.Has(*target.region)) return {.wait = Wait::kHint};
  cache.Doubt(target.region->id());
  return {.wait = Wait::kMoved};
}

Reaction Doubt(const Target& target, RegionCache& cache) {
  if (!cache.Has(*target.region)) return {.wait = Wait::kHint};
  cache.TryNext(target.region->id(), target.peer.id());
  cache.Doubt(target.region->id());
  return {.wait = Wait::kMoved};
}

absl::Status TooHotError(const errors::v1::KeyTooHot& error) {
  return WithTooHotKey(
      {.key = error.key(), .writes_per_second_max = error.writes_per_second_max()},
      ResourceExhaustedError("key {} gets more than {} writes a second; write it less often",
                             mvcc::ShowKey(error.key()), error.writes_per_second_max()));
}

absl::Status BeingRestoredError() {
  return WithCause(Cause::kBeingRestored,
                   FailedPreconditionError(
                       "the cluster is closed, because a restore or an import is not complete; "
                       "wait for it, or run it again if it was interrupted (see `nokv status`)"));
}

}  // namespace

Reaction ReactTo(const RegionError& error, const Target& target, RegionCache& cache) {
  switch (error.reason_case()) {
    case RegionError::kNotLeader:
      return FollowLeader(error.not_leader(), target, cache);
    case RegionError::kEpochNotMatch:
      return TakeRegions(error.epoch_not_match(), target, cache);
    case RegionError::kRegionNotFound:
    case RegionError::kKeyNotInRegion:
      return Doubt(target, cache);
    case RegionError::kServerIsBusy: {
      const auto wait_ms = static_cast<int64_t>(
          std::min<uint64_t>(error.server_is_busy().wait_ms(), uint64_t{kBusyMsMax}));
      const Wait wait = error.server_is_busy().is_brief() ? Wait::kStale : Wait::kBusy;
      return {.wait = wait, .wait_min = absl::Milliseconds(wait_ms)};
    }
    case RegionError::kStoreNotMatch:
      cache.ForgetAddress(target.peer.store_id());
      return Doubt(target, cache);
    case RegionError::kStaleCommand:
      return {.wait = Wait::kStale};
    case RegionError::kDiskFull:
      if (error.disk_full().wanted_bytes() == 0 && !error.message().empty()) {
        return {.failure =
                    WithCause(Cause::kDiskFull, ResourceExhaustedError("{}", error.message()))};
      }
      return {.failure = WithCause(
                  Cause::kDiskFull,
                  ResourceExhaustedError(
                      "the disk of store {} is full; writes work again when {} bytes are free",
                      target.peer.store_id(), error.disk_full().wanted_bytes()))};
    case RegionError::kKeyTooHot:
      return {.failure = TooHotError(error.key_too_hot())};
    case RegionError::kClusterIdMismatch:
      return {.failure = FailedPreconditionError(
                  "the store at {} belongs to cluster {}, but this client to cluster {}",
                  target.address, error.cluster_id_mismatch().actual_cluster_id(),
                  error.cluster_id_mismatch().wanted_cluster_id())};
    case RegionError::kRaftEntryTooLarge:
      return {.failure = InvalidArgumentError(
                  "a write to region {} can have at most {} bytes; this one has {}",
                  target.region->id(), error.raft_entry_too_large().entry_bytes_max(),
                  error.raft_entry_too_large().entry_bytes())};
    case RegionError::kClusterVersionTooLow:
      return {.failure = FailedPreconditionError(
                  "store {} supports this request only from cluster version {} on, but the cluster "
                  "has version {}: start all stores, and upgrade those with an older program",
                  target.peer.store_id(), error.cluster_version_too_low().needed_version(),
                  error.cluster_version_too_low().cluster_version())};
    case RegionError::kBeingRestored:
      // Only the restoring program gets `is_other_restore`. The store may not know of it yet.
      if (error.being_restored().is_other_restore()) return {.wait = Wait::kStale};
      return {.failure = BeingRestoredError()};
    case RegionError::kDeadlinePassed:
      return {.failure = WithCause(Cause::kRolledBack,
                                   FailedPreconditionError("the write's deadline has passed"))};
    case RegionError::REASON_NOT_SET:
      break;
  }
  return {.failure = WithCause(Cause::kRefusedByStore,
                               InvalidArgumentError("store {} refused the request: {}",
                                                    target.peer.store_id(), Describe(error)))};
}

Reaction ReactToSilence(const Target& target, RegionCache& cache) {
  cache.NoteSilence(target.peer.store_id());
  cache.TryNext(target.region->id(), target.peer.id());
  return {.wait = Wait::kUnreachable};
}

}  // namespace nokv::client
