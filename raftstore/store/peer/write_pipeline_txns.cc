// Evaluates the commands of two-phase transactions, under latches like one-phase writes.
#include "percolator/mvcc/watch_fault.h"
#include "raftstore/store/peer/write_pipeline.h"
#include "raftstore/store/requests/forgotten.h"
#include "raftstore/store/requests/txn_commands.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace nokv::store {

void WritePipeline::AddTxnCommand(std::unique_ptr<Pending> pending) {
  Command& command = pending->command;
  if (command.has_prewrite() && !core_.may_lock()) {
    wants_permit_ = true;
    return unpermitted_.push_back(std::move(pending));
  }
  Refusal refused = CheckWritable(command);
  if (!refused.has_value()) refused = CheckThrottle(command);
  if (command.has_prewrite() && shared_.locks.size_bytes() > shared_.options.lock_bytes_max) {
    refused = core_.Busy("memory for locks");
  }
  if (refused.has_value()) {
    pending->Answer(store::Refuse(command, *std::move(refused)));
    return;
  }
  auto prepared = PrepareTxnCommand(command, core_.region, shared_.options, shared_.snapshot);
  if (!prepared.ok()) {
    pending->Answer(prepared.status());
    return;
  }
  if (auto* refusal = std::get_if<RegionError>(&*prepared)) {
    pending->Answer(store::Refuse(command, std::move(*refusal)));
    return;
  }
  auto& hold = std::get<KeysToHold>(*prepared);
  Hold({.pending = std::move(pending), .request = {}}, std::move(hold.keys), hold.visible_from);
}

void WritePipeline::AddPermitted() {
  if (unpermitted_.empty() || !core_.may_lock()) return;
  for (std::unique_ptr<Pending>& pending : std::exchange(unpermitted_, {})) {
    AddTxnCommand(std::move(pending));
  }
}

void WritePipeline::ExpireUnpermitted() {
  for (const std::unique_ptr<Pending>& pending : unpermitted_) {
    if (pending->deadline_nanos <= shared_.now_nanos) core_.RefuseBusy(*pending, "answers of PD");
  }
  std::erase_if(unpermitted_, [](const auto& pending) { return pending->is_answered(); });
  wants_permit_ = !unpermitted_.empty() && !core_.may_lock();
}

void WritePipeline::DismissUnpermitted() {
  for (const std::unique_ptr<Pending>& pending : std::exchange(unpermitted_, {})) {
    core_.Dismiss(*pending);
  }
}

void WritePipeline::EvaluateTxn(WriteId id, Write& write) {
  const Command& command = write.pending->command;
  mvcc::Timestamp floor;
  if (command.has_prewrite()) {
    if (std::optional<KeyError> old = RefuseOldStart(command.prewrite(), core_.lock_start_min)) {
      return AnswerNothingWritten(id, RefuseKey(command, *std::move(old)));
    }
    if (shared_.cluster_version >= kWatchVersion &&
        !Injected(mvcc::WatchFault::kCommitBelowFloor)) {
      if (!has_own_timestamp_) return AwaitTimestamp(id, write);
      // A later start is a floor in itself.
      if (command.prewrite().start_ts() <= shared_.last_timestamp) {
        floor = mvcc::Timestamp(shared_.last_timestamp + 1);
      }
    }
  }
  const MemoryReads memory(SourcesFor(write));
  absl::StatusOr<Evaluated> evaluated = EvaluateTxnCommand(command, shared_.snapshot, floor);
  if (!evaluated.ok() && memory.has_missed()) return Prefetch(id, write);
  if (absl::IsInvalidArgument(evaluated.status())) {
    return Refuse(id, NotServed(StdView(evaluated.status().message())));
  }
  if (!evaluated.ok()) {
    write.pending->Answer(evaluated.status());
    return Finish(id);
  }
  TakeBackForgotten(command, core_.region, *evaluated);
  if (evaluated->changes.empty()) return AnswerNothingWritten(id, std::move(evaluated->answer));
  // Readers may have raised the commit timestamp above that of the request.
  const mvcc::Timestamp commit(evaluated->answer.commit().done().commit_ts());
  if (Refusal late = CheckDeadline(command, commit)) return Refuse(id, *late);
  const size_t bytes = command::SizeBytes(evaluated->changes) + command::kEntryHeaderBytes;
  if (bytes > command::kEntryBytesMax) {
    return Refuse(id, EntryTooLarge(core_.region.id, bytes, command::kEntryBytesMax));
  }
  if (command.has_prewrite()) write.floor_ts = shared_.last_timestamp + 1;
  write.changes = std::move(evaluated->changes);
  write.answer = std::move(evaluated->answer);
  write.state = WriteState::kStamped;
  stamped_.push_back(id);
}

uint64_t WritePipeline::LowestFloor() const {
  uint64_t lowest = UINT64_MAX;
  for (const auto& [id, write] : writes_) lowest = std::min(lowest, write.floor_ts);
  return lowest;
}

}  // namespace nokv::store
