// The resources that a process has used, this one or another, read from /proc.
//
// Thread-safety: pure functions of the files under /proc.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <map>
#include <string>

namespace nokv::bench {

struct ProcessUsage {
  double cpu_seconds = 0;       // User and system time of all threads.
  uint64_t written_bytes = 0;   // Written to the device, or waiting for it.
  uint64_t resident_bytes = 0;  // Current size.
  std::map<std::string, double> thread_cpu_seconds = {};  // By thread ID.
};

// NotFound if there is no such process. If it belongs to another user, `written_bytes` may be 0,
// because only its owner and root can read that counter.
absl::StatusOr<ProcessUsage> UsageOf(int process_id);

// The CPU time of the thread that has worked most between two moments.
double BusiestThreadSeconds(const ProcessUsage& before, const ProcessUsage& after);

}  // namespace nokv::bench
