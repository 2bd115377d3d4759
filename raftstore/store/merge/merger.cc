#include "raftstore/store/merge/merger.h"

#include "lib/region/region_proto.h"
#include "raftstore/store/storage/merge_steps.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kDrivenMergesMax = 8;

// A lost call may take a minute to fail, and the right region must not wait that long.
constexpr uint64_t kMergeCallAgainNanos = 300'000'000;

}  // namespace

void Merger::CarryOut(Peer& left, const pd::v1::MergeRegions& order) {
  if (parts_.shared.cluster_version < kMergesVersion || driven_ >= kDrivenMergesMax) return;
  if (parts_.dependencies.ask_for_copy == nullptr || left.region().merge.has_value()) return;
  const Peer* const right = parts_.peers.Find(order.right().id());
  if (right == nullptr || right->region().epoch != FromProto(order.right().epoch())) return;
  if (right->region().merge.has_value() || !HaveSameStores(left.region(), right->region())) return;
  if (!left.IsFitToMerge()) return;
  left.ProposeMergeStep(command::MergeStep::kExpect, right->region());
  ++driven_;
}

// Followers keep an attempt too, so that changes of the leader don't delay the timeout.
void Merger::Run() {
  std::map<RegionId, Attempt> before = std::exchange(attempts_, {});
  driven_ = 0;
  for (Peer* const peer : parts_.peers.In(WorkList::kMerging)) {
    const RegionMeta& region = peer->region();
    if (region.is_sealed()) seals_.ResumeIfAbandoned(*peer);
    if (region.is_sealed() || !region.merge.has_value()) continue;
    Attempt& attempt = attempts_[region.id] = std::move(before[region.id]);
    if (attempt.version != region.epoch.version) {
      attempt = Attempt{.version = region.epoch.version, .begun_nanos = parts_.shared.now_nanos};
    }
    if (!peer->raft().may_evaluate()) continue;
    ++driven_;
    Decide(*peer, attempt);
    for (const nokv::Peer& member : region.merge->other.peers) Ask(region, member.store, attempt);
  }
}

void Merger::Decide(Peer& left, const Attempt& attempt) {
  const RegionMeta& region = left.region();
  parts_.peers.Touch(left);
  if (region.IsAt(MergeStage::kCancelled)) {
    if (attempt.has_passed) left.ProposeMergeStep(command::MergeStep::kClose);
    return;
  }
  const Peer* const right = parts_.peers.Find(region.merge->other.id);
  const bool are_all_sealed = std::all_of(
      region.peers.begin(), region.peers.end(),
      [&attempt](const nokv::Peer& member) { return attempt.sealed.contains(member.store); });
  if (right != nullptr && Awaits(region, right->region())) {
    if (are_all_sealed) return left.ProposeMergeStep(command::MergeStep::kAbsorb, right->region());
    // Regions that were recovered together must merge, because PD may know them as merged. They
    // wait for no other store, so they need no timeout.
    if (region.peers.size() == 1) return;
  }
  const absl::Duration waited = absl::Nanoseconds(parts_.shared.now_nanos - attempt.begun_nanos);
  const bool is_one_lost =
      std::any_of(region.peers.begin(), region.peers.end(), [&](const nokv::Peer& member) {
        return member.store != parts_.shared.ident.store_id &&
               !attempt.sealed.contains(member.store) && !left.HasHeard(member.id);
      });
  if (attempt.has_passed || is_one_lost || waited >= parts_.shared.options.merge_timeout) {
    left.ProposeMergeStep(command::MergeStep::kCancel);
  }
}

void Merger::Ask(const RegionMeta& left, StoreId store, Attempt& attempt) {
  const Shared& shared = parts_.shared;
  if (left.IsAt(MergeStage::kExpecting) && attempt.sealed.contains(store)) return;
  const auto asked = attempt.asked_nanos.find(store);
  if (asked != attempt.asked_nanos.end() &&
      shared.now_nanos - asked->second < kMergeCallAgainNanos) {
    return;
  }
  attempt.asked_nanos[store] = shared.now_nanos;
  raft::v1::CopyRequest request;
  request.set_cluster_id(shared.ident.cluster_id);
  request.set_region_id(left.merge->other.id);
  request.set_store_id(shared.ident.store_id);
  request.mutable_merge()->set_left(Encode(left, kMergesVersion));
  CopyReply done = [this, mailbox = parts_.mailbox, region = left.id, version = attempt.version,
                    store](const absl::StatusOr<raft::v1::CopyResponse>& reply) {
    raft::v1::MergeProgress progress;  // A failed call says nothing.
    if (reply.ok()) progress = reply->merge_progress();
    mailbox->Post([this, region, version, store, progress] {
      TakeProgress(region, version, store, progress);
    });
  };
  if (store == shared.ident.store_id) {
    seals_.Serve(request, std::move(done));
  } else if (parts_.dependencies.ask_for_copy != nullptr) {
    parts_.dependencies.ask_for_copy(store, std::move(request), std::move(done));
  }
}

void Merger::TakeProgress(RegionId region, uint64_t version, StoreId store,
                          const raft::v1::MergeProgress& progress) {
  const auto found = attempts_.find(region);
  Peer* const left = parts_.peers.Find(region);
  if (found == attempts_.end() || found->second.version != version || left == nullptr) return;
  if (left->region().epoch.version != version || !left->region().merge.has_value()) return;
  Attempt& attempt = found->second;
  attempt.asked_nanos.erase(store);
  if (progress.is_sealed()) attempt.sealed.insert(store);
  attempt.has_passed |= progress.has_passed();
  Decide(*left, attempt);
}

// Within one group, no state has a higher version and a lower conf version than another.
void Merger::CatchUpWith(const Region& known) {
  Peer* const peer = parts_.peers.Find(known.id);
  if (peer == nullptr || peer->region().merge.has_value()) return;
  const Region& own = peer->region();
  if (own.start_key != known.start_key || own.end_key != known.end_key) return;
  if (own.epoch.version >= known.epoch.version ||
      own.epoch.conf_version <= known.epoch.conf_version)
    return;
  parts_.peers.Touch(*peer);
  peer->ProposeMergeStep(command::MergeStep::kResume);
}

}  // namespace nokv::store
