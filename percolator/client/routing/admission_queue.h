// Admits large operations in the order of their arrival, while those in flight weigh less than a
// limit. So each ends soon after it has begun, however many come together. A slow cluster
// gets less: a quarter of the limit, plus the weight that has ended in about half a second.
//
// Waiting uses up an operation's timeout only while the queue doesn't move. A region whose
// operations have made no progress for 1 to 2 s is *stuck*. They then count only against each
// other, and get no time from the progress of other regions.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>

namespace nokv::client {

// Smaller writes never wait for a turn.
inline constexpr size_t kLargeWriteBytes = 16 << 10;

// Enough to keep a cluster busy.
inline constexpr size_t kWriteBytesInFlight = 8 << 20;

class AdmissionQueue {
 public:
  struct Ticket {
    uint64_t region = 0;  // 0 if it is not known.
    size_t weight = 0;    // At most the limit.
  };

  // Gets the operation's new deadline, or nullopt if its time is up and it was not admitted.
  using Start = std::function<void(std::optional<uint64_t> deadline_nanos)>;

  AdmissionQueue(Clock& clock, size_t weight_max) : clock_(clock), weight_max_(weight_max) {}

  // Admits the operation if it need not wait. Each admitted operation needs one call of Leave().
  bool TryEnter(const Ticket& ticket);

  // A later Advance() or Expire() calls `start`.
  void Wait(const Ticket& ticket, uint64_t deadline_nanos, Start start);

  // Notes that an admitted operation, or a part of it, has succeeded.
  void NoteProgress(const Ticket& ticket);

  void Leave(const Ticket& ticket);

  // Call Advance() after Leave(), and both several times a second while operations wait.
  void Advance();
  void Expire();

  size_t waiting() const { return waiting_; }

 private:
  struct Waiter {
    uint64_t order = 0;
    size_t weight = 0;
    uint64_t since_nanos = 0;
    uint64_t deadline_nanos = 0;
    Start start = {};
  };

  // The operations of one region. It exists only while it has some.
  struct Lane {
    size_t weight = 0;  // In flight.
    size_t operations = 0;
    std::deque<Waiter> waiters = {};
    uint64_t stuck_nanos = UINT64_MAX;  // The region is stuck from then on.
    uint64_t moved_nanos = 0;

    uint64_t DeadlineOf(const Waiter& waiter) const;
    void Take(size_t added, uint64_t now_nanos);
  };

  double RecentWeight(uint64_t now_nanos) const;
  bool Fits(const Lane* lane, size_t weight, uint64_t now_nanos) const;
  Lane* NextLane(uint64_t now_nanos);

  Clock& clock_;
  const size_t weight_max_;
  std::map<uint64_t, Lane> lanes_;  // By region.
  uint64_t arrivals_ = 0;
  size_t waiting_ = 0;
  double ended_weight_ = 0;  // RecentWeight() at `ended_nanos_`.
  uint64_t ended_nanos_ = 0;
};

}  // namespace nokv::client
