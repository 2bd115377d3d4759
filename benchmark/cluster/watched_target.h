// A target whose records are watched. A put carries the time of its start in the last 8 bytes of
// its value, so a watcher can tell how old an event is.
//
// Thread-safety: safe.
#pragma once

#include "benchmark/cluster/target.h"
#include "benchmark/ycsb/histogram.h"

namespace nokv::bench {

struct WatcherOptions {
  bool is_etcd = false;
  std::vector<std::string> members = {};
  size_t connections = 1;
  size_t watchers = 1;
  net::Credentials credentials = {};
};

struct WatchedEvents {
  uint64_t count = 0;    // The sum over all watchers.
  Histogram nanos = {};  // From the start of a put to its event.
  absl::Status status = {};
};

class WatchedTarget : public Target {
 public:
  // Returns the events since the last call.
  virtual WatchedEvents TakeEvents() = 0;
};

// Returns when all watches have begun, or one has failed.
std::unique_ptr<WatchedTarget> WatchRecords(Target& target, const WatcherOptions& options);

}  // namespace nokv::bench
