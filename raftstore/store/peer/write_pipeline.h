// The write commands of one region, from their arrival at the leader until they are answered.
//
//   latches ─► evaluated ─► timestamp ─► [conditions] ─► proposed ─► applied ─► answered
//                 └─ nothing to write ─► joins the read queue, with its answer
//
// Invariants:
// - A write is refused only if it is certain that it will never be applied.
// - A proposed write keeps its latches until it is applied or lost, or this peer loses leadership.
// - A leader that may evaluate has no unresolved proposals of earlier terms.
// - A prewrite of a two-phase transaction asks for its latches only while the peer may lock.
//
// Thread-safety: used only by the loop.
#pragma once

#include "engine/base/memory_reads.h"
#include "percolator/mvcc/conditions.h"
#include "percolator/mvcc/one_phase.h"
#include "raftstore/command/command.h"
#include "raftstore/store/peer/commit_turns.h"
#include "raftstore/store/peer/lock_waiters.h"
#include "raftstore/store/peer/peer_core.h"
#include "raftstore/store/peer/proposals.h"
#include "raftstore/store/peer/read_queue.h"
#include "raftstore/store/peer/turns.h"
#include "raftstore/store/requests/request.h"

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace nokv::store {

class WritePipeline {
 public:
  // `core` and `reads` must outlive the pipeline.
  WritePipeline(PeerCore& core, ReadQueue& reads)
      : core_(core), shared_(core.shared), reads_(reads) {}

  // Checks a one-phase write, a transaction command or a command for turns, and queues it.
  void Add(std::unique_ptr<Pending> pending);

  // Continues with a write whose records were loaded into memory.
  void Resume(WriteId id);

  void Stamp(WriteId id, const absl::StatusOr<mvcc::Timestamp>& commit);

  // Evaluates writes within the round's budget, and proposes them. Only for leaders.
  void Work();

  // Call when the entry at `index` and `term` was applied. `effects[i]` says whether its command
  // `i` had an effect.
  void Applied(raft::Index index, raft::Term term, std::span<const bool> effects);

  // Answers commands whose deadline has passed.
  void Expire();

  // Call when the region's range has changed. Proposed writes keep their latches: their entries
  // name the old version, so they are refused when they are applied.
  void DismissUnproposed();

  void LoseLeadership();

  // Answers the proposed writes. Call it after LoseLeadership(), before the peer is destroyed.
  void Close();

  // Returns the lowest timestamp at which an evaluated write may commit, or UINT64_MAX. All other
  // writes will commit above the store's newest timestamp, or have their locks already.
  uint64_t LowestFloor() const;

  // Writes count only after this leader has applied an entry of its own term.
  bool has_work() const {
    return (!runnable_.empty() || lock_waiters_.has_work() || turns_.has_work() ||
            commit_turns_.has_work()) &&
           core_.raft->may_evaluate();
  }

  bool has_waiting() const {
    return !writes_.empty() || !turns_.empty() || !commit_turns_.empty() || !unpermitted_.empty() ||
           !lock_waiters_.empty();
  }

  // Returns true if prewrites wait for Peer::PermitLocks(): once after each has arrived, and once
  // after each Expire().
  bool TakePermitWanted() { return std::exchange(wants_permit_, false); }

  // Call at the end of a round. Returns false if writes are left although none was evaluated.
  bool TakeTurn() { return std::exchange(had_turn_, false) || !has_work(); }

 private:
  enum class WriteState : uint8_t {
    kLatching,
    kRunnable,
    kAwaitingTimestamp,
    kChecking,
    kStamped,
    kProposed
  };

  struct Write {
    std::unique_ptr<Pending> pending;
    // The parsed one-phase write. It points into the command. Empty for other commands, and after
    // the command's body was freed.
    mvcc::OnePhase request;
    WriteState state = WriteState::kLatching;
    bool is_prefetched = false;      // A reader thread is loading its records, or has loaded them.
    raft::Term term = 0;             // The term in which it was evaluated.
    uint64_t floor_ts = UINT64_MAX;  // See LowestFloor().
    uint64_t proposed_after_ts = 0;  // The store's newest timestamp at its proposal.
    mvcc::NoConflict clear = {};
    mvcc::Timestamp commit = {};
    mvcc::Conditions conditions = {};  // Only in the state kChecking. They point into the command.
    Moment stamped = 0;
    std::vector<int64_t> sums = {};
    // The result of the evaluation of a transaction command. Not used for one-phase writes.
    std::vector<mvcc::Change> changes = {};
    std::optional<CommandResult> answer = {};
  };

  void AddInTurn(std::unique_ptr<Pending> pending);
  void AddOnePhase(std::unique_ptr<Pending> pending);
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

  void AwaitTimestamp(WriteId id, Write& write);
  void EvaluateOnePhase(WriteId id, Write& write);
  void ProposeStamped();
  std::optional<std::vector<mvcc::Change>> Changes(WriteId id, Write& write);
  void ProposeBatch(command::EntryBuilder& builder, std::vector<WriteId>& batch);
  void Succeed(WriteId id);
  void Refuse(WriteId id, RegionError error);
  void AnswerNothingWritten(WriteId id, CommandResult answer);
  void Finish(WriteId id);
  void ForgetBody(Write& write);

  // write_pipeline_conditions.cc
  void CheckConditions(WriteId id, Write& write);
  void WakeChecks();

  // write_pipeline_txns.cc
  void AddTxnCommand(std::unique_ptr<Pending> pending);
  void AddPermitted();
  void ExpireUnpermitted();
  void DismissUnpermitted();
  void EvaluateTxn(WriteId id, Write& write);

  PeerCore& core_;
  Shared& shared_;
  ReadQueue& reads_;

  std::unordered_map<WriteId, Write> writes_;
  std::deque<WriteId> runnable_;  // Writes that hold their latches and wait for their evaluation.
  std::vector<WriteId> waiting_checks_;  // They wait until another write is stamped or ends.
  std::vector<WriteId> stamped_;         // Writes that have a timestamp and wait to be proposed.
  Proposals proposals_;
  LockWaiters lock_waiters_{core_};
  Turns turns_{core_};
  CommitTurns commit_turns_{core_};
  std::vector<std::unique_ptr<Pending>> unpermitted_;  // Prewrites, until the peer may lock.
  bool wants_permit_ = false;
  // The store has asked PD and got a timestamp while this peer led its present range. So its newest
  // timestamp is above all that earlier leaders of these keys have resolved.
  bool has_own_timestamp_ = false;
  bool had_turn_ = false;  // This pipeline has used some of the round's budget.
};

}  // namespace nokv::store
