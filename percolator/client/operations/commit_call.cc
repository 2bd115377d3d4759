#include "percolator/client/operations/commit_call.h"

#include "lib/auth/users/refusal.h"
#include "percolator/client/calls/key_call.h"
#include "percolator/client/calls/operation.h"
#include "percolator/client/cause.h"
#include "percolator/mvcc/injected_fault.h"

#include <algorithm>
#include <utility>

namespace nokv::client {
namespace {

// Limits of one command. A larger value is sent alone.
constexpr size_t kKeysPerCommit = 1024;
constexpr size_t kBytesPerCommand = 1 << 20;

// How long locks live after the last heartbeat of their owner.
constexpr uint64_t kLockLifeMs = 3000;
constexpr size_t kBytesPerLifeMs = 16 << 10;  // Locks live 1 ms longer for each 16 KiB.

constexpr absl::Duration kDriverTimeAge = absl::Seconds(10);

// How long a transaction that has locks waits for another one: see MustGiveWay().
constexpr absl::Duration kWaitForYounger = absl::Milliseconds(200);
constexpr absl::Duration kWaitWithTurn = absl::Milliseconds(400);

void Fill(const Mutation& from, kv::v1::Mutation& to) {
  to.set_key(from.key);
  switch (from.kind) {
    case Mutation::Kind::kInsert:
      to.set_must_be_absent(true);
      [[fallthrough]];
    case Mutation::Kind::kPut:
      to.set_kind(kv::v1::MUTATION_KIND_PUT);
      to.set_value(from.value);
      to.set_expiry_ms(from.expiry_ms);
      return;
    case Mutation::Kind::kDelete:
      return to.set_kind(kv::v1::MUTATION_KIND_DELETE);
    case Mutation::Kind::kLock:
      return to.set_kind(kv::v1::MUTATION_KIND_LOCK);
    case Mutation::Kind::kCheckAbsent:
      return to.set_kind(kv::v1::MUTATION_KIND_CHECK_ABSENT);
  }
}

size_t BytesOfCommit(const CommitRequest& request) {
  size_t bytes = 0;
  for (const Mutation& each : request.mutations) bytes += each.key.size() + each.value.size();
  return bytes;
}

absl::StatusOr<CommitOutcome> OutcomeOf(const errors::v1::KeyError& error) {
  if (error.has_write_conflict()) {
    return CommitOutcome(
        Conflict{.other_commit = mvcc::Timestamp(error.write_conflict().conflict_commit_ts()),
                 .key = error.key()});
  }
  if (error.has_already_exists()) return CommitOutcome(AlreadyExists{.key = error.key()});
  if (error.has_rolled_back()) return CommitOutcome(Aborted{});
  return StatusOf(error);
}

// Whether every later attempt gets the same refusal, because the store has derived it from the
// records of the keys or from the GC limit.
bool IsLasting(const absl::StatusOr<CommitOutcome>& why) {
  // Without `other_commit`, the transaction has only given way to a lock or a turn.
  const auto* const conflict = why.ok() ? std::get_if<Conflict>(&*why) : nullptr;
  if (conflict != nullptr) return conflict->other_commit != mvcc::Timestamp();
  const Cause cause = CauseOf(why.status());
  return why.ok() || cause == Cause::kOtherMutations || cause == Cause::kOutcomeForgotten;
}

}  // namespace

CommitCall::CommitCall(Core& core, CommitRequest request, uint64_t mutations_hash,
                       Done<CommitOutcome> done)
    : PartedCall(core, {.keys = request.mutations.size(),
                        .deadline_nanos = core.environment.DeadlineAfter(request.timeout)}),
      request_(std::move(request)),
      transaction_{
          .start = request_.start, .mutations_hash = mutations_hash, .author = request_.author},
      bytes_(BytesOfCommit(request_)),
      done_(std::move(done)) {}

std::string CommitCall::Describe() const {
  return fmt::format("commit of transaction {}", transaction_.start.bits());
}

// Starts the prewrites after two checks. The client must know PD's time, which decides how long the
// locks live. And PD must have given out the start timestamp.
void CommitCall::Begin(const LargeWrites::Ticket& ticket) {
  ticket_ = ticket;
  Environment& environment = core_.environment;
  const uint64_t now_nanos = environment.now_nanos();
  const auto start = [this, self = self()](const absl::Status& status) {
    status.ok() ? StartPrewrites() : Tell(status);
  };
  const bool is_fresh = environment.pd_clock.IsFresh(kDriverTimeAge, now_nanos);
  if (is_fresh && !mvcc::Injected(mvcc::Fault::kEarlyCommitTimestamp)) {
    return core_.timestamps.CheckStart(request_.start, deadline_nanos(), start);
  }
  core_.timestamps.Get(deadline_nanos(), [this, start](const absl::StatusOr<mvcc::Timestamp>& now) {
    if (!now.ok()) return start(now.status());
    core_.timestamps.CheckStart(request_.start, deadline_nanos(), start);
  });
}

// A small transaction first locks the region of its most contended key. It probably loses there or
// nowhere, and then has no other locks.
void CommitCall::StartPrewrites() {
  const size_t keys = request_.mutations.size();
  if (is_finishing_ || request_.turn_owner != 0 || CommandEnd(0, keys) < keys) return Start();
  size_t worst = 0;
  uint64_t conflicts_max = 0;
  for (size_t i = 0; i < keys; ++i) {
    const uint64_t conflicts = core_.contended.ConflictsOf(KeyAt(i));
    if (conflicts > conflicts_max) worst = i;
    conflicts_max = std::max(conflicts_max, conflicts);
  }
  if (conflicts_max == 0) return Start();
  if (const std::optional<Target> target = core_.cache.Find(KeyAt(worst))) {
    while (!Contains(*target->region, KeyAt(first_begin_))) ++first_begin_;
    while (!Contains(*target->region, KeyAt(first_end_ - 1))) --first_end_;
  }
  Add(first_begin_, first_end_);
}

size_t CommitCall::CommandEnd(size_t begin, size_t end) const {
  size_t bytes = 0;
  size_t i = begin;
  while (i < end && i - begin < kKeysPerCommit) {
    bytes += request_.mutations[i].key.size() + request_.mutations[i].value.size();
    if (i > begin && bytes > kBytesPerCommand) break;
    ++i;
  }
  return i;
}

void CommitCall::Build(size_t begin, size_t end, kv::v1::Command* command) {
  kv::v1::PrewriteRequest& request = *command->mutable_prewrite();
  for (size_t i = begin; i < end; ++i) Fill(request_.mutations[i], *request.add_mutations());
  request.set_primary_key(primary());
  SetTransaction(transaction_, request);
  request.set_lock_ttl_ms(LockTtlMs());
  request.set_txn_size(request_.mutations.size());
  request.set_turn_owner(request_.turn_owner);
  request.set_keeps_turn(request_.keeps_turn);
  request.set_will_take_turn(request_.will_take_turn);
  request.set_gives_way(request_.will_take_turn && request_.is_only_call);
  const bool is_whole = begin == 0 && end == request_.mutations.size();
  is_one_phase_ =
      is_whole && !has_own_locks_ && (!checks_reads() || AttachReads(core_, request_, request));
  has_tried_one_phase_ |= is_one_phase_;
  request.set_is_one_phase(is_one_phase_ && !checks_reads());
  CoveredReads::Ask(request_, request);
  may_have_locks_ |= !request.is_one_phase();
  is_first_command_ &= begin == first_begin_ && end == first_end_ && !has_own_locks_;
  // With other locks it waits only for younger transactions, so that no circle can form.
  request.mutable_context()->set_waits_for_locks_after(
      is_first_command_ ? kWaitsForAllLocks : transaction_.start.bits());
  sent_after_ = core_.timestamps.latest();
}

void CommitCall::Accept(const std::shared_ptr<Part>& part, const Answer& answer) {
  const kv::v1::PrewriteResponse& response = answer.result.prewrite();
  if (response.has_done()) return TakeDone(*part, response.done());
  if (response.key_errors().errors().empty()) {
    return part->GiveUp(InternalError("{}: the store refused without a reason", Describe()));
  }
  const errors::v1::KeyError& error = response.key_errors().errors(0);
  if (error.has_locked()) return MeetLock(part, error);
  Refuse(*part, OutcomeOf(error));
}

void CommitCall::TakeDone(Part& part, const kv::v1::PrewriteDone& done) {
  core_.large_writes.NoteProgress(ticket_);
  const mvcc::Timestamp commit(done.one_phase_commit_ts());
  if (commit != mvcc::Timestamp() && part.begin() > 0) {
    // A secondary key is committed, but its record has no hash. RollBack() asks the primary whether
    // this transaction or another one with the same start was committed.
    errors::v1::KeyError other;
    other.set_key(request_.mutations[part.begin()].key);
    other.mutable_other_mutations()->set_start_ts(transaction_.start.bits());
    if (phase_ == Phase::kPrewriting) RollBack(StatusOf(other));
  } else if (commit != mvcc::Timestamp()) {
    // A one-phase commit leaves no locks. But if an earlier attempt committed the transaction,
    // another process or a prewrite in flight may have left locks.
    const bool is_by_this = is_one_phase_ && commit > sent_after_;
    TakeCommitted(commit, is_by_this ? request_.mutations.size() : 0);
  } else {
    has_own_locks_ = true;
    // The leader may answer a one-phase attempt with locks.
    if (std::exchange(is_one_phase_, false) && !part.has_open_attempt())
      has_tried_one_phase_ = false;
    if (done.covers_reads()) covered_reads_.Add(part.begin(), part.end());
    if (!std::exchange(is_kept_alive_, true)) KeepAlive();
    const size_t keys = request_.mutations.size();
    Add(0, std::exchange(first_begin_, 0));
    if (phase_ == Phase::kPrewriting) Add(std::exchange(first_end_, keys), keys);
  }
  part.Done();
}

void CommitCall::MeetLock(const std::shared_ptr<Part>& part, const errors::v1::KeyError& error) {
  const errors::v1::Locked& lock = error.locked();
  if (lock.start_ts() == transaction_.start.bits()) {
    // Another process is committing this transaction in two phases. If the hash is hidden, the
    // store compares it in the next attempt.
    if (lock.is_hidden() || lock.mutations_hash() == transaction_.mutations_hash) {
      has_own_locks_ = true;
      return part->TryAgain(Wait::kHint);
    }
    errors::v1::KeyError other;
    other.set_key(error.key());
    other.mutable_other_mutations()->set_start_ts(lock.start_ts());
    return Refuse(*part, StatusOf(other));
  }
  const mvcc::Timestamp other(lock.start_ts());
  core_.locks.Clear(
      error, deadline_nanos(),
      [this, self = self(), part, other, key = error.key()](const absl::StatusOr<Wait>& wait) {
        if (!wait.ok()) return part->GiveUp(wait.status());
        if (*wait == Wait::kNone) blocked_nanos_.reset();
        if (*wait == Wait::kLocked && MustGiveWay(other)) {
          return Refuse(*part, CommitOutcome(Conflict{.other_commit = {}, .key = key}));
        }
        part->TryAgain(*wait);
      });
}

// Returns true if the transaction must fail with a conflict, and not wait for a live one. It would
// lose anyway if that one commits, and its own locks hold up others meanwhile. Of two transactions
// that wait for each other, the one without a turn gives way first, or else the younger one.
bool CommitCall::MustGiveWay(mvcc::Timestamp other_start) {
  const uint64_t now_nanos = core_.environment.now_nanos();
  if (!blocked_nanos_) blocked_nanos_ = now_nanos;
  const auto blocked = absl::Nanoseconds(static_cast<int64_t>(now_nanos - *blocked_nanos_));
  if (!has_own_locks_) return false;
  const bool is_younger = transaction_.start > other_start;
  if (request_.turn_owner != 0) return is_younger && blocked >= kWaitWithTurn;
  return is_younger || blocked >= kWaitForYounger;
}

void CommitCall::Refuse(Part& part, const absl::StatusOr<CommitOutcome>& why) {
  Reject(part, why);
  part.Done();
}

// Ends the commit after any refusal of a prewrite. The primary's rollback record makes the refusal
// true for all attempts. A call without locks may need none: see ../README.md, "A refusal is true".
void CommitCall::Reject(const Part& part, const absl::StatusOr<CommitOutcome>& why) {
  is_commit_open_ |= part.has_open_attempt();
  if (phase_ != Phase::kPrewriting) return;
  const auto* const conflict = why.ok() ? std::get_if<Conflict>(&*why) : nullptr;
  if (conflict != nullptr) core_.contended.Note(conflict->key);
  if (conflict != nullptr && mvcc::Injected(mvcc::Fault::kEveryRefusalLasts)) {
    FreeSecondaries();
    return Tell(why);
  }
  if (is_commit_open_ || (why.ok() && std::holds_alternative<Aborted>(*why))) return RollBack(why);
  // No attempt can lock this key, so none can commit.
  const bool has_lost = why.ok() && IsLasting(why);
  const bool needs_no_record =
      is_one_phase_ && !is_finishing_
          ? request_.is_only_call || IsLasting(why) || IsAboutClient(why.status())
          : has_lost && is_first_command_;
  if (needs_no_record) return Tell(why);
  if (has_lost) FreeSecondaries();
  RollBack(why);
}

bool CommitCall::IsAboutClient(const absl::Status& status) {
  return users::IsRefusal(status) ||
         (absl::IsFailedPrecondition(status) && CauseOf(status) == Cause::kOther);
}

void CommitCall::Fail(const Part& part, const absl::Status& status) {
  const bool is_open = part.has_open_attempt();  // Only a one-phase attempt can be open.
  if (absl::IsUnavailable(status) || absl::IsUnknown(status)) {
    // Don't roll back yet. The caller may have repeated the same commit in another process, and a
    // rollback could end that commit.
    return Tell(is_open ? absl::UnknownError(status.message()) : status);
  }
  Reject(part, status);
}

void CommitCall::Ended() {
  has_ended_ = true;
  if (phase_ == Phase::kPrewriting) covered_reads_.RemoveFrom(request_);
  phase_ == Phase::kPrewriting ? TakeCommitTimestamp() : Clean();
}

uint64_t CommitCall::LockTtlMs() const {
  Environment& environment = core_.environment;
  const uint64_t now_ms = environment.pd_clock.MillisAtMost(environment.now_nanos()).value_or(0);
  const uint64_t start_ms = transaction_.start.millis();
  return (now_ms > start_ms ? now_ms - start_ms : 0) + kLockLifeMs + bytes_ / kBytesPerLifeMs;
}

// Extends the life of the primary's lock until the transaction is decided.
void CommitCall::KeepAlive() {
  const std::weak_ptr<PartedCall> weak = weak_from_this();
  core_.environment.After(absl::Milliseconds(kLockLifeMs / 3), [this, weak] {
    const std::shared_ptr<PartedCall> self = weak.lock();
    if (self == nullptr || phase_ == Phase::kOver) return;
    KeyCommand call{.goal = {.key = primary(),
                             .deadline_nanos = core_.environment.DeadlineAfter(kDriverTimeAge)},
                    .command = {},
                    .what = Describe()};
    kv::v1::TxnHeartBeatRequest& request = *call.command.mutable_txn_heart_beat();
    request.set_primary_key(primary());
    SetTransaction(transaction_, request);
    request.set_ttl_ms(LockTtlMs());
    // If the lock is gone, the commit finds out why.
    Send(core_, std::move(call), [](const absl::StatusOr<kv::v1::CommandResult>&) {});
    KeepAlive();
  });
}

void StartCommit(Core& core, const absl::Status& check, CommitRequest request,
                 uint64_t mutations_hash, Done<CommitOutcome> done) {
  if (!Begin(core, check, done)) return;
  auto start = [&core, mutations_hash, done = std::move(done)](CommitRequest admitted,
                                                               LargeWrites::Ticket ticket) mutable {
    std::make_shared<CommitCall>(core, std::move(admitted), mutations_hash, std::move(done))
        ->Begin(ticket);
  };
  StartInTurn(core, request.mutations.front().key, BytesOfCommit(request), request,
              std::move(start));
}

}  // namespace nokv::client
