#include "pd/group/recovery.h"

#include "engine/base/clock.h"
#include "pd/group/member_log.h"
#include "pd/group/membership_plan.h"
#include "pd/group/wire.h"
#include "pd/storage/pd_storage.h"
#include "pd/storage/records.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace nokv::pd {
namespace {

// The lost members may have had newer terms, and admitted members that the survivor doesn't know.
// These count as removed too.
constexpr uint64_t kMemberIdsSkipped = 100;
constexpr uint64_t kTermsSkipped = 1'000'000;

absl::StatusOr<v1::MemberState> StateOfSurvivor(DB& db, const std::string& directory) {
  ASSIGN_OR_RETURN(std::optional<v1::MemberState> state, ReadMemberState(db));
  if (!state.has_value()) {
    return FailedPreconditionError(
        "{}: belongs to no member of a group of PDs; a single PD needs no recovery", directory);
  }
  if (state->truncated_index() == 0 || FindMember(state->roster(), state->member_id()) == nullptr) {
    return FailedPreconditionError(
        "{}: PD member {} was removed, or has never got the records; use another member's "
        "directory",
        directory, state->member_id());
  }
  return *std::move(state);
}

}  // namespace

absl::Status ApplyWholeLog(PdStorage& storage, v1::MemberState& state) {
  ASSIGN_OR_RETURN(const std::unique_ptr<MemberLog> log, MemberLog::Load(storage.db(), state));
  std::vector<raft::Entry> entries;
  RETURN_IF_ERROR(
      log->ReadEntries(state.applied() + 1, log->last_index() + 1, UINT64_MAX, entries));
  WriteBatch batch;
  for (const raft::Entry& entry : entries) {
    RETURN_IF_ERROR(ApplyEntry(entry, batch, *state.mutable_roster()));
  }
  return batch.empty() ? absl::OkStatus() : storage.Write(batch);
}

absl::StatusOr<Survivor> ReadSurvivor(const std::string& directory,
                                      const Environment& environment) {
  Options options;
  options.directory = directory;
  options.environment = environment;
  options.create_if_missing = false;
  options.read_only = true;
  options.background_work = false;
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, DB::Open(options));
  ASSIGN_OR_RETURN(const v1::MemberState state, StateOfSurvivor(*db, directory));
  ASSIGN_OR_RETURN(const std::optional<std::string> cluster, db->Get(kClusterKey));
  ASSIGN_OR_RETURN(const uint64_t cluster_id, DecodeClusterId(cluster.value_or("")));
  return Survivor{
      .cluster_id = cluster_id, .member_id = state.member_id(), .roster = state.roster()};
}

absl::StatusOr<Survivor> RecoverGroup(const std::string& directory,
                                      const Environment& environment) {
  ASSIGN_OR_RETURN(Survivor survivor, ReadSurvivor(directory, environment));
  ASSIGN_OR_RETURN(const std::unique_ptr<PdStorage> storage,
                   PdStorage::OpenDirectory({.directory = directory, .environment = environment}));
  ASSIGN_OR_RETURN(v1::MemberState state, StateOfSurvivor(storage->db(), directory));
  environment.clock->SleepFor(kRecoveryWait);
  v1::Member self = *FindMember(state.roster(), state.member_id());
  RETURN_IF_ERROR(ApplyWholeLog(*storage, state));
  SavedState saved;
  RETURN_IF_ERROR(storage->Load(&saved));

  self.set_id(state.roster().highest_id() + kMemberIdsSkipped);
  self.set_is_learner(false);
  survivor.member_id = self.id();
  survivor.roster.Clear();
  survivor.roster.set_highest_id(self.id());
  *survivor.roster.add_members() = self;

  WriteBatch batch;
  batch.Set(kIdMarkKey, EncodeMark(saved.id_mark + kIdsSkippedByRecovery));
  batch.Set(kTimeMarkKey,
            EncodeMark(std::max(saved.time_mark_ms, environment.clock->WallMillis())));
  ResetMember(BootstrapState(survivor.roster, state.term() + kTermsSkipped), batch);
  RETURN_IF_ERROR(storage->Write(batch));
  return survivor;
}

}  // namespace nokv::pd
