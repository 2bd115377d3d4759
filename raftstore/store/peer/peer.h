// One region on this store: its Raft peer, its write pipeline and its read queue.
//
// Thread-safety: used only by the loop.
#pragma once

#include "lib/raft/raft.h"
#include "proto/pd.pb.h"
#include "raftstore/command/command.h"
#include "raftstore/log_store/region_log.h"
#include "raftstore/store/peer/confirmed_time.h"
#include "raftstore/store/peer/freshness.h"
#include "raftstore/store/peer/peer_core.h"
#include "raftstore/store/peer/read_queue.h"
#include "raftstore/store/peer/region_load.h"
#include "raftstore/store/peer/region_size.h"
#include "raftstore/store/peer/report.h"
#include "raftstore/store/peer/shared.h"
#include "raftstore/store/peer/write_pipeline.h"
#include "raftstore/store/runtime/part_of_total.h"
#include "raftstore/store/runtime/pending.h"
#include "raftstore/store/storage/region_meta.h"
#include "raftstore/store/storage/rows.h"
#include "raftstore/transport/lane_queue.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::store {

// When a region's replicas are compared. See comparisons.h.
struct ComparisonTimes {
  uint64_t due_nanos = 0;
  raft::Index compared_at = 0;  // The last entry that asked for a comparison.
  raft::Index changed_at = 0;   // The last entry that changed rows.
};

// A replica's part in the index of recent commits. See changes/index_bounds.h.
struct IndexedCommits {
  uint64_t above_ts = UINT64_MAX;  // All commits above this have entered the index.
  uint64_t newest_ts = 0;          // None that has entered it is newer.
  raft::Index seen_at = 0;         // The applied index when IndexBounds last looked.
  raft::Index saved_at = 0;
};

// Where PeerTable has noted a peer.
struct Listing {
  uint32_t work_lists = 0;
  uint64_t alarm_nanos = 0;  // 0 for none, like `garbage_ts`.
  uint64_t garbage_ts = 0;
  uint64_t conf_version = 0;  // Of `stores`.
  std::vector<StoreId> stores = {};
};

// The signal with which a leader has told a voter to hibernate (sleep/hibernation.h).
struct SleepSignal {
  StoreId store = 0;
  uint64_t number = 0;

  friend auto operator<=>(const SleepSignal&, const SleepSignal&) = default;
};

using SleepSignals = std::vector<SleepSignal>;

class Peer {
 public:
  // Creates the peer. `log` and `shared` must outlive it. Returns the errors of
  // raft::Raft::Create(), and DataLoss if `region` has no peer on this store.
  static absl::StatusOr<std::unique_ptr<Peer>> Open(Shared& shared, const RegionMeta& region,
                                                    const log_store::RegionLog& log,
                                                    raft::Index applied, uint64_t seed);

  const RegionMeta& region() const { return core_.region; }

  // Identifies the state of the region in messages to other stores.
  uint64_t region_hash() const {
    const bool is_parted = shared_.cluster_version >= kPeerChangesVersion || others_use_parts_ ||
                           core_.region.identity.has_value();
    return is_parted ? region_hash_ : HashOf(core_.region);
  }

  // The range of the region's rows, which is the same in every family.
  RowRange rows() const { return {.start = encoded_start_, .end = encoded_end_}; }

  raft::Raft& raft() { return *core_.raft; }

  const raft::Raft& raft() const { return *core_.raft; }

  // True if an encoded key of a change lies in the region.
  bool ContainsEncoded(std::string_view key) const {
    return key >= encoded_start_ && (encoded_end_.empty() || key < encoded_end_);
  }

  // --- Inputs. Call Work() afterwards.

  void AdvanceTicks();
  void NoteLostStores();  // Tells Raft if AwaitedPeer() is on a lost store. See lost_stores.h.
  void Step(StoreId from, transport::Envelope envelope);
  void Return(const transport::Undelivered& undelivered);
  void Submit(std::unique_ptr<Pending> pending);

  ReadQueue& reads() { return reads_; }

  WritePipeline& writes() { return writes_; }

  ConfirmedTime& confirmed_time() { return confirmed_time_; }

  // Evaluates writes within the round's budget, proposes them and asks for a read index.
  void Work();

  // Takes Raft's next Ready, and passes its read indexes to the waiting reads.
  raft::Ready TakeReady();

  // Call when the entry at `index` and `term` was applied. `bytes` is the size of the entry.
  // `effects[i]` says whether its command `i` had an effect. Call ReadQueue::Settle() afterwards.
  void Applied(raft::Index index, raft::Term term, uint64_t bytes, std::span<const bool> effects);

  // Answers commands whose deadline has passed.
  void Expire();

  // --- Garbage collection: peer_gc.cc.

  // If this peer leads, proposes an entry that raises the region's GC limits to those of PD.
  void ProposeGcLimits();

  bool HasOldGcLimits() const {
    return core_.region.gc_limit_ts < shared_.gc_limit_ts ||
           core_.region.gc_delete_ts < shared_.gc_delete_ts;
  }

  // Applies an entry that raises the GC limits. Returns the changed region.
  const RegionMeta& RaiseGcLimits(uint64_t limit_ts, uint64_t delete_ts);

  // Call before a record of the write family is set. Both arguments are encoded.
  void NoteWritten(std::string_view key, std::string_view record);

  // Returns a timestamp below which the region has no locks and will never get new ones. Only for
  // leaders.
  uint64_t GcDoneUpTo();

  // True if a sweep at the present delete limit may find something.
  bool HasGarbage() const;

  // Returns PD's lowest delete limit for which this leader must raise the region's limits, because
  // a sweep may then find something. 0 if there is none, or if a sweep is due already.
  uint64_t NextGarbageTs() const;

  // PD deletes old versions without waiting for a region that it believes asleep. So a leader takes
  // no lock until PD has applied a report of its term that says that it is awake. Call this with
  // the answer: PD may have passed all transactions below `gc_limit_ts`.
  void PermitLocks(raft::Term term, uint64_t gc_limit_ts);

  // Call before a report says that the region sleeps.
  void ForbidLocks() { core_.locking_term = 0; }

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

  // Only for leaders, as of their last tick: WatchPeers() has something to do, and a member lacks
  // truncated entries.
  bool HasMemberNews() const;
  bool HasMembersLeftBehind() const;

  bool HasCaughtUp(raft::PeerId learner) const;

  // Returns the store to which messages for this peer are sent, or 0 if it is not known.
  StoreId StoreOf(raft::PeerId peer) const;

  // Call when a copy begins to replace this peer's rows. From then on the peer accepts and applies
  // no entries. It still votes, but never campaigns. To end this, the peer must be opened again.
  void Freeze() {
    is_frozen_ = true;
    core_.raft->StopCampaigning();
  }

  bool is_frozen() const { return is_frozen_; }

  // Keeps the log entries after `index` for a minute, because another store copies the region's
  // state at `index`. Call this again while the copy is in use.
  void KeepLogAfter(raft::Index index);

  // Allows this peer to truncate its log up to `old`, except for entries that a copy or a lagging
  // peer needs. If `must_free` is set or the disk is full, truncates all applied entries.
  void TruncateAlone(raft::Index old, bool must_free);

  // --- Splits: peer_splits.cc.

  // If this peer leads, and the split is possible now, proposes it. Otherwise does nothing, because
  // PD repeats its orders.
  void ProposeSplit(std::string_view key, RegionId child);

  // Call after the entry of a split was applied. Refuses all commands that are not proposed yet.
  void Split(const Halves& halves);

  // Call when a split has created this peer. If the parent leads, this peer campaigns at once.
  void DescendFrom(const Peer& parent);

  // Returns the latest children that PD may not know.
  std::vector<Region> UnreportedChildren() const;

  // Call when PD has accepted a report with this version of the region.
  void NoteReported(uint64_t version) { reported_version_ = std::max(reported_version_, version); }

  // --- Merges: peer_merges.cc.

  // If this peer leads, the step is possible, and its last one is applied, proposes it. Otherwise
  // does nothing, because the callers try again. See WithMergeStep().
  void ProposeMergeStep(command::MergeStep step, const RegionMeta& other = {});

  // Call after the entry of a step was applied. `region` is the changed region.
  void TakeMergeStep(const RegionMeta& region);

  // True if this peer leads, all members vote, and all have caught up. Otherwise a merge would only
  // pause the right region until its timeout.
  bool IsFitToMerge() const;

  // --- Hibernation: peer_sleep.cc. A hibernated peer gets no ticks. See sleep/hibernation.h.

  bool is_asleep() const { return sleep_.is_asleep; }

  // True if it sleeps, and has no reason to doubt that the other peers do: it is not disturbed, and
  // hears the store of its leader, or as a leader those of a quorum.
  bool IsSoundAsleep() const;

  // Keeps a leader awake for `sleep_after`.
  void NoteUsed() { sleep_.used_nanos = shared_.now_nanos; }

  // True if this peer leads, and neither it nor another member has anything to do.
  bool MayLeadAsleep() const;

  // True if the signal is from this peer's leader, and this peer has applied the same log.
  bool MayFollowAsleep(StoreId from, const transport::Envelope& signal) const;

  void FallAsleep();

  // Does nothing if the peer is awake. PeerTable::Touch() calls it.
  void Wake();

  // True for a leader and the stores of the other members, and for a follower and its leader's.
  bool DependsOn(StoreId store) const;

  // Call when such a store has changed, and this peer must wait for its turn to wake.
  void Disturb() { sleep_.is_disturbed = true; }

  bool is_disturbed() const { return sleep_.is_disturbed; }

  // Call when the region's peer on `store` has signalled that it is awake.
  void NoteAwake(StoreId store);

  // Returns the stores that must learn that this peer has woken, once.
  std::vector<StoreId> TakeUntold() { return std::exchange(sleep_.untold, {}); }

  // --- Comparisons of the region's replicas, and replicas that differ from the others:
  // peer_comparison.cc.

  // If this peer leads, proposes an entry that makes all replicas compare their rows. Returns its
  // index, or nullopt if it can't be proposed now.
  std::optional<raft::Index> ProposeComparison();

  // True if the time has come, and the rows have changed since the last comparison.
  bool IsComparisonDue() const {
    return shared_.now_nanos >= compared.due_nanos && compared.changed_at > compared.compared_at &&
           core_.region.peers.size() > 1;
  }

  // Schedules another comparison soon. Call this if the last one had no result, or if a replica
  // differed.
  void CompareAgain();

  // Call if this peer's rows differ from those of the majority. From then on it serves nothing,
  // accepts no entries and never campaigns. If it leads, the caller must transfer the leadership.
  void Quarantine();

  bool is_quarantined() const { return core_.is_quarantined; }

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
  bool LeadsIn(raft::Term term) const { return core_.LeadsIn(term); }

  // True if a message from `peer` has arrived within the last election timeout. During sleep, the
  // signals of its store count instead.
  bool HasHeard(raft::PeerId peer) const;

  // Returns the peer without which the region can't take writes: the leader, or for the leader the
  // target of a transfer. May be kNobody.
  raft::PeerId AwaitedPeer() const {
    return core_.raft->is_leader() ? core_.raft->transferring_to() : core_.raft->leader();
  }

  // Returns the healthiest voter that can take over at once, or kNobody. The longest log breaks
  // ties.
  raft::PeerId Successor() const;

  // True if `peer`, if it is a voter, can lead at once: a message from it has arrived recently, it
  // replicates the log (kReplicate), and it is not in quarantine. A transfer to another peer would
  // only cost time, because nothing can be proposed during a transfer.
  bool CanTakeOver(raft::PeerId peer) const;

  // True if there is work to do even without new inputs.
  bool has_work() const {
    return writes_.has_work() || reads_.has_work() || confirmed_time_.has_work() ||
           core_.raft->HasReady();
  }

  bool has_waiting() const {
    return writes_.has_waiting() || reads_.has_waiting() || !early_.empty();
  }

  // Call at the end of a round. Returns false if writes are left although none was evaluated in
  // this round, or if reads are left although none was served.
  bool TakeTurn() {
    const bool has_written = writes_.TakeTurn();
    return reads_.TakeTurn() && has_written;
  }

  // If this peer leads, PD gets a report after the peer's next round.
  void ReportSoon() { is_report_due_ |= leading_ != 0; }

  // Returns true once after a change that PD should know soon: this peer has become the leader, or
  // the region, its peers' states, its size or its load have changed.
  bool TakeReportDue() { return std::exchange(is_report_due_, false); }

  PeerStatus status() const;

  const Freshness& freshness() const { return freshness_; }  // As of its last tick.

  // True if the store has not caught up because of this peer. No majority needs a learner. But
  // after a restart, a learner may have become a voter without knowing it.
  bool IsBehind() const {
    return freshness_.is_behind() && (!freshness_.has_been_current() || IsVoting());
  }

  // Call every second. If almost nothing was written since the last call, a leader proposes to
  // truncate the log. Returns true if so.
  bool CutQuietLog();
  bool HasLongLog() const;

  // The log may be truncated up to this index. The index rises when a compaction entry is applied,
  // and when the logs of all regions together are too large.
  raft::Index compact_index() const { return compact_index_; }

  void set_compact_index(raft::Index index) { compact_index_ = std::max(compact_index_, index); }

  SleepSignals sleep_signals;  // Only while it leads and hibernates.
  ComparisonTimes compared;
  IndexedCommits indexed;
  RegionSize size;  // Measured only while this peer leads.
  RegionLoad load;
  uint64_t deleted_rows = 0;  // Versions that may still count in the size. See SizeWatch.

  // For the loop and its PeerTable: the lists that contain this peer.
  Listing listing;
  bool is_touched = false;
  bool is_watched = false;
  bool is_held = false;  // Its Ready waits for space in the log.

 private:
  struct Sleep {
    bool is_asleep = false;
    bool is_disturbed = false;
    bool has_lost_leader = false;  // It woke without one, and no message has arrived since.
    uint64_t leader_process = 0;   // Of the leader's store, when this peer fell asleep.
    uint64_t used_nanos = 0;
    uint64_t applied_tick = 0;  // When the last entry was applied.
    std::vector<StoreId> untold = {};
  };

  Peer(Shared& shared, const RegionMeta& region, std::unique_ptr<raft::Raft> raft,
       const log_store::RegionLog& log);

  // peer.cc
  bool IsVoting() const;
  void ObserveFreshness();
  bool CampaignsLate() const;
  void SetElectionDelay();
  void UpdateLeadership();
  void LoseLeadership();
  void TakeHeartbeatReply(StoreId from, raft::Message& reply);
  void CompleteHeartbeatReply(raft::Message& reply) const;
  bool MayComeFrom(StoreId from, const transport::Envelope& envelope);
  bool IsSameRegion(const transport::Envelope& envelope) const;
  bool HasQuorum(const std::vector<nokv::Peer>& peers) const;
  uint64_t PeerStates() const;
  void RaiseOtherRegion(StoreId from, const transport::Envelope& envelope);
  void MaybeProposeCompaction();
  void ProposeCompaction();

  // peer_splits.cc
  void ChangeRange();
  bool IsAboutToLead() const;

  // peer_sleep.cc
  bool IsAtRest() const;
  bool AreMembersAtRest() const;
  bool HasLocks() const;
  uint64_t SilentTicksAsleep(raft::PeerId member) const;

  Shared& shared_;
  PeerCore core_;
  ReadQueue reads_;
  WritePipeline writes_;
  ConfirmedTime confirmed_time_{core_, reads_.witnesses()};
  uint64_t region_hash_;  // PartedHashOf() of the region.
  std::string encoded_start_;
  std::string encoded_end_;
  const log_store::RegionLog& log_;
  uint64_t ticks_given_;
  std::map<raft::PeerId, uint64_t> heard_ticks_;  // When each member was last heard.
  std::map<raft::PeerId, StoreId> strangers_;     // Stores of senders that are not in the region.
  raft::Term leading_ = 0;                        // The term in which this peer leads, or 0.
  raft::Term marked_term_;  // The last term for which the store has changed its mark.
  bool is_report_due_ = false;
  Sleep sleep_;
  Freshness freshness_;

  // Commands that wait for the first election of a child. Refusals would make their clients pause.
  std::vector<std::unique_ptr<Pending>> early_;
  uint64_t reported_version_ = 0;

  raft::Term merge_step_term_ = 0;  // The term of `core_.merge_step_index`.

  // Garbage collection.
  uint64_t gc_done_ts_ = 0;
  raft::Index gc_fence_ = 0;  // Entries up to here may have prewrites below the new limit.
  uint64_t swept_ts_ = 0;
  mvcc::Timestamp next_limit_;  // The lowest limit with garbage, without later writes. 0: unknown.
  mvcc::Timestamp written_from_ = mvcc::Timestamp::Max();  // Lowest since the last sweep began.

  bool others_use_parts_ = false;  // Other stores send the hashes of PartedHashOf().
  uint64_t peer_states_ = 0;       // Result of PeerStates() at the last tick.
  uint64_t watched_states_ = 0;    // The same in the last call of WatchPeers().
  bool is_frozen_ = false;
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
