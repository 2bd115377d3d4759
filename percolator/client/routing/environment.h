// The objects that all parts of a client share: dependencies, options, gate and cluster ID.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "engine/base/random.h"
#include "pd/client/pd_client.h"
#include "pd/client/pd_clock.h"
#include "percolator/client/client.h"
#include "percolator/client/routing/gate.h"
#include "percolator/client/routing/kv_network.h"
#include "percolator/client/routing/timer.h"

#include <absl/time/time.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

namespace nokv::client {

struct Environment {
  const Dependencies dependencies;
  const ClientOptions options;
  const std::shared_ptr<Gate> gate;
  Random random;
  uint64_t cluster_id = 0;  // From PD's first reply; 0 before that.
  pd::PdClock pd_clock = {};

  uint64_t now_nanos() const { return dependencies.clock.MonotonicNanos(); }

  uint64_t DeadlineAfter(absl::Duration timeout) const {
    const absl::Duration bounded = std::min(timeout, absl::Hours(24));
    return now_nanos() +
           static_cast<uint64_t>(std::max<int64_t>(absl::ToInt64Nanoseconds(bounded), 0));
  }

  template <typename Step>
  void After(absl::Duration delay, Step step) {
    dependencies.timer.After(delay, gate->Wrap(std::move(step)));
  }
};

}  // namespace nokv::client
