// One region on this store: its Raft peer, and the commands that it has not answered yet.
//
//   reads:  arrived ─► confirming (read index) ─► confirmed ─► [blocked by latches] ─► answered
//   writes: latches ─► evaluated ─► timestamp ─► proposed ─► applied ─► answered
//                          └─ nothing to write ─► joins the reads, with its answer
//
// Invariants:
// - A write is refused only if it is certain that it will never be applied.
// - A proposed write keeps its latches until it is applied or lost, or this peer loses leadership.
// - A leader that may evaluate has no unresolved proposals of earlier terms.
//
// Thread-safety: used only by the loop.
#pragma once

#include "percolator/mvcc/one_phase.h"
#include "proto/pd.pb.h"
#include "raftstore/command/command.h"
#include "raftstore/log_store/region_log.h"
#include "raftstore/raft/raft.h"
#include "raftstore/store/peer/proposals.h"
#include "raftstore/store/peer/report.h"
#include "raftstore/store/peer/shared.h"
#include "raftstore/store/requests/answers.h"
#include "raftstore/store/requests/latches.h"
#include "raftstore/store/requests/readers.h"
#include "raftstore/store/requests/request.h"
#include "raftstore/store/requests/turns.h"
#include "raftstore/store/runtime/part_of_total.h"
#include "raftstore/store/runtime/pending.h"
#include "raftstore/store/storage/region_meta.h"
#include "raftstore/store/storage/rows.h"
#include "raftstore/transport/lane_queue.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace nokv::store {

// When a region's replicas are compared. See comparisons.h.
struct ComparisonTimes {
  uint64_t due_nanos = 0;       // 0 if not decided yet.
  raft::Index compared_at = 0;  // The last entry that asked for a comparison.
  raft::Index changed_at = 0;   // The last entry that changed rows.
};

class Peer {
 public:
  // Creates the peer. `log` and `shared` must outlive it. Returns the errors of
  // raft::Raft::Create(), and DataLoss if `region` has no peer on this store.
  static absl::StatusOr<std::unique_ptr<Peer>> Open(Shared& shared, const RegionMeta& region,
                                                    const log_store::RegionLog& log,
                                                    raft::Index applied, uint64_t seed);

  const RegionMeta& region() const { return region_; }

  // Identifies the state of the region in messages to other stores.
  uint64_t region_hash() const {
    const bool is_parted = shared_.cluster_version >= kPeerChangesVersion || others_use_parts_;
    return is_parted ? region_hash_ : HashOf(region_);
  }

  // The range of the region's rows, which is the same in every family.
  RowRange rows() const { return {.start = encoded_start_, .end = encoded_end_}; }

  raft::Raft& raft() { return *raft_; }

  const raft::Raft& raft() const { return *raft_; }

  // True if an encoded key of a change lies in the region.
  bool ContainsEncoded(std::string_view key) const {
    return key >= encoded_start_ && (encoded_end_.empty() || key < encoded_end_);
  }

  // --- Inputs. Call Work() afterwards.

  void AdvanceTicks();
  void Step(StoreId from, transport::Envelope envelope);
  void Return(const transport::Undelivered& undelivered);
  void Submit(std::unique_ptr<Pending> pending);
  void Stamp(WriteId id, const absl::StatusOr<mvcc::Timestamp>& commit);

  // Evaluates writes within the round's budget, proposes them and asks for a read index.
  void Work();

  // Takes Raft's next Ready, and passes its read indexes to the waiting reads.
  raft::Ready TakeReady();

  // Call when the entry at `index` and `term` was applied. `bytes` is the size of the entry.
  // `effects[i]` says whether its command `i` had an effect. Call Settle() afterwards.
  void Applied(raft::Index index, raft::Term term, uint64_t bytes, std::span<const bool> effects);

  // Answers reads that can be served, within the round's budget.
  void Settle();

  // Continues with a read that a reader thread could not finish. See Readers::Callbacks.
  void TakeBack(ReadJob& job, absl::StatusOr<CommandResult> answer);

  // Takes the empty ranges that a scan has passed.
  void LearnEmptyRanges(const ScanOrigin& scan, std::span<const mvcc::EmptyRange> found);

  // Continues with a write whose records were loaded into memory.
  void Resume(WriteId id);

  // Answers commands whose deadline has passed.
  void Expire();

  // --- Garbage collection: peer_gc.cc.

  // If this peer leads, proposes an entry that raises the region's GC limits to those of PD.
  void ProposeGcLimits(uint64_t limit_ts, uint64_t delete_ts);

  // Applies an entry that raises the GC limits. Returns the changed region.
  const RegionMeta& RaiseGcLimits(uint64_t limit_ts, uint64_t delete_ts);

  // Call before a record of the write family is set. Both arguments are encoded.
  void NoteWritten(std::string_view key, std::string_view record);

  // Returns a timestamp below which the region has no locks and will never get new ones. Only for
  // leaders.
  uint64_t GcDoneUpTo();

  // True if a sweep at the present delete limit may find something.
  bool HasGarbage() const;

  void BeginSweep();

  // `next_limit` is the lowest mvcc::Garbage::next_limit of the sweep.
  void EndSweep(uint64_t limit_ts, mvcc::Timestamp next_limit);

  // Proposes `deletions` in one entry. Returns the entry's index, or nullopt if it can't be
  // proposed now.
  std::optional<raft::Index> ProposeDeletions(std::span<const mvcc::Change> deletions);

  // --- Changes of the region's peers, and copies of its rows: peer_members.cc.

  // If this peer leads, and the change is safe now, proposes it. Otherwise does nothing, because PD
  // repeats its orders.
  void ProposePeers(const pd::v1::ChangePeers& order);

  // Call after the entry that changes the peers was applied. `region` is the changed region.
  void SetRegion(const RegionMeta& region);

  // Call every second. A leader reports to PD when the state of another peer has changed, and
  // completes a swap of voters. Returns true if there was something to do.
  bool WatchPeers();

  bool HasCaughtUp(raft::PeerId learner) const;

  // Returns the store to which messages for this peer are sent, or 0 if it is not known.
  StoreId StoreOf(raft::PeerId peer) const;

  // Call when a copy begins to replace this peer's rows. From then on the peer accepts and applies
  // no entries. It still votes, but never campaigns. To end this, the peer must be opened again.
  void Freeze() {
    is_frozen_ = true;
    raft_->StopCampaigning();
  }

  bool is_frozen() const { return is_frozen_; }

  // Keeps the log entries after `index` for a minute, because another store copies the region's
  // state at `index`. Call this again while the copy is in use.
  void KeepLogAfter(raft::Index index);

  // Allows this peer to truncate its log up to `old`, except for entries that a copy or a lagging
  // peer needs. If `must_free` is set or the disk is full, truncates all applied entries.
  void TruncateAlone(raft::Index old, bool must_free);

  // --- Comparisons of the region's replicas, and replicas that differ from the others:
  // peer_comparison.cc.

  // If this peer leads, proposes an entry that makes all replicas compare their rows. Returns its
  // index, or nullopt if it can't be proposed now.
  std::optional<raft::Index> ProposeComparison();

  // Schedules another comparison soon. Call this if the last one had no result, or if a replica
  // differed.
  void CompareAgain();

  // Call if this peer's rows differ from those of the majority. From then on it serves nothing,
  // accepts no entries and never campaigns. If it leads, the caller must transfer the leadership.
  void Quarantine();

  bool is_quarantined() const { return is_quarantined_; }

  // Call when the store of another member reports that its peer is in quarantine. The store repeats
  // this every second.
  void NoteQuarantined(raft::PeerId member);

  bool IsInQuarantine(raft::PeerId member) const;

  // True if, without `member`, a majority of the voters is alive and has caught up.
  bool CanSpare(raft::PeerId member) const;

  // Answers all commands. Call this before the peer is destroyed.
  void Close();

  // --- State.

  // True if this peer leads in `term` and may evaluate commands.
  bool LeadsIn(raft::Term term) const {
    return raft_->may_evaluate() && raft_->term() == term && !is_quarantined_;
  }

  // True if a message from `peer` has arrived within the last election timeout.
  bool HasHeard(raft::PeerId peer) const;

  // Returns the voter with the longest log among those that can take over at once, or kNobody.
  raft::PeerId Successor() const;

  // True if `peer`, if it is a voter, can lead at once: a message from it has arrived recently, it
  // replicates the log (kReplicate), and it is not in quarantine. A transfer to another peer would
  // only cost time, because nothing can be proposed during a transfer.
  bool CanTakeOver(raft::PeerId peer) const;

  // True if there is work to do even without new inputs. Writes count only after this leader has
  // applied an entry of its own term.
  bool has_work() const {
    return has_writes_to_evaluate() || !arrived_.empty() || !ready_reads_.empty() ||
           raft_->HasReady();
  }

  bool has_waiting() const {
    return !writes_.empty() || !arrived_.empty() || !confirming_.empty() || !confirmed_.empty() ||
           !ready_reads_.empty() || !blocked_.empty() || !turns_.empty();
  }

  // Call at the end of a round. Returns false if writes are left although none was evaluated in
  // this round, or if reads are left although none was served.
  bool TakeTurn() {
    const bool has_written = std::exchange(had_write_turn_, false);
    const bool has_read = std::exchange(had_read_turn_, false);
    return (has_written || !has_writes_to_evaluate()) && (has_read || ready_reads_.empty());
  }

  // Returns true once after a change that PD should know soon: this peer has become the leader, or
  // the region's peers or their states have changed.
  bool TakeReportDue() { return std::exchange(is_report_due_, false); }

  PeerStatus status() const;

  // Call every second. If almost nothing was written since the last call, a leader proposes to
  // truncate the log. Returns true if so.
  bool CutQuietLog();

  // The log may be truncated up to this index. The index rises when a compaction entry is applied,
  // and when the logs of all regions together are too large.
  raft::Index compact_index() const { return compact_index_; }

  void set_compact_index(raft::Index index) { compact_index_ = std::max(compact_index_, index); }

  ComparisonTimes compared;

  // For the loop: true if its lists contain this peer.
  bool is_touched = false;
  bool is_watched = false;
  bool is_held = false;  // Its Ready waits for space in the log.

 private:
  enum class WriteState : uint8_t { kLatching, kRunnable, kAwaitingTimestamp, kStamped, kProposed };

  struct Write {
    std::unique_ptr<Pending> pending;
    // The parsed one-phase write. It points into the command. Empty for other commands, and after
    // the command's body was freed.
    mvcc::OnePhase request;
    WriteState state = WriteState::kLatching;
    bool is_prefetched = false;  // A reader thread is loading its records, or has loaded them.
    raft::Term term = 0;         // The term in which it was evaluated.
    mvcc::NoConflict clear = {};
    mvcc::Timestamp commit = {};
    std::vector<int64_t> sums = {};
    // The result of the evaluation of a transaction command. Not used for one-phase writes.
    std::vector<mvcc::Change> changes = {};
    std::optional<CommandResult> answer = {};
  };

  // A command that waits for a read index: a read, or a write command that changes nothing.
  struct Waiter {
    std::unique_ptr<Pending> pending;
    std::optional<CommandResult> answer = {};  // Set if the command is a write.
    Moment came = 0;
  };

  struct Confirmed {
    raft::Index index = 0;
    std::vector<Waiter> waiters;
  };

  Peer(Shared& shared, const RegionMeta& region, std::unique_ptr<raft::Raft> raft,
       const log_store::RegionLog& log);

  bool has_writes_to_evaluate() const { return !runnable_.empty() && raft_->may_evaluate(); }

  // peer.cc
  void UpdateLeadership();
  void LoseLeadership();
  bool MayComeFrom(StoreId from, const transport::Envelope& envelope);
  bool IsSameRegion(const transport::Envelope& envelope) const;
  bool HasQuorum(const std::vector<nokv::Peer>& peers) const;
  uint64_t PeerStates() const;
  void RaiseOtherRegion(StoreId from, const transport::Envelope& envelope);

  RegionError NotLeaderNow() const {
    const bool must_not_lead = raft_->is_leader() && is_quarantined_;
    return NotLeader(region_, must_not_lead ? raft::kNobody : raft_->leader());
  }

  RegionError Busy(std::string_view what) const;
  void RefuseBusy(Pending& pending, std::string_view what);
  void MaybeProposeCompaction();
  void ProposeCompaction();

  // peer_reads.cc
  void AddRead(std::unique_ptr<Pending> pending);
  void AskToRead();
  void TakeReads(const raft::Ready& ready);
  void RefuseRead(const Waiter& waiter);
  void RefuseReads(std::vector<Waiter>& waiters);
  void RefuseAllReads();
  void Serve(Waiter waiter, mvcc::MvccReader& reader, std::shared_ptr<const Snapshot>& state);
  void HandOff(Waiter waiter, std::shared_ptr<const Snapshot>& state);
  bool MustWaitForWrite(const CommandResult& answer) const;
  absl::StatusOr<CommandResult> Read(const Command& command, mvcc::MvccReader& reader);
  mvcc::ReadView ViewOf(const Command& command);
  void LimitEmptyRanges();
  void ForgetEmptyRanges();
  bool IsBlocked(const Waiter& waiter) const;

  // peer_writes.cc
  void AddWrite(std::unique_ptr<Pending> pending);
  void AddTxnCommand(std::unique_ptr<Pending> pending);
  void Hold(Write write, std::vector<std::string> keys, mvcc::Timestamp visible_from);
  Refusal CheckWritable(const Command& command) const;
  Refusal CheckThrottle(const Command& command);
  void EvaluateRunnable();
  bool IsTooOld(mvcc::Timestamp start) const;
  void Evaluate(WriteId id, Write& write);
  void Prefetch(WriteId id, Write& write);

  // Where the loop may read from to evaluate the write. After a prefetch it may read from
  // everywhere.
  MemoryReads::Sources SourcesFor(const Write& write) const {
    return write.is_prefetched ? MemoryReads::Sources::kAll
                               : shared_.readers->LoopSources(shared_.now_nanos);
  }

  void EvaluateOnePhase(WriteId id, Write& write);
  void EvaluateTxn(WriteId id, Write& write);
  void AddTurnCommand(std::unique_ptr<Pending> pending);
  void EndTurns(const Command& command);
  void ProposeStamped();
  std::optional<std::vector<mvcc::Change>> Changes(WriteId id, Write& write);
  void ProposeBatch(command::EntryBuilder& builder, std::vector<WriteId>& batch);
  void Succeed(WriteId id);
  void Refuse(WriteId id, RegionError error);
  void AnswerNothingWritten(WriteId id, CommandResult answer);
  void Finish(WriteId id);
  void RefuseUnproposed();
  void ForgetBody(Write& write);

  Shared& shared_;
  RegionMeta region_;     // Its range never changes.
  uint64_t region_hash_;  // PartedHashOf(region_).
  const std::string encoded_start_;
  const std::string encoded_end_;
  const std::unique_ptr<raft::Raft> raft_;
  const log_store::RegionLog& log_;
  uint64_t ticks_given_;
  std::map<raft::PeerId, uint64_t> heard_ticks_;  // When each member was last heard.
  std::map<raft::PeerId, StoreId> strangers_;     // Stores of senders that are not in `region_`.
  raft::Term leading_ = 0;                        // The term in which this peer leads, or 0.
  bool is_report_due_ = false;

  Latches latches_;
  std::unordered_map<WriteId, Write> writes_;
  std::deque<WriteId> runnable_;  // Writes that hold their latches and wait for their evaluation.
  std::vector<WriteId> stamped_;  // Writes that have a timestamp and wait to be proposed.
  Proposals proposals_;

  Turns turns_;

  std::vector<Waiter> arrived_;
  std::map<uint64_t, std::vector<Waiter>> confirming_;  // Keyed by the context of their read index.
  std::deque<Confirmed> confirmed_;                     // Ordered by index.
  std::deque<Waiter> ready_reads_;                      // With a confirmed and applied read index.
  std::vector<Waiter> blocked_;
  bool was_released_ = false;  // Latches were released since the blocked reads were last checked.

  // True if this peer has used some of the round's budget for writes or for reads.
  bool had_write_turn_ = false;
  bool had_read_turn_ = false;

  // Garbage collection.
  uint64_t gc_done_ts_ = 0;
  raft::Index gc_fence_ = 0;  // Entries up to here may have prewrites below the new limit.
  uint64_t swept_ts_ = 0;
  mvcc::Timestamp next_limit_;  // The lowest limit with garbage, without later writes. 0: unknown.
  mvcc::Timestamp written_from_ = mvcc::Timestamp::Max();  // Lowest since the last sweep began.

  EmptyRanges empty_ranges_;  // Only while this peer leads.
  PartOfTotal empty_range_bytes_{shared_.empty_range_bytes};

  bool others_use_parts_ = false;  // Other stores send the hashes of PartedHashOf().
  uint64_t peer_states_ = 0;       // Result of PeerStates() in the last call of WatchPeers().
  bool is_frozen_ = false;
  bool is_quarantined_ = false;
  std::map<raft::PeerId, uint64_t> quarantined_nanos_;  // See NoteQuarantined().
  raft::Index kept_after_ = 0;                          // See KeepLogAfter().
  uint64_t kept_until_nanos_ = 0;

  const PartOfTotal counted_;
  PartOfTotal uncommitted_bytes_;

  raft::Index compact_index_ = 0;
  uint64_t entries_since_compaction_ = 0;
  uint64_t bytes_since_compaction_ = 0;
  // Value of `bytes_since_compaction_` in the last call of CutQuietLog().
  uint64_t bytes_looked_at_ = 0;
};

}  // namespace nokv::store
