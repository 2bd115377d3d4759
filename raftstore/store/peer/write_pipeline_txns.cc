// Evaluates the commands of two-phase transactions, under latches like one-phase writes, and
// handles turns (turns.h).
#include "raftstore/store/peer/write_pipeline.h"
#include "raftstore/store/requests/forgotten.h"
#include "raftstore/store/requests/txn_commands.h"

#include <utility>
#include <variant>

namespace nokv::store {
namespace {

constexpr uint64_t kTurnMillisMax = 60'000;

Refusal CheckTurn(const Command& command, const RegionMeta& region, const StoreOptions& options) {
  if (command.has_end_turns()) {
    const kv::v1::EndTurnsRequest& request = command.end_turns();
    return CheckKeys(request.keys(), request.context(), region, options);
  }
  const kv::v1::TakeTurnRequest& request = command.take_turn();
  if (request.owner() == 0) return NotServed("the owner of a turn is 0");
  if (request.ttl_ms() == 0 || request.ttl_ms() > kTurnMillisMax) {
    return NotServed(fmt::format("the turn lasts {} ms; 1 to {} ms are allowed", request.ttl_ms(),
                                 kTurnMillisMax));
  }
  return CheckKey(request.key(), request.context(), region);
}

}  // namespace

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
  if (command.has_prewrite()) {
    if (std::optional<KeyError> old = RefuseOldStart(command.prewrite(), core_.lock_start_min)) {
      return AnswerNothingWritten(id, RefuseKey(command, *std::move(old)));
    }
  }
  const MemoryReads memory(SourcesFor(write));
  absl::StatusOr<Evaluated> evaluated = EvaluateTxnCommand(command, shared_.snapshot);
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
  const size_t bytes = command::SizeBytes(evaluated->changes) + command::kEntryHeaderBytes;
  if (bytes > command::kEntryBytesMax) {
    return Refuse(id, EntryTooLarge(core_.region.id, bytes, command::kEntryBytesMax));
  }
  write.changes = std::move(evaluated->changes);
  write.answer = std::move(evaluated->answer);
  write.state = WriteState::kStamped;
  stamped_.push_back(id);
}

void WritePipeline::AddTurnCommand(std::unique_ptr<Pending> pending) {
  const Command& command = pending->command;
  if (Refusal refusal = CheckTurn(command, core_.region, shared_.options)) {
    pending->Answer(store::Refuse(command, *std::move(refusal)));
    return;
  }
  if (command.has_take_turn()) return turns_.Take(std::move(pending), shared_.now_nanos);
  EndTurns(command);
  CommandResult result;
  result.mutable_end_turns()->mutable_done();
  pending->Answer(std::move(result));
}

// Ends the turns that the command's owner has on the command's keys. Call this for an EndTurns
// request, and for a commit or a one-phase write that has changed the keys.
void WritePipeline::EndTurns(const Command& command) {
  if (turns_.empty()) return;
  const auto end_all = [this](const auto& keys, uint64_t owner) {
    if (owner == 0) return;
    for (const std::string& key : keys) turns_.End(key, owner, shared_.now_nanos);
  };
  if (command.has_end_turns()) end_all(command.end_turns().keys(), command.end_turns().owner());
  if (command.has_commit()) end_all(command.commit().keys(), command.commit().turn_owner());
  if (!command.has_prewrite() || !command.prewrite().is_one_phase()) return;
  for (const kv::v1::Mutation& mutation : command.prewrite().mutations()) {
    if (command.prewrite().turn_owner() == 0) return;
    turns_.End(mutation.key(), command.prewrite().turn_owner(), shared_.now_nanos);
  }
}

}  // namespace nokv::store
