// Keeps a store's users up to date, and tells when that fails.
//
// Thread-safety: safe. The destructor waits for a running read.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "lib/auth/users/user_store.h"
#include "ops/daemon/problems.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace nokv::serve {

class UserWatch {
 public:
  using Log = std::function<void(const std::string& line)>;

  // `store` publishes the users that it reads. Its calls block, so `thread` serves nothing else.
  UserWatch(std::unique_ptr<users::UserStore> store, std::unique_ptr<Executor> thread, Clock& clock,
            Log log);

  // Begins a read unless one is running. Call this at the start, and then every second.
  void Refresh();

  // Returns a problem if reads have failed for 5 s. Its text doesn't change while it lasts.
  std::optional<daemon::Problem> problem() const;

 private:
  void Take(const absl::Status& read);

  const std::unique_ptr<users::UserStore> store_;
  Clock& clock_;
  const Log log_;

  mutable Mutex mutex_;
  bool is_reading_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<uint64_t> failing_since_nanos_ ABSL_GUARDED_BY(mutex_);
  uint64_t next_log_nanos_ ABSL_GUARDED_BY(mutex_) = 0;

  const std::unique_ptr<Executor> thread_;  // Ends first, because its task uses the other members.
};

}  // namespace nokv::serve
