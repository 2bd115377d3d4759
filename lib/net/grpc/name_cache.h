// Looks up the names of peers for all connections of a process. README.md has the rules.
//
// Each lookup has a thread of its own, so a name that hangs in the resolver delays no other name.
// The thread may outlive its caller, and keeps the cache alive.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "engine/base/status.h"
#include "lib/net/socket/resolver.h"

#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::net {

class NameCache : public std::enable_shared_from_this<NameCache> {
 public:
  // Blocks. Returns NotFound if the name doesn't exist, and another error if nobody could tell.
  using LookUp = std::function<absl::StatusOr<IpAddresses>(const std::string& host)>;

  static NameCache& OfProcess();

  // Create it with std::make_shared(). `clock` must outlive all lookups.
  NameCache(LookUp look_up, Clock& clock) : look_up_(std::move(look_up)), clock_(clock) {}

  // Waits at most `wait`. Returns no addresses if there is no answer yet: ask again.
  absl::StatusOr<IpAddresses> Find(const std::string& host, absl::Duration wait);

 private:
  struct Name {
    absl::StatusOr<IpAddresses> answer = IpAddresses();
    uint64_t begun = 0;     // Lookups are numbered from 1.
    uint64_t answered = 0;  // The latest lookup that has ended.
    int running = 0;
    uint32_t repeats = 0;  // Lookups since the name was last unused for a while.
    absl::Duration next_lookup = -absl::InfiniteDuration();
    absl::Duration awaited_until = -absl::InfiniteDuration();  // Then the last answer serves.
  };

  absl::Duration Now() const { return absl::Nanoseconds(clock_.MonotonicNanos()); }

  void RefreshLocked(const std::string& host) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Run(const std::string& host, uint64_t number);

  const LookUp look_up_;
  Clock& clock_;

  Mutex mutex_;
  CondVar answered_;
  Random random_ ABSL_GUARDED_BY(mutex_){clock_.MonotonicNanos()};
  std::map<std::string, Name> names_ ABSL_GUARDED_BY(mutex_);
  int running_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace nokv::net
