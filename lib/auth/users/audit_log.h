// Logs authentications that fail and administrative actions, with the user and the address.
//
// Anybody can cause failures, so at most kFailuresLoggedMax are logged in ten seconds. The next
// line tells how many were left out. Actions are always logged.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace nokv::users {

class AuditLog {
 public:
  static constexpr uint64_t kFailuresLoggedMax = 50;

  using Log = std::function<void(const std::string& line)>;

  AuditLog(Clock& clock, Log log) : clock_(clock), log_(std::move(log)) {}

  // `name` is the user's name as the caller has sent it.
  void AuthFailed(std::string_view name, std::string_view address, std::string_view reason);

  // Logs a refused call or connection. `caller` is as Caller::Describe() returns it.
  void Refused(std::string_view caller, std::string_view address, std::string_view reason);

  // `action` must have no password, and its keys and names must be Quoted().
  void Action(std::string_view caller, std::string_view address, std::string_view action);

  struct Counts {
    uint64_t auth_failures = 0;
    uint64_t refusals = 0;
  };

  Counts counts() const;

 private:
  // Adds the number of lines that were left out. False if this one must be left out too.
  bool TakeRoomLocked(std::string& line) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Clock& clock_;
  const Log log_;
  mutable Mutex mutex_;
  Counts counts_ ABSL_GUARDED_BY(mutex_);
  uint64_t period_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t logged_ ABSL_GUARDED_BY(mutex_) = 0;  // In this period.
  uint64_t left_out_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace nokv::users
