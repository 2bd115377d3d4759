#include "pd/server/unsaved_plans.h"

namespace nokv::pd {

bool UnsavedPlans::IsDue(const Cluster& cluster) const {
  return cluster.version() >= kSplitsVersion &&
         (has_founder_ || has_scheduling_ || !boundaries_.empty() || !moves_.empty());
}

void UnsavedPlans::TakeDue(const Cluster& cluster, const SchedulingSettings& scheduling,
                           StateChanges& changes) {
  if (!IsDue(cluster)) return;
  if (has_founder_) changes.founder = cluster.founder();
  if (has_scheduling_) changes.scheduling = scheduling;
  for (const std::string& key : boundaries_) {
    (cluster.boundaries().IsKept(key) ? changes.kept_boundaries : changes.released_boundaries)
        .push_back(key);
  }
  for (const RegionId id : moves_) {
    if (const ReplicaMove* const move = cluster.FindMove(id); move != nullptr) {
      changes.moves[id] = *move;
    } else {
      changes.ended_moves.push_back(id);
    }
  }
  *this = UnsavedPlans();
}

void UnsavedPlans::Restore(const StateChanges& changes) {
  if (changes.founder.has_value()) NoteFounder();
  if (changes.scheduling.has_value()) NoteScheduling();
  boundaries_.insert(changes.kept_boundaries.begin(), changes.kept_boundaries.end());
  boundaries_.insert(changes.released_boundaries.begin(), changes.released_boundaries.end());
  for (const auto& [id, move] : changes.moves) NoteMove(id);
  moves_.insert(changes.ended_moves.begin(), changes.ended_moves.end());
}

}  // namespace nokv::pd
