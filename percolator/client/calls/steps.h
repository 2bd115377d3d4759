// The base of an operation that consists of other operations, one after the other. Create it after
// Begin() has admitted the operation. It lives as long as one of its steps is in flight.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/calls/operation.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

namespace nokv::client {

template <typename Derived, typename Result>
class Steps : public std::enable_shared_from_this<Derived> {
 protected:
  Steps(Core& core, absl::Duration timeout, Done<Result> done)
      : core_(core),
        deadline_nanos_(core.environment.DeadlineAfter(timeout)),
        done_(std::move(done)) {}

  // Returns a callback that runs `step` under the lock. The step may move from the answer.
  template <typename T>
  Done<T> Then(void (Derived::*step)(absl::StatusOr<T>&)) {
    return core_.environment.gate->template Wrap<absl::StatusOr<T>>(
        [self = this->shared_from_this(), step](absl::StatusOr<T> answer) {
          (self.get()->*step)(answer);
        });
  }

  absl::Duration TimeLeft() const {
    return absl::Nanoseconds(deadline_nanos_ -
                             std::min(deadline_nanos_, core_.environment.now_nanos()));
  }

  // Protects one snapshot from garbage collection until Finish().
  void KeepSnapshot(mvcc::Timestamp snapshot) {
    if (!snapshot.is_issued()) return;
    kept_ = snapshot;
    core_.gc_hold.Add(snapshot);
  }

  void Finish(absl::StatusOr<Result> result) {
    if (kept_) core_.gc_hold.Remove(*kept_);
    End<Result>(core_, std::move(done_), std::move(result));
  }

  Core& core_;

 private:
  const uint64_t deadline_nanos_;
  Done<Result> done_;
  std::optional<mvcc::Timestamp> kept_;
};

}  // namespace nokv::client
