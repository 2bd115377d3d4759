#include "raftstore/store/merge/seals.h"

#include "raftstore/store/storage/merge_steps.h"

#include <utility>

namespace nokv::store {

void Seals::Serve(const raft::v1::CopyRequest& request, CopyReply done) {
  const absl::StatusOr<RegionMeta> left = DecodeRegionMeta(request.merge().left());
  if (!left.ok() || !left->merge.has_value() || left->is_sealed() ||
      left->merge->other.id != request.region_id()) {
    return done(
        InvalidArgumentError("the request names no merge of region {}", request.region_id()));
  }
  raft::v1::CopyResponse response;
  raft::v1::MergeProgress& progress = *response.mutable_merge_progress();
  progress.set_has_passed(HasPassed(*left));
  Peer* const right = parts_.peers.Find(request.region_id());
  if (right == nullptr || progress.has_passed()) return done(std::move(response));
  TakeStep(*left, *right);
  if (!CanAbsorb(*left, *right)) return done(std::move(response));
  // Without the sync, a power cut could take the seal back after the other replicas are gone.
  progress.set_is_sealed(true);
  parts_.shared.db.SyncLog(
      [mailbox = parts_.mailbox, response, done = std::move(done)](const absl::Status& status) {
        mailbox->Post([response, done, status] { status.ok() ? done(response) : done(status); });
      });
}

// A peer is removed only by a change of the peers, which a sealed region can't make.
bool Seals::HasPassed(const RegionMeta& left) const {
  const Region& expected = left.merge->other;
  if (const Peer* const right = parts_.peers.Find(expected.id)) {
    return IsOlder(expected.epoch, right->region().epoch) && !IsSealedFor(right->region(), left);
  }
  const nokv::Peer* const own = expected.PeerOn(parts_.shared.ident.store_id);
  return own != nullptr && replicas_.WasRemoved(expected.id, own->id);
}

// After a cancellation, the region resumes even if it is not sealed. The new version makes a late
// seal impossible.
void Seals::TakeStep(const RegionMeta& left, Peer& right) {
  const bool is_as_expected = right.region().epoch == left.merge->other.epoch;
  if (!right.raft().is_leader() || !(is_as_expected || IsSealedFor(right.region(), left))) return;
  parts_.peers.Touch(right);
  if (left.IsAt(MergeStage::kCancelled)) {
    right.ProposeMergeStep(command::MergeStep::kResume);
  } else if (right.IsFitToMerge()) {
    right.ProposeMergeStep(command::MergeStep::kSeal, left);
  }
}

// The left replica here must have applied Expect too. From then on it keeps the right one from
// being deleted. And after a recovery, the right replica's log may still have a Resume.
bool Seals::CanAbsorb(const RegionMeta& left, const Peer& right) const {
  const Peer* const own = parts_.peers.Find(left.id);
  return parts_.shared.is_admitted && own != nullptr && IsSealedFor(right.region(), left) &&
         Awaits(own->region(), right.region()) && HaveSameStores(left, right.region()) &&
         !own->is_frozen() && !right.is_frozen() && !right.is_quarantined() &&
         right.raft().applied() == right.raft().last_index();
}

// Only a left region with the same single store can absorb this one.
void Seals::ResumeIfAbandoned(Peer& right) {
  const RegionMeta& region = right.region();
  if (region.peers.size() != 1) return;
  const RegionMeta* const left = replicas_.Find(region.merge->other.id);
  if (left != nullptr && Awaits(*left, region) && HaveSameStores(*left, region)) return;
  parts_.peers.Touch(right);
  right.ProposeMergeStep(command::MergeStep::kResume);
}

}  // namespace nokv::store
