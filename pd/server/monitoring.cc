// Answers the questions of people and scripts about the cluster. pd/monitor has the rules.
#include "pd/server/placement_driver.h"

#include <optional>

namespace nokv::pd {
namespace {

constexpr size_t kStopCheckPageRegions = 2'048;
constexpr size_t kStalledTasksMax = 16;
// The lock is not fair. Without a pause, the next page would take it before a waiting thread wakes.
constexpr absl::Duration kPagePause = absl::Microseconds(100);

}  // namespace

// Routes need the lock, and timestamps wait behind them. So the sweep holds it only for a page.
void PlacementDriver::PrepareOverview() {
  for (size_t page = 1;; ++page, env_.clock.SleepFor(kPagePause)) {
    MutexLock lock(mutex_);
    const uint64_t now_ms = NowMs();
    if (page == 1) {
      overview_.tasks.Observe(cluster_, operators_, now_ms);
      overview_.crowded.Observe(cluster_);
    }
    overview_.keys.Continue(cluster_, now_ms);
    if (!overview_.keys.is_under_way() || page == kSweepPagesPerTickMax) return;
  }
}

Health PlacementDriver::GetHealth() {
  MutexLock lock(mutex_);
  // Before the first tick, the health would show a cluster without stores and problems.
  if (health_.latest().at_ms == 0) health_.Observe(cluster_, NowMs());
  return health_.latest();
}

Overview PlacementDriver::GetOverview(const MemberPage& page) {
  MutexLock lock(mutex_);
  const uint64_t now_ms = NowMs();
  overview_.pages.Note(page, now_ms);
  return {.process = process_,
          .tasks = overview_.tasks.latest(),
          .replicas_to_replace = replicas_to_replace_,
          .replicas_replaced = operators_.replaced_count(),
          .repair_explanation = overview_.repair_explanation,
          .balance_explanation = ExplainGrowthLocked(),
          .profile = overview_.keys.latest(),
          .pages = overview_.pages.List(now_ms)};
}

Concerns PlacementDriver::GetConcerns() {
  MutexLock lock(mutex_);
  Concerns concerns{.crowded_places = overview_.crowded.latest()};
  const RegionTasks& tasks = overview_.tasks.latest();
  for (const RegionTask& task : tasks.running) {
    if (concerns.stalled_tasks.size() == kStalledTasksMax) break;
    if (!task.waits_for.empty()) concerns.stalled_tasks.push_back(task);
  }
  if (tasks.do_repairs_wait) concerns.repairs_wait_for = overview_.repair_explanation;
  return concerns;
}

absl::StatusOr<StoreStop> PlacementDriver::CheckStoreStop(StoreId id) {
  std::optional<StoreStopCheck> check;
  for (;; env_.clock.SleepFor(kPagePause)) {
    MutexLock lock(mutex_);
    if (!check.has_value()) {
      if (cluster_.FindStore(id) == nullptr && cluster_.LoadOf(id).regions.empty()) {
        return NotFoundError("there is no store {}; `nokv status` lists the stores", id);
      }
      const StoreStopCheck::Times times{
          .pd_started_ms = started_ms_, .now_ms = NowMs(), .limits = options_.health};
      check.emplace(cluster_, id, times);
    }
    if (check->Continue(cluster_, kStopCheckPageRegions)) return check->Finish();
  }
}

}  // namespace nokv::pd
