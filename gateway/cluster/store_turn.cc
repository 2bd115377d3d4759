#include "gateway/cluster/store_turn.h"

#include "engine/base/mutex.h"
#include "percolator/client/routing/timer.h"

#include <algorithm>
#include <atomic>
#include <functional>
#include <utility>

namespace nokv::cluster {
namespace {

// A store answers a waiting request every second.
constexpr absl::Duration kQueueSilenceMax = absl::Seconds(3);

// An event loop that has not run for so many intervals hangs, and loses its turns.
constexpr int kStalledIntervalsMax = 20;

}  // namespace

// Thread-safety: safe.
class StoreTurn::Held : public std::enable_shared_from_this<Held> {
 public:
  Held(client::Client& client, Task& task, client::TurnKeys keys)
      : client_(client),
        keys_(std::move(keys)),
        owner_(client.RandomNumber() | 1),
        probe_loop_(task.Expect<bool>([stalls = stalls_](const auto&) { *stalls = 0; })) {}

  const client::TurnKeys& keys() const { return keys_; }

  uint64_t owner() const { return owner_; }

  void KeepLater() {
    client_.timer().After(client::kKeepTurnsInterval, [weak = weak_from_this()] {
      if (const std::shared_ptr<Held> self = weak.lock()) self->Keep();
    });
  }

  // The client is not used after this call.
  void Stop() {
    const MutexLock lock(mutex_);
    is_stopped_ = true;
  }

 private:
  void Keep() {
    const MutexLock lock(mutex_);
    if (is_stopped_ || ++*stalls_ > kStalledIntervalsMax) return;
    client_.KeepTurns(keys_, owner_);
    probe_loop_(true);
    KeepLater();
  }

  client::Client& client_;
  const client::TurnKeys keys_;
  const uint64_t owner_;
  const std::shared_ptr<std::atomic<int>> stalls_ = std::make_shared<std::atomic<int>>(0);
  const client::Done<bool> probe_loop_;
  Mutex mutex_;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

void StoreTurn::Take(client::TurnKeys keys, absl::Duration timeout,
                     absl::FunctionRef<bool()> goes_on) {
  ++context_.contention.turns;
  held_ = std::make_shared<Held>(context_.client, task_, std::move(keys));
  const auto is_queued = std::make_shared<std::atomic<bool>>(false);
  const Future<client::Turn> answer = task_.Ask<client::Turn>([&](auto done) {
    context_.client.TakeTurns({.keys = held_->keys(),
                               .owner = held_->owner(),
                               .timeout = std::max(timeout, kQueueSilenceMax),
                               .on_queued = [is_queued] { return *is_queued = true; }},
                              std::move(done));
  });
  const uint64_t end_nanos = context_.clock.MonotonicNanos() + Nanos(timeout);
  while (!answer->has_value()) {
    if (!*is_queued && context_.clock.MonotonicNanos() >= end_nanos) return Release();
    task_.Suspend();
    if (*is_queued && !goes_on()) return Release();
  }
  answer->value().ok() ? held_->KeepLater() : held_.reset();
}

uint64_t StoreTurn::owner() const { return is_held() ? held_->owner() : 0; }

bool StoreTurn::Covers(const std::string& key) const {
  if (!is_held()) return false;
  const auto has_key = [&key](const client::KeyRange& range) {
    return range.start <= key && key < range.end;
  };
  return std::ranges::binary_search(held_->keys().write_keys, key) ||
         std::ranges::any_of(held_->keys().write_ranges, has_key);
}

void StoreTurn::PassTo(client::CommitRequest& request) {
  if (!is_held()) return;
  held_->Stop();
  request.turn_owner = held_->owner();
  request.turn = held_->keys();
  held_.reset();
}

void StoreTurn::Release() {
  if (!is_held()) return;
  held_->Stop();
  context_.client.ReleaseTurns(held_->keys(), held_->owner());
  held_.reset();
}

}  // namespace nokv::cluster
