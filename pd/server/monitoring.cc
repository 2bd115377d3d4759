#include "pd/server/monitoring.h"

#include "pd/model/hot_keys.h"
#include "pd/schedule/load.h"

#include <algorithm>
#include <optional>

namespace nokv::pd {
namespace {

constexpr size_t kStopCheckPageRegions = 2'048;
constexpr size_t kStalledTasksMax = 16;
// The lock is not fair. Without a pause, the next page would take it before a waiting thread wakes.
constexpr absl::Duration kPagePause = absl::Microseconds(100);

}  // namespace

// Routes need the lock, and timestamps wait behind them. So the sweep holds it only for a page.
void Monitor::PrepareOverview() {
  for (size_t page = 1;; ++page, state_.env.clock.SleepFor(kPagePause)) {
    MutexLock lock(state_.mutex);
    const uint64_t now_ms = state_.NowMs();
    if (page == 1) {
      task_list_.Observe(state_.cluster, state_.operators, now_ms);
      crowded_.Observe(state_.cluster);
    }
    keys_.Continue(state_.cluster, now_ms);
    if (!keys_.is_under_way() || page == kSweepPagesPerTickMax) return;
  }
}

Overview Monitor::GetOverview(const MemberPage& page) {
  MutexLock lock(state_.mutex);
  const uint64_t now_ms = state_.NowMs();
  pages_.Note(page, now_ms);
  return {.process = state_.process,
          .tasks = task_list_.latest(),
          .replicas_to_replace = state_.replicas_to_replace,
          .replicas_replaced = state_.operators.replaced_count(),
          .repair_explanation = state_.repair_explanation,
          .balance_explanation = growth_.ExplainGrowthLocked(),
          .profile = keys_.latest(),
          .pages = pages_.List(now_ms)};
}

Concerns Monitor::GetConcerns() {
  MutexLock lock(state_.mutex);
  Concerns concerns{.crowded_places = crowded_.latest()};
  const RegionTasks& tasks = task_list_.latest();
  for (const RegionTask& task : tasks.running) {
    if (concerns.stalled_tasks.size() == kStalledTasksMax) break;
    if (!task.waits_for.empty()) concerns.stalled_tasks.push_back(task);
  }
  if (tasks.do_repairs_wait) concerns.repairs_wait_for = state_.repair_explanation;
  return concerns;
}

absl::StatusOr<StoreStop> Monitor::CheckStoreStop(StoreId id) {
  std::optional<StoreStopCheck> check;
  for (;; state_.env.clock.SleepFor(kPagePause)) {
    MutexLock lock(state_.mutex);
    if (!check.has_value()) {
      if (state_.cluster.FindStore(id) == nullptr && state_.cluster.LoadOf(id).regions.empty()) {
        return NotFoundError("there is no store {}; `nokv status` lists the stores", id);
      }
      const StoreStopCheck::Times times{.pd_started_ms = state_.started_ms,
                                        .now_ms = state_.NowMs(),
                                        .limits = state_.options.health};
      check.emplace(state_.cluster, id, times);
    }
    if (check->Continue(state_.cluster, kStopCheckPageRegions)) return check->Finish();
  }
}

HotSpots Monitor::GetHot(size_t limit) {
  limit = std::min(limit, kHotSpotsMax);
  MutexLock lock(state_.mutex);
  const uint64_t now_ms = state_.NowMs();
  HotSpots hot{
      .most_read = HottestKeys(state_.cluster, &HotKey::reads_per_second, limit, now_ms),
      .most_written = HottestKeys(state_.cluster, &HotKey::writes_per_second, limit, now_ms)};
  for (const KnownRegion* const known : BusiestRegions(state_.cluster, limit)) {
    hot.busiest_regions.push_back(state_.RouteOfLocked(*known, now_ms));
  }
  return hot;
}

}  // namespace nokv::pd
