// Write and Add: one key, committed in one phase. All attempts of a call use the same start
// timestamp, so the write is executed at most once. The ID of a write is its start timestamp.
#include "percolator/client/calls/key_call.h"
#include "percolator/client/calls/operation.h"
#include "percolator/client/calls/region_call.h"
#include "percolator/client/cause.h"

#include <xxhash.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

namespace nokv::client {
namespace {

// How long the lock lives if a store can't commit the write in one phase.
constexpr uint64_t kLockTtlMs = 3000;

constexpr uint64_t kWriteTtlMsMax = uint64_t{1000} * 365 * 24 * 3600 * 1000;

// An expiry is computed from a timestamp of PD that is at most so old.
constexpr absl::Duration kWriteClockAge = absl::Seconds(15);

constexpr uint32_t kWriteIdsMax = 1024;

// Stores accept an ID for minutes, which leaves time for repeats. But the first write with an old
// ID reads all versions of its key since then.
constexpr absl::Duration kWriteIdLife = absl::Seconds(30);

// Tells apart writes of a key with the same ID. It is part of the protocol (../README.md).
uint64_t HashOfWrite(std::string_view head, std::string_view value) {
  return std::max<uint64_t>(XXH64(value.data(), value.size(), XXH64(head.data(), head.size(), 0)),
                            1);
}

template <typename Outcome>
class PrewriteCall : public RegionCall {
 public:
  using RegionCall::NoteOpenAttempt;

  void set_ticket(const LargeWrites::Ticket& ticket) { ticket_ = ticket; }

  // Marks a write with an ID, which other clients may send too.
  void set_hash(uint64_t hash) { hash_ = hash; }

  // Starts the call. If `start` is 0, gets a start timestamp first.
  void Start(mvcc::Timestamp start) {
    start_ = start;
    if (start == mvcc::Timestamp()) {
      return core_.timestamps.GetPrefetched(goal().deadline_nanos, LocateAfterTimestamp());
    }
    Environment& environment = core_.environment;
    const bool lacks_time =
        NeedsTime() && !environment.pd_clock.IsFresh(kWriteClockAge, environment.now_nanos());
    lacks_time ? core_.timestamps.Get(goal().deadline_nanos, LocateAfterTimestamp()) : Locate();
  }

 protected:
  PrewriteCall(Core& core, Goal goal, Done<Outcome> done)
      : RegionCall(core, std::move(goal)), done_(std::move(done)) {}

  virtual void FillMutation(kv::v1::Mutation* mutation) const = 0;
  virtual bool IsBlind() const = 0;
  virtual Outcome OutcomeOf(const kv::v1::PrewriteDone& done) const = 0;

  // If `error` is an expected outcome of this kind of write, such as a conflict, ends the call and
  // returns true. Otherwise returns false.
  virtual bool TakeRefusal(const errors::v1::KeyError& error) = 0;

  virtual bool NeedsTime() const { return false; }

  bool has_id() const { return hash_ != 0; }

  void Fail(const absl::Status& status) override {
    const Cause cause = CauseOf(status);
    const bool may_pass =
        cause == Cause::kDiskFull || cause == Cause::kKeyTooHot || cause == Cause::kBeingRestored;
    may_pass ? Refuse(status) : Finish(status);
  }

  // Ends the call with a refusal that holds only for this attempt. If there may be other attempts,
  // a rollback record stops them first.
  void Refuse(const absl::StatusOr<Outcome>& why) {
    if (!has_id() && !has_open_attempt()) return Finish(why);
    core_.timestamps.CheckGiven(start_, goal().deadline_nanos,
                                [this, self = shared_from_this(), why](const absl::Status& given) {
                                  given.ok() ? RollBack(why) : Finish(given);
                                });
  }

  void Finish(absl::StatusOr<Outcome> outcome) {
    core_.large_writes.Leave(ticket_, outcome.ok());
    End<Outcome>(core_, std::move(done_), std::move(outcome));
  }

  std::string Describe() const override {
    return fmt::format("write of key {} with start timestamp {}", mvcc::ShowKey(goal().key),
                       start_.bits());
  }

 private:
  TimestampSource::WaiterDone LocateAfterTimestamp() {
    return [this, self = shared_from_this()](const absl::StatusOr<mvcc::Timestamp>& timestamp) {
      if (!timestamp.ok())
        return has_open_attempt() ? GiveUp(timestamp.status()) : Finish(timestamp.status());
      if (start_ == mvcc::Timestamp()) start_ = *timestamp;
      Locate();
    };
  }

  void RollBack(const absl::StatusOr<Outcome>& why) {
    KeyCommand call{.goal = {.key = goal().key, .deadline_nanos = goal().deadline_nanos},
                    .command = {},
                    .what = "its rollback"};
    // Only without a hash does the store search all versions, as a blind write needs.
    kv::v1::CheckTxnStatusRequest& request = *call.command.mutable_check_txn_status();
    request.set_primary_key(goal().key);
    request.set_start_ts(start_.bits());
    request.set_rollback_if_missing(true);
    client::Send(
        core_, std::move(call),
        [this, self = shared_from_this(),
         why](const absl::StatusOr<kv::v1::CommandResult>& result) { TakeRollback(why, result); });
  }

  void TakeRollback(const absl::StatusOr<Outcome>& why,
                    const absl::StatusOr<kv::v1::CommandResult>& result) {
    if (result.ok() && result->check_txn_status().has_rolled_back()) return Finish(why);
    if (!result.ok() || !result->check_txn_status().has_committed()) {
      return Finish(absl::UnknownError(fmt::format(
          "{}: not known whether it was done: {}", Describe(),
          result.ok() ? "it can't be rolled back" : StdView(result.status().message()))));
    }
    if (has_id()) {
      // Only another attempt can tell whether it was the same write, and get its sum.
      NoteOpenAttempt();
      return TryAgain(Wait::kBusy);
    }
    kv::v1::PrewriteDone done;
    done.set_one_phase_commit_ts(result->check_txn_status().committed().commit_ts());
    TakeDone(done);
  }

  // Returns OK unless the error says that the ID can't be used.
  absl::Status CheckId(const errors::v1::KeyError& error) const {
    const auto failure = [&](Cause cause, absl::StatusCode code, std::string_view text) {
      return WithCause(cause, {code, fmt::format("key {}: write ID {} {}",
                                                 mvcc::ShowKey(goal().key), start_.bits(), text)});
    };
    using Code = absl::StatusCode;
    if (error.has_other_mutations()) {
      return failure(Cause::kOtherMutations, Code::kInvalidArgument,
                     "was used for another write; use a new ID for each write");
    }
    if (error.has_rolled_back()) {
      return failure(Cause::kRolledBack, Code::kFailedPrecondition,
                     "has failed before, and nothing was written; use a new ID");
    }
    if (error.has_outcome_forgotten()) {
      return failure(Cause::kOutcomeForgotten,
                     has_open_attempt() ? Code::kUnknown : Code::kFailedPrecondition,
                     "is too old, or not from GetWriteIds; if it was sent before, read the key to "
                     "find the outcome");
    }
    if (error.has_commit_ts_too_small() &&
        error.commit_ts_too_small().commit_ts() <= start_.bits()) {
      return failure(Cause::kFromFuture, Code::kInvalidArgument,
                     "was never given out; use one from GetWriteIds");
    }
    return absl::OkStatus();
  }

  void Build(const meta::v1::Region&, kv::v1::Command* command) override {
    kv::v1::PrewriteRequest& request = *command->mutable_prewrite();
    kv::v1::Mutation& mutation = *request.add_mutations();
    mutation.set_key(goal().key);
    FillMutation(&mutation);
    request.set_primary_key(goal().key);
    request.set_start_ts(start_.bits());
    request.set_lock_ttl_ms(kLockTtlMs);
    request.set_mutations_hash(hash_);
    request.set_reports_forgotten(true);
    request.set_txn_size(1);
    request.set_is_one_phase(true);
    request.set_is_blind(IsBlind());
  }

  std::optional<Wait> Accept(const Answer& answer) override {
    const kv::v1::PrewriteResponse& response = answer.result.prewrite();
    if (response.has_done()) {
      TakeDone(response.done());
      return std::nullopt;
    }
    if (response.key_errors().errors().empty()) {
      GiveUp(InternalError("{}: the store refused without a reason", Describe()));
      return std::nullopt;
    }
    const errors::v1::KeyError& error = response.key_errors().errors(0);
    if (error.has_locked()) {
      core_.locks.Clear(error, goal().deadline_nanos,
                        [this, self = shared_from_this()](const absl::StatusOr<Wait>& wait) {
                          wait.ok() ? TryAgain(*wait) : GiveUp(wait.status());
                        });
      return std::nullopt;
    }
    // A rollback record stops all attempts of this write. Any other refusal stops only this
    // attempt.
    if (const absl::Status id = has_id() ? CheckId(error) : absl::OkStatus(); !id.ok()) {
      Finish(id);
    } else if (error.has_rolled_back()) {
      Fail(StatusOf(error));
    } else if (!TakeRefusal(error)) {
      GiveUp(StatusOf(error));
    }
    return std::nullopt;
  }

  void TakeDone(const kv::v1::PrewriteDone& done) {
    if (done.one_phase_commit_ts() != 0) return Finish(OutcomeOf(done));
    // The client does not resolve this lock, so the outcome is unknown.
    const std::string text =
        fmt::format("{}: the store locked the key, but did not commit the write", Describe());
    Finish(absl::UnknownError(AbslView(text)));
  }

  mvcc::Timestamp start_;
  uint64_t hash_ = 0;
  LargeWrites::Ticket ticket_;
  Done<Outcome> done_;
};

class WriteCall final : public PrewriteCall<WriteOutcome> {
 public:
  WriteCall(Core& core, Goal goal, WriteRequest request, Done<WriteOutcome> done)
      : PrewriteCall(core, std::move(goal), std::move(done)), request_(std::move(request)) {}

 private:
  void FillMutation(kv::v1::Mutation* mutation) const override {
    if (request_.kind == WriteRequest::Kind::kDelete) {
      mutation->set_kind(kv::v1::MUTATION_KIND_DELETE);
      return;
    }
    mutation->set_kind(kv::v1::MUTATION_KIND_PUT);
    mutation->set_value(request_.value);
    mutation->set_expiry_ms(request_.expiry_ms);
    if (!NeedsTime()) return;
    Environment& environment = core_.environment;
    mutation->set_expiry_ms(*environment.pd_clock.Millis(environment.now_nanos()) +
                            request_.ttl_ms);
  }

  bool NeedsTime() const override { return request_.ttl_ms != 0; }

  bool IsBlind() const override { return !request_.snapshot.has_value(); }

  WriteOutcome OutcomeOf(const kv::v1::PrewriteDone& done) const override {
    return Committed{.at = mvcc::Timestamp(done.one_phase_commit_ts())};
  }

  bool TakeRefusal(const errors::v1::KeyError& error) override {
    if (IsBlind() || !error.has_write_conflict()) return false;
    // The newer version stops every attempt of this write.
    Finish(WriteOutcome(
        Conflict{.other_commit = mvcc::Timestamp(error.write_conflict().conflict_commit_ts())}));
    return true;
  }

  const WriteRequest request_;
};

class AddCall final : public PrewriteCall<AddOutcome> {
 public:
  AddCall(Core& core, Goal goal, AddRequest request, Done<AddOutcome> done)
      : PrewriteCall(core, std::move(goal), std::move(done)), request_(std::move(request)) {}

 private:
  void FillMutation(kv::v1::Mutation* mutation) const override {
    mutation->set_kind(kv::v1::MUTATION_KIND_ADD);
    mutation->set_delta(request_.delta);
    mutation->set_add_header(request_.header);
  }

  bool IsBlind() const override { return true; }

  AddOutcome OutcomeOf(const kv::v1::PrewriteDone& done) const override {
    return Sum{.value = done.sums_size() > 0 ? done.sums(0) : 0,
               .commit = mvcc::Timestamp(done.one_phase_commit_ts())};
  }

  bool TakeRefusal(const errors::v1::KeyError& error) override {
    if (!error.has_cannot_add()) return false;
    if (has_open_attempt() && !has_id()) {
      // The open attempt may still arrive. By then the key may have a value that can be added to.
      GiveUp(FailedPreconditionError("the value of the key is not an integer that can be changed"));
      return true;
    }
    switch (error.cannot_add().reason()) {
      case errors::v1::CANNOT_ADD_REASON_OTHER_HEADER:
        Refuse(AddOutcome(CannotAdd::kOtherHeader));
        return true;
      case errors::v1::CANNOT_ADD_REASON_NOT_AN_INTEGER:
        Refuse(AddOutcome(CannotAdd::kNotAnInteger));
        return true;
      case errors::v1::CANNOT_ADD_REASON_OUT_OF_RANGE:
        Refuse(AddOutcome(CannotAdd::kOutOfRange));
        return true;
      default:
        return false;
    }
  }

  const AddRequest request_;
};

absl::Status CheckWriteId(mvcc::Timestamp id) {
  if (id != mvcc::Timestamp::Max()) return absl::OkStatus();
  return WithCause(Cause::kFromFuture,
                   InvalidArgumentError("{} is not an ID from GetWriteIds", id.bits()));
}

absl::Status CheckWrite(const Core& core, const WriteRequest& request) {
  RETURN_IF_ERROR(CheckWriteId(request.id));
  if (request.snapshot && request.id != mvcc::Timestamp()) {
    return InvalidArgumentError("a write can have a snapshot or an ID, but not both");
  }
  if (request.ttl_ms != 0 && (request.kind != WriteRequest::Kind::kPut || request.expiry_ms != 0)) {
    return InvalidArgumentError("only a put without an expiry time can have a time to live");
  }
  if (request.ttl_ms > kWriteTtlMsMax) {
    return InvalidArgumentError("a time to live of {} ms is above 1,000 years; use 0 for no expiry",
                                request.ttl_ms);
  }
  if (request.value.size() > kValueBytesMax) {
    return InvalidArgumentError("a value can have at most {} bytes; this one has {}",
                                kValueBytesMax, request.value.size());
  }
  if (request.snapshot && !request.snapshot->is_issued()) {
    return InvalidArgumentError("the snapshot of a write must be a timestamp from PD, not {}",
                                request.snapshot->bits());
  }
  return mvcc::CheckKey(request.key, core.environment.options.key_owner);
}

absl::Status CheckAdd(const Core& core, const AddRequest& request) {
  RETURN_IF_ERROR(CheckWriteId(request.id));
  if (request.header.size() > kHeaderBytesMax) {
    return InvalidArgumentError(
        "the header of an integer can have at most {} bytes; this one has {}", kHeaderBytesMax,
        request.header.size());
  }
  return mvcc::CheckKey(request.key, core.environment.options.key_owner);
}

uint64_t HashOfWrite(const WriteRequest& request) {
  if (request.id == mvcc::Timestamp()) return 0;
  if (request.kind == WriteRequest::Kind::kDelete) return HashOfWrite("delete", "");
  return HashOfWrite(fmt::format("put {} {}", request.expiry_ms, request.ttl_ms), request.value);
}

// A write uses its snapshot as its start timestamp, so each write needs a different snapshot.
absl::Status TakeSnapshot(Core& core, const WriteRequest& request) {
  if (!request.snapshot) return absl::OkStatus();
  const std::hash<std::string> hash;
  const uint64_t what = hash(request.key) ^ hash(request.value) * 3 ^ request.expiry_ms * 5 ^
                        static_cast<uint64_t>(request.kind) * 7 ^ request.ttl_ms * 11;
  if (core.used_starts.Take(*request.snapshot, what)) return absl::OkStatus();
  return InvalidArgumentError(
      "snapshot {} was already used for another write: get a new timestamp for each write",
      request.snapshot->bits());
}

}  // namespace

void StartWrite(Core& core, WriteRequest request, Done<WriteOutcome> done) {
  const bool is_repeat = request.snapshot && core.used_starts.Has(*request.snapshot);
  absl::Status status = CheckWrite(core, request);
  if (status.ok()) status = TakeSnapshot(core, request);
  if (!Begin(core, status, done)) return;
  auto start = [&core, is_repeat, done = std::move(done)](WriteRequest admitted,
                                                          LargeWrites::Ticket ticket) mutable {
    const mvcc::Timestamp id = admitted.snapshot.value_or(admitted.id);
    const uint64_t hash = HashOfWrite(admitted);
    const auto call = std::make_shared<WriteCall>(
        core,
        WriteCall::Goal{.key = admitted.key,
                        .is_write = true,
                        .deadline_nanos = core.environment.DeadlineAfter(admitted.timeout)},
        std::move(admitted), std::move(done));
    call->set_ticket(ticket);
    if (is_repeat) call->NoteOpenAttempt();
    call->set_hash(hash);
    call->Start(id);
  };
  StartInTurn(core, request.key, request.value.size(), request, std::move(start));
}

void StartAdd(Core& core, AddRequest request, Done<AddOutcome> done) {
  if (!Begin(core, CheckAdd(core, request), done)) return;
  const mvcc::Timestamp id = request.id;
  const uint64_t hash = id == mvcc::Timestamp()
                            ? 0
                            : HashOfWrite(fmt::format("add {}", request.delta), request.header);
  const auto call = std::make_shared<AddCall>(
      core,
      AddCall::Goal{.key = request.key,
                    .is_write = true,
                    .deadline_nanos = core.environment.DeadlineAfter(request.timeout)},
      std::move(request), std::move(done));
  call->set_hash(hash);
  call->Start(id);
}

void StartGetWriteIds(Core& core, uint32_t count, absl::Duration timeout, Done<WriteIds> done) {
  if (!Begin(core, absl::OkStatus(), done)) return;

  struct Batch {
    WriteIds answer;
    uint32_t missing;
    Done<WriteIds> done;
  };

  count = std::clamp(count, 1U, kWriteIdsMax);
  const auto batch = std::make_shared<Batch>(Batch{
      .answer = {.ids = {}, .life = kWriteIdLife}, .missing = count, .done = std::move(done)});
  const uint64_t deadline_nanos = core.environment.DeadlineAfter(timeout);
  for (uint32_t i = 0; i < count; ++i) {
    core.timestamps.Get(deadline_nanos, [&core, batch](const absl::StatusOr<mvcc::Timestamp>& id) {
      if (id.ok()) batch->answer.ids.push_back(*id);
      if (--batch->missing > 0) return;
      batch->answer.ids.empty() ? End<WriteIds>(core, batch->done, id.status())
                                : End<WriteIds>(core, batch->done, std::move(batch->answer));
    });
  }
}

}  // namespace nokv::client
