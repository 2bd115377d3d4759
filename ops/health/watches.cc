#include "ops/health/watches.h"

#include "ops/text/text.h"

#include <fmt/format.h>

#include <algorithm>

namespace nokv::health {
namespace {

// An election takes less, and so does the progress of an idle watch.
constexpr uint64_t kLateWatchMs = 5'000;

pd::v1::WatchReport WatchesOfCluster(const pd::v1::StatusResponse& status) {
  pd::v1::WatchReport all;
  for (const pd::v1::StoreStatus& store : status.stores()) {
    if (store.is_silent()) continue;
    const pd::v1::WatchReport& report = store.stats().watches();
    all.set_count(all.count() + report.count());
    all.set_lag_ms(std::max(all.lag_ms(), report.lag_ms()));
    if (report.stuck_ms() <= all.stuck_ms()) continue;
    all.set_stuck_ms(report.stuck_ms());
    all.set_obstacle(report.obstacle());
  }
  return all;
}

}  // namespace

std::optional<Indicator> WatchIndicator(const pd::v1::StatusResponse& status) {
  const pd::v1::WatchReport all = WatchesOfCluster(status);
  if (all.count() == 0) return std::nullopt;
  return Indicator{.level = all.stuck_ms() < kLateWatchMs ? Level::kOk : Level::kWarning,
                   .value = std::to_string(all.count()),
                   .detail = all.lag_ms() < kLateWatchMs
                                 ? "up to date"
                                 : "the slowest is " + RoughTime(all.lag_ms()) + " behind",
                   .number = static_cast<double>(all.count())};
}

void AddWatchFinding(const pd::v1::StatusResponse& status, std::vector<Finding>& out) {
  const pd::v1::WatchReport all = WatchesOfCluster(status);
  if (all.stuck_ms() < kLateWatchMs) return;
  out.push_back({Level::kWarning,
                 fmt::format("a watch is stuck for {}: {}", RoughTime(all.stuck_ms()),
                             cli::Escape(all.obstacle())),
                 "solve the other problems first; `nokv region list` shows a region, and `nokv "
                 "mvcc` a lock"});
}

}  // namespace nokv::health
