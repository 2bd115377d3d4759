// Elections without a timeout, after the connection to the leader has closed.
//
// The followers notice the loss at almost the same time, and all *hurry*: each asks for pre-votes
// as soon as its promise to the leader has ended. Messages, not timers, then choose one of them:
//
//   1. A peer that is ahead of the asking one refuses, and asks for pre-votes again. Its first
//      request may have been ignored by a peer that had not noticed the loss yet.
//   2. A peer that is behind grants the pre-vote, and gives up its own.
//   3. A candidate refuses pre-votes. It repeats its requests in the same term, and begins a new
//      term only if it has lost. So slow syncs delay the election, but don't restart it.
//
// Timers only repeat lost requests. The hurry ends with a leader, with a vote for another peer, or
// after two election timeouts.
#include "lib/raft/injected_fault.h"
#include "lib/raft/raft.h"

#include <algorithm>
#include <tuple>

namespace nokv::raft {

void Raft::NoteConnectionLost(PeerId peer) {
  if (peer == transferee_) transferee_ = kNobody;
  // Without these options, one peer could depose a leader that all others hear.
  if (!options_.pre_vote || !options_.check_quorum) return;
  if (!failure_.ok() || peer == kNobody || peer != last_leader_ || is_leader_lost_) return;
  is_leader_lost_ = true;
  leader_ = kNobody;
  const uint64_t free_tick =
      options_.lease_reads ? std::max(now_, contact_tick_ + PromiseTicks()) : now_;
  hurry_until_ = free_tick + 2 * uint64_t{options_.election_ticks};
  hurry_due_ = free_tick + election_delay_;
  hurry_pause_ticks_ = 1;
  if (now_ >= hurry_due_) Hurry();
}

// Returns for how long after a leader's last message this peer votes for no other one. A lease may
// be a quarter longer on this peer's clock, and the message may have come at the end of a tick.
uint64_t Raft::PromiseTicks() const {
  if (!is_leader_lost_) return options_.election_ticks;
  if (Injected(Fault::kLeaseEndedByLostConnection)) return 0;
  const uint64_t lease = options_.lease_ticks;
  return std::min<uint64_t>(lease + (lease + 3) / 4 + 1, options_.election_ticks);
}

// Asks for pre-votes, or as a candidate for the votes of its term once more.
void Raft::Hurry() {
  hurry_due_ = now_ + hurry_pause_ticks_;
  hurry_pause_ticks_ = std::min(2 * hurry_pause_ticks_, options_.heartbeat_ticks);
  if (!can_lead()) return;
  if (role_ == Role::kCandidate) return AskForVotes(MessageType::kVote, term_, false);
  // This fails while a configuration change is not applied. The next attempt follows soon.
  StartElection(CampaignKind::kPreVote).IgnoreError();
}

// Decides which of two peers goes on. Returns true if this one does, and so refuses the pre-vote.
bool Raft::ContestPreVote(const Message& request) {
  if (!is_hurrying() || !can_lead()) return false;
  if (role_ == Role::kCandidate) return true;
  // The index varies the order of equal logs, so that one store doesn't win all its groups.
  const Index index = log_.last_index();
  const bool has_rank = (options_.id ^ index) < (request.from ^ index);
  const auto own_log = std::make_tuple(log_.last_term(), index);
  const auto other_log = std::make_tuple(request.log_term, request.log_index);
  if (own_log > other_log || (own_log == other_log && role_ == Role::kPreCandidate && has_rank)) {
    Hurry();
    return true;
  }
  if (role_ == Role::kPreCandidate) BecomeFollower(term_, kNobody);
  // The other peer asks for votes only after a sync, which may be slow.
  hurry_due_ = std::max(hurry_due_, now_ + options_.election_ticks / 2);
  return false;
}

// True if this candidate can win only with the vote of the lost leader.
bool Raft::IsVoteSplit() const {
  if (!is_hurrying() || role_ != Role::kCandidate) return false;
  const auto ballot_of = [this](PeerId voter) {
    const Ballot ballot = BallotOf(voter);
    return ballot == Ballot::kMissing && voter == last_leader_ ? Ballot::kRefused : ballot;
  };
  return CountVotes(configuration_.voters, configuration_.voters_outgoing, ballot_of) ==
         VoteResult::kLost;
}

void Raft::SetLastLeader(PeerId leader) {
  last_leader_ = leader;
  is_leader_lost_ = false;
  hurry_until_ = 0;
}

}  // namespace nokv::raft
