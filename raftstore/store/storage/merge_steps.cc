#include "raftstore/store/storage/merge_steps.h"

#include <algorithm>

namespace nokv::store {
namespace {

// The left region relies on it that no seal follows a change of the peers. The exception is a
// region that was recovered with the seal in its log: the entries after the seal need its version.
bool MayBeSealed(const RegionMeta& right, const RegionMeta& left) {
  if (right.merge.has_value() || !left.IsAt(MergeStage::kExpecting)) return false;
  const Region& expected = left.merge->other;
  return expected.id == right.id && expected.epoch.version == right.epoch.version &&
         (expected.epoch.conf_version == right.epoch.conf_version || right.peers.size() == 1);
}

bool IsStepPossible(const RegionMeta& region, command::MergeStep step, const RegionMeta& other) {
  switch (step) {
    case command::MergeStep::kExpect:
      return !region.merge.has_value() && !ConfigurationOf(region).is_joint();
    case command::MergeStep::kSeal:
      return MayBeSealed(region, other);
    case command::MergeStep::kAbsorb:
      return Awaits(region, other);
    case command::MergeStep::kCancel:
      return region.IsAt(MergeStage::kExpecting);
    case command::MergeStep::kResume:
      return region.is_sealed() || !region.merge.has_value();
    case command::MergeStep::kClose:
      return region.IsAt(MergeStage::kCancelled);
  }
  return false;
}

}  // namespace

std::optional<RegionMeta> WithMergeStep(const RegionMeta& region, command::MergeStep step,
                                        const RegionMeta& other) {
  if (!IsStepPossible(region, step, other)) return std::nullopt;
  const Region& neighbour = other;
  RegionMeta next = region;
  next.identity = static_cast<uint32_t>(PartedHashOf(region) >> 32);
  switch (step) {
    case command::MergeStep::kExpect:
      next.merge = MergeState{.stage = MergeStage::kExpecting, .other = neighbour};
      break;
    case command::MergeStep::kSeal:
      next.merge = MergeState{.stage = MergeStage::kSealed, .other = neighbour};
      ++next.epoch.version;
      break;
    case command::MergeStep::kAbsorb:
      next.merge.reset();
      next.end_key = other.end_key;
      next.epoch.version = std::max(region.epoch.version, other.epoch.version) + 1;
      next.gc_limit_ts = std::max(region.gc_limit_ts, other.gc_limit_ts);
      next.gc_delete_ts = std::max(region.gc_delete_ts, other.gc_delete_ts);
      break;
    case command::MergeStep::kCancel:
      next.merge->stage = MergeStage::kCancelled;
      break;
    case command::MergeStep::kResume:
    case command::MergeStep::kClose:
      next.merge.reset();
      ++next.epoch.version;
      break;
  }
  if (!Validate(next).ok()) return std::nullopt;  // The regions are no neighbours.
  return next;
}

absl::StatusOr<std::optional<RegionMeta>> WithMergeCommand(const RegionMeta& region,
                                                           const command::DecodedCommand& command) {
  if (command.other_region.empty()) return WithMergeStep(region, command.merge_step);
  ASSIGN_OR_RETURN(const RegionMeta other, DecodeRegionMeta(command.other_region));
  return WithMergeStep(region, command.merge_step, other);
}

bool IsSealedFor(const RegionMeta& right, const Region& left) {
  return right.is_sealed() && right.merge->other.id == left.id &&
         right.merge->other.epoch.version == left.epoch.version;
}

bool Awaits(const RegionMeta& left, const RegionMeta& right) {
  return left.IsAt(MergeStage::kExpecting) && left.merge->other.id == right.id &&
         IsSealedFor(right, left);
}

bool ProvesMerged(const Region& newer, const Region& region) {
  return newer.id != region.id && newer.epoch.version > region.epoch.version &&
         newer.Contains(region.start_key);
}

bool HaveSameStores(const Region& a, const Region& b) {
  return a.peers.size() == b.peers.size() &&
         std::all_of(a.peers.begin(), a.peers.end(),
                     [&b](const nokv::Peer& peer) { return b.PeerOn(peer.store) != nullptr; });
}

}  // namespace nokv::store
