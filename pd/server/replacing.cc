#include "pd/server/replacing.h"

#include <algorithm>

namespace nokv::pd {

// Allocating may wait for the disk, so it happens without the lock, and PD then decides again.
absl::StatusOr<ReplacementPlan> RegionReplacer::ReplaceRegions(const ReplacementRequest& request) {
  const auto* const recovery = std::get_if<RecoveryRequest>(&request.what);
  if (recovery != nullptr && !request.is_dry_run) {
    std::vector<const Region*> regions;
    regions.reserve(recovery->replicas.size());
    for (const SurvivingReplica& replica : recovery->replicas) regions.push_back(&replica.region);
    RETURN_IF_ERROR(state_.ObserveIds(regions));
  }
  state_.ExcusePause();
  ReplacementPlan plan;
  for (uint64_t next_id = 0, allocated = 0, now_ts = 0;;) {
    {
      MutexLock lock(state_.mutex);
      const uint64_t now_ms = state_.NowMs();
      std::erase_if(asked_ms_,
                    [now_ms](const auto& ask) { return ask.second + kLostAfterMs <= now_ms; });
      RequestTime time{now_ms, now_ms - state_.started_ms, request.waited_ms, asked_ms_};
      if (recovery != nullptr) time.asked_ms.erase(recovery->store);
      ASSIGN_OR_RETURN(
          plan, recovery != nullptr
                    ? PlanRecovery(state_.cluster, *recovery, time)
                    : PlanGivingUp(state_.cluster, std::get<GiveUpRequest>(request.what), time));
      if (request.is_dry_run || !plan.refusal.empty()) return plan;
      if (recovery != nullptr && !(plan.is_old_directory && plan.replacements.empty())) {
        // A store with nothing to recover ends. Those that started with it must still count it.
        const bool ends = plan.awaited.empty() && plan.replacements.empty();
        asked_ms_[recovery->store] = now_ms + (ends ? kLostAfterMs : 0);
      }
      if (plan.replacements.empty()) return plan;
      if (plan.replacements.size() <= allocated) {
        for (Replacement& replacement : plan.replacements) {
          Region& region = replacement.region;
          if (region.id == 0) region.id = next_id++;
          if (region.peers[0].id == 0) region.peers[0].id = region.id.number;
          const Applied applied = state_.cluster.Replace(region, replacement.replicas_wanted);
          state_.NoteChangesLocked(applied);
          for (const RegionId id : applied.dirty) state_.operators.Observe(id, nullptr, now_ms);
        }
        state_.BeginHistoryLocked(now_ts);
        break;
      }
    }
    allocated = plan.replacements.size();
    ASSIGN_OR_RETURN(next_id, state_.TakeIds(allocated));
    ASSIGN_OR_RETURN(const TimestampRange now, state_.timestamps.Take(1));
    now_ts = now.first;
  }
  RETURN_IF_ERROR(state_.SaveNow());
  return plan;
}

}  // namespace nokv::pd
