// The base of the writes that one command commits: Write, Add and WriteIf.
//
// Invariant: all attempts that may have been executed have the same start timestamp. So the write
// is executed at most once.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/calls/key_call.h"
#include "percolator/client/calls/operation.h"
#include "percolator/client/calls/region_call.h"
#include "percolator/client/cause.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace nokv::client {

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
    if (!TimestampSource::IsCommitMarked(start)) return TakeStart();
    core_.timestamps.CheckStart(start, goal().deadline_nanos,
                                [this, self = shared_from_this()](const absl::Status& status) {
                                  status.ok() ? TakeStart() : Finish(status);
                                });
  }

 protected:
  PrewriteCall(Core& core, Goal goal, Done<Outcome> done, uint64_t deadline_ms = 0)
      : RegionCall(core, std::move(goal)), deadline_(deadline_ms), done_(std::move(done)) {}

  virtual void FillMutation(kv::v1::Mutation* mutation) const = 0;
  virtual bool IsBlind() const = 0;
  virtual Outcome OutcomeOf(const kv::v1::PrewriteDone& done) const = 0;

  // If `error` is an expected outcome of this kind of write, such as a conflict, ends the call and
  // returns true. Otherwise returns false.
  virtual bool TakeRefusal(const errors::v1::KeyError& error) = 0;

  // Whether TakeRefusal() wants a conflict instead of a wait behind a turn.
  virtual bool WillTakeTurn() const = 0;

  virtual bool NeedsTime() const { return false; }

  bool has_id() const { return hash_ != 0; }

  virtual void Complete(kv::v1::PrewriteRequest&) const {}

  // An old prefetched start is good for one attempt, unless that stays open. It may lie below the
  // GC limit or a restore. And while PD is away, a write that waits here has a known outcome.
  bool must_renew() const { return may_renew_ && was_sent_ && !has_open_attempt(); }

  bool is_wanted() const override { return !must_renew(); }

  // Returns true if the call goes on with a new start timestamp.
  bool Renew(const absl::Status& status) {
    const Cause cause = CauseOf(status);
    const bool may_help = absl::IsCancelled(status) || cause == Cause::kOutcomeForgotten ||
                          cause == Cause::kBeingRestored;
    if (!must_renew() || !may_help) return false;
    may_renew_ = false;
    start_ = {};
    core_.timestamps.Get(goal().deadline_nanos, LocateAfterTimestamp());
    return true;
  }

  void Fail(const absl::Status& status) override {
    if (Renew(status)) return;
    const Cause cause = CauseOf(status);
    const bool may_pass = cause == Cause::kDiskFull || cause == Cause::kKeyTooHot ||
                          cause == Cause::kBeingRestored || cause == Cause::kRolledBack;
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
    deadline_.End<Outcome>(core_, std::move(done_), std::move(outcome));
  }

  std::string Describe() const override {
    return fmt::format("write of key {} with start timestamp {}", mvcc::ShowKey(goal().key),
                       start_.bits());
  }

 private:
  // How long the lock lives if a store can't commit the write in one phase.
  static constexpr uint64_t kLockTtlMs = 3000;

  WriteDeadline* write_deadline() override { return &deadline_; }

  void TakeStart() {
    // A time to live counts from a new timestamp. The estimate of PD's time is far behind after a
    // pause of this machine. For a deadline any timestamp will do.
    const bool lacks_time = start_ != mvcc::Timestamp() && !deadline_.is_given() &&
                            core_.timestamps.latest() == mvcc::Timestamp();
    if (NeedsTime() || lacks_time) {
      return core_.timestamps.Get(goal().deadline_nanos, LocateAfterTimestamp());
    }
    if (start_ != mvcc::Timestamp()) return Locate();
    may_renew_ = core_.timestamps.HasOnlyOldSpares();
    core_.timestamps.GetPrefetched(goal().deadline_nanos, LocateAfterTimestamp());
  }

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
    request.set_will_take_turn(WillTakeTurn());
    request.set_gives_way(WillTakeTurn() && !has_id() && !has_open_attempt());
    Complete(request);
    was_sent_ = true;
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
  bool may_renew_ = false;
  bool was_sent_ = false;
  LargeWrites::Ticket ticket_;
  WriteDeadline deadline_;
  Done<Outcome> done_;
};

}  // namespace nokv::client
