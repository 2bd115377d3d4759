// The users of the watch simulation: writers, consumers of watches, and mirrors.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/cluster/user.h"
#include "tests/simulation/watch/history.h"

#include <cstdint>
#include <map>
#include <memory>

namespace nokv::simulation {

// The state that all users share. It outlives their processes.
struct WatchWorkload {
  uint64_t keys = 0;
  absl::Duration think_max = {};  // Between the transactions of a writer.
  WatchHistory history = {};
  std::map<uint64_t, const Stream*> last_streams = {};  // By consumer, which resumes them.
  std::map<uint64_t, mvcc::Timestamp> progress = {};    // By consumer or mirror.
  uint64_t resumes = 0;
  std::function<mvcc::Timestamp()> gc_limit = {};  // No region has a higher one.
};

inline constexpr uint64_t kWatchUsersPerClient = 4;

std::unique_ptr<User> NewWatchUser(const UserContext& context, WatchWorkload& workload);

}  // namespace nokv::simulation
