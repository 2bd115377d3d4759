// One peer of a Raft group: a state machine without threads, clock, files or network.
//
// Each input changes the state and returns at once. TakeReady() returns the resulting work, and
// ready.h defines the order in which the caller must do it. The same inputs in the same order
// produce the same Readies.
//
// Invariants, which are true before and after each input:
//   - a crash loses neither term nor vote nor acknowledged entries, if the caller keeps the order
//     of ready.h;
//   - a leader never changes or removes an entry of its own log;
//   - the commit index never decreases, and a leader advances it only to an entry of its own term,
//     or by NoteCommitted();
//   - applied ≤ committed, and entries are handed out to apply only when they are durable here
//     (but see RaftOptions::leader_applies_early);
//   - at most one configuration change is proposed but not applied yet.
//
// Step() returns an error for a message that it refuses. Such a message never changes the log, but
// it can raise the term, make this peer follow the sender, and cause a reply. If the log can't be
// read, the peer stops: status() and every later input return the error.
//
// Thread-safety: none; the region that owns the peer is its only user.
#pragma once

#include "engine/base/random.h"
#include "engine/base/status.h"
#include "lib/raft/config_change.h"
#include "lib/raft/entry.h"
#include "lib/raft/log.h"
#include "lib/raft/log_reader.h"
#include "lib/raft/message.h"
#include "lib/raft/options.h"
#include "lib/raft/progress.h"
#include "lib/raft/quorum.h"
#include "lib/raft/read_index.h"
#include "lib/raft/ready.h"

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::raft {

// The first peers of a group start with a snapshot at this index. A peer that joins later starts
// with an empty log, which never matches, so the leader sends it a snapshot first. It needs that
// snapshot, because no log entry contains the initial configuration.
inline constexpr Index kBootstrapIndex = 1;
inline constexpr Term kBootstrapTerm = 1;

// The durable state from which a peer starts. A new peer has an empty configuration and an empty
// log, and waits for a snapshot.
struct InitialState {
  HardState hard_state;
  Index applied = 0;              // The last entry in the state machine.
  Configuration configuration;    // The configuration at index `applied`.
  bool may_have_promised = true;  // False if no lease can rely on an earlier life of this peer.
};

enum class SnapshotOutcome : uint8_t { kDelivered, kFailed };

// When followers learn that an entry is committed.
enum class CommitNotice : uint8_t {
  kAtOnce,  // In an empty append, if there is no other message.
  kLater,   // With the next append or heartbeat.
};

class Raft {
 public:
  // `log` must outlive the peer. InvalidArgument for bad options. DataLoss if `log` and `state`
  // contradict each other. No crash can cause this.
  static absl::StatusOr<std::unique_ptr<Raft>> Create(const RaftOptions& options,
                                                      const LogReader& log,
                                                      const InitialState& state);

  // Returns an independent copy that reads from `log`, a copy of the durable log. The explorer of
  // the tests uses it to try different inputs in the same state.
  std::unique_ptr<Raft> Clone(const LogReader& log) const;

  Raft& operator=(const Raft&) = delete;

  // --- Inputs.

  // Handles a message from another peer. An error means that the message was refused:
  // FailedPrecondition if this peer can't accept it in its current state, NotFound for a reply from
  // outside the group, InvalidArgument if no correct peer would send it. If this peer has stopped,
  // returns status().
  absl::Status Step(Message message);

  // Advances the clock.
  void Tick(uint64_t ticks = 1);

  // Advances the clock over a time in which the group sent no heartbeats, because the caller
  // watched the other peers itself. `silent_ticks_of` says how long ago a peer was last known to be
  // alive, which counts like a message from it. It never counts for a lease. A leader checks its
  // quorum and sends heartbeats. A follower whose leader is silent campaigns within an election
  // timeout.
  void SkipTicks(uint64_t ticks, absl::FunctionRef<uint64_t(PeerId)> silent_ticks_of);

  // Number of ticks until the next timeout. Before it, Tick() only counts, so the caller may report
  // several ticks in one call.
  uint64_t ticks_until_action() const;

  // Appends entries to the leader's log and returns the index of the first. `evaluated_in` is the
  // term in which the leader computed the entries. In a later term they are refused, because the
  // state from which they were computed may have changed.
  //
  // FailedPrecondition: not the leader, another term, or a leadership transfer is in progress.
  // ResourceExhausted: too many uncommitted bytes; nothing is queued. InvalidArgument: an entry is
  // too large, or there is none.
  absl::StatusOr<Index> Propose(std::vector<Payload> entries, Term evaluated_in,
                                CommitNotice notice = CommitNotice::kAtOnce);

  // Proposes a configuration change, even above `uncommitted_bytes_max`. FailedPrecondition: as for
  // Propose(), or an earlier change is not applied, or the group must first enter or leave a joint
  // configuration. InvalidArgument: the change is impossible.
  absl::StatusOr<Index> ProposeConfigChange(const ConfigChange& change, Term evaluated_in);

  // Requests a read index. Once the state machine has applied that index, a read sees every write
  // that was acknowledged before this call. A later Ready contains `context`, either in `reads`
  // with the index or in `dropped_reads`. FailedPrecondition if not leader, ResourceExhausted if
  // too many reads wait.
  absl::Status ReadIndex(uint64_t context);

  // Transfers leadership to a voter once its log has caught up. Proposals fail until the transfer
  // is complete or an election timeout has passed.
  absl::Status TransferLeadership(PeerId to);

  // Starts an election now. FailedPrecondition if this peer can't lead or still hears a leader.
  absl::Status Campaign();

  // After this call, the peer never campaigns. It still votes and follows. If it leads, it
  // continues until it is deposed or transfers the leadership.
  void StopCampaigning();

  // Makes this peer wait so many ticks longer before it campaigns, so that others are elected
  // first.
  void set_election_delay(uint64_t ticks) { election_delay_ = ticks; }

  // Lengthens the election timeout, and a leader's wait for its quorum, for peers that are known to
  // be slow. Leases, and elections after a lost connection, keep their times.
  void set_grace(uint64_t ticks) { grace_ = ticks; }

  // Reports that recent messages to `peer` were lost, so that the leader probes the peer's log
  // again.
  void ReportUnreachable(PeerId peer);

  // Reports that the connection from `peer` has closed, so that its process may have ended. If it
  // is the last leader that this peer has heard, this peer forgets it and campaigns without a
  // timeout: at once, or with `lease_reads` when the lease has surely ended. A message of the
  // leader undoes this. A wrong or repeated report does no harm, because peers that still hear the
  // leader refuse the pre-vote. Does nothing without `pre_vote` and `check_quorum`.
  // A leader gives up a transfer of its leadership to `peer`.
  void NoteConnectionLost(PeerId peer);

  // Reports whether a snapshot reached `peer`. The caller must call this for every snapshot message
  // that a Ready contained: until then the leader may send no entries to that peer.
  void ReportSnapshot(PeerId peer, SnapshotOutcome outcome);

  // Tells this peer that the entry at `index` and `term` is committed. The caller must know this
  // from a peer that has applied the entry. If that is news, it ends this peer's campaign. Does
  // nothing if the log lacks the entry, or if this peer leads in `term`.
  void NoteCommitted(Index index, Term term);

  // Reports that the Ready with this number and all earlier Readies are durable.
  void Persisted(uint64_t ready);

  // Applies a committed change and returns the new configuration. The caller persists it together
  // with the applied index. Must be called before Applied() of that index. An error means that the
  // change is impossible. It leaves the configuration as it was, and every peer returns the same
  // error for this entry.
  absl::StatusOr<Configuration> ApplyConfigChange(const ConfigChange& change);

  // Reports that the state machine has applied all entries up to and including `index`.
  void Applied(Index index);

  // --- Output.

  bool HasReady() const;
  Ready TakeReady();

  // --- State.

  const absl::Status& status() const { return failure_; }

  PeerId id() const { return options_.id; }

  Term term() const { return term_; }

  Role role() const { return role_; }

  PeerId leader() const { return leader_; }

  bool is_leader() const { return role_ == Role::kLeader; }

  // True if a transfer or Campaign() began the latest campaign, and not the lack of a leader.
  bool was_asked_to_campaign() const { return asked_term_ == term_; }

  Index last_index() const { return log_.last_index(); }

  Index committed() const { return log_.committed(); }

  Index applied() const { return log_.applied(); }

  // Bytes proposed by this leader and not yet handed out to apply.
  uint64_t uncommitted_bytes() const { return uncommitted_bytes_; }

  // Replaces RaftOptions::applying_bytes_max. Must be above 0.
  void set_applying_bytes_max(uint64_t bytes) { log_.set_applying_bytes_max(bytes); }

  const Log& log() const { return log_; }

  const Configuration& configuration() const { return configuration_; }

  PeerId transferring_to() const { return transferee_; }

  // True if this peer leads and has applied all entries of earlier terms. Only then may it evaluate
  // requests: before that, its state machine may lack acknowledged writes.
  bool may_evaluate() const;

  // True if the leader's lease is valid, so that reads need no messages.
  bool has_lease() const;

  // The leader's view of every peer, including itself, ordered by ID. Empty if not leader.
  const std::vector<Progress>& progress() const { return progress_; }

  // Leader only: true if `peer` needs entries that are already compacted.
  bool NeedsSnapshot(const Progress& peer) const;

  // True if the leader's latest heartbeat says that this peer needs a snapshot.
  bool needs_snapshot() const { return needs_snapshot_ && !is_leader(); }

  // True if this peer lacks committed entries, and no append of this term has fitted its log yet.
  // It may need a snapshot, which the leader finds out only after some messages.
  bool may_need_snapshot() const { return lag() > 0 && appended_term_ != term_; }

  // Number of committed entries that this peer lacks, according to the leader's latest message.
  Index lag() const {
    return is_leader() ? 0 : leader_commit_ - std::min(leader_commit_, log_.committed());
  }

  // Serializes the state, except for timeouts and the durable log. Two peers with the same text and
  // the same durable log react in the same way to the same input, unless the reaction depends on a
  // timeout or a lease.
  std::string StateText() const;

 private:
  enum class CampaignKind : uint8_t { kPreVote, kVote, kForced };

  Raft(const RaftOptions& options, const LogReader& log, const InitialState& state);
  Raft(const Raft&) = default;

  // raft.cc
  void Fail(absl::Status status);
  void Send(Message message);
  void ResetElectionTimer();
  absl::Status RequireLeader() const;

  bool applies_early() const { return options_.leader_applies_early && is_leader(); }

  absl::Status CheckEvaluationTerm(Term evaluated_in) const;

  SoftState soft_state() const { return {role_, leader_}; }

  HardState hard_state() const { return {term_, vote_, log_.committed()}; }

  bool must_hand_hard_state() const { return hard_state() != handed_hard_state_; }

  // step.cc: checks terms and dispatches by message type.
  absl::Status MeetNewerTerm(const Message& message);
  absl::Status RefuseOlderTerm(const Message& message);
  absl::Status AcceptLeader(const Message& message);
  absl::Status Dispatch(Message& message);

  // election.cc
  bool can_lead() const;
  bool BacksLeader() const;
  void BecomeFollower(Term term, PeerId leader);
  void BecomeLeader();
  absl::Status StartElection(CampaignKind kind);
  absl::Status HandleVoteRequest(const Message& request);
  absl::Status HandleVoteReply(const Message& reply);
  absl::Status HandleTimeoutNow(const Message& message);
  void RecordVote(PeerId from, bool granted);
  Ballot BallotOf(PeerId voter) const;
  void AskForVotes(MessageType type, Term term, bool force);

  // lost_leader.cc
  bool is_hurrying() const { return now_ < hurry_until_; }

  uint64_t PromiseTicks() const;
  void Hurry();
  bool ContestPreVote(const Message& request);
  bool IsVoteSplit() const;
  void SetLastLeader(PeerId leader);

  // follower.cc
  absl::Status HandleAppend(const Message& append);
  absl::Status HandleHeartbeat(const Message& heartbeat);
  absl::Status HandleSnapshot(const Message& message);
  void Acknowledge(const Message& to, Index index);

  // replication.cc
  absl::Status HandleAppendReply(const Message& reply);
  absl::Status HandleHeartbeatReply(const Message& reply);
  Progress* FindProgress(PeerId peer);
  uint64_t Reached(absl::FunctionRef<uint64_t(const Progress&)> value_of, uint64_t own) const;
  Index AppendOwn(EntryKind kind, std::vector<Payload> payloads,
                  CommitNotice notice = CommitNotice::kAtOnce);
  void SendAppends();
  void ReplicateTo(Progress& peer);
  bool SendOneAppend(Progress& peer);
  void SendSnapshot(Progress& peer);
  void MaybeCommit();
  void TickLeader();
  void SendHeartbeats();

  // reads.cc
  void MaybeStartReadRound();
  void ConfirmReads();
  bool IsOnlyVoter() const;

  // membership.cc
  void RebuildProgress();
  void MaybeLeaveJoint();
  void HandOver();
  void MaybeTellTransferee(const Progress& peer);
  void TellToCampaign(PeerId peer);

  RaftOptions options_;
  absl::Status failure_;
  Log log_;
  Random random_;
  Configuration configuration_;

  Term term_ = 0;
  PeerId vote_ = kNobody;
  Role role_ = Role::kFollower;
  bool may_campaign_ = true;
  Term asked_term_ = 0;  // The term for which this peer was last asked to campaign.
  uint64_t election_delay_ = 0;
  uint64_t grace_ = 0;
  PeerId leader_ = kNobody;
  bool needs_snapshot_ = false;  // From the leader's latest heartbeat.
  Index leader_commit_ = 0;      // The leader's commit index, from its heartbeats and appends.
  Term appended_term_ = 0;       // Term of the last append that fitted this log, or 0.

  // Time, in ticks.
  uint64_t now_;
  uint64_t contact_tick_;      // When a leader's last message arrived.
  uint64_t election_due_ = 0;  // Unused while leading.
  uint64_t heartbeat_due_ = 0;
  uint64_t transfer_due_ = 0;

  // See NoteConnectionLost().
  PeerId last_leader_ = kNobody;  // Unlike `leader_`, it outlasts a campaign. Never this peer.
  bool is_leader_lost_ = false;
  uint32_t hurry_pause_ticks_ = 0;
  uint64_t hurry_due_ = 0;  // The next request for votes.
  uint64_t hurry_until_ = 0;

  // Candidate only.
  std::vector<std::pair<PeerId, bool>> votes_;
  bool is_own_vote_new_ = false;  // The next Ready contains our vote for ourselves.
  uint64_t own_vote_ready_ = 0;   // The Ready with our vote, which counts once it is durable.

  // Leader only.
  std::vector<Progress> progress_;  // All peers, including this one, ordered by ID.
  bool must_replicate_ = false;     // TakeReady() must check each peer for work.
  Index term_start_ = 0;            // Index of the first entry of this leader's term.
  Index notice_until_ = 0;          // The last entry with CommitNotice::kAtOnce.
  Index pending_change_ = 0;        // No entry after this index changes the configuration.
  uint64_t uncommitted_bytes_ = 0;  // Proposed, but not handed out to apply.
  PeerId transferee_ = kNobody;
  bool is_lease_given_up_ = false;  // Another peer may campaign at any time in this term.
  ReadQueue reads_;

  // Output.
  uint64_t ready_number_ = 0;
  uint64_t persisted_ready_ = 0;
  HardState handed_hard_state_;
  SoftState handed_soft_state_;
  std::vector<Message> messages_now_;
  std::vector<Message> messages_after_persist_;
  std::vector<ReadState> answered_reads_;
  std::vector<uint64_t> dropped_reads_;
};

}  // namespace nokv::raft
