// For tests with real sockets: waits for a condition that depends on other threads.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/retry.h"

#include <absl/time/time.h>

namespace nokv::rpc::testing {

// Returns true if `condition` becomes true within about 20 s.
template <typename Condition>
bool Eventually(const Condition& condition) {
  Retry retry(SystemClock(), {.pause = absl::Milliseconds(1), .retries_max = 20'000});
  return retry.Until(condition);
}

}  // namespace nokv::rpc::testing
