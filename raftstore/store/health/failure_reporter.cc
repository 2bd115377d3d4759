#include "raftstore/store/health/failure_reporter.h"

#include "pd/health_report.h"

#include <string>

namespace nokv::store {
namespace {

constexpr int kLooksUntilBlocked = 6;

// After that the store falls silent, so that PD replaces its replicas in the end.
constexpr int kLooksWithHeartbeats = 10;

}  // namespace

void FailureReporter::NoteAlive() {
  MutexLock lock(mutex_);
  silent_looks_ = 0;
}

void FailureReporter::NoteHeartbeat(const pd::v1::StoreHeartbeatRequest& request) {
  MutexLock lock(mutex_);
  heartbeat_ = request;
}

void FailureReporter::NoteFailure(const absl::Status& why) {
  MutexLock lock(mutex_);
  failure_ = why;
  silent_looks_ = 0;
}

std::optional<HealthFault> FailureReporter::fault() const {
  MutexLock lock(mutex_);
  // FailedPrecondition is the code of refusals, by PD or because of a version.
  if (absl::IsFailedPrecondition(failure_)) return std::nullopt;
  if (!failure_.ok()) {
    return HealthFault{.cause = absl::IsResourceExhausted(failure_) ? HealthCause::kDiskFull
                                                                    : HealthCause::kDiskFailed,
                       .detail = std::string(StdView(failure_.message()))};
  }
  if (silent_looks_ < kLooksUntilBlocked) return std::nullopt;
  return HealthFault{.cause = HealthCause::kDiskSlow,
                     .detail = "the store is blocked, probably in a write"};
}

std::optional<pd::v1::StoreHeartbeatRequest> FailureReporter::Look() {
  const std::optional<HealthFault> found = fault();
  MutexLock lock(mutex_);
  if (silent_looks_ == kLooksWithHeartbeats) return std::nullopt;
  ++silent_looks_;
  if (!found.has_value() || heartbeat_.accepted_for_ms() == 0) return std::nullopt;
  pd::v1::StoreHeartbeatRequest request = heartbeat_;
  request.clear_heard_store_ids();
  pd::v1::StoreStats& stats = *request.mutable_stats();
  stats.clear_clock_ms();
  stats.set_is_busy(true);
  stats.set_is_disk_slow(found->cause == HealthCause::kDiskSlow);
  *stats.mutable_health() = pd::HealthReportOf({*found});
  return request;
}

}  // namespace nokv::store
