// The steps of a merge, as one of its regions sees them. merge/ decides when they are taken.
#include "raftstore/store/peer/peer.h"
#include "raftstore/store/storage/merge_steps.h"

#include <algorithm>

namespace nokv::store {

void Peer::ProposeMergeStep(command::MergeStep step, const RegionMeta& other) {
  const raft::Term term = core_.raft->term();
  if (!LeadsIn(term) || !WithMergeStep(core_.region, step, other).has_value()) return;
  if (merge_step_term_ == term && core_.merge_step_index > core_.raft->applied()) return;
  command::EntryBuilder builder;
  builder.AddMerge(core_.region.epoch.version, step,
                   other.id == 0 ? std::string() : Encode(other, kMergesVersion));
  const absl::StatusOr<raft::Index> index =
      core_.raft->Propose({raft::Payload(builder.Take())}, term);
  if (!index.ok()) return;
  merge_step_term_ = term;
  core_.merge_step_index = *index;
}

void Peer::TakeMergeStep(const RegionMeta& region) {
  const bool has_new_version = region.epoch.version != core_.region.epoch.version;
  const bool is_wider = region.end_key != core_.region.end_key;
  SetRegion(region);
  if (has_new_version) ChangeRange();
  if (!is_wider) return;
  ++shared_.statistics.merges;
  core_.children.clear();
  compared.changed_at = core_.raft->applied();
  // The new keys may have locks below the limit that was reported for the old ones.
  gc_done_ts_ = 0;
  gc_fence_ = core_.raft->last_index();
}

bool Peer::IsFitToMerge() const {
  const auto is_fit = [this](const nokv::Peer& peer) {
    return peer.role == PeerRole::kVoter && (peer.id == core_.raft->id() || HasCaughtUp(peer.id));
  };
  return LeadsIn(core_.raft->term()) && !shared_.is_disk_at_floor() &&
         std::all_of(core_.region.peers.begin(), core_.region.peers.end(), is_fit);
}

}  // namespace nokv::store
