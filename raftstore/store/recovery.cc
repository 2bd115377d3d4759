// Opens a store: checks to which store the database belongs, and completes regions whose creation
// was interrupted by a crash.
#include "raftstore/store/loop.h"
#include "raftstore/store/runtime/shortage.h"
#include "raftstore/store/storage/records.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::store {
namespace {

// Returns the ident for this run: a new one, or the stored one with a higher incarnation.
absl::StatusOr<Ident> NextIdent(const StoreOptions& options, DB& db, Random& random) {
  RETURN_IF_ERROR(CheckOwner(db, options.cluster_id, options.store_id));
  ASSIGN_OR_RETURN(std::optional<Ident> known, ReadIdent(db));
  if (!known.has_value()) {
    if (options.cluster_id == 0 || options.store_id == 0) {
      return FailedPreconditionError(
          "a new store needs a cluster ID and a store ID, but they are {} and {}",
          options.cluster_id, options.store_id);
    }
    return Ident{.cluster_id = options.cluster_id,
                 .store_id = options.store_id,
                 .identity = random.Next() | 1,
                 .incarnation = 1};
  }
  ++known->incarnation;
  return *known;
}

Shared NewShared(const StoreOptions& options, const Dependencies& dependencies, const Ident& ident,
                 const Families& families, LockIndex& locks,
                 const std::shared_ptr<Readers>& readers) {
  return {.options = options,
          .ident = ident,
          .clock = dependencies.clock,
          .db = dependencies.db,
          .locks = locks,
          .readers = readers,
          .snapshot =
              EngineSnapshot(dependencies.db, families, locks, /*state=*/nullptr, &readers->gaps()),
          .alarms = Alarms(dependencies.on_alarm),
          .budget = Budget(dependencies.clock, options.round_time, options.round_bytes),
          .now_nanos = dependencies.clock.MonotonicNanos(),
          .cluster_version = ident.cluster_version,
          .region_log_bytes = options.log_bytes};
}

}  // namespace

absl::StatusOr<std::unique_ptr<Loop>> Loop::Open(const StoreOptions& options,
                                                 const Dependencies& dependencies,
                                                 std::shared_ptr<Mailbox> mailbox) {
  ASSIGN_OR_RETURN(const Ident ident, NextIdent(options, dependencies.db, dependencies.random));
  ASSIGN_OR_RETURN(const Families families, OpenFamilies(dependencies.db));
  ASSIGN_OR_RETURN(const std::optional<uint64_t> known_lineage,
                   ReadLineage(dependencies.db, families.meta));
  const uint64_t lineage = known_lineage.value_or(1);
  // Make the incarnation durable before it is used, so that no two runs use the same one. Other
  // stores drop frames of older incarnations.
  WriteBatch batch;
  batch.Set(IdentKey(), Encode(ident), families.meta);
  batch.Set(LineageKey(), EncodeLineage(lineage), families.meta);
  RETURN_IF_ERROR(dependencies.db.Write(batch, {.durability = Durability::kPower}));
  ASSIGN_OR_RETURN(std::unique_ptr<log_store::LogStore> logs,
                   log_store::LogStore::Open(dependencies.db.groups(), nullptr));
  std::unique_ptr<Loop> loop(
      new Loop(options, dependencies, std::move(mailbox), ident, families, std::move(logs)));
  loop->shared_.lineage = loop->written_lineage_ = lineage;
  loop->shared_.process = dependencies.random.Next() | 1;
  RETURN_IF_ERROR(loop->Recover());
  return loop;
}

Loop::Loop(const StoreOptions& options, const Dependencies& dependencies,
           std::shared_ptr<Mailbox> mailbox, const Ident& ident, const Families& families,
           std::unique_ptr<log_store::LogStore> logs)
    : dependencies_(dependencies),
      mailbox_(std::move(mailbox)),
      families_(families),
      shared_(NewShared(options, dependencies, ident, families, locks_, NewReaders(options))),
      logs_(std::move(logs)),
      applier_(dependencies.db, families, shared_),
      heartbeats_(
          dependencies.pd, mailbox_, shared_,
          {.on_order = [this](const pd::v1::Order& order) { CarryOut(order); },
           .on_admission = [this](uint32_t version) { Admit(version); },
           .on_gc_limits = [this](uint64_t limit_ts,
                                  uint64_t delete_ts) { RaiseGcLimits(limit_ts, delete_ts); },
           .on_newer_region = [this](const Region& region) { LeaveIfRemoved(region); },
           .on_refusal = [this](const absl::Status& why) { Fail(why); },
           .on_old_directory = [this](const std::string& why) { GiveUpDirectory(why); },
           .on_directory_copied = [this](uint64_t known) { OutrankCopy(known); }}),
      garbage_(dependencies.background == nullptr ? dependencies.loop : *dependencies.background,
               families, mailbox_, shared_),
      sizes_(dependencies.background == nullptr ? dependencies.loop : *dependencies.background,
             families, mailbox_, shared_),
      copy_server_(
          dependencies.background == nullptr ? dependencies.loop : *dependencies.background,
          families, shared_),
      copier_(dependencies.background == nullptr ? dependencies.loop : *dependencies.background,
              families, mailbox_, shared_, dependencies.ask_for_copy,
              {.on_opened = [this](const RegionCopy& copy) { return MayReplace(copy); },
               .on_copied =
                   [this](RegionCopy copy, std::vector<std::string> locks) {
                     TakeCopy(std::move(copy), std::move(locks));
                   }}),
      hashes_(dependencies.background == nullptr ? dependencies.loop : *dependencies.background,
              families_, mailbox_, shared_),
      comparisons_(mailbox_, shared_, hashes_, dependencies.ask_for_copy,
                   [this](Peer& peer) { Quarantine(peer); }),
      ticked_nanos_(shared_.now_nanos),
      written_ident_(ident) {}

absl::Status Loop::Recover() {
  RETURN_IF_ERROR(locks_.Load(dependencies_.db, families_.Of(mvcc::Family::kLock)));
  RETURN_IF_ERROR(RecoverCopies());
  ASSIGN_OR_RETURN(const std::vector<RegionMeta> regions,
                   LoadRegions(dependencies_.db, families_.meta));
  for (const RegionMeta& region : regions) {
    const bool waits_for_copy = arrival_.has_value() && arrival_->copy.region.id == region.id;
    if (FindPeer(region.id) != nullptr || waits_for_copy) continue;
    const nokv::Peer* const own = region.PeerOn(shared_.ident.store_id);
    if (own == nullptr) {  // This peer was removed, and a crash came before its data was deleted.
      const absl::Status removed = RemoveRegion(region, region.highest_peer_id);
      if (!IsShortage(removed)) {
        RETURN_IF_ERROR(removed);
        continue;
      }
      // RemoveLeftRegions() will try again. Until then, the peer must not be created again.
      left_[region.id] = region;
      removed_[region.id] = region.highest_peer_id;
      continue;
    }
    RETURN_IF_ERROR(OpenPeer(region));
    if (copies_.contains(region.id)) FindPeer(region.id)->Freeze();
  }
  for (const RegionId region : logs_->Regions()) {
    if (FindPeer(region) != nullptr || copies_.contains(region)) continue;
    if (!removed_.contains(region))
      return DataLossError("region {} has a log, but no record", region);
    const absl::Status removed = logs_->Remove(region).status();
    // If there was no room, RemoveLeftRegions() tries again.
    if (!IsShortage(removed)) RETURN_IF_ERROR(removed);
  }
  return absl::OkStatus();
}

// Installs copies that are complete. Loads the others, which continue later.
absl::Status Loop::RecoverCopies() {
  ASSIGN_OR_RETURN(removed_, LoadRemoved(dependencies_.db, families_.meta));
  ASSIGN_OR_RETURN(const std::vector<RegionCopy> copies,
                   LoadCopies(dependencies_.db, families_.meta));
  for (const RegionCopy& copy : copies) {
    copies_[copy.region.id] = copy;
    if (!copy.is_complete) continue;
    const absl::Status installed = Install(copy);
    if (IsShortage(installed)) {
      ASSIGN_OR_RETURN(std::vector<std::string> locks,
                       ReadKeys(dependencies_.db, {.family = families_.Of(mvcc::Family::kLock),
                                                   .start = EncodedBound(copy.region.start_key),
                                                   .end = EncodedBound(copy.region.end_key)}));
      arrival_ =
          Arrival{.copy = copy, .locks = std::move(locks), .is_recorded = true, .is_durable = true};
    } else {
      RETURN_IF_ERROR(installed);
    }
  }
  return absl::OkStatus();
}

// Opens the peer of a region. A region is created in three steps: its record, its log, and its
// applied index. If a crash came in between, this function does the missing steps.
absl::Status Loop::OpenPeer(const RegionMeta& region) {
  if (logs_->Find(region.id) == nullptr) RETURN_IF_ERROR(BeginLog(region));
  const log_store::RegionLog& log = *logs_->Find(region.id);
  if (const auto pending = log.pending_snapshot(); pending != nullptr) {
    if (pending->index != raft::kBootstrapIndex) {
      return DataLossError("region {}: the log begins after entry {}, which the data lacks",
                           region.id, pending->index);
    }
    const GroupMark mark{region.id, pending->index};
    RETURN_IF_ERROR(dependencies_.db.Write({}, {.marks = std::span(&mark, 1)}));
  }
  ASSIGN_OR_RETURN(std::unique_ptr<Peer> peer,
                   Peer::Open(shared_, region, log, dependencies_.db.groups().MarkOf(region.id),
                              dependencies_.random.Next()));
  timers_.Set(region.id, shared_.ticks + peer->raft().ticks_until_action());
  peers_[region.id] = std::move(peer);
  return absl::OkStatus();
}

absl::Status Loop::BeginLog(const RegionMeta& region) {
  if (const uint64_t mark = dependencies_.db.groups().MarkOf(region.id); mark != 0) {
    return DataLossError("region {} is applied up to {}, but its log is missing", region.id, mark);
  }
  return logs_->Bootstrap(region.id, ConfigurationOf(region)).status();
}

absl::Status Loop::Bootstrap(const Region& region) {
  RETURN_IF_ERROR(CheckRegion(region));
  if (region.PeerOn(shared_.ident.store_id) == nullptr) {
    return InvalidArgumentError("{} has no peer on store {}", ToString(region),
                                shared_.ident.store_id);
  }
  const auto removed = removed_.find(region.id);
  const PeerId own = region.PeerOn(shared_.ident.store_id)->id;
  if (removed != removed_.end() && own <= removed->second) return absl::OkStatus();
  if (copies_.contains(region.id)) return absl::OkStatus();
  for (const auto& [id, peer] : peers_) {
    const bool is_newer = id == region.id && peer->region().start_key == region.start_key &&
                          peer->region().end_key == region.end_key &&
                          IsOlder(region.epoch, peer->region().epoch);
    if (is_newer || peer->region() == region) return absl::OkStatus();
    if (id == region.id) {
      return AlreadyExistsError("{} exists here with other bounds, peers or epoch: {}",
                                ToString(region), ToString(peer->region()));
    }
    if (Overlap(peer->region(), region)) {
      return AlreadyExistsError("{} shares keys with {}", ToString(region),
                                ToString(peer->region()));
    }
  }
  const RegionMeta meta{region};
  WriteBatch batch;
  batch.Set(RegionKey(region.id), Encode(meta, shared_.cluster_version), families_.meta);
  RETURN_IF_ERROR(dependencies_.db.Write(batch));
  return OpenPeer(meta);
}

}  // namespace nokv::store
