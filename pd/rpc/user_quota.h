// Limits the work that the ordinary users at one member give to PD's leader. The limits leave room
// for nodes even if all members of the largest group reach them.
//
// Thread-safety: Take() must run on the poller's thread. Places may be freed on any thread.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "pd/timestamp.h"
#include "proto/pd.pb.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <type_traits>

namespace nokv::pd {

class UserQuota {
 public:
  // A leader takes 4,096 calls from other members.
  static constexpr size_t kRequestsMax = 512;
  // Holds wait for the disk with the heartbeats, in a queue of 1,024.
  static constexpr size_t kHoldsMax = 64;
  // A millisecond has 262,144 timestamps. Calls for so few can't be made that fast, and are free.
  static constexpr uint32_t kFreeTimestampsMax = 64;
  static constexpr uint64_t kPeriodMs = 100;
  static constexpr uint64_t kTimestampsPerPeriod = 16'384 * kPeriodMs;

  // Keep it until the request is answered. It must not outlive the share.
  using Place = std::shared_ptr<void>;

  explicit UserQuota(Clock& clock) : clock_(clock) {}

  // Unavailable if the share is used up.
  template <typename Request>
  absl::StatusOr<Place> Take([[maybe_unused]] const Request& request) {
    if constexpr (std::is_same_v<Request, v1::HoldGcRequest>) {
      return TakePlace(holds_, kHoldsMax);
    } else {
      if constexpr (std::is_same_v<Request, v1::TsoRequest>) {
        RETURN_IF_ERROR(TakeTimestamps(request.count()));
      }
      return TakePlace(requests_, kRequestsMax);
    }
  }

 private:
  static absl::StatusOr<Place> TakePlace(std::atomic<size_t>& count, size_t count_max) {
    if (count >= count_max) {
      return UnavailableError("{} requests of users already wait for PD; try again", count_max);
    }
    ++count;
    return Place(&count, [](std::atomic<size_t>* taken) { --*taken; });
  }

  absl::Status TakeTimestamps(uint32_t count) {
    if (count <= kFreeTimestampsMax) return absl::OkStatus();
    const uint64_t period = clock_.MonotonicNanos() / 1'000'000 / kPeriodMs;
    if (period != period_) timestamps_ = 0;
    period_ = period;
    if (timestamps_ >= kTimestampsPerPeriod) {
      return UnavailableError("users have taken {} timestamps in {} ms; ask for fewer",
                              kTimestampsPerPeriod, kPeriodMs);
    }
    // user_calls.cc refuses larger calls, so they don't count against the quota.
    if (count <= kSmallCallMax) timestamps_ += count;
    return absl::OkStatus();
  }

  Clock& clock_;
  std::atomic<size_t> requests_ = 0;
  std::atomic<size_t> holds_ = 0;
  uint64_t period_ = 0;
  uint64_t timestamps_ = 0;  // In this period.
};

}  // namespace nokv::pd
