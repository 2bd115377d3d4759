#include "raftstore/store/peer/lock_waiters.h"

#include "percolator/mvcc/key_codec.h"
#include "raftstore/store/requests/request.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kYoungLockMs = 100;
// A command keeps this time to deal with a lock that stays.
constexpr uint64_t kTimeAfterLockWaitNanos = 250'000'000;

}  // namespace

bool MayWaitForLock(const Pending& pending, const errors::v1::Locked& lock, Shared& shared) {
  const uint64_t after = ContextOf(pending.command)->waits_for_locks_after();
  if (after == 0 || lock.start_ts() <= after) return false;
  if (pending.deadline_nanos < shared.now_nanos + kTimeAfterLockWaitNanos) return false;
  const uint64_t now_ms = shared.pd_clock.Millis(shared.now_nanos).value_or(0);
  const uint64_t start_ms = mvcc::Timestamp(lock.start_ts()).millis();
  return std::max(now_ms, start_ms) - std::min(now_ms, start_ms) < kYoungLockMs;
}

bool LockWaiters::TryAdd(std::unique_ptr<Pending>& pending, const CommandResult& answer) {
  const auto& errors = answer.prewrite().key_errors().errors();
  if (errors.empty() || !MayWaitForLock(*pending, errors[0].locked(), core_.shared)) return false;
  waiters_.push_back({.pending = std::move(pending), .lock = errors[0]});
  return true;
}

std::vector<std::unique_ptr<Pending>> LockWaiters::TakeReady() {
  std::vector<std::unique_ptr<Pending>> ready;
  if (!std::exchange(has_work_, false)) return ready;
  for (Waiter& waiter : waiters_) {
    const bool waits = core_.shared.locks.Contains(mvcc::KeyPrefix(waiter.lock.key())) &&
                       MayWaitForLock(*waiter.pending, waiter.lock.locked(), core_.shared);
    if (!waits) ready.push_back(std::move(waiter.pending));
  }
  std::erase_if(waiters_, [](const Waiter& waiter) { return waiter.pending == nullptr; });
  return ready;
}

void LockWaiters::DismissAll() {
  for (const Waiter& waiter : std::exchange(waiters_, {})) core_.Dismiss(*waiter.pending);
  has_work_ = false;
}

}  // namespace nokv::store
