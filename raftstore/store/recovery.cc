// Opens a store: checks to which store the database belongs, and puts its parts together.
#include "raftstore/store/loop.h"
#include "raftstore/store/storage/records.h"

#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace nokv::store {
namespace {

// Returns the ident for this run: a new one, or the stored one with a higher incarnation.
absl::StatusOr<Ident> NextIdent(const StoreOptions& options, DB& db, Random& random) {
  RETURN_IF_ERROR(CheckOwner(db, options.cluster_id, options.store_id));
  RETURN_IF_ERROR(CheckNoRecovery(db));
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
          .traffic = std::make_unique<KeyTraffic>(dependencies.clock, ident.identity,
                                                  options.key_writes_max),
          .fence = RestoreFence(),
          .budget = Budget(dependencies.clock, options.round_time, options.round_bytes),
          .now_nanos = dependencies.clock.MonotonicNanos(),
          .cluster_version = ident.cluster_version,
          .copy_bytes_per_second = options.copy_bytes_per_second,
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
  loop->shared_.read_index_batcher.Start(loop->shared_.process);
  RETURN_IF_ERROR(loop->redundancy_.Load());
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
      peers_(shared_),
      parts_{.dependencies = dependencies_,
             .families = families,
             .mailbox = mailbox_,
             .shared = shared_,
             .peers = peers_,
             .fail = [this](const absl::Status& why) { Fail(why); }},
      replicas_(parts_, *logs_,
                {.stop_copy = [this](RegionId region) { return incoming_.Stop(region); },
                 .on_removed = [this](RegionId region) { incoming_.Forget(region); },
                 .on_closing = [this](Peer& peer) { Forget(peer); }}),
      incoming_(parts_, replicas_),
      stale_(parts_, replicas_),
      periodic_(shared_, peers_,
                {.every_100_ms = [this] { RunEvery100Ms(); },
                 .every_second = [this] { RunEverySecond(); }}),
      hibernation_(shared_, peers_,
                   [this](StoreId to, transport::Envelope signal) {
                     outbox_[to].push_back(std::move(signal));
                   }),
      applier_(
          dependencies.db, families, shared_,
          {.add_child = [this](const RegionMeta& child,
                               WriteBatch& batch) { replicas_.AddChild(child, batch); },
           .on_split = [this](Peer& parent, const RegionMeta& child) { TakeSplit(parent, child); },
           .add_absorption =
               [this](const RegionMeta& left, WriteBatch& batch) {
                 return replicas_.AddAbsorption(left, batch);
               },
           .on_changes = [this](auto changes) { repair_.NoteChanges(changes); },
           .on_written = std::bind_front(&ChangeServer::NoteWritten, &changes_)}),
      heartbeats_(
          dependencies.pd, mailbox_, shared_, peers_,
          {.health = health_,
           .has_regions = [this] { return replicas_.has_regions(); },
           .highest_region = [this] { return replicas_.HighestRegion(); },
           .region_of = [this](const std::string& key) { return replicas_.OwnerOf(key); },
           .security = dependencies.security,
           .add_stats = [this](pd::v1::StoreStats& stats) { AddStats(stats); },
           .on_restore = [this](const RestoreStage& stage,
                                uint64_t asked_nanos) { TakeRestore(stage, asked_nanos); },
           .on_first_regions =
               [this](const std::vector<Region>& regions) { replicas_.CreateFirst(regions); },
           .on_empty_region = [this](const Region& region) { replicas_.CreateEmpty(region); },
           .on_order = [this](const pd::v1::Order& order) { CarryOut(order); },
           .on_redundancy = [this](const std::string& missing) { redundancy_.Take(missing); },
           .on_admission = [this](uint32_t version) { Admit(version); },
           .on_gc_limits =
               [this](uint64_t limit_ts, uint64_t delete_ts) {
                 periodic_.RaiseGcLimits(limit_ts, delete_ts);
               },
           .on_newer_region = [this](const Region& region) { TakeNewerRegion(region); },
           .on_refusal = [this](const absl::Status& why) { Fail(why); },
           .on_old_directory = [this](const std::string& why) { GiveUpDirectory(why); },
           .on_directory_copied = [this](uint64_t known) { OutrankCopy(known); }}),
      garbage_(parts_.background(), families, mailbox_, shared_),
      sizes_(parts_),
      splitter_(parts_, replicas_),
      seals_(parts_, replicas_),
      merger_(parts_, seals_),
      copy_server_(parts_.background(), families, shared_),
      hashes_(parts_.background(), families_, mailbox_, shared_),
      comparisons_(mailbox_, shared_, hashes_, dependencies.ask_for_copy,
                   [this](Peer& peer) { Quarantine(peer); }),
      repair_(parts_, replicas_, incoming_,
              [this](const std::set<RegionId>& damaged) {
                for (const RegionId region : damaged) copy_server_.CloseAll(region);
                hashes_.ForgetAll();
              }),
      ticked_nanos_(shared_.now_nanos),
      written_ident_(ident) {}

absl::Status Loop::Recover() {
  ASSIGN_OR_RETURN(const RestoreStage stage,
                   ReadRestoreStage(dependencies_.db, families_.meta, written_ident_.restore_id));
  shared_.fence = RestoreFence(stage);
  ASSIGN_OR_RETURN(home_, ReadHome(dependencies_.db));
  const Home now{.address = shared_.options.address, .pd_addresses = shared_.options.pd_addresses};
  if (home_.has_value() && HasSamePd(*home_, now)) heartbeats_.TrustPdAddress();
  RETURN_IF_ERROR(replicas_.Recover());
  RETURN_IF_ERROR(locks_.Load(shared_.db, families_.Of(mvcc::Family::kLock), replicas_.ranges()));
  incoming_.Recover();
  index_bounds_.Load();
  return absl::OkStatus();
}

}  // namespace nokv::store
