// Blocking calls to a cluster that are repeated while it has passing trouble.
//
// Thread-safety: see each class.
#pragma once

#include "engine/base/call_results.h"
#include "engine/base/retry.h"
#include "ops/backup/cluster/cluster_access.h"
#include "ops/backup/rows/progress.h"
#include "pd/client/pd_client.h"
#include "percolator/client/blocking_client.h"

#include <absl/time/time.h>

#include <cstdint>
#include <utility>
#include <vector>

namespace nokv::backup {

// Long work outlasts this much trouble at one place, such as a restart of all stores.
inline constexpr absl::Duration kTroubleTimeMax = absl::Minutes(5);

// For the first call, whose failure usually means a wrong address, and for optional calls.
inline constexpr absl::Duration kBriefTroubleTimeMax = absl::Seconds(5);

// True if the same call may succeed later without anybody's help.
bool IsPassing(const absl::Status& failure);

// Adds the time and the next step to the last of many failures.
absl::Status LastingFailure(const absl::Status& failure, absl::Duration time);

// The time since a moment.
//
// Thread-safety: none.
class Stopwatch {
 public:
  explicit Stopwatch(Clock& clock) : clock_(&clock), start_nanos_(clock.MonotonicNanos()) {}

  absl::Duration time() const { return absl::Nanoseconds(clock_->MonotonicNanos() - start_nanos_); }

  void Restart() { start_nanos_ = clock_->MonotonicNanos(); }

 private:
  Clock* clock_;
  uint64_t start_nanos_;
};

// Thread-safety: safe.
class ClusterCalls {
 public:
  // `progress` and the objects of `access` must outlive this object.
  ClusterCalls(const ClusterAccess& access, Progress& progress)
      : access_(access), progress_(progress) {}

  const ClusterAccess& access() const { return access_; }

  Progress& progress() const { return progress_; }

  // Sleeps before the next attempt. Cancelled if the user wants the work to stop.
  absl::Status Pause() const;

  // Waits only briefly for a result, so that the caller notices when the user wants to stop.
  template <typename T>
  std::vector<T> Poll(const CallResults<T>& results) const {
    return results.Take(absl::Milliseconds(200), &access_.executor);
  }

  template <typename Request, typename Response>
  absl::StatusOr<Response> Call(void (pd::PdClient::*call)(Request, pd::Done<Response>),
                                const Request& request,
                                absl::Duration time_max = kTroubleTimeMax) const {
    return Repeat<Response>([&](auto done) { (access_.pd.*call)(request, std::move(done)); },
                            time_max);
  }

  // The first call of a command: it gives up early.
  absl::StatusOr<uint64_t> GetClusterId() const;

  absl::StatusOr<mvcc::Timestamp> GetTimestamp() const;

  // Returns the routes in the order of their first keys, which are all different. Regions that
  // split or merge in the meantime may be missing.
  absl::StatusOr<std::vector<pd::v1::Route>> ListRoutes() const;

 private:
  static constexpr absl::Duration kPauseBetweenAttempts = absl::Milliseconds(50);

  template <typename T, typename Start>
  absl::StatusOr<T> Repeat(const Start& start, absl::Duration time_max) const {
    Retry retry(access_.clock, {.pause = kPauseBetweenAttempts, .timeout = time_max});
    while (true) {
      absl::StatusOr<T> answer = client::Await<T>(access_.executor, start);
      if (answer.ok() || !IsPassing(answer.status())) return answer;
      if (!retry.Pause()) return LastingFailure(answer.status(), retry.elapsed());
      NOKV_RETURN_IF_ERROR(progress_.Advance(0));
    }
  }

  const ClusterAccess access_;
  Progress& progress_;
};

}  // namespace nokv::backup
