// PD's periodic tasks. They run under its lock, and each has a limited amount of work.
#include "pd/model/store_links.h"
#include "pd/server/placement_driver.h"

#include <utility>

namespace nokv::pd {

void PlacementDriver::Tick() {
  state_.ExcusePause();
  {
    MutexLock lock(state_.mutex);
    CompareClocksLocked(state_.NowMs());
  }
  RaiseGcLimits();
  std::vector<ReportedHealth> gateways;
  for (GatewayStatus& gateway : gateways_.List()) {
    if (!gateway.is_silent) gateways.push_back(std::move(gateway.report.health));
  }
  {
    MutexLock lock(state_.mutex);
    const uint64_t now_ms = state_.NowMs();
    health_.Observe(state_.cluster, now_ms);
    cut_off_ = FindCutOffStores(state_.cluster, gateways, now_ms);
    tolerance_.Observe(state_.cluster, health_.latest(), now_ms);
    state_.operators.Expire(now_ms);
  }
  RepairRegions();
  GrowRegions();
  BalanceLeaders();
  monitor_.PrepareOverview();
}

// The orders need not wait until their moves are saved. If a crash loses a move, its learner is
// removed again.
void PlacementDriver::GrowRegions() {
  std::vector<Operator> without_ids;
  {
    MutexLock lock(state_.mutex);
    if (state_.saved_version < kSplitsVersion) return;
    const uint64_t now_ms = state_.NowMs();
    without_ids = AddCompleteLocked(growth_.PlanLocked(is_repairing_, now_ms), now_ms);
  }
  state_.RequestSaveOfRest();
  AddWithNewIds(std::move(without_ids));
}

void PlacementDriver::BalanceLeaders() {
  MutexLock lock(state_.mutex);
  if (state_.scheduling.is_paused) return;
  const uint64_t now_ms = state_.NowMs();
  BalanceOptions options = state_.options.balance;
  options.moves_max = state_.options.moves_per_tick_max;
  BalanceDecision decision =
      PlanLeaderBalance(state_.cluster, state_.operators, options, last_examined_, now_ms);
  last_examined_ = decision.last_examined;
  // If this fails, the next tick decides again.
  for (Operator& op : decision.moves) state_.operators.Add(std::move(op), now_ms).IgnoreError();
}

Diagnosis PlacementDriver::Diagnose() {
  const uint64_t pd_ms = state_.timestamps.NowMs();
  MutexLock lock(state_.mutex);
  const uint64_t now_ms = state_.NowMs();
  Diagnosis diagnosis{.is_paused = state_.scheduling.is_paused,
                      .balance = PlanLeaderBalance(state_.cluster, state_.operators,
                                                   state_.options.balance, last_examined_, now_ms),
                      .running = {},
                      .ended = {state_.operators.ended().begin(), state_.operators.ended().end()},
                      .now_ms = now_ms,
                      .repair = ExplainRepairsLocked(PlanRepairsLocked(now_ms)),
                      .version = state_.VersionLocked(),
                      .gc = state_.gc.StatusAt(pd_ms),
                      .gc_holds = state_.gc.holds(),
                      .growth = growth_.ExplainGrowthLocked()};
  for (const auto& [region, op] : state_.operators.running()) diagnosis.running.push_back(op);
  for (const auto& [id, store] : state_.cluster.stores()) {
    diagnosis.addresses.emplace(id, store.record.address);
    diagnosis.locations.emplace(id, store.location);
    diagnosis.versions_max.emplace(id, store.cluster_version_max);
  }
  return diagnosis;
}

}  // namespace nokv::pd
