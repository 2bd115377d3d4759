#include "cmd/serve/old_locks.h"

#include <spdlog/spdlog.h>

#include <algorithm>

namespace nokv::serve {

void OldLocks::Offer(const std::vector<OldLockRegion>& regions) {
  MutexLock lock(calls_->mutex);
  if (!waiting_.empty() || calls_->running > 0) return;
  calls_->has_warned = false;
  waiting_ = regions;
}

void OldLocks::Tick() {
  if (waiting_.empty()) return;
  size_t count = 0;
  {
    MutexLock lock(calls_->mutex);
    count = std::min(waiting_.size(), kOldLockCallsMax - calls_->running);
    calls_->running += count;
  }
  for (; count > 0; --count) {
    Start(waiting_.back());
    waiting_.pop_back();
  }
}

void OldLocks::Start(const OldLockRegion& region) {
  resolve_({.start = region.start_key,
            .end = region.end_key,
            .started_before = mvcc::Timestamp(region.gc_limit_ts)},
           [calls = calls_, id = region.id](const absl::StatusOr<size_t>& resolved) {
             bool should_warn = false;
             {
               MutexLock lock(calls->mutex);
               --calls->running;
               should_warn = !resolved.ok() && !std::exchange(calls->has_warned, true);
             }
             if (!should_warn) return;
             spdlog::warn("region {}: old versions stay until its old locks are resolved: {}", id,
                          StdView(resolved.status().message()));
           });
}

}  // namespace nokv::serve
