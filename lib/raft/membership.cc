// Configuration changes and leadership transfer (Raft thesis, chapter 4 and section 3.10).
//
// A change takes effect when its entry is applied, and only one change may be in progress. Two
// successive configurations differ by at most one voter, or one of them is joint. In both cases
// their majorities overlap, so they can't elect two leaders in the same term.
#include "engine/base/check.h"
#include "lib/raft/injected_fault.h"
#include "lib/raft/raft.h"

#include <algorithm>

namespace nokv::raft {

// Creates a Progress for each peer of the configuration. Peers that already have one keep it.
void Raft::RebuildProgress() {
  std::vector<PeerId> peers;
  for (const auto* set : {&configuration_.voters, &configuration_.voters_outgoing,
                          &configuration_.learners, &configuration_.learners_next}) {
    peers.insert(peers.end(), set->begin(), set->end());
  }
  std::sort(peers.begin(), peers.end());
  peers.erase(std::unique(peers.begin(), peers.end()), peers.end());

  std::vector<Progress> rebuilt;
  rebuilt.reserve(peers.size());
  for (const PeerId id : peers) {
    if (Progress* const known = FindProgress(id); known != nullptr) {
      rebuilt.push_back(std::move(*known));
      continue;
    }
    rebuilt.emplace_back(id, log_.last_index() + 1, now_);
    rebuilt.back().wants_append = true;
    if (id == options_.id) {
      rebuilt.back().match = log_.persisted();
      rebuilt.back().BecomeReplicate();
    }
  }
  progress_ = std::move(rebuilt);
  must_replicate_ = true;
}

absl::StatusOr<Index> Raft::ProposeConfigChange(const ConfigChange& change, Term evaluated_in) {
  RETURN_IF_ERROR(CheckEvaluationTerm(evaluated_in));
  if (log_.applied() < pending_change_ && !Injected(Fault::kTwoChangesAtOnce)) {
    return FailedPreconditionError(
        "a configuration change up to index {} may not be applied, {} is", pending_change_,
        log_.applied());
  }
  if (change.context.size() > kContextBytesMax) {
    return InvalidArgumentError("a context of {} bytes is larger than {}", change.context.size(),
                                kContextBytesMax);
  }
  RETURN_IF_ERROR(Apply(configuration_, change).status());
  pending_change_ = AppendOwn(EntryKind::kConfigChange, {Payload(Encode(change))});
  return pending_change_;
}

absl::StatusOr<Configuration> Raft::ApplyConfigChange(const ConfigChange& change) {
  ASSIGN_OR_RETURN(configuration_, Apply(configuration_, change));
  if (!is_leader()) return configuration_;

  if (!configuration_.IsVoter(options_.id)) {
    HandOver();
    return configuration_;
  }
  RebuildProgress();
  if (transferee_ != kNobody && !configuration_.IsVoter(transferee_)) transferee_ = kNobody;
  MaybeCommit();   // The new quorum may have persisted more entries.
  ConfirmReads();  // The new quorum may have confirmed the waiting reads.
  return configuration_;
}

// Called when this leader is no longer a voter. Sends the commit index to all peers, so that they
// apply the change too. Then tells the voter with the most matching entries to campaign, and steps
// down.
void Raft::HandOver() {
  RebuildProgress();
  SendAppends();
  const Progress* best = nullptr;
  for (const Progress& peer : progress_) {
    const bool is_voter =
        std::binary_search(configuration_.voters.begin(), configuration_.voters.end(), peer.id);
    if (is_voter && (best == nullptr || peer.match > best->match)) best = &peer;
  }
  if (best != nullptr) TellToCampaign(best->id);
  BecomeFollower(term_, kNobody);
}

// If the joint configuration has `auto_leave`, proposes to leave it once it is applied. A new
// leader does this too if its predecessor did not.
void Raft::MaybeLeaveJoint() {
  if (!is_leader() || !configuration_.is_joint() || !configuration_.auto_leave) return;
  if (log_.applied() < pending_change_) return;
  const ConfigChange leave{.transition = ConfigChange::Transition::kLeave};
  // Ignores `uncommitted_bytes_max` and a leadership transfer in progress: the group must not stay
  // joint.
  pending_change_ = AppendOwn(EntryKind::kConfigChange, {Payload(Encode(leave))});
}

absl::Status Raft::TransferLeadership(PeerId to) {
  RETURN_IF_ERROR(RequireLeader());
  if (to == options_.id) return InvalidArgumentError("peer {} leads already", to);
  if (!configuration_.IsVoter(to)) return InvalidArgumentError("peer {} is no voter", to);
  if (transferee_ == to) return absl::OkStatus();
  transferee_ = to;
  transfer_due_ = now_ + options_.election_ticks;
  Progress* const peer = FindProgress(to);
  NOKV_CHECK(peer != nullptr);
  if (peer->match < log_.last_index()) {
    peer->wants_append = true;  // The reply shows which entries are missing.
    must_replicate_ = true;
  }
  MaybeTellTransferee(*peer);
  return absl::OkStatus();
}

void Raft::MaybeTellTransferee(const Progress& peer) {
  if (peer.id == transferee_ && peer.match == log_.last_index()) TellToCampaign(peer.id);
}

void Raft::TellToCampaign(PeerId peer) {
  // End the lease for the rest of this term, because the message may arrive very late. The other
  // peers then vote for the new candidate although they still hear this leader.
  is_lease_given_up_ = true;
  Send({.type = MessageType::kTimeoutNow, .to = peer});
}

}  // namespace nokv::raft
