// The pause before another attempt to reach a peer. All reconnects use it.
//
// Thread-safety: a plain value.
#pragma once

#include "engine/base/random.h"

#include <absl/time/time.h>

#include <algorithm>
#include <cstdint>

namespace nokv {

struct ReconnectBackoff {
  // Doubles with each consecutive failure, from `first` to `longest`. Up to half of it is taken off
  // at random, so that callers that lost a peer together don't return together.
  absl::Duration PauseAfter(uint32_t failures, Random& random) const {
    absl::Duration pause = first;
    for (uint32_t i = 1; i < failures && pause < longest; ++i) pause *= 2;
    pause = std::min(pause, longest);
    return pause / 2 + random.NextDouble() * (pause / 2);
  }

  absl::Duration first;
  absl::Duration longest;
};

}  // namespace nokv
