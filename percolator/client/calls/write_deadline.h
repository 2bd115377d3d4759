// The deadline of one write in PD's time. Leaders commit no attempt after its deadline. So once
// PD's time has passed the deadlines of all open attempts, reads show the write's final outcome
// (../README.md, "Unknown outcomes").
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/calls/operation.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace nokv::client {

class WriteDeadline {
 public:
  // If `given_ms` is not 0, all attempts have this deadline, and the caller waits for it itself.
  explicit WriteDeadline(uint64_t given_ms = 0) : given_ms_(given_ms) {}

  bool is_given() const { return given_ms_ != 0; }

  // Returns the deadline of an attempt that begins now. The client must have a timestamp.
  uint64_t ForAttempt(Core& core, absl::Duration timeout) {
    if (is_given()) return given_ms_;
    const uint64_t deadline_ms = core.timestamps.MillisAt(core.environment.DeadlineAfter(timeout));
    sent_ms_ = std::max(sent_ms_, deadline_ms);
    return deadline_ms;
  }

  void NoteOpenAttempt() { open_ms_ = sent_ms_; }

  // Ends the operation when no open attempt can commit any more.
  template <typename T>
  void EndAfterOpenAttempts(Core& core, Done<T> done, absl::Status failure) const {
    auto end = [&core, done = std::move(done), failure = std::move(failure)] {
      client::End<T>(core, done, failure);
    };
    open_ms_ == 0 ? end() : core.timestamps.AwaitMillisAbove(open_ms_, std::move(end));
  }

  // Ends the operation. Only an unknown outcome has to wait.
  template <typename T>
  void End(Core& core, Done<T> done, absl::StatusOr<T> answer) const {
    IsUndetermined(answer.status()) ? EndAfterOpenAttempts(core, std::move(done), answer.status())
                                    : client::End<T>(core, std::move(done), std::move(answer));
  }

 private:
  uint64_t given_ms_;
  uint64_t sent_ms_ = 0;  // The latest deadline of all attempts.
  uint64_t open_ms_ = 0;  // No open attempt has a later deadline.
};

}  // namespace nokv::client
