// Records the commands that EXEC or a script runs, and the command itself, for MONITOR and SLOWLOG.
//
// A command can run more than once. Each run gets a new trace, and the last one counts.
//
// Thread-safety: none.
#pragma once

#include "gateway/clients/slow_log.h"
#include "gateway/command/command.h"

#include <cstddef>
#include <string>
#include <vector>

namespace nokv::command {

// A client of MONITOR with more unread output than this is disconnected. The output of one batch
// needs no more memory than this either.
inline constexpr size_t kMonitorBytesMax = 32 << 20;

struct Trace {
  bool is_monitored = false;
  bool is_timed = false;
  size_t lines_bytes_max = 0;  // `lines` gets no more text from this size on.
  std::string lines = {};      // The output for MONITOR.
  // The slow commands that EXEC or the script has run. There may be up to twice as many as the log
  // can hold.
  std::vector<SlowCommand> slow = {};
};

// Runs the handler, and adds the call to `call.trace`.
absl::Status RunTraced(Call& call);

// Returns true if the command runs other commands.
bool RunsOthers(const Command& command);

}  // namespace nokv::command
