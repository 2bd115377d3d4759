// PD's metrics for Prometheus, and the same values as JSON. Only the leader has those of the
// cluster. Each member has those of the group, from its own view.
//
// Thread-safety: safe, because all sources may be read from any thread.
#pragma once

#include "ops/daemon/scrub.h"
#include "ops/daemon/security.h"
#include "pd/group/member.h"

#include <prometheus/collectable.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace nokv::placement {

// All references must outlive the Metrics.
struct Sources {
  pd::Member& member;
  const daemon::Security& security;
  const daemon::Scrub& scrub;
  const std::atomic<uint64_t>& clock_steps_back;
  std::function<absl::StatusOr<uint64_t>()> free_bytes;  // Free space of PD's disk. May block.
};

class Metrics final : public prometheus::Collectable {
 public:
  explicit Metrics(const Sources& sources) : sources_(sources) {}

  std::vector<prometheus::MetricFamily> Collect() const override;

  // Returns the JSON for /debug/vars. It has no keys.
  std::string ToJson() const;

 private:
  const Sources sources_;
};

}  // namespace nokv::placement
