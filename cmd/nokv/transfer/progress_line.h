// Shows the progress and the time left of a long command on stderr, and limits its rate.
//
// A terminal gets one line that changes. Anything else gets a line every 5 s, which is a JSON
// object with --json. Work that ends within a second shows nothing. From the constructor on, the
// first SIGINT or SIGTERM makes Advance() return Cancelled, and the second ends the process.
//
// Thread-safety: safe.
#pragma once

#include "ops/backup/rows/progress.h"

#include <cstdint>
#include <memory>
#include <string>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's name.
class App;
}

namespace nokv::cli {

struct ProgressOptions {
  bool json = false;
  uint64_t bytes_per_second = 0;  // 0 for no limit.
  bool shows_steps = true;        // False for endless work, which only has events.
};

// The destructor erases the line, so destroy it before printing the result.
std::unique_ptr<backup::Progress> ShowProgress(const ProgressOptions& options);

// True after the first signal.
bool IsStopRequested();

// Stops all work of this process, as a signal does.
void CancelProgress();

// Adds --rate, which takes sizes such as 50MiB.
void AddRateFlag(CLI::App& command, uint64_t& bytes_per_second);

}  // namespace nokv::cli
