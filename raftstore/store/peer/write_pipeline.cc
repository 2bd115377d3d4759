#include "raftstore/store/peer/write_pipeline.h"

#include "raftstore/store/requests/forgotten.h"
#include "raftstore/store/requests/txn_commands.h"
#include "raftstore/store/requests/write_conditions.h"
#include "raftstore/store/runtime/injected_fault.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace nokv::store {
namespace {

constexpr size_t kNoticedEntryBytes = 64 << 10;

}  // namespace

void WritePipeline::Add(std::unique_ptr<Pending> pending) {
  if (pending->command.has_prewrite()) {
    ChoosePhases(*pending->command.mutable_prewrite(), core_.region);
  }
  const Command& command = pending->command;
  if (command.has_take_turn() || command.has_end_turns()) return turns_.Serve(std::move(pending));
  if (turns_.HoldBack(pending) || commit_turns_.HoldBack(pending)) return;
  AddInTurn(std::move(pending));
}

void WritePipeline::AddInTurn(std::unique_ptr<Pending> pending) {
  const Command& command = pending->command;
  IsTxnCommand(command) ? AddTxnCommand(std::move(pending)) : AddOnePhase(std::move(pending));
}

void WritePipeline::AddOnePhase(std::unique_ptr<Pending> pending) {
  const Command& command = pending->command;
  Refusal refused = CheckWritable(command);
  if (!refused.has_value()) refused = CheckThrottle(command);
  if (refused.has_value()) {
    pending->Answer(store::Refuse(command, *std::move(refused)));
    return;
  }
  auto read = ReadWrite(command.prewrite(), core_.region, shared_.options);
  if (auto* refusal = std::get_if<RegionError>(&read)) {
    pending->Answer(store::Refuse(command, std::move(*refusal)));
    return;
  }
  auto& request = std::get<mvcc::OnePhase>(read);
  std::vector<std::string> keys;
  if (!Injected(Fault::kWritesShareKeys)) {
    keys.reserve(request.mutations.size());
    for (const mvcc::Mutation& mutation : request.mutations) keys.emplace_back(mutation.key);
  }
  Hold({.pending = std::move(pending), .request = std::move(request)}, std::move(keys),
       mvcc::Timestamp());
}

void WritePipeline::Hold(Write write, std::vector<std::string> keys, mvcc::Timestamp visible_from) {
  const WriteId id = ++shared_.last_id;
  const bool holds = core_.latches.Acquire(id, std::move(keys), visible_from);
  write.state = holds ? WriteState::kRunnable : WriteState::kLatching;
  writes_.emplace(id, std::move(write));
  if (holds) runnable_.push_back(id);
}

// Checks whether there is space for the command. While the disk is nearly full, deletes are allowed
// because they free space. Commands that end transactions are also allowed, because the values are
// already written.
Refusal WritePipeline::CheckWritable(const Command& command) const {
  if (shared_.has_disk_stalled()) return core_.Busy("log");
  if (shared_.uncommitted_bytes > shared_.options.uncommitted_bytes_max) {
    return core_.Busy("memory for replication");
  }
  if (!shared_.is_disk_full() && !shared_.health.LacksSpace(core_.region, shared_.ident.store_id)) {
    return std::nullopt;
  }
  bool only_deletes = true;
  for (const kv::v1::Mutation& mutation : command.prewrite().mutations()) {
    only_deletes &= mutation.kind() == kv::v1::MUTATION_KIND_DELETE;
  }
  // Deletes need space until garbage collection, which stops at the floor. So the deletion of a
  // large range must stop before it.
  const bool is_bulk = command.prewrite().is_blind() && command.prewrite().mutations_size() > 1 &&
                       command.prewrite().checks().empty();
  const bool is_near_floor =
      shared_.is_disk_full() && shared_.disk.available_bytes < 2 * shared_.options.disk_floor_bytes;
  if (only_deletes && !shared_.is_disk_at_floor() && !(is_bulk && is_near_floor))
    return std::nullopt;
  if (!shared_.is_disk_full()) return FollowersFull(core_.region.id);
  return DiskFull(shared_.disk.available_bytes, shared_.options.disk_reserve_bytes);
}

// Refuses commands while the engine is behind with its compactions. The engine would delay its
// writers, but the loop must not sleep. So the client gets the time that it should wait.
Refusal WritePipeline::CheckThrottle(const Command& command) {
  const absl::Duration delay = shared_.db.WriteDelay(command.ByteSizeLong());
  if (delay <= absl::ZeroDuration()) return std::nullopt;
  const uint64_t begin = std::max(shared_.caught_up_nanos, shared_.now_nanos);
  const absl::Duration wait = absl::Nanoseconds(begin - shared_.now_nanos);
  if (wait > shared_.options.busy_wait) {
    ++shared_.statistics.refused_busy;
    return ServerIsBusy("compaction", wait);
  }
  shared_.caught_up_nanos = begin + static_cast<uint64_t>(absl::ToInt64Nanoseconds(delay));
  return std::nullopt;
}

void WritePipeline::Work() {
  for (std::unique_ptr<Pending>& pending : lock_waiters_.TakeReady()) Add(std::move(pending));
  AddPermitted();
  if (core_.raft->may_evaluate()) {
    const auto admit = [this](std::unique_ptr<Pending> pending) { AddInTurn(std::move(pending)); };
    turns_.Work(admit);
    commit_turns_.Work(admit);
  }
  if (core_.raft->may_evaluate() || Injected(Fault::kEvaluateBeforeOwnTerm)) EvaluateRunnable();
  ProposeStamped();
}

// Evaluates writes that hold their latches. If a write ends here, its latches are released, and
// other writes that now hold all their latches join the end of `runnable_`.
void WritePipeline::EvaluateRunnable() {
  while (!runnable_.empty() && !shared_.budget.is_spent()) {
    const WriteId id = runnable_.front();
    runnable_.pop_front();
    const auto write = writes_.find(id);
    if (write == writes_.end()) continue;
    had_turn_ = true;
    shared_.budget.Spend(write->second.pending->ticket.bytes());
    Evaluate(id, write->second);
  }
}

// True if a write with this start timestamp is too old. Compares it with a timestamp that this
// store got from PD itself, because the timestamps in commands can't be trusted.
bool WritePipeline::IsTooOld(mvcc::Timestamp start) const {
  const auto age_max =
      static_cast<uint64_t>(absl::ToInt64Milliseconds(shared_.options.start_age_max));
  return start.millis() + age_max < mvcc::Timestamp(shared_.last_timestamp).millis();
}

void WritePipeline::Evaluate(WriteId id, Write& write) {
  write.term = core_.raft->term();
  const Command& command = write.pending->command;
  if (std::optional<KeyError> forgotten = RefuseForgotten(command, core_.region)) {
    // The client can't repeat a blind write with a newer snapshot, so report an unknown outcome.
    if (!command.prewrite().is_blind() || command.prewrite().reports_forgotten()) {
      return AnswerNothingWritten(id, RefuseKey(command, *std::move(forgotten)));
    }
    write.pending->Answer(FailedPreconditionError(
        "region {}: the write's start timestamp {} is below the GC limit {}", core_.region.id,
        command.prewrite().start_ts(), core_.region.gc_limit_ts));
    return Finish(id);
  }
  if (write.state == WriteState::kChecking) return CheckConditions(id, write);
  IsTxnCommand(write.pending->command) ? EvaluateTxn(id, write) : EvaluateOnePhase(id, write);
}

// Lets a reader thread load the newest commit record of each key from disk. The write keeps its
// latches meanwhile. Then the loop evaluates it, and reads the rest, such as locks, itself.
void WritePipeline::Prefetch(WriteId id, Write& write) {
  write.is_prefetched = true;
  shared_.readers->Prefetch(core_.region.id, id, core_.latches.KeysOf(id));
}

void WritePipeline::Resume(WriteId id) {
  const auto write = writes_.find(id);
  if (write == writes_.end() || write->second.state != WriteState::kRunnable) return;
  runnable_.push_back(id);
}

// If a blind write is too old, returns a status and not a refusal, because an earlier attempt may
// have succeeded. To find out, the store would have to read all versions since the write's start
// timestamp.
void WritePipeline::EvaluateOnePhase(WriteId id, Write& write) {
  const Command& command = write.pending->command;
  if (write.request.is_blind && IsTooOld(write.request.start)) {
    if (command.prewrite().reports_forgotten()) {
      const uint64_t limit_ts = write.request.start.bits() + 1;
      return AnswerNothingWritten(id, RefuseKey(command, *RefuseBelow(command, limit_ts)));
    }
    write.pending->Answer(FailedPreconditionError(
        "region {}: the write's start timestamp {} is more than {} s behind {}, the newest one",
        core_.region.id, write.request.start.bits(),
        absl::ToInt64Seconds(shared_.options.start_age_max), shared_.last_timestamp));
    return Finish(id);
  }
  const MemoryReads memory(SourcesFor(write));
  absl::StatusOr<mvcc::OnePhaseAnswer> answer = mvcc::CheckOnePhase(
      shared_.snapshot, write.request, [&](std::string_view key, uint64_t& records) {
        return shared_.commit_index.LookBack(shared_.snapshot, key, write.request.start, records);
      });
  if (!answer.ok() && memory.has_missed()) return Prefetch(id, write);
  if (absl::IsInvalidArgument(answer.status())) {
    return Refuse(id, NotServed(StdView(answer.status().message())));
  }
  if (!answer.ok()) {
    write.pending->Answer(answer.status());
    return Finish(id);
  }
  if (auto* clear = std::get_if<mvcc::NoConflict>(&*answer)) {
    write.clear = std::move(*clear);
    write.floor_ts = shared_.last_timestamp + 1;
    return AwaitTimestamp(id, write);
  }
  if (const auto* committed = std::get_if<mvcc::Committed>(&*answer)) {
    CommandResult result;
    kv::v1::PrewriteDone& done = *result.mutable_prewrite()->mutable_done();
    done.set_min_commit_ts(committed->commit.bits());
    done.set_one_phase_commit_ts(committed->commit.bits());
    for (const int64_t sum : committed->sums) done.add_sums(sum);
    return AnswerNothingWritten(id, std::move(result));
  }
  KeyError error = ObstacleError(*answer, write.request.mutations.front().key, write.request.start);
  AnswerNothingWritten(id, RefuseKey(command, std::move(error)));
}

void WritePipeline::AwaitTimestamp(WriteId id, Write& write) {
  write.state = WriteState::kAwaitingTimestamp;
  shared_.timestamp_requests.push_back({.region = core_.region.id, .write = id});
}

void WritePipeline::Stamp(WriteId id, const absl::StatusOr<mvcc::Timestamp>& commit) {
  const auto found = writes_.find(id);
  if (found == writes_.end() || found->second.state != WriteState::kAwaitingTimestamp) return;
  Write& write = found->second;
  if (!commit.ok()) {
    ++shared_.statistics.refused_busy;
    RegionError error = core_.Busy("timestamps, because PD is unreachable or has no majority");
    error.mutable_server_is_busy()->set_is_brief(true);  // Writes must go on soon after PD is back.
    return Refuse(id, std::move(error));
  }
  has_own_timestamp_ = true;
  if (IsTxnCommand(write.pending->command)) {
    write.state = WriteState::kRunnable;
    return runnable_.push_back(id);
  }
  if (Refusal late = CheckDeadline(write.pending->command, *commit)) return Refuse(id, *late);
  write.commit = *commit;
  write.floor_ts = commit->bits();
  core_.latches.SetCommit(id, *commit);
  WakeChecks();
  write.conditions = ConditionsOf(write.pending->command.prewrite());
  if (write.conditions.size() > 0) {
    write.state = WriteState::kChecking;
    write.stamped = core_.latches.Now();
    return runnable_.push_back(id);
  }
  write.state = WriteState::kStamped;
  stamped_.push_back(id);
}

void WritePipeline::ProposeStamped() {
  command::EntryBuilder builder;
  std::vector<WriteId> batch;
  for (const WriteId id : std::exchange(stamped_, {})) {
    const auto write = writes_.find(id);
    if (write == writes_.end()) continue;
    const std::optional<std::vector<mvcc::Change>> changes = Changes(id, write->second);
    if (!changes.has_value()) continue;
    const size_t bytes = command::SizeBytes(*changes);
    if (!builder.empty() && builder.size_bytes() + bytes > shared_.options.batch_bytes) {
      ProposeBatch(builder, batch);
    }
    // Apply checks the version for which the write was admitted.
    builder.AddWrite(ContextOf(write->second.pending->command)->epoch().version(), *changes);
    write->second.proposed_after_ts = shared_.last_timestamp;
    batch.push_back(id);
  }
  if (!builder.empty()) ProposeBatch(builder, batch);
}

// Returns the changes of a write at its commit timestamp. If the write fails, answers it and
// returns nullopt.
std::optional<std::vector<mvcc::Change>> WritePipeline::Changes(WriteId id, Write& write) {
  if (write.answer.has_value()) return std::move(write.changes);
  const Command& command = write.pending->command;
  const std::string_view first_key = write.request.mutations.front().key;
  const uint64_t min_commit = command.prewrite().min_commit_ts();
  if (write.commit.bits() < min_commit) {
    AnswerNothingWritten(
        id, RefuseKey(command, CommitTsTooSmall(first_key, write.commit.bits(), min_commit)));
    return std::nullopt;
  }
  absl::StatusOr<mvcc::WriteAnswer> answer =
      mvcc::WriteOnePhase(write.request, write.clear, write.commit);
  if (absl::IsFailedPrecondition(answer.status())) {
    const uint64_t above = std::max(write.clear.newest_commit, write.request.start).bits() + 1;
    AnswerNothingWritten(
        id, RefuseKey(command, CommitTsTooSmall(first_key, write.commit.bits(), above)));
    return std::nullopt;
  }
  if (!answer.ok()) {
    write.pending->Answer(answer.status());
    Finish(id);
    return std::nullopt;
  }
  if (const auto* cannot = std::get_if<mvcc::CannotAdd>(&*answer)) {
    AnswerNothingWritten(id, RefuseKey(command, CannotAddError(*cannot)));
    return std::nullopt;
  }
  auto& written = std::get<mvcc::Written>(*answer);
  const size_t bytes = command::SizeBytes(written.changes) + command::kEntryHeaderBytes;
  if (bytes > command::kEntryBytesMax) {
    Refuse(id, EntryTooLarge(core_.region.id, bytes, command::kEntryBytesMax));
    return std::nullopt;
  }
  write.sums = std::move(written.sums);
  return std::move(written.changes);
}

// Proposes one entry for several writes. Raft accepts the entry only in the term in which the
// writes were evaluated.
void WritePipeline::ProposeBatch(command::EntryBuilder& builder, std::vector<WriteId>& batch) {
  std::vector<WriteId> writes = std::exchange(batch, {});
  raft::Term term = writes_.at(writes.front()).term;
  if (Injected(Fault::kStaleEvaluationAccepted)) term = core_.raft->term();
  // No client waits for followers to apply a write. But they keep it in memory until they do, and a
  // merge waits until they have applied the writes behind its seal.
  const bool is_urgent =
      builder.size_bytes() >= kNoticedEntryBytes || core_.merge_step_index > core_.raft->applied();
  const auto notice = is_urgent ? raft::CommitNotice::kAtOnce : raft::CommitNotice::kLater;
  const absl::StatusOr<raft::Index> index =
      core_.raft->Propose({raft::Payload(builder.Take())}, term, notice);
  if (!index.ok()) {
    const bool is_full = absl::IsResourceExhausted(index.status());
    for (const WriteId id : writes) {
      Refuse(id, is_full                   ? core_.Busy("log")
                 : core_.raft->is_leader() ? StaleCommand(core_.region)
                                           : core_.NotLeaderNow());
    }
    return;
  }
  for (const WriteId id : writes) {
    writes_.at(id).state = WriteState::kProposed;
    if (Injected(Fault::kAnswerBeforeApply)) Succeed(id);
  }
  proposals_.Add({.index = *index, .term = term, .writes = std::move(writes)});
}

void WritePipeline::Applied(raft::Index index, raft::Term term, std::span<const bool> effects) {
  std::vector<Proposal> lost;
  const std::optional<Proposal> own = proposals_.Resolve(index, term, lost);
  for (const Proposal& proposal : lost) {
    for (const WriteId id : proposal.writes) Refuse(id, StaleCommand(core_.region));
  }
  if (!own.has_value()) return;
  lock_waiters_.NoteChange();
  for (size_t i = 0; i < own->writes.size(); ++i) {
    const WriteId id = own->writes[i];
    const bool had_effect = i >= effects.size() || effects[i];
    if (had_effect) {
      Succeed(id);
    } else if (const auto found = writes_.find(id); found != writes_.end()) {
      Refuse(id, core_.OtherVersion(found->second.pending->command));
    }
  }
}

void WritePipeline::Succeed(WriteId id) {
  const auto found = writes_.find(id);
  if (found == writes_.end()) return;
  Write& write = found->second;
  if (core_.LeadsIn(write.term)) {
    core_.confirmed_ts = std::max(core_.confirmed_ts, write.proposed_after_ts);
  }
  turns_.NoteDone(write.pending->command);
  if (write.answer.has_value()) {
    commit_turns_.Note(write.pending->command, *write.answer);
    write.pending->Answer(*std::move(write.answer));
    return Finish(id);
  }
  CommandResult result;
  kv::v1::PrewriteDone& done = *result.mutable_prewrite()->mutable_done();
  done.set_min_commit_ts(write.commit.bits());
  done.set_one_phase_commit_ts(write.commit.bits());
  for (const int64_t sum : write.sums) done.add_sums(sum);
  write.pending->Answer(std::move(result));
  Finish(id);
}

void WritePipeline::Refuse(WriteId id, RegionError error) {
  const auto found = writes_.find(id);
  if (found == writes_.end()) return;
  Pending& pending = *found->second.pending;
  pending.Answer(store::Refuse(pending.command, std::move(error)));
  Finish(id);
}

// Answers a write that changes nothing. Like a read, the answer needs a read index to prove that
// this peer still leads.
void WritePipeline::AnswerNothingWritten(WriteId id, CommandResult answer) {
  const auto found = writes_.find(id);
  if (lock_waiters_.TryAdd(found->second.pending, answer)) return Finish(id);
  const Command& command = found->second.pending->command;
  if (answer.commit().has_done() || answer.prewrite().has_done()) turns_.NoteDone(command);
  commit_turns_.Note(command, answer);
  reads_.AddAnswer(std::move(found->second.pending), std::move(answer));
  Finish(id);
}

void WritePipeline::Finish(WriteId id) {
  writes_.erase(id);
  reads_.NoteReleased();
  WakeChecks();
  turns_.NoteReleased();
  std::vector<WriteId> woken;
  core_.latches.Release(id, woken);
  for (const WriteId next : woken) {
    writes_.at(next).state = WriteState::kRunnable;
    runnable_.push_back(next);
  }
}

// Frees the request body of a write whose outcome is unknown, to make room for other commands. The
// outcome may stay unknown as long as a partition lasts. For the reply, only the callback and the
// command type are needed.
void WritePipeline::ForgetBody(Write& write) {
  if (!write.pending->command.has_prewrite()) return;  // Other bodies are small.
  write.request = {};
  write.clear = {};
  kv::v1::PrewriteRequest().Swap(write.pending->command.mutable_prewrite());
  write.pending->ticket = Ticket();
}

void WritePipeline::DismissUnproposed() {
  std::vector<WriteId> unproposed;
  for (const auto& [id, write] : writes_) {
    if (write.state != WriteState::kProposed) unproposed.push_back(id);
  }
  // Latest first, so that few writes are woken only to be refused.
  std::sort(unproposed.rbegin(), unproposed.rend());
  for (const WriteId id : unproposed) {
    core_.Dismiss(*writes_.at(id).pending);
    Finish(id);
  }
  runnable_.clear();
  stamped_.clear();
  has_own_timestamp_ = false;
  lock_waiters_.DismissAll();
  DismissUnpermitted();
  turns_.DismissAll();
  commit_turns_.DismissAll();
}

// Refuses writes that were not proposed. Proposed writes may be in the log of the next leader, so
// their outcome is unknown, and their clients are soon told so. The latches can be released,
// because this peer evaluates nothing until these proposals are resolved.
void WritePipeline::LoseLeadership() {
  if (!Injected(Fault::kStaleEvaluationAccepted)) {
    DismissUnproposed();
    core_.latches.Clear();
  }
  const uint64_t known_until =
      shared_.now_nanos +
      static_cast<uint64_t>(absl::ToInt64Nanoseconds(shared_.options.unknown_outcome_wait));
  for (auto& [id, write] : writes_) {
    Pending& pending = *write.pending;
    pending.deadline_nanos = std::min(pending.deadline_nanos, known_until);
    if (Injected(Fault::kUnknownIsRefused)) core_.Dismiss(pending);
    if (write.state == WriteState::kProposed) ForgetBody(write);
  }
}

void WritePipeline::Expire() {
  lock_waiters_.NoteChange();
  std::vector<WriteId> refused;
  for (auto& [id, write] : writes_) {
    Pending& pending = *write.pending;
    if (pending.is_answered() || pending.deadline_nanos > shared_.now_nanos) continue;
    if (write.state == WriteState::kProposed) {
      pending.Answer(absl::DeadlineExceededError(AbslView(
          fmt::format("region {}: the write was proposed, but its outcome was not known in time",
                      core_.region.id))));
      ForgetBody(write);
    } else {
      refused.push_back(id);
    }
  }
  for (const WriteId id : refused) Refuse(id, core_.Busy("time"));
  turns_.Expire();
  commit_turns_.NoteTick();
  ExpireUnpermitted();
}

void WritePipeline::Close() {
  DismissUnpermitted();
  for (auto& [id, write] : writes_) {
    if (write.pending->is_answered()) continue;
    write.pending->Answer(UnavailableError(
        "region {} left this store before the outcome of the write was known", core_.region.id));
  }
}

}  // namespace nokv::store
