// PD's metrics for Prometheus, and the same values as JSON.
//
// Thread-safety: safe, because all sources may be read from any thread.
#pragma once

#include "pd/server/placement_driver.h"

#include <prometheus/collectable.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace nokv::placement {

// `pd` and `clock_steps_back` must outlive the Metrics.
struct Sources {
  pd::PlacementDriver& pd;
  const std::atomic<uint64_t>& clock_steps_back;
  std::function<absl::StatusOr<uint64_t>()> free_bytes;  // Free space of PD's disk. May block.
};

class Metrics final : public prometheus::Collectable {
 public:
  explicit Metrics(const Sources& sources) : sources_(sources) {}

  std::vector<prometheus::MetricFamily> Collect() const override;

  // Returns the JSON for /debug/vars.
  std::string ToJson() const;

 private:
  const Sources sources_;
};

}  // namespace nokv::placement
