#include "raftstore/store/storage/recover_region.h"

#include "percolator/mvcc/record.h"
#include "raftstore/command/command.h"
#include "raftstore/log_store/log_store.h"
#include "raftstore/store/storage/merge_steps.h"
#include "raftstore/store/storage/records.h"
#include "raftstore/store/storage/region_removal.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

namespace nokv::store {
namespace {

// Raises the term by this much. The lost peers may have held elections that this one missed, and PD
// ignores leaders of older terms.
constexpr raft::Term kTermsMissedMax = 1'000'000;

// Raises the lineage by this much. Later states of a refused directory may have reported higher
// lineages, which rise every 10 s.
constexpr uint64_t kLineagesMissedMax = 1'000'000'000;

// Raises the store's start counter by this much. Later states of a refused directory may have
// counted more starts, and other stores drop messages with a lower counter.
constexpr uint64_t kStartsMissedMax = 1'000'000'000;

absl::Status NoteUnappliedChange(std::string_view entry, Survivor& survivor) {
  ASSIGN_OR_RETURN(const raft::ConfigChange change, raft::DecodeConfigChange(entry));
  for (const raft::ConfigChange::Step& step : change.steps) {
    survivor.highest_peer = std::max(survivor.highest_peer, PeerId(step.peer));
  }
  return absl::OkStatus();
}

absl::Status NoteUnappliedRanges(std::string_view entry, Survivor& survivor) {
  command::DecodedEntry decoded;
  RETURN_IF_ERROR(command::DecodeEntry(entry, decoded));
  for (const command::DecodedCommand& step : decoded.commands) {
    survivor.is_changing |=
        step.kind == command::Kind::kMerge || step.kind == command::Kind::kSplit;
  }
  return absl::OkStatus();
}

// Fills in the fields that come from entries that are in the log, but not applied here.
absl::Status AddUnapplied(const Groups& groups, Survivor& survivor) {
  survivor.is_changing = survivor.region.merge.has_value();
  absl::Status status;
  const auto visit = [&](const GroupEntry& entry) {
    status = entry.tag == static_cast<uint8_t>(raft::EntryKind::kConfigChange)
                 ? NoteUnappliedChange(entry.payload, survivor)
                 : NoteUnappliedRanges(entry.payload, survivor);
    return status.ok();
  };
  if (survivor.applied < survivor.last) {
    RETURN_IF_ERROR(
        groups.Read(survivor.region.id, survivor.applied + 1, survivor.last + 1, visit));
  }
  return status;
}

// Fills in the fields that come from the log. `log` is null if the region has none.
absl::Status AddProgress(const Groups& groups, const log_store::RegionLog* log,
                         Survivor& survivor) {
  if (!survivor.refusal.empty()) return absl::OkStatus();
  if (survivor.peer == 0) {
    survivor.refusal = "this store's replica was removed from the region";
    return absl::OkStatus();
  }
  if (log == nullptr) {
    survivor.refusal = "this store's replica has no data yet";
    return absl::OkStatus();
  }
  survivor.last = log->last_index();
  survivor.last_term = log->TermAt(survivor.last).value_or(0);
  survivor.applied = groups.MarkOf(survivor.region.id);
  return AddUnapplied(groups, survivor);
}

// Finds the usable replicas that are ready to merge. `survivors` are ordered by ID.
void PairMerges(std::vector<Survivor>& survivors) {
  for (Survivor& left : survivors) {
    if (!left.region.merge.has_value() || !left.refusal.empty()) continue;
    const auto right = std::lower_bound(
        survivors.begin(), survivors.end(), left.region.merge->other.id,
        [](const Survivor& survivor, RegionId id) { return survivor.region.id < id; });
    if (right == survivors.end() || !right->refusal.empty()) continue;
    if (!Awaits(left.region, right->region)) continue;
    left.merges_with = right->region.id;
    right->merges_with = left.region.id;
  }
}

absl::Status CheckPartnerRecovers(const Survivor& survivor, const std::set<RegionId>& regions) {
  if (survivor.merges_with == 0 || regions.contains(survivor.merges_with)) return absl::OkStatus();
  return FailedPreconditionError(
      "regions {0} and {1} were being merged, so recover them together. If region {1} works on "
      "other stores, start this store once, so that it deletes its old replica",
      survivor.region.id, survivor.merges_with);
}

std::string RefusalOf(const RegionCopy& copy) {
  return copy.is_complete ? "its copy from another store is complete, but not in use yet: start "
                            "the store once, and stop it again"
                          : "its copy from another store is incomplete: old and new rows are mixed";
}

// Checks that the cluster version allows recovered regions. Programs of older versions can't read
// their records, and would refuse to start with the directory.
absl::Status CheckClusterVersion(DB& db) {
  ASSIGN_OR_RETURN(const std::optional<Ident> ident, ReadIdent(db));
  const uint32_t version = ident.has_value() ? ident->cluster_version : kClusterVersionMin;
  if (version >= kPeerChangesVersion) return absl::OkStatus();
  return FailedPreconditionError(
      "regions can be recovered from cluster version {0} on, and this store knows version {1}. "
      "Start PD and all stores that are left with this program, decommission the lost ones, and "
      "stop this store again when `nokv status` shows version {0}",
      kPeerChangesVersion, version);
}

// Returns FailedPrecondition unless `regions` contains all usable regions of a refused directory.
// The others would continue in their old groups, although this directory lacks their latest votes.
absl::Status CheckAllRecover(const std::vector<Survivor>& survivors,
                             const std::set<RegionId>& regions) {
  for (const Survivor& survivor : survivors) {
    if (survivor.has_new_rows) {
      return FailedPreconditionError(
          "PD has refused this directory as an old copy, and region {} was just being replaced in "
          "it. Use an earlier or later copy of the directory",
          survivor.region.id);
    }
    if (regions.contains(survivor.region.id) || !survivor.refusal.empty()) continue;
    return FailedPreconditionError(
        "PD has refused this directory as an old copy, so all its regions must be recovered "
        "together, also region {}",
        survivor.region.id);
  }
  return absl::OkStatus();
}

// Makes a refused directory acceptable again.
absl::Status AddAcceptance(DB& db, const Families& families, WriteBatch& records) {
  ASSIGN_OR_RETURN(std::optional<Ident> ident, ReadIdent(db));
  ident->incarnation += kStartsMissedMax;
  records.Set(IdentKey(), Encode(*ident), families.meta);
  ASSIGN_OR_RETURN(const std::optional<uint64_t> lineage, ReadLineage(db, families.meta));
  records.Set(LineageKey(), EncodeLineage(lineage.value_or(1) + kLineagesMissedMax), families.meta);
  records.Delete(RefusalKey(), families.meta);
  return absl::OkStatus();
}

// Follows an entry as the applier would: adds its writes to `batch`, and changes `region`.
absl::Status AddEntry(const GroupEntry& entry, const Families& families, RegionMeta& region,
                      WriteBatch& batch) {
  if (entry.tag == static_cast<uint8_t>(raft::EntryKind::kConfigChange)) {
    ASSIGN_OR_RETURN(const raft::ConfigChange change, raft::DecodeConfigChange(entry.payload));
    region = WithChange(region, change).value_or(region);
    return absl::OkStatus();
  }
  command::DecodedEntry decoded;
  RETURN_IF_ERROR(command::DecodeEntry(entry.payload, decoded));
  for (const command::DecodedCommand& step : decoded.commands) {
    if (step.region_version != region.epoch.version) continue;
    if (step.kind == command::Kind::kMerge) {
      ASSIGN_OR_RETURN(const std::optional<RegionMeta> next, WithMergeCommand(region, step));
      region = next.value_or(region);
    } else if (step.kind == command::Kind::kSplit) {
      const absl::StatusOr<Halves> halves = WithSplit(region, step.split_key, step.new_region);
      if (halves.ok()) region = halves->parent;
    } else if (step.kind == command::Kind::kGcLimits) {
      region.gc_limit_ts = std::max(region.gc_limit_ts, step.gc_limit_ts);
      region.gc_delete_ts = std::max(region.gc_delete_ts, step.gc_delete_ts);
    }
    if (step.kind != command::Kind::kWrite || region.is_sealed()) continue;
    for (const command::ChangeView& change : decoded.ChangesOf(step)) {
      if (change.is_delete) {
        batch.Delete(change.key, families.Of(change.family));
        continue;
      }
      const auto offset = static_cast<uint32_t>(change.value.data() - entry.payload.data());
      const auto head_bytes = static_cast<uint8_t>(
          change.family == mvcc::Family::kWrite ? mvcc::WriteHeadBytes(change.value) : 0);
      batch.SetFromEntry(change.key, change.value, {region.id, entry.index, offset, head_bytes},
                         families.Of(change.family));
    }
  }
  return absl::OkStatus();
}

// Writes the rows of the entries that are not applied, and returns the region after them. It leaves
// the applied index as it is, and may be repeated.
absl::StatusOr<RegionMeta> WriteUnapplied(DB& db, const Families& families,
                                          const Survivor& survivor) {
  RegionMeta region = survivor.region;
  for (raft::Index index = survivor.applied + 1; index <= survivor.last; ++index) {
    WriteBatch batch;
    absl::Status status;
    RETURN_IF_ERROR(db.groups().Read(region.id, index, index + 1, [&](const GroupEntry& entry) {
      status = AddEntry(entry, families, region, batch);
      return true;
    }));
    RETURN_IF_ERROR(status);
    RETURN_IF_ERROR(db.Write(batch));
  }
  return region;
}

// Returns the recovered regions that begin within a replica.
std::span<const Region> HeirsOf(const Region& replica, const RecoveryPlan& plan) {
  const auto first = std::partition_point(
      plan.recovered.begin(), plan.recovered.end(),
      [&](const Region& region) { return region.start_key < replica.start_key; });
  return {first, std::partition_point(first, plan.recovered.end(), [&](const Region& region) {
            return replica.Contains(region.start_key);
          })};
}

// Gives the rows of a replica to new regions, and ends the replica.
absl::Status AddHeirs(DB& db, const Families& families, const Survivor& survivor,
                      const RecoveryPlan& plan, WriteBatch& records) {
  const RegionMeta& own = survivor.region;
  ASSIGN_OR_RETURN(const RegionMeta last, WriteUnapplied(db, families, survivor));
  for (const Region& region : HeirsOf(own, plan)) {
    RegionMeta heir{region};
    heir.gc_limit_ts = last.gc_limit_ts;
    heir.gc_delete_ts = last.gc_delete_ts;
    RETURN_IF_ERROR(Validate(heir));
    records.Set(RegionKey(heir.id), Encode(heir, kPeerChangesVersion), families.meta);
  }
  if (!plan.alive.empty()) {
    records.Set(OwnerlessKey(own.start_key), EncodeOwnerless(own.end_key), families.meta);
  }
  const auto alive = plan.alive.find(own.id);
  if (alive == plan.alive.end() || alive->second.FindPeer(survivor.peer) == nullptr) {
    AddRemovalOfRecords(own.id, survivor.peer, families, records);
    return absl::OkStatus();
  }
  // The peer is still a member of what its region has become. It keeps its votes, and gets a copy.
  RegionCopy copy{
      .region = own, .index = survivor.last, .term = survivor.last_term, .is_quarantine = true};
  copy.region.identity = static_cast<uint32_t>(PartedHashOf(own) >> 32);
  copy.region.end_key = alive->second.end_key;
  copy.region.merge.reset();
  records.Set(RegionKey(own.id), Encode(copy.region, kSplitsVersion), families.meta);
  records.Set(CopyKey(own.id), Encode(copy), families.meta);
  return absl::OkStatus();
}

absl::Status RaiseTerm(log_store::LogStore& logs, RegionId region) {
  const raft::HardState& before = logs.Find(region)->hard_state();
  raft::Ready state;
  state.hard_state =
      raft::HardState{.term = before.term + kTermsMissedMax, .commit = before.commit};
  const log_store::RegionReady round{.region = region, .ready = &state};
  return logs.Write(std::span(&round, 1)).status();
}

}  // namespace

absl::StatusOr<std::vector<Survivor>> ListSurvivors(DB& db) {
  RETURN_IF_ERROR(CheckBelongsTo(db, 0, 0));
  ASSIGN_OR_RETURN(const std::optional<Ident> ident, ReadIdent(db));
  if (!ident.has_value()) return FailedPreconditionError("the database does not belong to a store");
  ASSIGN_OR_RETURN(const ColumnFamilyHandle meta, db.FindColumnFamily("meta"));
  ASSIGN_OR_RETURN(const std::vector<RegionMeta> regions, LoadRegions(db, meta));
  ASSIGN_OR_RETURN(const std::vector<RegionCopy> copies, LoadCopies(db, meta));
  ASSIGN_OR_RETURN(const std::unique_ptr<log_store::LogStore> logs,
                   log_store::LogStore::Open(db.groups(), nullptr));

  ASSIGN_OR_RETURN(const std::optional<std::string> refusal, ReadRefusal(db));

  std::map<RegionId, Survivor> found;
  for (const RegionMeta& region : regions) found[region.id].region = region;
  // A replica that is being copied for the first time has no other record.
  for (const RegionCopy& copy : copies) {
    Survivor& survivor = found[copy.region.id];
    if (survivor.region.id == 0) survivor.region = copy.region;
    survivor.refusal = RefusalOf(copy);
    survivor.has_new_rows = copy.is_complete;
  }
  std::vector<Survivor> survivors;
  for (auto& [id, survivor] : found) {
    const nokv::Peer* const own = survivor.region.PeerOn(ident->store_id);
    if (own != nullptr) survivor.peer = own->id;
    survivor.is_in_refused_directory = refusal.has_value();
    RETURN_IF_ERROR(AddProgress(db.groups(), logs->Find(id), survivor));
    survivors.push_back(std::move(survivor));
  }
  PairMerges(survivors);
  return survivors;
}

absl::Status RequestRecovery(DB& db, std::set<RegionId> regions) {
  ASSIGN_OR_RETURN(const std::vector<Survivor> survivors, ListSurvivors(db));
  ASSIGN_OR_RETURN(const ColumnFamilyHandle meta, db.FindColumnFamily("meta"));
  ASSIGN_OR_RETURN(const std::optional<std::string> refusal, ReadRefusal(db));
  ASSIGN_OR_RETURN(std::optional<RecoveryRecord> earlier, ReadRecovery(db));
  if (earlier.has_value()) regions.merge(earlier->regions);
  if (refusal.has_value()) RETURN_IF_ERROR(CheckAllRecover(survivors, regions));
  RecoveryRecord record;
  for (const RegionId id : regions) {
    const auto found =
        std::find_if(survivors.begin(), survivors.end(),
                     [id](const Survivor& survivor) { return survivor.region.id == id; });
    if (found == survivors.end()) return NotFoundError("the store has no region {}", id);
    if (!found->refusal.empty()) {
      return FailedPreconditionError("region {}: {}", id, found->refusal);
    }
    if (found->is_alone()) continue;
    RETURN_IF_ERROR(CheckPartnerRecovers(*found, regions));
    record.regions.insert(id);
  }
  if (record.regions.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(CheckClusterVersion(db));
  WriteBatch batch;
  batch.Set(RecoveryKey(), Encode(record), meta);
  return db.Write(batch, {.durability = Durability::kPower});
}

absl::StatusOr<bool> CancelRecovery(DB& db) {
  ASSIGN_OR_RETURN(const std::optional<RecoveryRecord> record, ReadRecovery(db));
  if (!record.has_value()) return false;
  ASSIGN_OR_RETURN(const ColumnFamilyHandle meta, db.FindColumnFamily("meta"));
  WriteBatch batch;
  batch.Delete(RecoveryKey(), meta);
  RETURN_IF_ERROR(db.Write(batch, {.durability = Durability::kPower}));
  return true;
}

// Terms and rows are written first, which may be repeated. The last write changes the records of
// all regions, and makes the earlier ones durable.
absl::Status FormNewGroups(DB& db, const RecoveryPlan& plan) {
  ASSIGN_OR_RETURN(const std::vector<Survivor> survivors, ListSurvivors(db));
  ASSIGN_OR_RETURN(const std::unique_ptr<log_store::LogStore> logs,
                   log_store::LogStore::Open(db.groups(), nullptr));
  ASSIGN_OR_RETURN(const Families families, OpenFamilies(db));
  ASSIGN_OR_RETURN(const std::optional<std::string> refusal, ReadRefusal(db));
  WriteBatch records;
  for (const Survivor& survivor : survivors) {
    const RegionMeta& own = survivor.region;
    const std::span<const Region> heirs = HeirsOf(own, plan);
    if (heirs.empty() || !survivor.refusal.empty()) {
      if (refusal.has_value() && survivor.peer != 0)
        AddRemoval(own, survivor.peer, families, records);
    } else if (heirs.front().id != own.id) {
      RETURN_IF_ERROR(AddHeirs(db, families, survivor, plan, records));
    } else {
      RegionMeta alone = WithOnlyVoter(own, survivor.peer, survivor.highest_peer);
      alone.epoch = heirs.front().epoch;
      RETURN_IF_ERROR(Validate(alone));
      RETURN_IF_ERROR(RaiseTerm(*logs, own.id));
      records.Set(RegionKey(own.id), Encode(alone, kPeerChangesVersion), families.meta);
    }
  }
  if (refusal.has_value()) RETURN_IF_ERROR(AddAcceptance(db, families, records));
  records.Delete(RecoveryKey(), families.meta);
  return db.Write(records, {.durability = Durability::kPower});
}

}  // namespace nokv::store
