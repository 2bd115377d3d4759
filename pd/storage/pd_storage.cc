#include "pd/storage/pd_storage.h"

#include "engine/base/check.h"
#include "pd/injected_fault.h"
#include "pd/storage/records.h"

#include <optional>
#include <utility>

namespace nokv::pd {
namespace {

constexpr uint64_t kMemoryBytes = 64 << 20;

Options DatabaseOptions(const StorageOptions& options) {
  Options database;
  database.directory = options.directory;
  database.durability =
      Injected(Fault::kWindowSavedWithoutSync) ? Durability::kProcess : Durability::kPower;
  database.memory_bytes = kMemoryBytes;
  database.repair_damage = true;
  database.environment = options.environment;
  return database;
}

absl::StatusOr<uint32_t> ReadClusterVersion(DB& db) {
  ASSIGN_OR_RETURN(const std::optional<std::string> version, db.Get(kClusterVersionKey));
  return version.has_value() ? DecodeClusterVersion(*version) : kClusterVersionMin;
}

// Returns the ID of the cluster to which the database belongs. 0 if the database is empty.
absl::StatusOr<uint64_t> ClusterOf(DB& db, const StorageOptions& options) {
  ASSIGN_OR_RETURN(const std::optional<std::string> cluster, db.Get(kClusterKey));
  if (cluster.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t cluster_id, DecodeClusterId(*cluster));
    RETURN_IF_ERROR(ReadClusterVersion(db).status());
    if (options.cluster_id == 0 || options.cluster_id == cluster_id) return cluster_id;
    return FailedPreconditionError("{}: belongs to cluster {:016x}, not to cluster {:016x}",
                                   options.directory, cluster_id, options.cluster_id);
  }
  IteratorOptions keys_only;
  keys_only.keys_only = true;
  const std::unique_ptr<Iterator> any = db.NewIterator(keys_only);
  any->SeekToFirst();
  RETURN_IF_ERROR(any->status());
  if (!any->Valid() && db.ListColumnFamilies().size() == 1) return 0;
  return FailedPreconditionError(
      "{}: contains a NoKV database that is not PD's; choose another directory", options.directory);
}

// Checks the owner before the database is opened for writing, because that would already change
// files and start background work.
absl::Status CheckOwner(const StorageOptions& options) {
  Options look = DatabaseOptions(options);
  look.create_if_missing = false;
  look.read_only = true;
  look.background_work = false;
  const absl::StatusOr<std::unique_ptr<DB>> db = DB::Open(look);
  // The database doesn't exist yet, and will be created.
  if (absl::IsNotFound(db.status())) return absl::OkStatus();
  RETURN_IF_ERROR(db.status());
  return ClusterOf(**db, options).status();
}

bool TouchesUsers(const WriteBatch& batch) {
  bool touches = false;
  batch.ForEach([&touches](const Change& change) {
    touches |= change.kind == ChangeKind::kDeleteRange
                   ? change.key <= kUserSettingsKey && change.value > KeyOfUser("")
                   : IsUserRecord(change.key);
  });
  return touches;
}

}  // namespace

absl::StatusOr<std::unique_ptr<PdStorage>> PdStorage::Open(const StorageOptions& options,
                                                           SavedState* found) {
  NOKV_CHECK(options.new_cluster_id != 0);
  ASSIGN_OR_RETURN(std::unique_ptr<PdStorage> storage, OpenDirectory(options));
  if (storage->cluster_id() == 0) {
    RETURN_IF_ERROR(storage->SetClusterId(options.cluster_id != 0 ? options.cluster_id
                                                                  : options.new_cluster_id));
  }
  RETURN_IF_ERROR(storage->Load(found));
  return storage;
}

absl::StatusOr<std::unique_ptr<PdStorage>> PdStorage::OpenDirectory(const StorageOptions& options) {
  RETURN_IF_ERROR(CheckOwner(options));
  ASSIGN_OR_RETURN(std::unique_ptr<DB> db, DB::Open(DatabaseOptions(options)));
  ASSIGN_OR_RETURN(const uint64_t cluster_id, ClusterOf(*db, options));
  return std::unique_ptr<PdStorage>(new PdStorage(std::move(db), cluster_id));
}

absl::Status PdStorage::SetClusterId(uint64_t cluster_id, WriteBatch batch) {
  NOKV_CHECK(cluster_id != 0 && cluster_id_ == 0);
  batch.Set(kClusterKey, EncodeClusterId(cluster_id));
  if (!Injected(Fault::kClusterIdToldBeforeSaved)) RETURN_IF_ERROR(Write(batch));
  cluster_id_ = cluster_id;
  return absl::OkStatus();
}

absl::Status PdStorage::Load(SavedState* found) {
  *found = {};
  found->cluster_id = cluster_id_;
  const std::unique_ptr<Iterator> it = db_->NewIterator({.upper_bound = std::string(kRecordsEnd)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    const std::string_view key = it->key();
    const std::string_view value = it->value();
    RETURN_IF_ERROR(it->status());
    if (key == kClusterKey) continue;
    if (key == kIdMarkKey) {
      ASSIGN_OR_RETURN(found->id_mark, DecodeMark(key, value));
    } else if (key == kTimeMarkKey) {
      ASSIGN_OR_RETURN(found->time_mark_ms, DecodeMark(key, value));
    } else if (key == kClusterVersionKey) {
      ASSIGN_OR_RETURN(found->cluster_version, DecodeClusterVersion(value));
    } else if (key == kGcLimitsKey) {
      ASSIGN_OR_RETURN(found->gc_limits, DecodeGcLimits(value));
    } else if (key == kHistoryKey) {
      ASSIGN_OR_RETURN(found->history_ts, DecodeMark(key, value));
    } else if (key == kCommitMarksKey) {
      ASSIGN_OR_RETURN(found->commit_marks_ts, DecodeMark(key, value));
    } else if (key == kFounderKey) {
      ASSIGN_OR_RETURN(found->founder, DecodeFounder(value));
    } else if (key == kSchedulingKey) {
      ASSIGN_OR_RETURN(found->scheduling, DecodeScheduling(value));
    } else if (key == kRestoreKey) {
      ASSIGN_OR_RETURN(found->restore, DecodeRestore(value));
    } else if (key == kLastBackupKey) {
      ASSIGN_OR_RETURN(found->last_backup, DecodeBackupNote(value));
    } else if (IsUserRecord(key)) {
      RETURN_IF_ERROR(AddUserRecord(key, value, found->user_records));
    } else if (key.front() == kBoundaryPrefix) {
      ASSIGN_OR_RETURN(std::string boundary, DecodeBoundary(key, value));
      found->boundaries.push_back(std::move(boundary));
    } else if (key.front() == kMovePrefix) {
      RegionId id;
      ASSIGN_OR_RETURN(const ReplicaMove move, DecodeMove(key, value, &id));
      found->moves[id] = move;
    } else if (key.front() == kGcHoldPrefix) {
      ASSIGN_OR_RETURN(GcHold hold, DecodeGcHold(key, value));
      found->gc_holds.push_back(std::move(hold));
    } else if (key.front() == kRegionPrefix) {
      uint64_t replicas_wanted = 0;
      ASSIGN_OR_RETURN(Region region, DecodeRegion(key, value, &replicas_wanted));
      if (replicas_wanted != 0) found->replicas_wanted[region.id] = replicas_wanted;
      found->regions.push_back(std::move(region));
    } else if (key.front() == kStorePrefix) {
      ASSIGN_OR_RETURN(StoreRecord store, DecodeStore(key, value));
      found->stores.push_back(std::move(store));
    } else {
      return UnimplementedError("a PD record has the unknown kind '{}'", key.front());
    }
  }
  return it->status();
}

absl::StatusOr<SavedUsers> PdStorage::LoadUsers() {
  SavedUsers saved;
  const std::unique_ptr<Iterator> it =
      db_->NewIterator({.lower_bound = KeyOfUser(""), .upper_bound = std::string(kRecordsEnd)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    if (!IsUserRecord(it->key())) continue;
    const std::string_view value = it->value();
    RETURN_IF_ERROR(it->status());
    RETURN_IF_ERROR(AddUserRecord(it->key(), value, saved));
  }
  RETURN_IF_ERROR(it->status());
  return saved;
}

absl::Status PdStorage::Write(const WriteBatch& batch) {
  const absl::Status status = db_->Write(batch);
  is_full_ = absl::IsResourceExhausted(status);
  if (status.ok()) {
    if (TouchesUsers(batch)) ++user_writes_;
    return status;
  }
  if (!absl::IsResourceExhausted(status) && !absl::IsUnavailable(status)) {
    MutexLock lock(mutex_);
    health_.Update(status);
  }
  return UnavailableError("PD can't save its state: {}", StdView(status.message()));
}

absl::Status PdStorage::health() {
  MutexLock lock(mutex_);
  return health_;
}

}  // namespace nokv::pd
