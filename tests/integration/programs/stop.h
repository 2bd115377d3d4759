// Ends a test client with an error message.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/status.h"

#include <fmt/format.h>

#include <cstdio>
#include <cstdlib>
#include <string_view>

namespace nokv::client {

[[noreturn]] inline void Stop(std::string_view what, const absl::Status& status) {
  std::fputs(fmt::format("{}: {}\n", what, status.ToString()).c_str(), stderr);
  std::exit(1);
}

}  // namespace nokv::client
