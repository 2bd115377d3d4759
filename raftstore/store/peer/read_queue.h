// The reads of one region, and its write commands that change nothing. Both wait for a read index
// before they are answered, so that a deposed leader answers nothing.
//
//   arrived ─► confirming (read index) ─► confirmed ─► ready ─► [blocked by latches] ─► answered
//
// Other stores confirm a read index as witnesses (witnesses.h). If they can't, Raft does.
// An unconfirmed read (kv.proto) is ready at once.
//
// Thread-safety: used only by the loop.
#pragma once

#include "lib/raft/ready.h"
#include "raftstore/store/peer/peer_core.h"
#include "raftstore/store/peer/witnesses.h"
#include "raftstore/store/requests/empty_ranges.h"
#include "raftstore/store/requests/readers.h"
#include "raftstore/store/runtime/part_of_total.h"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::store {

class ReadQueue {
 public:
  // `core` must outlive the queue.
  explicit ReadQueue(PeerCore& core)
      : core_(core), shared_(core.shared), empty_range_bytes_(core.shared.empty_range_bytes) {}

  // Checks a read, and queues it.
  void Add(std::unique_ptr<Pending> pending);

  // Queues the answer to a write command that changes nothing.
  void AddAnswer(std::unique_ptr<Pending> pending, CommandResult answer);

  // Takes the verdicts of witnesses. Requests one read index for all commands that have arrived
  // since the last call.
  void AskToRead();

  Witnesses& witnesses() { return witnesses_; }

  // Takes the read indexes of a Ready.
  void TakeReads(const raft::Ready& ready);

  // Answers reads that can be served, within the round's budget.
  void Settle();

  // Continues with a read that a reader thread could not finish. See Readers::Callbacks.
  void TakeBack(ReadJob& job, absl::StatusOr<CommandResult> answer);

  // Call when a write has released its latches.
  void NoteReleased() { was_released_ = true; }

  // Refuses commands whose deadline has passed.
  void Expire();

  // Refuses all waiting commands, even confirmed ones. A snapshot read may have to wait for writes
  // that only the next leader knows.
  void DismissAll();

  // Takes the empty ranges that a scan has passed.
  void LearnEmptyRanges(const ScanOrigin& scan, std::span<const mvcc::EmptyRange> found);

  // Call before a record of the write family is set. Both arguments are encoded.
  void NoteWritten(std::string_view key, std::string_view record);

  void ForgetEmptyRanges();

  bool has_work() const { return !arrived_.empty() || !ready_reads_.empty(); }

  bool has_waiting() const {
    return has_work() || !witnessed_.empty() || !confirming_.empty() || !confirmed_.empty() ||
           !blocked_.empty();
  }

  // Call at the end of a round. Returns false if reads are left although none was served.
  bool TakeTurn() { return std::exchange(had_turn_, false) || ready_reads_.empty(); }

 private:
  enum class Thread : uint8_t { kReader, kWorker };

  struct Waiter {
    std::unique_ptr<Pending> pending;
    std::optional<CommandResult> answer = {};  // Set if the command is a write.
    Moment came = 0;
  };

  struct Confirmed {
    raft::Index index = 0;
    std::vector<Waiter> waiters;
  };

  struct Witnessed {
    Witnesses::List witnesses;
    Confirmed reads;
  };

  void TakeVerdicts();
  void AskRaft(std::vector<Waiter> waiters);
  void Dismiss(std::vector<Waiter>& waiters);
  void Serve(Waiter waiter, mvcc::MvccReader& reader, std::shared_ptr<const Snapshot>& state);
  void HandOff(Waiter waiter, std::shared_ptr<const Snapshot>& state, Thread to = Thread::kReader);
  bool MustWaitForWrite(const Pending& read, const CommandResult& answer) const;
  absl::StatusOr<CommandResult> Read(const Command& command, mvcc::MvccReader& reader);
  mvcc::ReadView ViewOf(const Command& command);
  void LimitEmptyRanges();
  bool IsBlocked(const Waiter& waiter) const;
  bool PassesGuard(const Command& command);

  PeerCore& core_;
  Shared& shared_;

  Witnesses witnesses_;
  std::vector<Waiter> arrived_;
  std::vector<Witnessed> witnessed_;
  std::map<uint64_t, std::vector<Waiter>> confirming_;  // Keyed by the context of their read index.
  std::deque<Confirmed> confirmed_;                     // In the order of their confirmation.
  std::deque<Waiter> ready_reads_;                      // With a confirmed and applied read index.
  std::vector<Waiter> blocked_;
  bool was_released_ = false;  // Latches were released since the blocked reads were last checked.
  bool had_turn_ = false;      // This queue has used some of the round's budget.

  EmptyRanges empty_ranges_;  // Only while this peer leads.
  PartOfTotal empty_range_bytes_;
};

}  // namespace nokv::store
