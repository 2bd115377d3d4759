// Decides a prewritten transaction: commits or rolls back its primary key.
#include "lib/auth/users/author.h"
#include "percolator/client/calls/key_call.h"
#include "percolator/client/calls/operation.h"
#include "percolator/client/cause.h"
#include "percolator/client/operations/commit_call.h"
#include "percolator/mvcc/injected_fault.h"

#include <algorithm>
#include <utility>

namespace nokv::client {
namespace {

constexpr size_t kKeysWithPrimary = 256;

// Locks expire after this time anyway.
constexpr absl::Duration kUndoTimeout = absl::Seconds(3);

// Returns the answer for a commit that goes on after `failure`.
absl::Status StillRunning(const absl::Status& failure) {
  const absl::Status unknown = absl::UnknownError(
      fmt::format("{}; it may still be committed, so repeat the call", StdView(failure.message())));
  const Cause cause = CauseOf(failure);
  return cause == Cause::kOther ? unknown : WithCause(cause, unknown);
}

}  // namespace

// Commits the primary, together with secondary keys that lie in the same region.
class CommitCall::PrimaryCommit final : public RegionCall {
 public:
  PrimaryCommit(std::shared_ptr<CommitCall> whole, mvcc::Timestamp commit)
      : RegionCall(whole->core_,
                   {.key = whole->primary(), .deadline_nanos = whole->deadline_nanos()}),
        whole_(std::move(whole)),
        commit_(commit) {}

  void Start() { Locate(); }

 private:
  void Build(const meta::v1::Region& region, kv::v1::Command* command) override {
    kv::v1::CommitRequest& request = *command->mutable_commit();
    const size_t end = whole_->EndOfKeys(0, whole_->request_.mutations.size(), kKeysWithPrimary);
    for (keys_ = 0; keys_ < end && Contains(region, whole_->KeyAt(keys_)); ++keys_) {
      request.add_keys(whole_->request_.mutations[keys_].key);
    }
    SetTransaction(whole_->transaction_, request);
    request.set_commit_ts(commit_.bits());
    request.set_trust_commit_ts(true);
    request.set_is_exact(whole_->checks_reads());
    if (!whole_->request_.keeps_turn) request.set_turn_owner(whole_->request_.turn_owner);
  }

  std::optional<Wait> Accept(const Answer& answer) override {
    const kv::v1::CommitResponse& response = answer.result.commit();
    if (response.has_done()) {
      whole_->TakeCommitted(mvcc::Timestamp(response.done().commit_ts()), keys_);
    } else if (response.key_error().has_commit_ts_too_small()) {
      // Readers have raised `min_commit_ts`, which never goes down. So no earlier attempt can
      // commit. The leader now lets further readers wait, unless it runs an older program.
      whole_->is_commit_open_ = false;
      const bool gives_way = std::exchange(whole_->was_pushed_, true) && whole_->has_met_older_;
      gives_way
          ? whole_->RollBack(CommitOutcome(Conflict{.other_commit = {}, .key = whole_->primary()}))
          : whole_->TakeCommitTimestamp();
    } else {
      // The lock is gone. The rollback finds out whether the transaction was committed.
      whole_->is_commit_open_ |= has_open_attempt();
      whole_->RollBack(response.key_error().has_lock_not_found()
                           ? absl::StatusOr<CommitOutcome>(Aborted{})
                           : StatusOf(response.key_error()));
    }
    return std::nullopt;
  }

  void Fail(const absl::Status& status) override {
    const bool is_time_up = absl::IsUnavailable(status) || absl::IsUnknown(status);
    is_time_up ? whole_->Tell(status) : whole_->RollBack(status);
  }

  WriteDeadline* write_deadline() override { return &whole_->deadline_; }

  std::string Describe() const override { return whole_->Describe(); }

  const std::shared_ptr<CommitCall> whole_;
  const mvcc::Timestamp commit_;
  size_t keys_ = 0;
};

// All keys are locked before the client asks for the commit timestamp. So every reader with a
// higher timestamp finds the locks.
void CommitCall::TakeCommitTimestamp() {
  phase_ = Phase::kDeciding;
  if (mvcc::Injected(mvcc::Fault::kEarlyCommitTimestamp)) return CommitPrimary(sent_after_);
  core_.timestamps.GetForCommit(
      deadline_nanos(), [this, self = self()](const absl::StatusOr<mvcc::Timestamp>& commit) {
        if (!commit.ok()) return Tell(commit.status());
        checks_reads() ? CheckReads(*commit) : CommitPrimary(*commit);
      });
}

void CommitCall::CheckReads(mvcc::Timestamp commit) {
  client::CheckReads(core_,
                     {.keys = request_.read_keys,
                      .ranges = request_.read_ranges,
                      .start = transaction_.start,
                      .commit = commit,
                      .deadline_nanos = deadline_nanos(),
                      .holds_readers = was_pushed_,
                      .frozen = request_.frozen_reads},
                     [this, self = self(), commit](const absl::StatusOr<ReadVerdict>& verdict) {
                       if (absl::IsUnavailable(verdict.status())) return Tell(verdict.status());
                       if (!verdict.ok()) return RollBack(verdict.status());
                       has_met_older_ = verdict->has_met_older;
                       if (!verdict->conflict) return CommitPrimary(commit);
                       RollBack(CommitOutcome(*verdict->conflict));
                     });
}

void CommitCall::CommitPrimary(mvcc::Timestamp commit) {
  std::make_shared<PrimaryCommit>(self(), commit)->Start();
}

// Writes the primary's rollback record, which makes the failure final: every later attempt to
// commit the transaction fails, in this process or another one. If the transaction was already
// committed, the outcome is Committed.
void CommitCall::RollBack(const absl::StatusOr<CommitOutcome>& why) {
  phase_ = Phase::kRollingBack;
  Stop();
  if (request_.is_only_call && !is_commit_open_ && why.ok()) FreeSecondaries();
  SendRollback(deadline_nanos(),
               [this, self = self(), why](const absl::StatusOr<kv::v1::CommandResult>& result) {
                 TakeRollback(why, result);
               });
}

void CommitCall::SendRollback(uint64_t deadline_nanos, Done<kv::v1::CommandResult> done) {
  KeyCommand call{.goal = {.key = primary(), .deadline_nanos = deadline_nanos},
                  .command = {},
                  .what = fmt::format("rollback of transaction {}", transaction_.start.bits())};
  kv::v1::BatchRollbackRequest& request = *call.command.mutable_batch_rollback();
  request.add_keys(primary());
  request.set_primary_key(primary());
  SetTransaction(transaction_, request);
  if (transaction_.author == 0) request.mutable_context()->set_author(users::kCallerAsAuthor);
  Send(core_, std::move(call), std::move(done));
}

void CommitCall::TakeRollback(const absl::StatusOr<CommitOutcome>& why,
                              const absl::StatusOr<kv::v1::CommandResult>& result) {
  const auto unknown = [this](const absl::Status& cause) {
    return absl::UnknownError(
        fmt::format("{}: not known whether it was done: {}", Describe(), StdView(cause.message())));
  };
  if (!result.ok()) {
    const absl::Status& failure = result.status();
    const bool looks_final = !absl::IsUnavailable(failure) && !IsAboutClient(failure);
    const bool would_mislead = is_commit_open_ || (looks_final && !request_.is_only_call);
    return Tell(would_mislead ? unknown(failure) : failure);
  }
  const kv::v1::BatchRollbackResponse& response = result->batch_rollback();
  if (response.has_key_error()) {
    const absl::Status failure = StatusOf(response.key_error());
    const bool is_unknown = is_commit_open_ && response.key_error().has_outcome_forgotten();
    return Tell(is_unknown ? WithCause(Cause::kOutcomeForgotten, unknown(failure)) : failure);
  }
  if (response.done().commit_ts() != 0) {
    return TakeCommitted(mvcc::Timestamp(response.done().commit_ts()), 0);
  }
  FreeSecondaries();
  Tell(why);
}

void CommitCall::TakeCommitted(mvcc::Timestamp commit, size_t committed_keys) {
  final_ = commit;
  clean_keys_ = std::max(clean_keys_, committed_keys);
  Tell(CommitOutcome(Committed{.at = commit}));
}

void CommitCall::Tell(absl::StatusOr<CommitOutcome> outcome) {
  if (phase_ == Phase::kOver) return;
  const bool was_rolling_back = std::exchange(phase_, Phase::kOver) == Phase::kRollingBack;
  Stop();
  const bool is_unavailable = absl::IsUnavailable(outcome.status());
  if (may_have_locks_ && (is_unavailable || absl::IsUnknown(outcome.status()))) {
    if (was_rolling_back || is_finishing_ || request_.is_only_call) {
      // If no other call can commit the transaction, it has ended, even without a rollback record.
      if (request_.is_only_call && !has_tried_one_phase_ && is_unavailable) FreeSecondaries();
      UndoLater();
    } else if (request_.finish_timeout > absl::ZeroDuration()) {
      outcome = StillRunning(outcome.status());
      FinishLater();
    }
  }
  core_.large_writes.Leave(std::exchange(ticket_, {}), outcome.ok());
  deadline_.End<CommitOutcome>(core_, std::move(done_), std::move(outcome));
  if (request_.memory != nullptr) {
    for (Mutation& mutation : request_.mutations) std::string().swap(mutation.value);
    core_.environment.gate->Leave([memory = std::move(request_.memory)] {});
  }
  if (is_finishing_) core_.gc_hold.Remove(transaction_.start);
  Clean();
}

// Repeats the commit as an operation of its own, for which nobody waits.
void CommitCall::FinishLater() {
  request_.timeout = request_.finish_timeout;
  const auto call = std::make_shared<CommitCall>(core_, std::exchange(request_, {}),
                                                 transaction_.mutations_hash, [](const auto&) {});
  call->is_finishing_ = call->may_have_locks_ = true;
  call->is_first_command_ = false;
  call->has_own_locks_ = has_own_locks_;
  ++core_.operations;
  core_.gc_hold.Add(transaction_.start);
  call->StartPrewrites();
}

// Rolls the primary back after the answer, unless it is committed. The other keys follow it.
void CommitCall::UndoLater() {
  SendRollback(core_.environment.DeadlineAfter(kUndoTimeout),
               [this, self = self()](const absl::StatusOr<kv::v1::CommandResult>& result) {
                 if (!result.ok() || !result->batch_rollback().has_done()) return;
                 final_ = mvcc::Timestamp(result->batch_rollback().done().commit_ts());
                 Clean();
               });
}

// Call this once it is certain that no attempt of the transaction has committed or can commit.
void CommitCall::FreeSecondaries() {
  final_ = mvcc::Timestamp();
  clean_keys_ = std::max<size_t>(clean_keys_, 1);
  Clean();
}

// Commits the remaining keys in the background, or removes their locks.
void CommitCall::Clean() {
  if (!has_ended_ || !final_ || clean_keys_ >= request_.mutations.size()) return;
  Cleaning cleaning{.transaction = transaction_,
                    .commit = *final_,
                    .turn_owner = request_.keeps_turn ? 0 : request_.turn_owner};
  // Keys of a region without a leader would hold up the cleaning of all others.
  Cleaning failing = cleaning;
  std::optional<Target> target;
  for (size_t i = clean_keys_; i < request_.mutations.size(); ++i) {
    if (!target || !Contains(*target->region, KeyAt(i))) target = core_.cache.Find(KeyAt(i));
    (target && target->is_failing ? failing : cleaning)
        .keys.push_back(std::move(request_.mutations[i].key));
  }
  clean_keys_ = request_.mutations.size();
  core_.cleaner.Clean(std::move(cleaning));
  core_.cleaner.CleanIfIdle(std::move(failing));
}

}  // namespace nokv::client
