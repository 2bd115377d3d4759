// Lets operations that wait for PD share calls. At most one call is in flight. Operations that
// arrive during a call share the next one.
//
// An operation fails at its deadline, even while a call is in flight. The error contains the last
// failure of PD. If a retry can help, failed calls are retried with backoff while operations wait.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/backoff.h"
#include "percolator/client/cause.h"
#include "percolator/client/routing/environment.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace nokv::client {

inline bool MayTryAgain(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
         absl::IsResourceExhausted(status) || absl::IsCancelled(status);
}

template <typename Value>
class PdQueue {
 public:
  using WaiterDone = std::function<void(absl::StatusOr<Value>)>;

  PdQueue(const PdQueue&) = delete;
  PdQueue& operator=(const PdQueue&) = delete;

 protected:
  struct Waiter {
    uint64_t deadline_nanos;
    std::string key;  // Only used for routes.
    WaiterDone done;
    uint32_t routes = 1;   // With more, a page of routes from `key` on is wanted.
    std::string end = {};  // Of that page.
    bool shares = false;   // Other waiters may get the same timestamp.
    bool commits = false;  // The timestamp is marked for a commit.
  };

  // `what` describes the value in error messages. One call serves at most `asked_max` waiters.
  PdQueue(Environment& environment, const char* what, size_t asked_max = SIZE_MAX)
      : environment_(environment), what_(what), asked_max_(asked_max) {}

  virtual ~PdQueue() = default;

  // Sends a call for the waiters in `asked_`. The call must end with Answered() or Failed().
  virtual void Call() = 0;

  void Add(Waiter waiter) {
    waiting_.push_back(std::move(waiter));
    ScheduleSweep();
    Pump();
  }

  // Ends a successful call. Returns the waiters in `asked_`, which the caller must answer.
  std::deque<Waiter> Answered() {
    is_calling_ = false;
    backoff_.Reset();
    last_failure_ = absl::OkStatus();
    return std::exchange(asked_, {});
  }

  // Ends a successful call. The waiters that are left in `asked_` come first in the next call.
  void AnsweredExceptAsked() {
    std::deque<Waiter> left = Answered();
    for (; !left.empty(); left.pop_back()) waiting_.push_front(std::move(left.back()));
  }

  // Like Answered(), but also returns the waiters that arrived during the call.
  std::deque<Waiter> AnsweredForAll() {
    std::deque<Waiter> waiters = Answered();
    for (Waiter& waiter : waiting_) waiters.push_back(std::move(waiter));
    waiting_.clear();
    return waiters;
  }

  void Failed(const absl::Status& status) {
    is_calling_ = false;
    last_failure_ = status;
    std::deque<Waiter> asked = std::exchange(asked_, {});
    if (!MayTryAgain(status)) {
      for (Waiter& waiter : asked) waiter.done(status);
      return Pump();
    }
    for (Waiter& waiter : waiting_) asked.push_back(std::move(waiter));
    waiting_ = std::move(asked);
    if (waiting_.empty()) return;
    is_pausing_ = true;
    environment_.After(backoff_.Next(Wait::kDriver, environment_.random), [this] {
      is_pausing_ = false;
      Pump();
    });
  }

  void Pump() {
    if (is_calling_ || is_pausing_ || waiting_.empty()) return;
    is_calling_ = true;
    while (!waiting_.empty() && asked_.size() < asked_max_) {
      asked_.push_back(std::move(waiting_.front()));
      waiting_.pop_front();
    }
    Call();
  }

  Environment& environment_;
  std::deque<Waiter> asked_;

 private:
  static constexpr absl::Duration kSweepPeriod = absl::Milliseconds(100);

  void ScheduleSweep() {
    if (is_sweep_due_) return;
    is_sweep_due_ = true;
    environment_.After(kSweepPeriod, [this] {
      is_sweep_due_ = false;
      Sweep(waiting_);
      Sweep(asked_);
      if (!waiting_.empty() || !asked_.empty()) ScheduleSweep();
    });
  }

  void Sweep(std::deque<Waiter>& waiters) {
    const uint64_t now_nanos = environment_.now_nanos();
    std::deque<Waiter> kept;
    std::deque<Waiter> late;
    for (Waiter& waiter : waiters) {
      (waiter.deadline_nanos <= now_nanos ? late : kept).push_back(std::move(waiter));
    }
    waiters = std::move(kept);
    for (Waiter& waiter : late) {
      const std::string_view why =
          last_failure_.ok() ? "it does not answer" : StdView(last_failure_.message());
      waiter.done(WithCause(Cause::kPdUnavailable,
                            UnavailableError("no {} from PD in time: {}", what_, why)));
    }
  }

  const char* const what_;
  const size_t asked_max_;
  std::deque<Waiter> waiting_;
  Backoff backoff_;
  absl::Status last_failure_ = absl::OkStatus();
  bool is_calling_ = false;
  bool is_pausing_ = false;
  bool is_sweep_due_ = false;
};

}  // namespace nokv::client
