// Runs a `Replica` with a clock, a disk and a network.
//
// Thread-safety: safe. No lock is held during I/O or callbacks.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/task_group.h"
#include "pd/group/member_options.h"
#include "pd/group/replica.h"
#include "pd/storage/pd_storage.h"

#include <absl/functional/function_ref.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace nokv::pd {

// A clock whose wall time is PD's time: the median of the voters' clocks.
class GroupClock final : public Clock {
 public:
  explicit GroupClock(Clock& own) : own_(own) {}

  void set_offset_ms(int64_t offset_ms) { offset_ms_ = offset_ms; }

  uint64_t WallMillis() override {
    return MonotonicNanos() / 1'000'000 + static_cast<uint64_t>(offset_ms_.load());
  }

  uint64_t MonotonicNanos() override { return own_.MonotonicNanos(); }

  void SleepFor(absl::Duration duration) override { own_.SleepFor(duration); }

 private:
  Clock& own_;
  std::atomic<int64_t> offset_ms_{0};
};

class Group {
 public:
  // All arguments must outlive the group. Returns FailedPrecondition if the member has another
  // address than that of `options`, unless it is the only member.
  static absl::StatusOr<std::unique_ptr<Group>> Open(const MemberOptions& options,
                                                     const MemberEnvironment& env,
                                                     PdStorage& storage, v1::MemberState state);

  // Waits for the write that is under way, and begins no other.
  void Close() { writes_.Close(); }

  // The other members learn all three arguments.
  void Tick(const meta::v1::ProcessSecurity& security,
            const std::optional<meta::v1::ScrubStatus>& scrub, const HealthFaults& faults);

  // Calls `input` under the lock, and then does the work that results.
  void Drive(absl::FunctionRef<void(Replica&)> input);

  // Calls `reader` under the lock, and returns its result.
  template <typename Reader>
  auto Read(Reader reader) {
    MutexLock lock(mutex_);
    return std::invoke(reader, std::as_const(*replica_));
  }

  // Waits for the disk.
  absl::StatusOr<v1::RecordPage> CopyRecords(const v1::CopyRecordsRequest& request);

  Clock& clock() { return clock_; }

 private:
  Group(const MemberOptions& options, const MemberEnvironment& env, PdStorage& storage,
        std::unique_ptr<Replica> replica);

  void Call(Work::Call call);
  void Write(WriteBatch write);

  const MemberOptions& options_;
  const MemberEnvironment& env_;
  PdStorage& storage_;
  GroupClock clock_;

  Mutex mutex_;
  const std::unique_ptr<Replica> replica_ ABSL_PT_GUARDED_BY(mutex_);
  // A write that has failed, perhaps because the disk is full, and when to repeat it.
  std::optional<WriteBatch> failed_write_ ABSL_GUARDED_BY(mutex_);
  uint64_t write_again_ms_ ABSL_GUARDED_BY(mutex_) = 0;

  TaskGroup writes_;  // Destroyed first, because its tasks use the other members.
};

}  // namespace nokv::pd
