// Sets up the log of a daemon, which is written to standard error. Each message is one line with
// time and level.
//
// Thread-safety: call SetUpLogging() once, before any thread starts. spdlog itself is safe.
#pragma once

#include "engine/base/status.h"

#include <string>

namespace nokv::daemon {

// `level` is trace, debug, info, warning, error or off.
absl::Status SetUpLogging(const std::string& level);

}  // namespace nokv::daemon
