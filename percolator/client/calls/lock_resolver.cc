#include "percolator/client/calls/lock_resolver.h"

#include "percolator/client/calls/core.h"
#include "percolator/client/calls/key_call.h"
#include "percolator/client/calls/operation.h"
#include "percolator/client/cause.h"
#include "percolator/mvcc/reader.h"

#include <algorithm>
#include <utility>

namespace nokv::client {
namespace {

// Decides what to do if the status request has failed. If the transaction's outcome is no longer
// known, the operation waits until garbage collection has removed the lock.
absl::StatusOr<Wait> WaitAfter(const absl::Status& failure) {
  if (CauseOf(failure) == Cause::kOutcomeForgotten) return Wait::kLocked;
  return failure;
}

}  // namespace

void LockResolver::Pass(const errors::v1::KeyError& error, ReadPoint& read, uint64_t deadline_nanos,
                        Next next) {
  if (read.guard) {
    return next(FailedPreconditionError("key {} is locked; read it at a timestamp",
                                        mvcc::ShowKey(error.key())));
  }
  if (read.at == mvcc::Timestamp::Max()) {
    // Read at `now` - 1, which includes everything that was committed before the read began. The
    // lock's transaction can then commit at `now`, which no other transaction uses.
    core_.timestamps.Get(deadline_nanos,
                         [this, error, &read, deadline_nanos,
                          next = std::move(next)](const absl::StatusOr<mvcc::Timestamp>& now) {
                           if (!now.ok()) return next(now.status());
                           read.at = mvcc::Timestamp(now->bits() - 1);
                           Pass(error, read, deadline_nanos, next);
                         });
    return;
  }
  // A store without any space can't push or remove a lock. The read waits for another leader.
  next = [resume = std::move(next)](const absl::StatusOr<Wait>& wait) {
    CauseOf(wait.status()) == Cause::kDiskFull ? resume(Wait::kLocked) : resume(wait);
  };
  const MetLock lock(error);
  if (lock.is_hidden) return PassThroughStore(lock, read, deadline_nanos, std::move(next));
  statuses_.Ask(lock, read.at, deadline_nanos,
                [this, lock, &read, deadline_nanos,
                 next = std::move(next)](const absl::StatusOr<OtherStatus>& status) {
                  if (absl::IsPermissionDenied(status.status())) {
                    return PassThroughStore(lock, read, deadline_nanos, next);
                  }
                  if (!status.ok()) return next(WaitAfter(status.status()));
                  if (status->IsInvisibleAt(read.at)) return PassOver(lock, *status, read, next);
                  if (!status->is_final()) return next(Wait::kLocked);
                  Resolve(lock, *status, read.is_of_many_keys, deadline_nanos, next);
                });
}

void LockResolver::PassOver(const MetLock& lock, const OtherStatus& status, ReadPoint& read,
                            const Next& next) {
  const ReadPoint::Ignored transaction{.start = lock.transaction.start, .tag = lock.tag};
  const bool is_known =
      std::find(read.ignored.begin(), read.ignored.end(), transaction) != read.ignored.end();
  // Another command of the same read has already found out the status, after this one was sent. So
  // send this one again without a wait. If the store refuses it again, kHint waits from the second
  // time on.
  if (is_known) return next(Wait::kHint);
  if (read.ignored.size() == mvcc::kIgnoredMax) read.ignored.erase(read.ignored.begin());
  read.ignored.push_back(transaction);
  // A live owner removes its locks itself, so clean up only expired locks.
  const std::optional<uint64_t> now_ms =
      core_.environment.pd_clock.Millis(core_.environment.now_nanos());
  if (status.is_final() && now_ms && lock.HasExpired(*now_ms)) {
    cleaner_.CleanRegion(lock, status.commit);
  }
  next(Wait::kNone);
}

void LockResolver::Clear(const errors::v1::KeyError& error, uint64_t deadline_nanos, Next next,
                         IfForgotten if_forgotten) {
  const MetLock lock(error);
  if (lock.is_hidden) return ClearThroughStore(lock, deadline_nanos, std::move(next));
  statuses_.Ask(lock, mvcc::Timestamp(), deadline_nanos,
                [this, lock, deadline_nanos, if_forgotten,
                 next = std::move(next)](const absl::StatusOr<OtherStatus>& status) {
                  if (absl::IsPermissionDenied(status.status())) {
                    return ClearThroughStore(lock, deadline_nanos, next);
                  }
                  if (if_forgotten == IfForgotten::kRollBack &&
                      CauseOf(status.status()) == Cause::kOutcomeForgotten) {
                    return Resolve(lock, {.state = OtherStatus::State::kRolledBack},
                                   /*is_of_many_keys=*/false, deadline_nanos, next);
                  }
                  if (!status.ok()) return next(WaitAfter(status.status()));
                  if (!status->is_final()) return next(Wait::kLocked);
                  Resolve(lock, *status, /*is_of_many_keys=*/false, deadline_nanos, next);
                });
}

void LockResolver::Settle(const MetLock& lock, const SettleRequest& request,
                          Done<SettledLock> done) {
  const uint64_t deadline_nanos = core_.environment.DeadlineAfter(request.timeout);
  if (lock.is_hidden) {
    return AskStore(lock, request.reader, request.is_of_many_keys, deadline_nanos, std::move(done));
  }
  statuses_.Ask(lock, request.reader, deadline_nanos,
                [this, lock, request, deadline_nanos,
                 done = std::move(done)](const absl::StatusOr<OtherStatus>& status) {
                  if (!status.ok()) return done(status.status());
                  if (!status->is_final()) return done(SettledLock{.min_commit = status->commit});
                  Resolve(lock, *status, request.is_of_many_keys, deadline_nanos,
                          [done](const absl::StatusOr<Wait>& wait) {
                            if (!wait.ok()) return done(wait.status());
                            done(SettledLock{.is_gone = *wait == Wait::kNone});
                          });
                });
}

void LockResolver::PassThroughStore(const MetLock& lock, ReadPoint& read, uint64_t deadline_nanos,
                                    Next next) {
  AskStore(lock, read.at, read.is_of_many_keys, deadline_nanos,
           [this, lock, &read, next = std::move(next)](const absl::StatusOr<SettledLock>& settled) {
             if (!settled.ok()) return next(WaitAfter(settled.status()));
             if (settled->is_gone) return next(Wait::kNone);
             const OtherStatus alive{.state = OtherStatus::State::kAlive,
                                     .commit = settled->min_commit};
             alive.IsInvisibleAt(read.at) ? PassOver(lock, alive, read, next) : next(Wait::kLocked);
           });
}

void LockResolver::ClearThroughStore(const MetLock& lock, uint64_t deadline_nanos, Next next) {
  AskStore(lock, mvcc::Timestamp(), /*is_of_many_keys=*/false, deadline_nanos,
           [next = std::move(next)](const absl::StatusOr<SettledLock>& settled) {
             if (!settled.ok()) return next(WaitAfter(settled.status()));
             next(settled->is_gone ? Wait::kNone : Wait::kLocked);
           });
}

void LockResolver::AskStore(const MetLock& lock, mvcc::Timestamp reader, bool is_of_many_keys,
                            uint64_t deadline_nanos, Done<SettledLock> done) {
  KeyCommand call{.goal = {.key = lock.key, .deadline_nanos = deadline_nanos},
                  .command = {},
                  .what = fmt::format("status of transaction {}", lock.transaction.start.bits())};
  kv::v1::SettleLockRequest& request = *call.command.mutable_settle_lock();
  request.set_key(lock.key);
  request.set_start_ts(lock.transaction.start.bits());
  request.set_caller_start_ts(reader.bits());
  request.set_is_of_many_keys(is_of_many_keys);
  Send(core_, std::move(call),
       [done = std::move(done)](const absl::StatusOr<kv::v1::CommandResult>& result) {
         if (!result.ok()) return done(result.status());
         const kv::v1::SettleLockResponse& response = result->settle_lock();
         if (response.has_key_error()) return done(StatusOf(response.key_error()));
         done(SettledLock{.is_gone = response.has_gone(),
                          .min_commit = mvcc::Timestamp(response.alive().min_commit_ts())});
       });
}

void LockResolver::Resolve(const MetLock& lock, const OtherStatus& status, bool is_of_many_keys,
                           uint64_t deadline_nanos, Next next) {
  KeyCommand call{
      .goal = {.key = lock.key, .deadline_nanos = deadline_nanos},
      .command = {},
      .what = fmt::format("removal of a lock of transaction {}", lock.transaction.start.bits())};
  kv::v1::ResolveLockRequest& request = *call.command.mutable_resolve_lock();
  SetTransaction(lock.transaction, request);
  request.set_commit_ts(status.commit.bits());
  request.set_trust_commit_ts(true);
  if (is_of_many_keys && lock.txn_size > 1) {
    request.set_primary_key(lock.primary);
  } else {
    request.add_keys(lock.key);
  }
  Send(core_, std::move(call),
       [this, lock, deadline_nanos,
        next = std::move(next)](const absl::StatusOr<kv::v1::CommandResult>& result) {
         if (absl::IsPermissionDenied(result.status())) {
           return ClearThroughStore(lock, deadline_nanos, next);
         }
         if (!result.ok()) return next(result.status());
         if (!result->resolve_lock().has_key_error()) return next(Wait::kNone);
         next(WaitAfter(StatusOf(result->resolve_lock().key_error())));
       });
}

}  // namespace nokv::client
