// How long the client of a call still waits for the reply.
//
// Thread-safety: a pure function.
#pragma once

#include "engine/base/clock.h"

#include <absl/time/time.h>

#include <chrono>
#include <cstdint>
#include <grpcpp/server_context.h>

namespace nokv::net {

// Infinite if the client has set no deadline; negative once it has passed.
inline absl::Duration TimeLeft(const grpc::ServerContext& context, Clock& clock) {
  const auto deadline = context.deadline();
  if (deadline == std::chrono::system_clock::time_point::max()) return absl::InfiniteDuration();
  const auto until =
      std::chrono::duration_cast<std::chrono::milliseconds>(deadline.time_since_epoch());
  return absl::Milliseconds(until.count() - static_cast<int64_t>(clock.WallMillis()));
}

}  // namespace nokv::net
