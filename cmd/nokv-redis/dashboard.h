// Samples the gateway every 5 s on a thread of its own, and answers the requests for its dashboard.
//
// Thread-safety: safe.
#pragma once

#include "cmd/nokv-redis/modes.h"
#include "engine/base/mutex.h"
#include "engine/base/periodic_call.h"
#include "ops/dashboard/gateway/findings.h"
#include "ops/dashboard/gateway/traffic.h"
#include "ops/dashboard/site/series.h"
#include "ops/dashboard/site/site.h"

#include <atomic>
#include <cstdint>
#include <optional>

namespace nokv::redis {

class Dashboard {
 public:
  // All arguments must outlive this object.
  Dashboard(const Settings& settings, const Service& service, const command::Host& host,
            const std::atomic<bool>& is_stopping);

  daemon::HttpResponse Answer(const daemon::HttpRequest& request) const {
    return site_.Answer(request);
  }

 private:
  void SampleIfDue();
  std::optional<DatabaseState> ReadDatabase() const;
  nlohmann::ordered_json GatewayJson() const;
  absl::StatusOr<nlohmann::ordered_json> HistoryJson(const site::Query& query) const;

  const Settings& settings_;
  const Service& service_;
  const command::Host& host_;
  const std::atomic<bool>& is_stopping_;
  const uint64_t started_ms_;  // Monotonic, like all times of the samples.
  const uint64_t machine_memory_bytes_;
  const site::Site site_;

  // These two belong to the thread that samples.
  uint64_t due_ms_;
  Counts counts_;

  mutable Mutex mutex_;
  site::Series series_ ABSL_GUARDED_BY(mutex_);
  Traffic traffic_ ABSL_GUARDED_BY(mutex_);
  std::optional<DatabaseState> database_ ABSL_GUARDED_BY(mutex_);

  std::optional<PeriodicCall> sampler_;  // The last member, because its thread uses the others.
};

}  // namespace nokv::redis
