// Checks the conditions of one-phase writes, between their commit timestamp and their proposal.
#include "raftstore/store/peer/write_pipeline.h"
#include "raftstore/store/requests/write_conditions.h"
#include "raftstore/store/runtime/injected_fault.h"

#include <utility>
#include <variant>

namespace nokv::store {

// The check is a snapshot read just below the commit timestamp. So it doesn't wait for its own
// latches, and two checks never wait for each other. The proposal confirms the leadership.
void WritePipeline::CheckConditions(WriteId id, Write& write) {
  const ReadPoint point{.at = mvcc::Timestamp(write.commit.bits() - 1), .came = write.stamped};
  if (MustWait(write.conditions, core_.latches, point) && !Injected(Fault::kCheckIgnoresLatches)) {
    return waiting_checks_.push_back(id);
  }
  const mvcc::Timestamp start = write.request.start;
  const mvcc::Timestamp at = Injected(Fault::kCheckAtStart) ? start : write.commit;
  const absl::StatusOr<mvcc::ConditionsAnswer> answer = [&] {
    const MemoryReads memory(shared_.readers->LoopSources(shared_.now_nanos));
    return mvcc::CheckConditions(shared_.snapshot, write.conditions, start, at);
  }();
  if (!answer.ok() || std::holds_alternative<mvcc::Undecided>(*answer)) {
    // With two phases, the check can wait for the disk, pass locks and report damage.
    std::unique_ptr<Pending> pending = std::move(write.pending);
    Finish(id);
    DropConditions(*pending->command.mutable_prewrite());
    return AddTxnCommand(std::move(pending));
  }
  if (const auto* conflict = std::get_if<mvcc::Conflict>(&*answer)) {
    return AnswerNothingWritten(id,
                                RefuseKey(write.pending->command, WriteConflict(*conflict, start)));
  }
  write.conditions = {};
  write.state = WriteState::kStamped;
  stamped_.push_back(id);
}

void WritePipeline::WakeChecks() {
  runnable_.insert(runnable_.end(), waiting_checks_.begin(), waiting_checks_.end());
  waiting_checks_.clear();
}

}  // namespace nokv::store
