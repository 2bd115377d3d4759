// Runs a blocking task that nobody can wait for.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/status.h"

#include <functional>
#include <system_error>
#include <thread>
#include <utility>

namespace nokv::net {

// Unavailable if the process has reached its limit of threads.
inline absl::Status RunDetached(std::function<void()> task) {
  try {
    std::thread(std::move(task)).detach();
  } catch (const std::system_error& error) {
    return UnavailableError("cannot start a thread: {}", error.what());
  }
  return absl::OkStatus();
}

}  // namespace nokv::net
