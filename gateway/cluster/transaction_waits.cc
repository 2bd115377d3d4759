// The part of Transaction through which its commands wait for data.
#include "gateway/cluster/committer.h"
#include "gateway/cluster/shared/absent_keys.h"
#include "gateway/cluster/stored_object.h"
#include "gateway/cluster/transaction.h"

#include <utility>
#include <variant>

namespace nokv::cluster {
namespace {

// A transaction lets others run after it has computed for this long.
constexpr uint64_t kSliceNanos = 10'000'000;

// A longer read gets a snapshot at once, because a write would make it begin again.
constexpr size_t kPinnedRecordsMax = 256;

backend::AddOutcome ToOutcome(const client::AddOutcome& outcome) {
  if (const auto* sum = std::get_if<client::Sum>(&outcome)) return sum->value;
  switch (std::get<client::CannotAdd>(outcome)) {
    case client::CannotAdd::kOtherHeader:
      return backend::AddRefusal::kWrongType;
    case client::CannotAdd::kNotAnInteger:
      return backend::AddRefusal::kNotAnInteger;
    case client::CannotAdd::kOutOfRange:
      break;
  }
  return backend::AddRefusal::kOverflow;
}

// Loops let others run after a short slice. So only a large argument, such as a dump that is
// checked and parsed, takes this long in one piece.
bool HasComputedLong(const Context& context, const Task& task) {
  return task.running_nanos() > Nanos(context.options.command_timeout / 4);
}

}  // namespace

absl::Status Transaction::RequireSnapshot() {
  if (HasComputedLong(context_, task_)) NoteProgress();
  RETURN_IF_ERROR(refusal_);
  if (data_.snapshot()) return absl::OkStatus();
  wants_snapshot_ = true;
  return absl::CancelledError("the command needs a snapshot");
}

absl::Status Transaction::RequireRecords(size_t records) {
  if (data_.is_pinned()) return data_.is_much() ? RequireSnapshot() : absl::OkStatus();
  const bool may_pin = !data_.snapshot() && !wants_snapshot_ && records <= kPinnedRecordsMax &&
                       may_read_newest() && MayPin();
  if (may_pin && pinned_.PinConfirmed(plan_.members.front().run.keys.front()))
    return absl::OkStatus();
  return RequireSnapshot();
}

absl::Status Transaction::RequireTime() {
  if (!data_.is_pinned()) return RequireSnapshot();
  pinned_.NoteUseOfTime();
  if (pinned_.now_ms()) return absl::OkStatus();
  wants_time_ = true;
  return absl::CancelledError("the command needs the time");
}

bool Transaction::may_read_newest() const {
  const Run& first = plan_.members.front().run;
  return (plan_.commands == 1 || first.is_single_read) && !first.may_write && refusal_.ok();
}

absl::Status Transaction::Await(absl::FunctionRef<bool()> has_arrived) {
  if (HasComputedLong(context_, task_)) NoteProgress();
  if (data_.wanted() > 0) {
    if (data_.snapshot() && dry_runs_.IsWorthIt(steps_)) DoDryRun();
    data_.Request();
    AwaitMost();
  }
  while (!has_arrived()) {
    RETURN_IF_ERROR(CheckPatience());
    Pause(&Task::Suspend);
  }
  is_repeating_ = std::exchange(progress_, data_.progress()) == data_.progress();
  NoteProgress();
  while (plan_.commands == 1 && data_.must_wait() && !deadline_.has_passed()) {
    Pause(&Task::Suspend);
    NoteProgress();
  }
  return data_.is_much() ? CheckPatience() : absl::OkStatus();
}

// A command that is large by nature gets its timeout anew, unless it only reads the same again.
void Transaction::NoteProgress() {
  if (plan_.commands > 1 || is_repeating_) return;
  if (!data_.is_much() && !IsLarge(*keyspace_) && !HasComputedLong(context_, task_)) return;
  deadline_.Extend();
  if (data_.snapshot() && !std::exchange(keeps_snapshot_, true)) {
    context_.client.KeepSnapshot(*data_.snapshot());
  }
}

// Waits for the last requests, but not for a region that doesn't answer.
void Transaction::AwaitMost() {
  const uint64_t end_nanos = context_.clock.MonotonicNanos() + Nanos(Tasks::kTick);
  while (!data_.has_arrived() && context_.clock.MonotonicNanos() < end_nanos) Pause(&Task::Suspend);
}

void Transaction::DoDryRun() {
  const uint64_t begin_nanos = context_.clock.MonotonicNanos() - task_.waited_nanos();
  const size_t wanted = data_.wanted();
  DryRunFetcher fetcher(DryRuns::StepsMax(steps_), [this] {
    if (task_.running_nanos() > kSliceNanos) Pause(&Task::Yield);
    return deadline_.has_passed() ? absl::CancelledError("the time is used up") : CheckPatience();
  });
  TransactionKeyspace keyspace(context_, data_, fetcher, NowMs());
  for (size_t i = 0; i < commands_.size() && fetcher.Step(1).ok(); ++i) {
    keyspace.BeginCommand(i);
    BatchOf(i).Try(commands_[i].index, keyspace);
  }
  if (adopted_) keyspace.CacheOf(adopted_)->reset();  // It would read what the real run knows.
  keyspace.End().IgnoreError();
  dry_runs_.NoteDryRun(fetcher.steps(), data_.wanted() - wanted);
  dry_run_nanos_ += context_.clock.MonotonicNanos() - task_.waited_nanos() - begin_nanos;
}

absl::Status Transaction::Step(size_t steps) {
  steps_ += steps;
  if (steps_ < steps_checked_ + DryRunFetcher::kStepsPerCheck) return absl::OkStatus();
  steps_checked_ = steps_;
  NoteProgress();
  if (task_.running_nanos() > kSliceNanos) {
    ++slices_;
    Pause(&Task::Yield);
  }
  RETURN_IF_ERROR(CheckPatience());
  if (!deadline_.has_passed()) return absl::OkStatus();
  // A command that has had most of its time would take too long at any other time too.
  const uint64_t nanos = context_.clock.MonotonicNanos() - current_since_nanos_;
  if (plan_.commands == 1 && nanos > Nanos(context_.options.command_timeout / 2)) {
    return absl::DeadlineExceededError("the command was stopped, because it has run for too long");
  }
  return UnavailableError("not executed: other commands left too little time");
}

// Fails if the running command has kept others waiting for long enough.
absl::Status Transaction::CheckPatience() const {
  const uint64_t nanos = context_.clock.MonotonicNanos() - current_since_nanos_;
  const bool is_running = current_ < commands_.size();
  if (plan_.commands == 1 || !is_running || nanos < Nanos(context_.options.patience)) {
    return absl::OkStatus();
  }
  return absl::ResourceExhaustedError("too slow to share");
}

void Transaction::RefreshEstimate() {
  if (!refusal_.ok()) return;
  backend::CommandBatch& batch = BatchOf(current_);
  const uint64_t run = batch.CurrentRun();
  context_.estimator.Refresh(context_.client, task_, context_.options.patience);
  batch.ContinueRun(run);
}

absl::StatusOr<bool> Transaction::WasAnySet(std::span<const backend::AbsentKey> keys) {
  return HaveNewVersions(context_.client, task_, deadline_, *this, keys);
}

void Transaction::Pause(void (Task::*pause)()) {
  backend::CommandBatch& batch = BatchOf(current_);
  const uint64_t run = batch.CurrentRun();
  (task_.*pause)();
  batch.ContinueRun(run);
}

absl::StatusOr<std::optional<backend::AddOutcome>> Transaction::Add(const std::string& key,
                                                                    int64_t delta) {
  // The store would let an addition wait behind the transaction's own turn.
  if (sum_ || plan_.commands > 1 || turn_.is_held() || data_.is_pinned()) return sum_;
  RETURN_IF_ERROR(refusal_);
  const Future<client::AddOutcome> answer = task_.Ask<client::AddOutcome>([&](auto done) {
    context_.client.Add({.key = key,
                         .delta = delta,
                         .header = CounterHeader(),
                         .timeout = deadline_.TimeLeft(),
                         .will_take_turn = true},
                        std::move(done));
  });
  while (!answer->has_value()) Pause(&Task::Suspend);
  ASSIGN_OR_RETURN(const client::AddOutcome outcome, answer->value());
  sum_ = ToOutcome(outcome);
  return sum_;
}

}  // namespace nokv::cluster
