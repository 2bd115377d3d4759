// The commit of one transaction, from its mutations to the answer.
//
//   prewrite ─► commit timestamp ─► check reads ─► commit the primary ─► answer ─► clean
//      │                                │ changed                          ▲
//      └─ refused ──► roll back the primary ───────────────────────────────┘
//
// If one prewrite has all keys and can check all reads, that prewrite commits the keys itself
// (one phase). ../README.md, "One phase or two", says why this is safe when regions split or other
// processes commit the same transaction.
//
// Invariants: the caller gets exactly one answer. If the call has seen the primary's commit or
// rollback record, the answer agrees with that record. A refusal holds for all attempts of the
// transaction, in any process: see Reject().
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/calls/parted_call.h"
#include "percolator/client/client.h"
#include "percolator/client/commit.h"
#include "percolator/client/operations/prewrite_reads.h"
#include "percolator/client/operations/read_check.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::client {

class CommitCall final : public PartedCall {
 public:
  // `request` must have passed Prepare(). `mutations_hash` must come from HashOf().
  CommitCall(Core& core, CommitRequest request, uint64_t mutations_hash, Done<CommitOutcome> done);

  void Begin(const LargeWrites::Ticket& ticket);

 private:
  class PrimaryCommit;

  enum class Phase : uint8_t { kPrewriting, kDeciding, kRollingBack, kOver };

  // The prewrite, implemented in commit_call.cc.
  void StartPrewrites();

  std::string_view KeyAt(size_t i) const override { return request_.mutations[i].key; }

  size_t CommandEnd(size_t begin, size_t end) const override;
  void Build(size_t begin, size_t end, kv::v1::Command* command) override;

  WriteDeadline* write_deadline() override { return is_one_phase_ ? &deadline_ : nullptr; }

  void Accept(const std::shared_ptr<Part>& part, const Answer& answer) override;
  void TakeDone(Part& part, const kv::v1::PrewriteDone& done);
  void MeetLock(const std::shared_ptr<Part>& part, const errors::v1::KeyError& error);
  bool MustGiveWay(mvcc::Timestamp other_start);
  void Refuse(Part& part, const absl::StatusOr<CommitOutcome>& why);
  void Reject(const Part& part, const absl::StatusOr<CommitOutcome>& why);
  void Fail(const Part& part, const absl::Status& status) override;
  void Ended() override;
  uint64_t LockTtlMs() const;
  void KeepAlive();

  // The decision, implemented in commit_decision.cc.
  void TakeCommitTimestamp();
  void CheckReads(mvcc::Timestamp commit);
  void CommitPrimary(mvcc::Timestamp commit);
  void RollBack(const absl::StatusOr<CommitOutcome>& why);
  void SendRollback(uint64_t deadline_nanos, Done<kv::v1::CommandResult> done);
  void TakeRollback(const absl::StatusOr<CommitOutcome>& why,
                    const absl::StatusOr<kv::v1::CommandResult>& result);
  void TakeCommitted(mvcc::Timestamp commit, size_t committed_keys);
  void Tell(absl::StatusOr<CommitOutcome> outcome);
  void FinishLater();
  void UndoLater();
  void FreeSecondaries();
  void Clean();

  std::string Describe() const override;

  std::shared_ptr<CommitCall> self() {
    return std::static_pointer_cast<CommitCall>(shared_from_this());
  }

  const std::string& primary() const { return request_.mutations.front().key; }

  bool checks_reads() const {
    return request_.is_serializable &&
           !(request_.read_keys.empty() && request_.read_ranges.empty());
  }

  // Whether stores refuse this client itself, for its credentials, cluster or version. That says
  // nothing about the transaction.
  static bool IsAboutClient(const absl::Status& status);

  CommitRequest request_;
  const mvcc::TransactionName transaction_;
  const size_t bytes_;  // Total size of keys and values.
  Done<CommitOutcome> done_;
  WriteDeadline deadline_{request_.deadline_ms};
  LargeWrites::Ticket ticket_;  // Until the answer.
  CoveredReads covered_reads_;

  Phase phase_ = Phase::kPrewriting;
  // The keys [first_begin_, first_end_) are locked before all others.
  size_t first_begin_ = 0;
  size_t first_end_ = request_.mutations.size();
  bool is_first_command_ = true;  // All prewrites so far had exactly these keys, and none is done.
  bool may_have_locks_ = false;
  bool is_finishing_ = false;  // This call continues one whose caller has got its answer.
  bool is_one_phase_ = false;  // Whether the last prewrite sent was one-phase.
  bool has_tried_one_phase_ = false;
  // The latest timestamp from PD when the last prewrite was sent.
  mvcc::Timestamp sent_after_ = {};
  bool has_own_locks_ = false;  // The transaction has locks, so it commits in two phases.
  bool is_kept_alive_ = false;
  std::optional<uint64_t> blocked_nanos_ = {};  // When a live transaction first blocked this one.
  bool has_met_older_ = false;                  // As in ReadVerdict.
  bool was_pushed_ = false;      // Readers have made the leader refuse a commit timestamp.
  bool is_commit_open_ = false;  // A commit of the primary, in one phase or two, got no reply.

  // All prewrites have ended, so no new lock can appear and cleaning can begin.
  bool has_ended_ = false;
  // The commit timestamp; 0: the transaction was rolled back. Unset while the outcome is not known.
  std::optional<mvcc::Timestamp> final_ = {};
  // Number of keys at the front of `request_.mutations` that have no lock left.
  size_t clean_keys_ = 0;
};

}  // namespace nokv::client
