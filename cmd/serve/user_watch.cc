#include "cmd/serve/user_watch.h"

#include <utility>

namespace nokv::serve {
namespace {

// An election in PD takes less than this.
constexpr uint64_t kUsersStaleNanos = 5'000'000'000;
constexpr uint64_t kUsersLogEveryNanos = 60'000'000'000;

}  // namespace

UserWatch::UserWatch(std::unique_ptr<users::UserStore> store, std::unique_ptr<Executor> thread,
                     Clock& clock, Log log)
    : store_(std::move(store)), clock_(clock), log_(std::move(log)), thread_(std::move(thread)) {}

void UserWatch::Refresh() {
  {
    MutexLock lock(mutex_);
    if (std::exchange(is_reading_, true)) return;
  }
  thread_->Submit(Priority::kHigh, [this] { Take(store_->Read().status()); });
}

void UserWatch::Take(const absl::Status& read) {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  {
    MutexLock lock(mutex_);
    is_reading_ = false;
    if (read.ok()) return failing_since_nanos_.reset();
    if (!failing_since_nanos_) failing_since_nanos_ = now_nanos;
    const bool is_stale = now_nanos - *failing_since_nanos_ >= kUsersStaleNanos;
    if (!is_stale || now_nanos < next_log_nanos_) return;
    next_log_nanos_ = now_nanos + kUsersLogEveryNanos;
  }
  log_(fmt::format("cannot get the users from PD: {}", StdView(read.message())));
}

std::optional<daemon::Problem> UserWatch::problem() const {
  MutexLock lock(mutex_);
  if (!failing_since_nanos_) return std::nullopt;
  const uint64_t age_nanos = clock_.MonotonicNanos() - *failing_since_nanos_;
  if (age_nanos < kUsersStaleNanos) return std::nullopt;
  return daemon::Problem{
      .text = "the users can't be refreshed from PD, so this store misses their changes",
      .age = absl::Nanoseconds(static_cast<int64_t>(age_nanos))};
}

}  // namespace nokv::serve
