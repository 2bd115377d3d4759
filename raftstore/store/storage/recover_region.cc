#include "raftstore/store/storage/recover_region.h"

#include "raftstore/command/command.h"
#include "raftstore/log_store/log_store.h"
#include "raftstore/store/storage/merge_steps.h"
#include "raftstore/store/storage/records.h"
#include "raftstore/store/storage/region_removal.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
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

// `parent` is the region in the new group, where no joint configuration stops a split.
absl::Status NoteUnappliedRanges(std::string_view entry, RegionMeta& parent, Survivor& survivor) {
  command::DecodedEntry decoded;
  RETURN_IF_ERROR(command::DecodeEntry(entry, decoded));
  for (const command::Command& step : decoded.commands) {
    if (step.region_version != parent.epoch.version) continue;
    if (step.kind == command::Kind::kMerge) {
      ASSIGN_OR_RETURN(const std::optional<RegionMeta> next, WithMergeCommand(parent, step));
      if (next.has_value()) parent = *next;
    }
    if (step.kind != command::Kind::kSplit) continue;
    const absl::StatusOr<Halves> halves = WithSplit(parent, step.split_key, step.new_region);
    if (!halves.ok()) continue;
    parent = halves->parent;
    survivor.after_splits.push_back(halves->child);
  }
  return absl::OkStatus();
}

// Fills in the fields that come from entries that are in the log, but not applied here.
absl::Status AddUnapplied(const Groups& groups, Survivor& survivor) {
  RegionMeta parent = WithOnlyVoter(survivor.region, survivor.peer, 0);
  parent.epoch = survivor.region.epoch;
  absl::Status status;
  const auto visit = [&](const GroupEntry& entry) {
    status = entry.tag == static_cast<uint8_t>(raft::EntryKind::kConfigChange)
                 ? NoteUnappliedChange(entry.payload, survivor)
                 : NoteUnappliedRanges(entry.payload, parent, survivor);
    return status.ok();
  };
  if (survivor.applied < survivor.last) {
    RETURN_IF_ERROR(
        groups.Read(survivor.region.id, survivor.applied + 1, survivor.last + 1, visit));
  }
  survivor.after_splits.push_back(parent);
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
    left.merged = right->merged = Region{
        .id = left.region.id, .start_key = left.region.start_key, .end_key = right->region.end_key};
    for (const Region& later : left.after_splits) {
      if (later.Contains(right->region.start_key)) right->after_splits.clear();
    }
  }
}

// True if the new group of `own` replaces `known`, although `known` has a higher version: the
// survivor has missed only the last steps of a merge.
bool CanCatchUp(const Survivor& survivor, const Region& own, const Region& known) {
  const auto is_known = [&known](const Region& region) {
    return region.id == known.id && SpanOf(region) == SpanOf(known);
  };
  if (!survivor.merged.has_value()) return is_known(own);
  // A neighbour that has resumed and changed its peers may be alive, and must not be absorbed.
  return is_known(*survivor.merged) ||
         (is_known(own) && own.epoch.conf_version == known.epoch.conf_version);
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

// Makes a refused directory acceptable again, and removes the replicas that can't be used.
absl::Status AddAcceptance(DB& db, const std::vector<Survivor>& survivors, WriteBatch& records) {
  ASSIGN_OR_RETURN(const Families families, OpenFamilies(db));
  for (const Survivor& survivor : survivors) {
    if (survivor.refusal.empty() || survivor.peer == 0) continue;
    AddRemoval(survivor.region, survivor.peer, families, records);
  }
  ASSIGN_OR_RETURN(std::optional<Ident> ident, ReadIdent(db));
  ident->incarnation += kStartsMissedMax;
  records.Set(IdentKey(), Encode(*ident), families.meta);
  ASSIGN_OR_RETURN(const std::optional<uint64_t> lineage, ReadLineage(db, families.meta));
  records.Set(LineageKey(), EncodeLineage(lineage.value_or(1) + kLineagesMissedMax), families.meta);
  records.Delete(RefusalKey(), families.meta);
  return absl::OkStatus();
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

absl::Status CheckNotOutdated(const Survivor& survivor, std::span<const Region> known) {
  for (const Region& own : survivor.after_splits) {
    for (const Region& other : known) {
      const bool has_moved = own.id != survivor.region.id && other.id == own.id &&
                             other.epoch.conf_version > own.epoch.conf_version;
      const bool is_newer = Overlap(own, other) && other.epoch.version > own.epoch.version &&
                            !CanCatchUp(survivor, own, other);
      if (!has_moved && !is_newer) continue;
      return FailedPreconditionError(
          "this store's replica of {} is older than {}, which has some of its keys now. Recover "
          "the lost regions on a store that has applied their split or merge",
          ToString(survivor.region), ToString(other));
    }
  }
  return absl::OkStatus();
}

// Raises the terms in a first write. In the old group this does no harm, so a crash between the two
// writes has no effect. The second write changes the records of all regions. It also makes the
// first write durable.
absl::Status FormNewGroups(DB& db, const std::set<RegionId>& regions,
                           std::span<const Region> known) {
  ASSIGN_OR_RETURN(const std::vector<Survivor> survivors, ListSurvivors(db));
  ASSIGN_OR_RETURN(const std::unique_ptr<log_store::LogStore> logs,
                   log_store::LogStore::Open(db.groups(), nullptr));
  ASSIGN_OR_RETURN(const ColumnFamilyHandle meta, db.FindColumnFamily("meta"));
  ASSIGN_OR_RETURN(const std::optional<std::string> refusal, ReadRefusal(db));
  if (refusal.has_value()) RETURN_IF_ERROR(CheckAllRecover(survivors, regions));
  std::vector<raft::Ready> states;
  std::vector<log_store::RegionReady> round;
  states.reserve(regions.size());  // Keeps the pointers in `round` valid.
  WriteBatch records;
  for (const RegionId id : regions) {
    const auto found =
        std::find_if(survivors.begin(), survivors.end(),
                     [id](const Survivor& survivor) { return survivor.region.id == id; });
    if (found == survivors.end()) return NotFoundError("the store has no region {}", id);
    if (!found->refusal.empty()) {
      return FailedPreconditionError("region {}: {}", id, found->refusal);
    }
    if (found->is_alone()) continue;
    RETURN_IF_ERROR(CheckNotOutdated(*found, known));
    RETURN_IF_ERROR(CheckPartnerRecovers(*found, regions));
    const raft::HardState& before = logs->Find(id)->hard_state();
    raft::Ready& state = states.emplace_back();
    state.hard_state =
        raft::HardState{.term = before.term + kTermsMissedMax, .commit = before.commit};
    round.push_back({.region = id, .ready = &state});
    const RegionMeta alone = WithOnlyVoter(found->region, found->peer, found->highest_peer);
    RETURN_IF_ERROR(Validate(alone));
    records.Set(RegionKey(id), Encode(alone, kPeerChangesVersion), meta);
  }
  if (round.empty()) return absl::OkStatus();
  if (refusal.has_value()) RETURN_IF_ERROR(AddAcceptance(db, survivors, records));
  RETURN_IF_ERROR(CheckClusterVersion(db));
  RETURN_IF_ERROR(logs->Write(round).status());
  return db.Write(records, {.durability = Durability::kPower});
}

}  // namespace nokv::store
