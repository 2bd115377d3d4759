#include "pd/storage/state_writer.h"

#include "pd/storage/records.h"

namespace nokv::pd {

absl::Status StateWriter::SaveIdMark(uint64_t high_water_mark) {
  WriteBatch batch;
  batch.Set(kIdMarkKey, EncodeMark(high_water_mark));
  return Write(batch);
}

absl::Status StateWriter::SaveTimeMark(uint64_t high_water_ms) {
  WriteBatch batch;
  batch.Set(kTimeMarkKey, EncodeMark(high_water_ms));
  return Write(batch);
}

absl::Status StateWriter::Save(const StateChanges& changes) {
  WriteBatch batch;
  for (const RegionId id : changes.removed_regions) batch.Delete(KeyOf(id));
  for (const Region& region : changes.regions) {
    const auto wanted = changes.replicas_wanted.find(region.id);
    const bool has_wanted = wanted != changes.replicas_wanted.end();
    batch.Set(KeyOf(region.id), EncodeRegion(region, has_wanted ? wanted->second : 0));
  }
  for (const StoreRecord& store : changes.stores) batch.Set(KeyOf(store.id), EncodeStore(store));
  if (changes.cluster_version.has_value()) {
    batch.Set(kClusterVersionKey, EncodeClusterVersion(*changes.cluster_version));
  }
  if (changes.gc_limits.has_value()) {
    batch.Set(kGcLimitsKey, EncodeGcLimits(*changes.gc_limits));
  }
  for (const std::string& name : changes.removed_gc_holds) batch.Delete(KeyOfGcHold(name));
  for (const GcHold& hold : changes.gc_holds) batch.Set(KeyOfGcHold(hold.name), EncodeGcHold(hold));
  if (changes.founder.has_value()) batch.Set(kFounderKey, EncodeFounder(*changes.founder));
  if (changes.scheduling.has_value()) {
    batch.Set(kSchedulingKey, EncodeScheduling(*changes.scheduling));
  }
  for (const std::string& key : changes.released_boundaries) batch.Delete(KeyOfBoundary(key));
  for (const std::string& key : changes.kept_boundaries)
    batch.Set(KeyOfBoundary(key), EncodeBoundary());
  for (const RegionId id : changes.ended_moves) batch.Delete(KeyOfMove(id));
  for (const auto& [id, move] : changes.moves) batch.Set(KeyOfMove(id), EncodeMove(move));
  if (changes.history_ts.has_value()) batch.Set(kHistoryKey, EncodeMark(*changes.history_ts));
  if (changes.commit_marks_ts.has_value()) {
    batch.Set(kCommitMarksKey, EncodeMark(*changes.commit_marks_ts));
  }
  if (changes.ends_restore) batch.Delete(kRestoreKey);
  if (changes.restore.has_value()) batch.Set(kRestoreKey, EncodeRestore(*changes.restore));
  if (changes.last_backup.has_value()) {
    batch.Set(kLastBackupKey, EncodeBackupNote(*changes.last_backup));
  }
  return batch.empty() ? absl::OkStatus() : Write(batch);
}

}  // namespace nokv::pd
