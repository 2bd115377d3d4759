#include "lib/auth/users/audit_log.h"

#include "lib/auth/users/user.h"

namespace nokv::users {
namespace {

constexpr uint64_t kAuditPeriodNanos = 10'000'000'000;

}  // namespace

void AuditLog::AuthFailed(std::string_view name, std::string_view address,
                          std::string_view reason) {
  std::string line =
      fmt::format("audit: sign-in of user {} from {} failed: {}", Quoted(name), address, reason);
  {
    const MutexLock lock(mutex_);
    ++counts_.auth_failures;
    if (!TakeRoomLocked(line)) return;
  }
  log_(line);
}

void AuditLog::Refused(std::string_view caller, std::string_view address, std::string_view reason) {
  std::string line = fmt::format("audit: refused {} from {}: {}", caller, address, reason);
  {
    const MutexLock lock(mutex_);
    ++counts_.refusals;
    if (!TakeRoomLocked(line)) return;
  }
  log_(line);
}

void AuditLog::Action(std::string_view caller, std::string_view address, std::string_view action) {
  log_(fmt::format("audit: {} from {}: {}", caller, address, action));
}

AuditLog::Counts AuditLog::counts() const {
  const MutexLock lock(mutex_);
  return counts_;
}

bool AuditLog::TakeRoomLocked(std::string& line) {
  const uint64_t period = clock_.MonotonicNanos() / kAuditPeriodNanos;
  if (period != period_) logged_ = 0;
  period_ = period;
  if (logged_ == kFailuresLoggedMax) {
    ++left_out_;
    return false;
  }
  ++logged_;
  if (left_out_ > 0) line += fmt::format(" ({} earlier failures were not logged)", left_out_);
  left_out_ = 0;
  return true;
}

}  // namespace nokv::users
