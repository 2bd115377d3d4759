#include "percolator/client/calls/status_source.h"

#include "percolator/client/calls/key_call.h"
#include "percolator/client/calls/operation.h"
#include "percolator/mvcc/injected_fault.h"
#include "percolator/mvcc/lock_tag.h"

#include <absl/strings/match.h>

#include <algorithm>
#include <utility>

namespace nokv::client {
namespace {

using State = OtherStatus::State;

// Returns the status that the primary's region reports. `now` was taken from PD before the request.
// So if the primary is not locked yet, the transaction will commit above `now`.
absl::StatusOr<OtherStatus> Read(const kv::v1::CheckTxnStatusResponse& response,
                                 mvcc::Timestamp now) {
  if (response.has_key_error()) return StatusOf(response.key_error());
  if (response.has_committed()) {
    return OtherStatus{.state = State::kCommitted,
                       .commit = mvcc::Timestamp(response.committed().commit_ts())};
  }
  if (response.has_rolled_back()) return OtherStatus{.state = State::kRolledBack};
  if (response.has_missing()) return OtherStatus{.state = State::kMissing, .commit = now};
  return OtherStatus{.state = State::kAlive,
                     .commit = mvcc::Timestamp(response.alive().min_commit_ts())};
}

// Returns true if the primary key is locked as a secondary one, so by another transaction. Only a
// writer that breaks the protocol causes this. The refusal has no code.
bool LacksPrimary(const absl::Status& refusal) {
  return absl::IsInvalidArgument(refusal) &&
         absl::StrContains(refusal.message(), "is not the primary key of transaction");
}

}  // namespace

MetLock::MetLock(const errors::v1::KeyError& error)
    : key(error.key()),
      primary(error.locked().primary_key()),
      transaction{.start = mvcc::Timestamp(error.locked().start_ts()),
                  .mutations_hash = error.locked().mutations_hash(),
                  .author = error.locked().author()},
      ttl_ms(error.locked().ttl_ms()),
      txn_size(error.locked().txn_size()),
      tag(error.locked().tag()),
      is_hidden(error.locked().is_hidden()) {}

void StatusSource::Ask(const MetLock& lock, mvcc::Timestamp reader, uint64_t deadline_nanos,
                       Done done) {
  const uint64_t id = mvcc::TagOf(lock.transaction, lock.primary);
  if (const OtherStatus* known = known_.Find(id)) {
    const bool is_reader = reader != mvcc::Timestamp();
    if (known->is_final() || (is_reader && known->IsInvisibleAt(reader))) return done(*known);
  }
  Waiter waiter{.reader = reader, .deadline_nanos = deadline_nanos, .done = std::move(done)};
  const auto [entry, is_new] = questions_.try_emplace(
      id, Question{.lock = lock, .first_reader = reader, .deadline_nanos = deadline_nanos});
  Question& question = entry->second;
  question.lock.ttl_ms = std::max(question.lock.ttl_ms, lock.ttl_ms);
  question.waiters.push_back(std::move(waiter));
  Environment& environment = core_.environment;
  if (!is_new) {
    if (deadline_nanos >= question.deadline_nanos) return;
    const uint64_t now_nanos = environment.now_nanos();
    const uint64_t left_nanos = deadline_nanos > now_nanos ? deadline_nanos - now_nanos : 0;
    return environment.After(absl::Nanoseconds(static_cast<int64_t>(left_nanos)),
                             [this, id] { EndLate(id); });
  }
  // A transaction that is pushed commits at this timestamp.
  core_.timestamps.GetForCommit(deadline_nanos,
                                [this, id](const absl::StatusOr<mvcc::Timestamp>& now) {
                                  now.ok() ? AskPrimary(id, *now) : Take(id, now.status());
                                });
}

void StatusSource::AskPrimary(uint64_t id, mvcc::Timestamp now) {
  Question& question = questions_.at(id);
  const mvcc::TransactionName& name = question.lock.transaction;
  question.now = now;
  for (const Waiter& waiter : question.waiters) {
    // Leave out readers with a timestamp from the future. They would raise the transaction's
    // `min_commit_ts` into the future. Take() fails them.
    if (waiter.reader < now) question.reader = std::max(question.reader, waiter.reader);
  }
  if (mvcc::Injected(mvcc::Fault::kSecondaryLockPushed)) question.lock.primary = question.lock.key;
  KeyCommand call{.goal = {.key = question.lock.primary, .deadline_nanos = question.deadline_nanos},
                  .command = {},
                  .what = fmt::format("status of transaction {}", name.start.bits())};
  kv::v1::CheckTxnStatusRequest& request = *call.command.mutable_check_txn_status();
  request.set_primary_key(question.lock.primary);
  SetTransaction(name, request);
  request.set_caller_start_ts(question.reader.bits());
  request.set_current_ts(now.bits());
  // Ask for the rollback of a missing transaction only if the lock has expired. Before that, the
  // transaction may still lock its primary key.
  request.set_rollback_if_missing(question.lock.HasExpired(now.millis()));
  // A restore ends the transactions that it meets. They could otherwise commit into its data.
  request.set_must_end(core_.environment.options.restore_id != 0);
  Send(core_, std::move(call),
       [this, id, now](const absl::StatusOr<kv::v1::CommandResult>& result) {
         auto answer = result.ok() ? Read(result->check_txn_status(), now) : result.status();
         if (LacksPrimary(answer.status())) {
           answer = OtherStatus{.state = State::kMissing, .commit = now};
         }
         Take(id, answer);
       });
}

// Answers the waiters. Two kinds of waiters need another request: readers with a higher timestamp
// that arrived during this request, and waiters that still have time after this request has timed
// out.
void StatusSource::Take(uint64_t id, const absl::StatusOr<OtherStatus>& answer) {
  const auto entry = questions_.extract(id);
  if (entry.empty()) return;
  const Question& question = entry.mapped();
  if (answer.ok()) known_.Set(id, *answer);
  const uint64_t now_nanos = core_.environment.now_nanos();
  for (const Waiter& waiter : question.waiters) {
    const bool came_too_late = answer.ok() && !answer->is_final() &&
                               !answer->IsInvisibleAt(waiter.reader) &&
                               waiter.reader > question.reader;
    const bool has_time = absl::IsUnavailable(answer.status()) && waiter.deadline_nanos > now_nanos;
    if (came_too_late && waiter.reader == question.first_reader) {
      waiter.done(FromFutureError(waiter.reader, question.now));
    } else if (came_too_late || has_time) {
      Ask(question.lock, waiter.reader, waiter.deadline_nanos, waiter.done);
    } else {
      waiter.done(answer);
    }
  }
}

void StatusSource::EndLate(uint64_t id) {
  const auto found = questions_.find(id);
  if (found == questions_.end()) return;
  const uint64_t now_nanos = core_.environment.now_nanos();
  const mvcc::Timestamp start = found->second.lock.transaction.start;
  std::vector<Waiter> late;
  std::erase_if(found->second.waiters, [&](Waiter& waiter) {
    if (waiter.deadline_nanos > now_nanos) return false;
    late.push_back(std::move(waiter));
    return true;
  });
  for (const Waiter& waiter : late) {
    waiter.done(UnavailableError("no status of transaction {} in time", start.bits()));
  }
}

}  // namespace nokv::client
