// Saves changed records in batches. Only one batch is written at a time. Otherwise, an older state
// of a record could overwrite a newer one.
#include "pd/server/placement_driver.h"

#include <utility>

namespace nokv::pd {
namespace {

constexpr size_t kRegionsPerSave = 1000;
constexpr size_t kKeyBytesPerSave = 1 << 20;  // In a group, a batch must fit into a log entry.

}  // namespace

bool PlacementDriver::HasDirtyLocked() const {
  return !dirty_regions_.empty() || !dirty_stores_.empty() ||
         saved_version_ != cluster_.version() || !dirty_gc_holds_.empty() ||
         saved_gc_limits_ != gc_.limits() || unsaved_plans_.IsDue(cluster_) ||
         backups_.IsDue(cluster_.version());
}

void PlacementDriver::RequestSave() {
  tasks_.Submit(Priority::kLow, [this] { SaveInBackground(); });
}

// Returns the next batch. It has `regions`, and all other changed records.
StateChanges PlacementDriver::TakeChangesLocked(const std::set<RegionId>& regions) {
  saving_stores_ = std::exchange(dirty_stores_, {});
  const uint32_t version = cluster_.version();
  StateChanges changes;
  for (const RegionId id : regions) {
    const KnownRegion* const known = cluster_.regions().Find(id);
    if (known == nullptr) {
      changes.removed_regions.push_back(id);
      continue;
    }
    changes.regions.push_back(known->region);
    const size_t replicas = known->ReplicasToSave();
    if (version >= kPeerChangesVersion && replicas != CountVoters(known->region)) {
      changes.replicas_wanted[id] = replicas;
    }
  }
  for (const StoreId id : saving_stores_) {
    const Store* const store = cluster_.FindStore(id);
    // Don't save a store that PD knows only as a host of peers, unless it may have voted. So a
    // store with a new directory can take its ID, also after a restart of PD.
    if (store == nullptr || (IsOnlyHost(*store) && !store->may_have_voted)) continue;
    StoreRecord& record = changes.stores.emplace_back(store->record);
    // Programs of older versions can't read the incarnation.
    if (version < kStoreRecord2Version) record.incarnation = 0;
  }
  if (version != saved_version_) changes.cluster_version = version;
  if (gc_.limits() != saved_gc_limits_) changes.gc_limits = gc_.limits();
  saving_gc_holds_ = std::exchange(dirty_gc_holds_, {});
  for (const std::string& name : saving_gc_holds_) {
    if (std::optional<GcHold> hold = gc_.FindHold(name)) {
      changes.gc_holds.push_back(*std::move(hold));
    } else {
      changes.removed_gc_holds.push_back(name);
    }
  }
  unsaved_plans_.TakeDue(cluster_, scheduling_, changes);
  backups_.AddDue(version, changes);
  return changes;
}

// Writes a batch of changed records without holding the lock. If the write fails, the records are
// marked as changed again.
absl::Status PlacementDriver::SaveBatchLocked() {
  is_saving_ = true;
  saving_since_ms_ = NowMs();
  ++batches_begun_;
  std::set<RegionId> regions;
  size_t key_bytes = 0;
  while (!dirty_regions_.empty() && regions.size() < kRegionsPerSave &&
         key_bytes < kKeyBytesPerSave) {
    if (const KnownRegion* const known = cluster_.regions().Find(*dirty_regions_.begin())) {
      key_bytes += known->region.start_key.size() + known->region.end_key.size();
    }
    regions.insert(dirty_regions_.extract(dirty_regions_.begin()));
  }
  const StateChanges changes = TakeChangesLocked(regions);

  mutex_.Unlock();
  absl::Status status = storage_->Save(changes);
  mutex_.Lock();
  is_saving_ = false;
  if (status.ok()) {
    saved_version_ = changes.cluster_version.value_or(saved_version_);
    saved_gc_limits_ = changes.gc_limits.value_or(saved_gc_limits_);
    backups_.NoteSaved(changes);
    last_saved_batch_ = batches_begun_;
  } else {
    dirty_regions_.insert(regions.begin(), regions.end());
    dirty_stores_.merge(saving_stores_);
    dirty_gc_holds_.merge(saving_gc_holds_);
    unsaved_plans_.Restore(changes);
  }
  saving_stores_.clear();
  saving_gc_holds_.clear();
  saved_.SignalAll();
  return status;
}

// Waits until all changes made before the call are durable.
absl::Status PlacementDriver::SaveNow() {
  MutexLock lock(mutex_);
  for (;;) {
    while (is_saving_) saved_.Wait(mutex_);
    if (!HasDirtyLocked()) return absl::OkStatus();
    RETURN_IF_ERROR(SaveBatchLocked());
  }
}

// Waits until all changes made before the call are durable, except those of regions.
absl::Status PlacementDriver::SaveNextBatch() {
  {
    MutexLock lock(mutex_);
    const uint64_t next = batches_begun_ + 1;
    while (last_saved_batch_ < next) {
      if (is_saving_) {
        saved_.Wait(mutex_);
      } else {
        RETURN_IF_ERROR(SaveBatchLocked());
      }
    }
  }
  RequestSaveOfRest();
  return absl::OkStatus();
}

// Waits until the store's present record and cluster version are durable. This needs only the next
// batch, because each batch contains the version and all changed stores. Changed regions may have
// to wait for later batches.
absl::Status PlacementDriver::SaveStore(StoreId id) {
  {
    MutexLock lock(mutex_);
    const uint32_t version = cluster_.version();
    while (dirty_stores_.contains(id) || saving_stores_.contains(id) || saved_version_ < version) {
      if (is_saving_) {
        saved_.Wait(mutex_);
      } else {
        RETURN_IF_ERROR(SaveBatchLocked());
      }
    }
  }
  RequestSaveOfRest();
  return absl::OkStatus();
}

// Waits until the present state of the hold and the GC limits are durable. Each batch contains the
// limits and all changed holds.
absl::Status PlacementDriver::SaveGc(const std::string& hold_name) {
  {
    MutexLock lock(mutex_);
    const GcLimits limits = gc_.limits();
    while (dirty_gc_holds_.contains(hold_name) || saving_gc_holds_.contains(hold_name) ||
           saved_gc_limits_.limit_ts < limits.limit_ts) {
      if (is_saving_) {
        saved_.Wait(mutex_);
      } else {
        RETURN_IF_ERROR(SaveBatchLocked());
      }
    }
  }
  RequestSaveOfRest();
  return absl::OkStatus();
}

// Requests another save if there are unsaved changes. Records that change while a batch is written
// are not in that batch. So callers that don't save everything call this after their last batch.
void PlacementDriver::RequestSaveOfRest() {
  bool has_more = false;
  {
    MutexLock lock(mutex_);
    has_more = HasDirtyLocked() && !is_saving_;
  }
  if (has_more) RequestSave();
}

// Saves one batch, and requests another task if there are more changes. Does nothing if another
// save is running, or if the writer is busy. Then the next heartbeat requests a save again.
void PlacementDriver::SaveInBackground() {
  if (storage_->IsBusy()) return;
  bool has_more = false;
  {
    MutexLock lock(mutex_);
    if (is_saving_ || !HasDirtyLocked()) return;
    has_more = SaveBatchLocked().ok() && HasDirtyLocked();
  }
  if (has_more) RequestSave();
}

}  // namespace nokv::pd
