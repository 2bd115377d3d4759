// PD's periodic tasks. They run under its lock, and each has a limited amount of work.
#include "pd/model/store_links.h"
#include "pd/server/placement_driver.h"

#include <utility>

namespace nokv::pd {
namespace {

// If more time passes between two ticks, PD was paused. If a save takes longer, the disk has
// stalled, and stores have to wait for PD's answers.
constexpr uint64_t kGapMsMax = 4'000;

}  // namespace

// While PD doesn't answer, it can't know which stores are silent. So this time doesn't count as
// silence of any store.
void PlacementDriver::ExcusePause() {
  MutexLock lock(mutex_);
  const uint64_t now_ms = NowMs();
  const uint64_t passed_ms = now_ms - std::exchange(last_tick_ms_, now_ms);
  const bool hangs = is_saving_ && now_ms - saving_since_ms_ > kGapMsMax;
  if (passed_ms <= kGapMsMax && !hangs) return;
  cluster_.ExcuseSilence(passed_ms, now_ms);
  gc_.ExtendHolds(passed_ms);
}

void PlacementDriver::Tick() {
  ExcusePause();
  {
    MutexLock lock(mutex_);
    CompareClocksLocked(NowMs());
  }
  RaiseGcLimits();
  std::vector<ReportedHealth> gateways;
  for (GatewayStatus& gateway : gateways_.List()) {
    if (!gateway.is_silent) gateways.push_back(std::move(gateway.report.health));
  }
  {
    MutexLock lock(mutex_);
    const uint64_t now_ms = NowMs();
    health_.Observe(cluster_, now_ms);
    cut_off_ = FindCutOffStores(cluster_, gateways, now_ms);
    overview_.tolerance.Observe(cluster_, health_.latest(), now_ms);
    operators_.Expire(now_ms);
  }
  RepairRegions();
  GrowRegions();
  BalanceLeaders();
  PrepareOverview();
}

void PlacementDriver::BalanceLeaders() {
  MutexLock lock(mutex_);
  if (scheduling_.is_paused) return;
  const uint64_t now_ms = NowMs();
  BalanceOptions options = options_.balance;
  options.moves_max = options_.moves_per_tick_max;
  BalanceDecision decision =
      PlanLeaderBalance(cluster_, operators_, options, last_examined_, now_ms);
  last_examined_ = decision.last_examined;
  // If this fails, the next tick decides again.
  for (Operator& op : decision.moves) operators_.Add(std::move(op), now_ms).IgnoreError();
}

Diagnosis PlacementDriver::Diagnose() {
  const uint64_t pd_ms = timestamps_.NowMs();
  MutexLock lock(mutex_);
  const uint64_t now_ms = NowMs();
  Diagnosis diagnosis{
      .is_paused = scheduling_.is_paused,
      .balance = PlanLeaderBalance(cluster_, operators_, options_.balance, last_examined_, now_ms),
      .running = {},
      .ended = {operators_.ended().begin(), operators_.ended().end()},
      .now_ms = now_ms,
      .repair = ExplainRepairsLocked(PlanRepairsLocked(now_ms)),
      .version = VersionLocked(),
      .gc = gc_.StatusAt(pd_ms),
      .gc_holds = gc_.holds(),
      .growth = ExplainGrowthLocked()};
  for (const auto& [region, op] : operators_.running()) diagnosis.running.push_back(op);
  for (const auto& [id, store] : cluster_.stores()) {
    diagnosis.addresses.emplace(id, store.record.address);
    diagnosis.locations.emplace(id, store.location);
    diagnosis.versions_max.emplace(id, store.cluster_version_max);
  }
  return diagnosis;
}

}  // namespace nokv::pd
