// The slow commands that SLOWLOG and LATENCY show.
//
// Thread-safety: only SlowLog::Newest() is safe; the event loop's thread owns the rest.
#pragma once

#include "gateway/clients/latency_events.h"
#include "gateway/clients/slow_log.h"

#include <cstdint>

namespace nokv::command {

struct CommandTimes {
  // Returns true if SLOWLOG or LATENCY needs the durations of commands.
  bool are_wanted() const { return slow_log.is_on() || latency.threshold_nanos() != UINT64_MAX; }

  SlowLog slow_log;
  LatencyEvents latency;
};

}  // namespace nokv::command
