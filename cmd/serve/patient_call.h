// Repeats a call to PD until PD has answered or refused it, or the process is asked to stop. A
// store uses it when it starts, for information without which it can't serve. Every 5 s, it logs
// what it is waiting for.
//
// Thread-safety: the caller waits. Replies may arrive on any thread.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "pd/client/pd_client.h"

#include <absl/time/time.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace nokv::serve {

// PD, as a store that starts uses it.
struct PatientPd {
  pd::PdClient& client;
  std::string address;  // For messages.
  Clock& clock;
  std::function<bool()> should_stop;
};

// Stores the latest reply. May be used by several threads.
template <typename Response>
class LatestAnswer {
 public:
  // Marks a call as running. Returns true if another call was already running.
  bool Take() {
    MutexLock lock(mutex_);
    return std::exchange(is_under_way_, true);
  }

  void Set(const absl::StatusOr<Response>& answer) {
    MutexLock lock(mutex_);
    is_under_way_ = false;
    answer_ = answer;
  }

  absl::StatusOr<Response> Get() {
    MutexLock lock(mutex_);
    return answer_;
  }

 private:
  Mutex mutex_;
  bool is_under_way_ ABSL_GUARDED_BY(mutex_) = false;
  absl::StatusOr<Response> answer_ ABSL_GUARDED_BY(mutex_) = UnavailableError("no answer");
};

// True if PD would give the same answer to a further call.
inline bool IsFinalRefusal(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) || absl::IsInvalidArgument(status) ||
         absl::IsUnimplemented(status);
}

// Repeats `call` until it succeeds or is refused. Returns Cancelled if the process should stop
// first. `what` completes the log message "waiting for PD at ADDRESS, to learn WHAT: ERROR".
template <typename Request, typename Response>
absl::StatusOr<Response> CallPatiently(const PatientPd& driver,
                                       void (pd::PdClient::*call)(Request, pd::Done<Response>),
                                       const Request& request, const std::string& what) {
  constexpr absl::Duration kFirstPause = absl::Milliseconds(1);  // PD usually answers at once.
  constexpr absl::Duration kPauseMax = absl::Milliseconds(100);
  constexpr absl::Duration kPatience = absl::Seconds(5);
  const auto last = std::make_shared<LatestAnswer<Response>>();
  absl::Duration waited = absl::ZeroDuration();
  absl::Duration pause = kFirstPause;
  absl::Duration complain_at = kPatience;
  while (!driver.should_stop()) {
    if (!last->Take()) {
      (driver.client.*call)(request,
                            [last](const absl::StatusOr<Response>& reply) { last->Set(reply); });
    }
    driver.clock.SleepFor(pause);
    absl::StatusOr<Response> answer = last->Get();
    if (answer.ok() || IsFinalRefusal(answer.status())) return answer;
    waited += pause;
    pause = std::min(2 * pause, kPauseMax);
    if (waited < complain_at) continue;
    complain_at += kPatience;
    spdlog::warn("waiting for PD at {}, to learn {}: {}", driver.address, what,
                 StdView(answer.status().message()));
  }
  return absl::CancelledError("stopped while waiting for PD");
}

}  // namespace nokv::serve
