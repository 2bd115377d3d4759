// Linearizable reads without a log entry (Raft thesis, section 6.4). The leader either confirms its
// leadership with a round of heartbeats, or relies on its lease.
#include "lib/raft/injected_fault.h"
#include "lib/raft/raft.h"

namespace nokv::raft {

bool Raft::IsOnlyVoter() const {
  return !configuration_.is_joint() && configuration_.voters.size() == 1 &&
         configuration_.voters.front() == options_.id;
}

// A follower that answered a heartbeat refuses to vote for `election_ticks` of its own clock,
// counted from the arrival of the heartbeat. The lease is shorter and is counted from the sending
// of the heartbeat, so it ends before that refusal does. During the lease no other leader can be
// elected, unless this leader has started a leadership transfer.
bool Raft::has_lease() const {
  if (!is_leader() || !options_.lease_reads || options_.only_promises) return false;
  if (is_lease_given_up_ && !Injected(Fault::kLeaseKeptInTransfer)) return false;
  const uint64_t promised = Reached([](const Progress& peer) { return peer.lease_tick; }, now_);
  return promised > 0 && now_ < promised + options_.lease_ticks;
}

absl::Status Raft::ReadIndex(uint64_t context) {
  RETURN_IF_ERROR(RequireLeader());
  if (reads_.size() >= options_.reads_waiting_max) {
    return ResourceExhaustedError("{} reads wait for a confirmation already", reads_.size());
  }
  reads_.Add(context);
  MaybeStartReadRound();
  return absl::OkStatus();
}

// Starts no round until an entry of this term is committed. Before that, the commit index of this
// leader may be lower than that of an earlier leader, so a read could miss acknowledged writes.
void Raft::MaybeStartReadRound() {
  if (!reads_.has_waiting() || reads_.has_round()) return;
  if (log_.committed() < term_start_ && !Injected(Fault::kReadBeforeOwnTerm)) return;
  reads_.StartRound(log_.committed());
  if (IsOnlyVoter() || has_lease() || Injected(Fault::kReadWithoutConfirmation)) {
    reads_.Confirm(reads_.round(), answered_reads_);
    return;
  }
  SendHeartbeats();
}

void Raft::ConfirmReads() {
  if (!reads_.has_round()) return;
  reads_.Confirm(Reached([](const Progress& peer) { return peer.read_round; }, reads_.round()),
                 answered_reads_);
  MaybeStartReadRound();
}

}  // namespace nokv::raft
