// The metrics of nokv-redis for Prometheus, and the same values as JSON.
//
// Thread-safety: safe, because all sources may be read from any thread.
#pragma once

#include "cmd/nokv-redis/watch.h"
#include "engine/db.h"
#include "gateway/backend/backend.h"
#include "gateway/clients/statistics.h"

#include <prometheus/collectable.h>

#include <string>
#include <vector>

namespace nokv::redis {

// All sources must outlive the Metrics.
struct Sources {
  const command::Statistics& statistics;
  const backend::Backend& backend;
  Watch& watch;
  DB* db;  // Null if the data is in a cluster.
};

class Metrics final : public prometheus::Collectable {
 public:
  explicit Metrics(const Sources& sources) : sources_(sources) {}

  std::vector<prometheus::MetricFamily> Collect() const override;

  // Returns the JSON for /debug/vars: {"NoKV.Stats": {...}}.
  std::string ToJson() const;

 private:
  const Sources sources_;
};

}  // namespace nokv::redis
