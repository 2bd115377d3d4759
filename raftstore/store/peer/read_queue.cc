#include "raftstore/store/peer/read_queue.h"

#include "engine/base/memory_reads.h"
#include "percolator/mvcc/conditions.h"
#include "percolator/mvcc/key_codec.h"
#include "percolator/mvcc/record.h"
#include "raftstore/store/peer/lock_waiters.h"
#include "raftstore/store/requests/forgotten.h"
#include "raftstore/store/requests/plain_reads.h"
#include "raftstore/store/requests/request.h"
#include "raftstore/store/requests/txn_reads.h"
#include "raftstore/store/runtime/injected_fault.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

namespace nokv::store {
namespace {

// Memory for the empty ranges of all regions. Above it, regions with more than their share forget.
constexpr uint64_t kEmptyRangeBytesMax = 32 << 20;

// Null unless the command is an unconfirmed read.
const kv::v1::VersionCheck* GuardOf(const Command& command) {
  const auto of = [](const auto& read) {
    return read.has_unconfirmed_guard() ? &read.unconfirmed_guard() : nullptr;
  };
  if (command.has_get()) return of(command.get());
  return command.has_scan() ? of(command.scan()) : of(command.batch_get());
}

void ReadNewest(Command& command) {
  if (command.has_get()) command.mutable_get()->set_read_ts(UINT64_MAX);
  if (command.has_batch_get()) command.mutable_batch_get()->set_read_ts(UINT64_MAX);
  if (command.has_scan()) command.mutable_scan()->set_read_ts(UINT64_MAX);
}

}  // namespace

void ReadQueue::Add(std::unique_ptr<Pending> pending) {
  const Command& command = pending->command;
  const bool is_unconfirmed = GuardOf(command) != nullptr;
  if (is_unconfirmed) ReadNewest(pending->command);
  const bool is_plain = command.has_get() || command.has_batch_get() || command.has_scan();
  if (Refusal refusal = is_plain ? CheckRead(command, core_.region, shared_.options)
                                 : CheckTxnRead(command, core_.region, shared_.options)) {
    pending->Answer(store::Refuse(pending->command, *std::move(refusal)));
    return;
  }
  Waiter waiter{.pending = std::move(pending), .came = core_.latches.Now()};
  // A new leader may not have applied much yet. The read index makes the read wait for that.
  if (is_unconfirmed && core_.raft->may_evaluate())
    return ready_reads_.push_back(std::move(waiter));
  arrived_.push_back(std::move(waiter));
}

// The read follows in the same state, also if a reader thread does it.
bool ReadQueue::PassesGuard(const Command& command) {
  const kv::v1::VersionCheck* const guard = GuardOf(command);
  if (guard == nullptr || guard->key().empty() || Injected(Fault::kGuardIgnored)) return true;
  if (CheckKey(guard->key(), *ContextOf(command), core_.region)) return false;
  const MemoryReads memory(shared_.readers->LoopSources(shared_.now_nanos));
  const absl::StatusOr<mvcc::ConditionsAnswer> answer = mvcc::CheckVersion(
      shared_.snapshot, {.key = guard->key(), .version = mvcc::Timestamp(guard->version())},
      ViewOf(command));
  return answer.ok() && std::holds_alternative<mvcc::Fulfilled>(*answer);
}

void ReadQueue::AddAnswer(std::unique_ptr<Pending> pending, CommandResult answer) {
  arrived_.push_back({.pending = std::move(pending), .answer = std::move(answer)});
}

// For write commands that change nothing, the read index proves that this peer was still the leader
// when it evaluated them.
void ReadQueue::AskToRead() {
  if (Injected(Fault::kReadWithoutReadIndex) || Injected(Fault::kNoWithoutReadIndex)) {
    std::vector<Waiter> at_once;
    std::vector<Waiter> asked;
    for (Waiter& waiter : arrived_) {
      const Fault fault =
          waiter.answer.has_value() ? Fault::kNoWithoutReadIndex : Fault::kReadWithoutReadIndex;
      (Injected(fault) ? at_once : asked).push_back(std::move(waiter));
    }
    arrived_ = std::move(asked);
    if (!at_once.empty()) confirmed_.push_front({.index = 0, .waiters = std::move(at_once)});
  }
  TakeVerdicts();
  if (arrived_.empty()) return;
  ++shared_.statistics.read_rounds;
  if (core_.raft->has_lease()) ++shared_.statistics.leased_reads;
  Witnesses::List asked = witnesses_.Ask(core_);
  if (asked.empty()) return AskRaft(std::exchange(arrived_, {}));
  witnessed_.push_back(
      {.witnesses = std::move(asked),
       .reads = {.index = core_.raft->committed(), .waiters = std::exchange(arrived_, {})}});
}

void ReadQueue::TakeVerdicts() {
  using Verdict = ReadIndexBatcher::Verdict;
  for (Witnessed& next : witnessed_) {
    const Verdict verdict = Witnesses::Judge(core_, next.witnesses);
    if (verdict == Verdict::kOpen) continue;
    const bool has_failed = verdict == Verdict::kFailed;
    next.witnesses.clear();
    if (has_failed) ++shared_.statistics.read_fallbacks;
    has_failed ? AskRaft(std::move(next.reads.waiters))
               : confirmed_.push_back(std::move(next.reads));
  }
  std::erase_if(witnessed_, [](const Witnessed& next) { return next.witnesses.empty(); });
}

void ReadQueue::AskRaft(std::vector<Waiter> waiters) {
  const uint64_t context = ++shared_.last_id;
  const absl::Status asked = core_.raft->ReadIndex(context);
  if (asked.ok()) {
    confirming_.emplace(context, std::move(waiters));
  } else if (absl::IsResourceExhausted(asked)) {
    for (Waiter& waiter : waiters) core_.RefuseBusy(*waiter.pending, "confirmations");
  } else {
    Dismiss(waiters);
  }
}

void ReadQueue::TakeReads(const raft::Ready& ready) {
  for (const raft::ReadState& read : ready.reads) {
    const auto waiters = confirming_.find(read.context);
    if (waiters == confirming_.end()) continue;
    confirmed_.push_back({.index = read.index, .waiters = std::move(waiters->second)});
    confirming_.erase(waiters);
  }
  for (const uint64_t context : ready.dropped_reads) {
    const auto waiters = confirming_.find(context);
    if (waiters == confirming_.end()) continue;
    Dismiss(waiters->second);
    confirming_.erase(waiters);
  }
}

void ReadQueue::Dismiss(std::vector<Waiter>& waiters) {
  for (const Waiter& waiter : waiters) core_.Dismiss(*waiter.pending);
  waiters.clear();
}

void ReadQueue::DismissAll() {
  Dismiss(arrived_);
  Dismiss(blocked_);
  for (Witnessed& next : witnessed_) Dismiss(next.reads.waiters);
  for (auto& [context, waiters] : confirming_) Dismiss(waiters);
  for (Confirmed& confirmed : confirmed_) Dismiss(confirmed.waiters);
  for (const Waiter& waiter : ready_reads_) core_.Dismiss(*waiter.pending);
  witnessed_.clear();
  confirming_.clear();
  confirmed_.clear();
  ready_reads_.clear();
}

void ReadQueue::Expire() {
  const auto end_late = [this](auto& waiters) {
    for (Waiter& waiter : waiters) {
      Pending& pending = *waiter.pending;
      if (pending.deadline_nanos <= shared_.now_nanos) core_.RefuseBusy(pending, "time");
    }
    std::erase_if(waiters, [](const Waiter& waiter) { return waiter.pending->is_answered(); });
  };
  end_late(arrived_);
  end_late(ready_reads_);
  end_late(blocked_);
  was_released_ = true;  // Locks may no longer be young.
  for (Witnessed& next : witnessed_) end_late(next.reads.waiters);
  for (auto& [context, waiters] : confirming_) end_late(waiters);
  for (Confirmed& confirmed : confirmed_) end_late(confirmed.waiters);
}

// Answers reads whose read index is applied. A confirmation doesn't expire: if a read is served in
// a later round, it only sees newer data.
void ReadQueue::Settle() {
  const auto make_ready = [this](std::vector<Waiter> waiters) {
    std::move(waiters.begin(), waiters.end(), std::back_inserter(ready_reads_));
  };
  if (std::exchange(was_released_, false)) make_ready(std::exchange(blocked_, {}));
  while (!confirmed_.empty() && confirmed_.front().index <= core_.raft->applied()) {
    make_ready(std::move(confirmed_.front().waiters));
    confirmed_.pop_front();
  }
  if (ready_reads_.empty()) return;
  mvcc::MvccReader reader(shared_.snapshot);  // Nothing is written while it is used.
  std::shared_ptr<const Snapshot> state;      // The same state, for reader threads.
  const Readers::Watch watch(*shared_.readers);
  while (!ready_reads_.empty() && !shared_.budget.is_spent()) {
    Waiter waiter = std::move(ready_reads_.front());
    ready_reads_.pop_front();
    had_turn_ = true;
    Serve(std::move(waiter), reader, state);
  }
  shared_.statistics.records_read += reader.records();
}

void ReadQueue::Serve(Waiter waiter, mvcc::MvccReader& reader,
                      std::shared_ptr<const Snapshot>& state) {
  if (waiter.pending->is_answered()) return;
  shared_.budget.Spend(kCommandOverheadBytes);
  if (waiter.answer.has_value()) {
    waiter.pending->Answer(*std::move(waiter.answer));
    return;
  }
  if (IsBlocked(waiter)) {
    blocked_.push_back(std::move(waiter));
    return;
  }
  // This comes first, because a gateway renews a snapshot that is only too old.
  if (Refusal refusal = shared_.fence.CheckSnapshot(waiter.pending->command)) {
    waiter.pending->Answer(store::Refuse(waiter.pending->command, *std::move(refusal)));
    return;
  }
  if (std::optional<KeyError> too_old = RefuseForgotten(waiter.pending->command, core_.region)) {
    waiter.pending->Answer(RefuseKey(waiter.pending->command, *std::move(too_old)));
    return;
  }
  if (!PassesGuard(waiter.pending->command)) {
    waiter.pending->Answer(
        store::Refuse(waiter.pending->command,
                      NotServed("the guard of the read may not hold; read at a timestamp")));
    return;
  }
  ++shared_.statistics.reads;
  if (shared_.readers->MustTake(waiter.pending->command)) return HandOff(std::move(waiter), state);
  if (shared_.readers->IsForWorker(waiter.pending->command)) {
    return HandOff(std::move(waiter), state, Thread::kWorker);
  }
  const MemoryReads memory(shared_.readers->LoopSources(shared_.now_nanos));
  absl::StatusOr<CommandResult> answer = Read(waiter.pending->command, reader);
  if (!answer.ok() && memory.has_missed()) return HandOff(std::move(waiter), state);
  // The read needs PD's time, which the store doesn't know yet. The store learns the time soon
  // after PD answers again.
  if (absl::IsUnavailable(answer.status())) return core_.RefuseBusy(*waiter.pending, "the time");
  if (answer.ok()) {
    shared_.budget.Spend(answer->ByteSizeLong());
    if (MustWaitForWrite(*waiter.pending, *answer)) {
      blocked_.push_back(std::move(waiter));
      return;
    }
  }
  waiter.pending->Answer(std::move(answer));
}

// Passes the read to another thread, which answers the client. All checks were done: the current
// state contains every write that the read must see.
void ReadQueue::HandOff(Waiter waiter, std::shared_ptr<const Snapshot>& state, Thread to) {
  if (state == nullptr) state = shared_.db.NewSnapshot();
  const mvcc::ReadView view = ViewOf(waiter.pending->command);
  ReadJob job{.pending = std::move(waiter.pending),
              .came = waiter.came,
              .region = core_.region,
              .term = core_.raft->term(),
              .view = view,
              .state = state};
  job.empty =
      FindEmptyRanges(empty_ranges_, job.pending->command, view, core_.region, shared_.options);
  job.begun = empty_ranges_.Now();
  const absl::Status prepared = PrepareRead(shared_.locks, shared_.options, job);
  if (!prepared.ok()) return job.pending->Answer(prepared);
  if (to == Thread::kWorker) return shared_.readers->AddToBatch(std::move(job));
  if (!shared_.readers->Submit(job)) return core_.RefuseBusy(*job.pending, "room for reads");
  ++shared_.statistics.reads_handed_off;
}

// Continues with a read that a reader thread could not finish. The state has changed since the read
// began. If the lock that stopped it is gone, the read starts again.
void ReadQueue::TakeBack(ReadJob& job, absl::StatusOr<CommandResult> answer) {
  Waiter waiter{.pending = std::move(job.pending), .came = job.came};
  if (!core_.LeadsIn(job.term) || job.region.epoch.version != core_.region.epoch.version) {
    return core_.Dismiss(*waiter.pending);
  }
  if (!answer.ok()) return core_.RefuseBusy(*waiter.pending, "time");
  const std::string& key = LockIn(*answer)->key();
  if (!shared_.locks.Contains(mvcc::KeyPrefix(key)) && !core_.latches.IsWanted(key)) {
    ready_reads_.push_back(std::move(waiter));
  } else if (MustWaitForWrite(*waiter.pending, *answer)) {
    blocked_.push_back(std::move(waiter));
  } else {
    waiter.pending->Answer(std::move(answer));
  }
}

void ReadQueue::LearnEmptyRanges(const ScanOrigin& scan, std::span<const mvcc::EmptyRange> found) {
  if (!core_.LeadsIn(scan.term) || scan.version != core_.region.epoch.version) return;
  empty_ranges_.Learn(found, scan.begun);
  LimitEmptyRanges();
}

void ReadQueue::NoteWritten(std::string_view key, std::string_view record) {
  if (empty_ranges_.empty()) return;
  const absl::StatusOr<mvcc::VersionKeyParts> parts = mvcc::SplitVersionKey(key);
  const absl::StatusOr<mvcc::WriteHead> write = mvcc::DecodeWriteHead(record);
  if (!parts.ok() || !write.ok()) return ForgetEmptyRanges();
  if (write->kind != mvcc::WriteKind::kPut) return;
  const absl::StatusOr<std::string> user_key = mvcc::DecodeUserKey(parts->prefix);
  if (!user_key.ok()) return ForgetEmptyRanges();
  empty_ranges_.NotePut(*user_key);
  LimitEmptyRanges();
}

void ReadQueue::LimitEmptyRanges() {
  const uint64_t bytes = empty_ranges_.size_bytes();
  empty_range_bytes_.Set(bytes);
  if (shared_.empty_range_bytes > kEmptyRangeBytesMax &&
      bytes > kEmptyRangeBytesMax / shared_.peers) {
    ForgetEmptyRanges();
  }
}

void ReadQueue::ForgetEmptyRanges() {
  empty_ranges_.Clear();
  empty_range_bytes_.Set(0);
}

// True if a read has found a lock, and another command for the same key is in progress. The read
// then waits for that command and starts again. The command is usually the commit, and waiting for
// it is faster than asking for the transaction's status. A read can also ask to wait for young
// locks.
bool ReadQueue::MustWaitForWrite(const Pending& read, const CommandResult& answer) const {
  const KeyError* const lock = LockIn(answer);
  return lock != nullptr &&
         (core_.latches.IsWanted(lock->key()) || MayWaitForLock(read, lock->locked(), shared_));
}

bool ReadQueue::IsBlocked(const Waiter& waiter) const {
  const Command& command = waiter.pending->command;
  const ReadPoint read{.at = ReadTimestamp(command), .came = waiter.came};
  if (core_.latches.empty() || GuardOf(command) != nullptr) return false;
  if (read.at == mvcc::Timestamp::Max() && Injected(Fault::kNewestReadsAtOnce)) return false;
  if (command.has_get()) return core_.latches.Blocks(command.get().key(), read);
  if (command.has_batch_get()) {
    for (const std::string& key : command.batch_get().keys()) {
      if (core_.latches.Blocks(key, read)) return true;
    }
    return false;
  }
  if (command.has_check_reads()) {
    const kv::v1::CheckReadsRequest& request = command.check_reads();
    const auto is_blocked = [&](const auto& range) {
      return core_.latches.BlocksAny(range.start_key(), range.end_key(), read);
    };
    return std::any_of(request.keys().begin(), request.keys().end(),
                       [&](const std::string& key) { return core_.latches.Blocks(key, read); }) ||
           std::any_of(request.ranges().begin(), request.ranges().end(), is_blocked);
  }
  if (!command.has_scan()) return false;  // Other commands always read the newest state.
  const mvcc::ScanRequest scan = ScanWithin(command.scan(), core_.region, shared_.options);
  return core_.latches.BlocksAny(scan.start, scan.end, read);
}

// Returns the timestamp to read at, and the time that decides which values have expired. This is
// the timestamp of a snapshot read, or otherwise PD's current time.
mvcc::ReadView ReadQueue::ViewOf(const Command& command) {
  const mvcc::Timestamp at = ReadTimestamp(command);
  mvcc::ReadView view = mvcc::ReadView::At(at);
  if (at == mvcc::Timestamp::Max()) {
    view.now_ms = shared_.pd_clock.Millis(shared_.now_nanos);
  } else {
    shared_.pd_clock.Follow(at.bits(), shared_.now_nanos);
  }
  const Ignored ignored = IgnoredTransactions(command);
  view.ignored = ignored.starts;
  view.ignored_tags = ignored.tags;
  return view;
}

absl::StatusOr<CommandResult> ReadQueue::Read(const Command& command, mvcc::MvccReader& reader) {
  if (command.has_get()) return ServeGet(command, ViewOf(command), reader);
  if (command.has_batch_get()) {
    return ServeBatchGet(command, ViewOf(command),
                         {.answer_bytes_max = shared_.options.answer_bytes_max}, reader);
  }
  const mvcc::ReadView view = ViewOf(command);
  const std::vector<mvcc::EmptyRange> empty =
      FindEmptyRanges(empty_ranges_, command, view, core_.region, shared_.options);
  if (!command.has_scan()) return ServeTxnRead(command, core_.region, shared_.snapshot, empty);
  mvcc::ScanRequest scan = ScanWithin(command.scan(), core_.region, shared_.options);
  scan.must_end = [this] { return shared_.budget.is_spent(); };
  scan.empty = empty;
  std::vector<mvcc::EmptyRange> found;
  absl::StatusOr<CommandResult> answer = ServeScan(command, view, scan, reader, found);
  LearnEmptyRanges({.region = core_.region.id,
                    .version = core_.region.epoch.version,
                    .term = core_.raft->term(),
                    .begun = empty_ranges_.Now()},
                   found);
  return answer;
}

}  // namespace nokv::store
