// The metrics of nokv-redis for Prometheus, and the same values as JSON.
//
// Thread-safety: safe, because all sources may be read from any thread.
#pragma once

#include "cmd/nokv-redis/watch.h"
#include "engine/base/health.h"
#include "engine/db.h"
#include "gateway/backend/backend.h"
#include "gateway/backend/eviction/size_limit.h"
#include "gateway/clients/statistics.h"
#include "gateway/command/key_traffic.h"
#include "ops/daemon/scrub.h"
#include "ops/daemon/security.h"

#include <prometheus/collectable.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace nokv::redis {

// All sources must outlive the Metrics.
struct Sources {
  const command::Statistics& statistics;
  const backend::Backend& backend;
  Watch& watch;
  const std::function<HealthFaults()>& faults;
  const daemon::Security& security;
  DB* db;  // These four are null if the data is in a cluster.
  const command::KeyTraffic* key_traffic;
  const std::atomic<uint64_t>* last_backup_ms;
  const daemon::Scrub* scrub;
  const backend::SizeLimit* size_limit;                                    // Null for a cluster.
  std::function<std::vector<prometheus::MetricFamily>()> cluster_metrics;  // Only for a cluster.
};

class Metrics final : public prometheus::Collectable {
 public:
  explicit Metrics(const Sources& sources) : sources_(sources) {}

  std::vector<prometheus::MetricFamily> Collect() const override;

  // Returns the JSON for /debug/vars: {"NoKV.Stats": {...}}, and "NoKV.HotKeys" for an embedded
  // database.
  std::string ToJson() const;

  // The same without "NoKV.HotKeys".
  std::string ToJsonWithoutKeys() const;

 private:
  std::string JsonText(const command::KeyTraffic* key_traffic) const;

  const Sources sources_;
};

}  // namespace nokv::redis
