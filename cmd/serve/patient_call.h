// Repeats a call to PD until PD has answered or refused it, or the process is asked to stop. A
// store uses it when it starts, for information without which it can't serve. Every 5 s, it logs
// what it is waiting for.
//
// Thread-safety: the caller waits. Replies may arrive on any thread.
#pragma once

#include "engine/base/call_results.h"
#include "engine/base/clock.h"
#include "engine/base/retry.h"
#include "engine/base/status.h"
#include "pd/client/pd_client.h"

#include <absl/time/time.h>
#include <spdlog/spdlog.h>

#include <functional>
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
  const CallResults<absl::StatusOr<Response>> replies;
  bool is_in_flight = false;
  absl::Status failure = UnavailableError("no answer");
  Retry retry(driver.clock, {.pause = kFirstPause, .pause_max = kPauseMax});
  absl::Duration complain_at = kPatience;
  while (!driver.should_stop()) {
    if (!std::exchange(is_in_flight, true)) (driver.client.*call)(request, replies.callback());
    retry.Pause();
    for (absl::StatusOr<Response>& reply : replies.Take()) {
      if (reply.ok() || IsFinalRefusal(reply.status())) return std::move(reply);
      failure = reply.status();
      is_in_flight = false;
    }
    if (retry.elapsed() < complain_at) continue;
    complain_at = retry.elapsed() + kPatience;
    spdlog::warn("waiting for PD at {}, to learn {}: {}", driver.address, what,
                 StdView(failure.message()));
  }
  return absl::CancelledError("stopped while waiting for PD");
}

}  // namespace nokv::serve
