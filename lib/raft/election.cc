// Elections: starting one, granting votes and counting them (Raft paper, sections 5.2 and 5.4.1).
// The Raft thesis describes pre-votes (section 9.6) and why peers don't vote while they hear a
// leader (section 4.2.3).
#include "engine/base/check.h"
#include "lib/raft/injected_fault.h"
#include "lib/raft/raft.h"

#include <algorithm>

namespace nokv::raft {

// True if this peer may become the leader. False for learners, for peers outside the group, after
// StopCampaigning(), and while a snapshot is being installed.
bool Raft::can_lead() const {
  return may_campaign_ && configuration_.IsVoter(options_.id) && !log_.has_pending_snapshot();
}

void Raft::StopCampaigning() {
  may_campaign_ = false;
  if (role_ == Role::kPreCandidate || role_ == Role::kCandidate) BecomeFollower(term_, kNobody);
}

// True while this peer refuses to vote. With `check_quorum`, the refusal lasts for `election_ticks`
// after the last message from a leader, so that candidates can't depose a live leader. With
// `lease_reads`, a term change or a restart does not end the refusal, because the leader's lease
// may still be valid.
bool Raft::BacksLeader() const {
  if (!options_.check_quorum) return false;
  if (is_leader()) return true;
  if (leader_ == kNobody && !options_.lease_reads) return false;
  return now_ - contact_tick_ < PromiseTicks();
}

void Raft::BecomeFollower(Term term, PeerId leader) {
  NOKV_CHECK(term >= term_);
  if (term > term_) vote_ = kNobody;
  if (is_leader()) {
    reads_.Drop(dropped_reads_);
    std::vector<Progress>().swap(progress_);
    must_replicate_ = false;
    transferee_ = kNobody;
    uncommitted_bytes_ = 0;
  }
  term_ = term;
  role_ = Role::kFollower;
  leader_ = leader;
  votes_.clear();
  is_own_vote_new_ = false;
  own_vote_ready_ = 0;
  ResetElectionTimer();
}

void Raft::BecomeLeader() {
  role_ = Role::kLeader;
  leader_ = options_.id;
  SetLastLeader(kNobody);
  votes_.clear();
  term_start_ = log_.last_index() + 1;
  pending_change_ = log_.last_index();  // Earlier entries may contain an unapplied change.
  uncommitted_bytes_ = 0;
  is_lease_given_up_ = false;
  heartbeat_due_ = now_ + options_.heartbeat_ticks;
  RebuildProgress();
  AppendOwn(EntryKind::kData, {Payload()});
}

absl::Status Raft::Campaign() {
  RETURN_IF_ERROR(failure_);
  if (is_leader()) return FailedPreconditionError("peer {} leads already", options_.id);
  if (!can_lead()) return FailedPreconditionError("peer {} can't lead", options_.id);
  if (BacksLeader()) {
    return FailedPreconditionError("peer {} backs leader {}", options_.id, leader_);
  }
  asked_term_ = term_ + 1;
  return StartElection(options_.pre_vote ? CampaignKind::kPreVote : CampaignKind::kVote);
}

// Fails while a committed configuration change is not applied yet. Otherwise this peer would count
// votes with the old configuration, although the new one may need a different majority.
absl::Status Raft::StartElection(CampaignKind kind) {
  const absl::StatusOr<bool> has_change = log_.HasUnappliedConfigChange();
  if (!has_change.ok()) {
    Fail(has_change.status());
    return failure_;
  }
  if (*has_change) {
    return FailedPreconditionError(
        "peer {} has a configuration change to apply before it campaigns", options_.id);
  }
  votes_.clear();
  leader_ = kNobody;
  ResetElectionTimer();
  if (kind == CampaignKind::kPreVote) {
    role_ = Role::kPreCandidate;
    is_own_vote_new_ = false;
    own_vote_ready_ = 0;
    AskForVotes(MessageType::kPreVote, term_ + 1, false);
    RecordVote(options_.id, true);
    return absl::OkStatus();
  }
  role_ = Role::kCandidate;
  ++term_;
  vote_ = options_.id;
  is_own_vote_new_ = true;
  own_vote_ready_ = 0;
  AskForVotes(MessageType::kVote, term_, kind == CampaignKind::kForced);
  return absl::OkStatus();
}

void Raft::AskForVotes(MessageType type, Term term, bool force) {
  for (const auto* voters : {&configuration_.voters, &configuration_.voters_outgoing}) {
    for (const PeerId voter : *voters) {
      const bool is_asked =
          voters == &configuration_.voters_outgoing &&
          std::binary_search(configuration_.voters.begin(), configuration_.voters.end(), voter);
      if (is_asked) continue;
      Send({.type = type,
            .force = force,
            .to = voter,
            .term = term,
            .log_index = log_.last_index(),
            .log_term = log_.last_term()});
    }
  }
}

// Handles a vote request of the current term, or a pre-vote request of the current or a later term.
//
// The vote is part of the hard state. The reply is sent only after the hard state is durable, so no
// peer votes twice in a term. This peer votes even if its own configuration does not list it as a
// voter. That configuration may be outdated, and the group may need this vote to elect the leader
// that will update it.
absl::Status Raft::HandleVoteRequest(const Message& request) {
  const bool is_pre_vote = request.type == MessageType::kPreVote;
  const bool is_free = vote_ == request.from || (vote_ == kNobody && leader_ == kNobody) ||
                       (is_pre_vote && request.term > term_) || Injected(Fault::kSecondVote);
  const bool is_current =
      log_.IsAtLeast(request.log_index, request.log_term) || Injected(Fault::kVoteIgnoresLog);
  const bool is_contested = is_pre_vote && ContestPreVote(request);
  const bool is_granted = is_free && is_current && !is_contested;

  if (is_granted && !is_pre_vote) {
    vote_ = request.from;
    ResetElectionTimer();    // Wait a full timeout before campaigning.
    last_leader_ = kNobody;  // Also if the old leader's connection closes only now.
    hurry_until_ = 0;
  }
  Send({.type = is_pre_vote ? MessageType::kPreVoteReply : MessageType::kVoteReply,
        .reject = !is_granted,
        .to = request.from,
        .term = is_granted ? request.term : term_});
  return absl::OkStatus();
}

absl::Status Raft::HandleVoteReply(const Message& reply) {
  const bool is_pre_vote = reply.type == MessageType::kPreVoteReply;
  if (role_ != (is_pre_vote ? Role::kPreCandidate : Role::kCandidate)) {
    return FailedPreconditionError("{} from {}, and peer {} is not asking", ToString(reply.type),
                                   reply.from, options_.id);
  }
  if (is_pre_vote && !reply.reject && reply.term != term_ + 1) {
    return FailedPreconditionError("pre-vote of {} for term {}, not {}", reply.from, reply.term,
                                   term_ + 1);
  }
  RecordVote(reply.from, !reply.reject);
  if (reply.reject && IsVoteSplit()) {
    BecomeFollower(term_, kNobody);
    Hurry();
  }
  return absl::OkStatus();
}

Ballot Raft::BallotOf(PeerId voter) const {
  for (const auto& [peer, is_granted] : votes_) {
    if (peer == voter) return is_granted ? Ballot::kGranted : Ballot::kRefused;
  }
  return Ballot::kMissing;
}

void Raft::RecordVote(PeerId from, bool granted) {
  const auto is_from = [from](const auto& vote) { return vote.first == from; };
  if (std::none_of(votes_.begin(), votes_.end(), is_from)) votes_.emplace_back(from, granted);

  const auto ballot_of = [this](PeerId voter) { return BallotOf(voter); };
  switch (CountVotes(configuration_.voters, configuration_.voters_outgoing, ballot_of)) {
    case VoteResult::kPending:
      return;
    case VoteResult::kLost:
      BecomeFollower(term_, kNobody);
      return;
    case VoteResult::kWon:
      break;
  }
  if (role_ == Role::kCandidate) {
    BecomeLeader();
    return;
  }
  // StartElection() can't find an unapplied configuration change here: it found none before the
  // pre-vote, and only a message from a leader or NoteCommitted() can commit a new one. Both end
  // the pre-vote.
  const absl::Status started = StartElection(CampaignKind::kVote);
  if (!started.ok()) BecomeFollower(term_, kNobody);
}

// The leader transfers leadership to this peer. This peer campaigns without a pre-vote. Its vote
// requests set `force`, so that other peers grant them although they still hear the old leader.
absl::Status Raft::HandleTimeoutNow(const Message& message) {
  if (is_leader() || (leader_ != kNobody && leader_ != message.from)) {
    return InvalidArgumentError("timeout-now from {}, and the leader of term {} is {}",
                                message.from, term_, leader_);
  }
  if (!can_lead()) {
    return FailedPreconditionError("peer {} is told to campaign and can't lead", options_.id);
  }
  asked_term_ = term_ + 1;
  return StartElection(CampaignKind::kForced);
}

}  // namespace nokv::raft
