#include "pd/group/clone.h"

#include "pd/group/member_log.h"
#include "pd/group/recovery.h"
#include "pd/storage/pd_storage.h"
#include "pd/storage/records.h"

#include <memory>
#include <optional>

namespace nokv::pd {
namespace {

absl::Status CheckIsChosen(const v1::MemberState& state, const CloneOptions& options) {
  if (state.truncated_index() == 0) {
    return FailedPreconditionError(
        "{}: PD member {} has never got the records; use another member's directory",
        options.directory, state.member_id());
  }
  uint64_t chosen = options.member_id;
  for (const v1::Member& member : state.roster().members()) {
    if (chosen == 0 && !member.is_learner()) chosen = member.id();
  }
  if (chosen == state.member_id()) return absl::OkStatus();
  return FailedPreconditionError(
      "{0}: belongs to PD member {1}, and a clone begins with member {2} alone\nlet further "
      "members join with empty directories, or take this one instead with --pd-member {1}",
      options.directory, state.member_id(), chosen);
}

}  // namespace

absl::Status ClonePd(const CloneOptions& options) {
  ASSIGN_OR_RETURN(const std::unique_ptr<PdStorage> storage,
                   PdStorage::OpenDirectory(
                       {.directory = options.directory, .environment = options.environment}));
  if (storage->cluster_id() == options.cluster_id) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<v1::MemberState> state, ReadMemberState(storage->db()));
  if (state.has_value()) {
    RETURN_IF_ERROR(CheckIsChosen(*state, options));
    RETURN_IF_ERROR(ApplyWholeLog(*storage, *state));
  }
  SavedState saved;
  RETURN_IF_ERROR(storage->Load(&saved));

  WriteBatch batch;
  batch.Set(kClusterKey, EncodeClusterId(options.cluster_id));
  batch.DeleteRange(kRecordsEnd, "\xff");  // The member's log, and the addresses of its group.
  batch.Delete(kLastBackupKey);
  for (const GcHold& hold : saved.gc_holds) batch.Delete(KeyOfGcHold(hold.name));
  // The stores' copies may be a little newer or older than this one.
  batch.Set(kIdMarkKey, EncodeMark(saved.id_mark + kIdsSkippedByRecovery));
  for (StoreRecord& store : saved.stores) {
    store.incarnation = 0;
    batch.Set(KeyOf(store.id), EncodeStore(store));
  }
  return storage->Write(batch);
}

}  // namespace nokv::pd
