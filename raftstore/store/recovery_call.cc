#include "raftstore/store/recovery_call.h"

#include "lib/region/region_proto.h"
#include "raftstore/store/storage/records.h"

#include <algorithm>
#include <vector>

namespace nokv::store {

absl::StatusOr<pd::v1::RecoverRegionsRequest> RecoveryCallFor(DB& db,
                                                              const std::set<RegionId>& regions) {
  ASSIGN_OR_RETURN(std::vector<Survivor> survivors, ListSurvivors(db));
  ASSIGN_OR_RETURN(const std::optional<Ident> ident, ReadIdent(db));
  ASSIGN_OR_RETURN(const ColumnFamilyHandle meta, db.FindColumnFamily("meta"));
  ASSIGN_OR_RETURN(const std::optional<uint64_t> lineage, ReadLineage(db, meta));
  pd::v1::RecoverRegionsRequest request;
  request.set_cluster_id(ident->cluster_id);
  request.set_store_id(ident->store_id);
  request.set_identity(ident->identity);
  request.set_incarnation(lineage.value_or(1));
  std::sort(survivors.begin(), survivors.end(), [](const Survivor& a, const Survivor& b) {
    return a.region.start_key < b.region.start_key;
  });
  for (const Survivor& survivor : survivors) {
    if (!regions.contains(survivor.region.id) || !survivor.refusal.empty()) continue;
    pd::v1::SurvivingReplica& replica = *request.add_replicas();
    *replica.mutable_region() = nokv::ToProto(survivor.region);
    replica.set_is_changing(survivor.is_changing);
    request.set_is_old_directory(survivor.is_in_refused_directory);
  }
  return request;
}

absl::StatusOr<std::optional<pd::v1::RecoverRegionsRequest>> PendingRecoveryCall(DB& db) {
  ASSIGN_OR_RETURN(const std::optional<RecoveryRecord> record, ReadRecovery(db));
  if (!record.has_value() || !record->refusal.empty()) return std::nullopt;
  // The command that wrote the request may have been killed before its sync.
  ASSIGN_OR_RETURN(const ColumnFamilyHandle meta, db.FindColumnFamily("meta"));
  WriteBatch batch;
  batch.Set(RecoveryKey(), Encode(*record), meta);
  RETURN_IF_ERROR(db.Write(batch, {.durability = Durability::kPower}));
  return RecoveryCallFor(db, record->regions);
}

std::string WhyNotRecovered(const pd::v1::RecoverRegionsResponse& answer) {
  if (!answer.refusal().empty()) return answer.refusal();
  if (!answer.awaited().empty() || !answer.recovered().empty()) return {};
  return "each of the chosen regions has a live majority";
}

// A refusal is final. Otherwise a supervisor would start a copy again and again, until some outage
// lets it replace the real regions.
absl::Status TakeRecoveryAnswer(DB& db, const pd::v1::RecoverRegionsResponse& answer) {
  if (const std::string why = WhyNotRecovered(answer); !why.empty()) {
    ASSIGN_OR_RETURN(const ColumnFamilyHandle meta, db.FindColumnFamily("meta"));
    WriteBatch batch;
    batch.Set(RecoveryKey(), Encode(RecoveryRecord{.refusal = why}), meta);
    if (answer.is_old_directory())
      batch.Set(RefusalKey(), EncodeRefusal("it is an old copy"), meta);
    return db.Write(batch, {.durability = Durability::kPower});
  }
  RecoveryPlan plan;
  for (const auto& region : answer.recovered()) plan.recovered.push_back(nokv::FromProto(region));
  for (const auto& region : answer.alive()) plan.alive[region.id()] = nokv::FromProto(region);
  return FormNewGroups(db, plan);
}

}  // namespace nokv::store
