// Repeats a report for `nokv status --watch`.
//
// Thread-safety: none. Only the program's main thread uses this.
#pragma once

#include "engine/base/status.h"

#include <absl/time/time.h>

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

namespace nokv::cli {

struct ScreenSize {
  size_t rows = 0;  // 0 if it is not known.
  size_t columns = 0;
};

// Returns the first lines of `text`, so that a terminal doesn't scroll them away. If lines are left
// out, the last line says so.
std::string FitToScreen(std::string_view text, ScreenSize screen);

struct WatchOptions {
  absl::Duration interval = {};
  bool is_json = false;  // JSON is appended also on a terminal, and has no heading.
};

// Prints the result of `report` again and again: in place on a terminal, and otherwise one below
// the other. Returns the first error of `report`, or OK when the reader of a pipe has ended. SIGINT
// and SIGTERM end the process with exit code 0, between two reports.
absl::Status RepeatReport(const WatchOptions& options,
                          const std::function<absl::StatusOr<std::string>()>& report);

}  // namespace nokv::cli
