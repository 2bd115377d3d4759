// Saves changed records in batches. Only one batch is written at a time. Otherwise, an older state
// of a record could overwrite a newer one.
#include "pd/server/shared_state.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {
namespace {

constexpr size_t kRegionsPerSave = 1000;
constexpr size_t kKeyBytesPerSave = 1 << 20;  // In a group, a batch must fit into a log entry.

}  // namespace

bool SharedState::IsHistoryDueLocked() const {
  return cluster.version() >= kWatchVersion && saved_history_ts_ != history_ts;
}

bool SharedState::HasDirtyLocked() const {
  return !dirty_regions.empty() || !dirty_stores.empty() || saved_version != cluster.version() ||
         !dirty_gc_holds.empty() || saved_gc_limits != gc.limits() || IsHistoryDueLocked() ||
         unsaved_plans.IsDue(cluster) || std::ranges::any_of(batched, &BatchedRecords::IsDueLocked);
}

void SharedState::RequestSave() {
  tasks.Submit(Priority::kLow, [this] { SaveInBackground(); });
}

// Returns the next batch. It has `regions`, and all other changed records.
StateChanges SharedState::TakeChangesLocked(const std::set<RegionId>& regions) {
  saving_stores_ = std::exchange(dirty_stores, {});
  const uint32_t version = cluster.version();
  StateChanges changes;
  for (const RegionId id : regions) {
    const KnownRegion* const known = cluster.regions().Find(id);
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
    const Store* const store = cluster.FindStore(id);
    // Don't save a store that PD knows only as a host of peers, unless it may have voted. So a
    // store with a new directory can take its ID, also after a restart of PD.
    if (store == nullptr || (IsOnlyHost(*store) && !store->may_have_voted)) continue;
    StoreRecord& record = changes.stores.emplace_back(store->record);
    // Programs of older versions can't read the incarnation.
    if (version < kStoreRecord2Version) record.incarnation = 0;
  }
  if (version != saved_version) changes.cluster_version = version;
  if (version != saved_version && commit_marks_ts != 0) changes.commit_marks_ts = commit_marks_ts;
  if (gc.limits() != saved_gc_limits) changes.gc_limits = gc.limits();
  if (IsHistoryDueLocked()) changes.history_ts = history_ts.load();
  saving_gc_holds_ = std::exchange(dirty_gc_holds, {});
  for (const std::string& name : saving_gc_holds_) {
    if (std::optional<GcHold> hold = gc.FindHold(name)) {
      changes.gc_holds.push_back(*std::move(hold));
    } else {
      changes.removed_gc_holds.push_back(name);
    }
  }
  unsaved_plans.TakeDue(cluster, scheduling, changes);
  for (BatchedRecords* const records : batched) records->AddDueLocked(changes);
  return changes;
}

// Writes a batch of changed records without holding the lock. If the write fails, the records are
// marked as changed again.
absl::Status SharedState::SaveBatchLocked() {
  is_saving = true;
  saving_since_ms_ = NowMs();
  ++batches_begun_;
  std::set<RegionId> regions;
  size_t key_bytes = 0;
  while (!dirty_regions.empty() && regions.size() < kRegionsPerSave &&
         key_bytes < kKeyBytesPerSave) {
    if (const KnownRegion* const known = cluster.regions().Find(*dirty_regions.begin())) {
      key_bytes += known->region.start_key.size() + known->region.end_key.size();
    }
    regions.insert(dirty_regions.extract(dirty_regions.begin()));
  }
  const StateChanges changes = TakeChangesLocked(regions);

  mutex.Unlock();
  absl::Status status = storage->Save(changes);
  mutex.Lock();
  is_saving = false;
  if (status.ok()) {
    saved_version = changes.cluster_version.value_or(saved_version);
    saved_history_ts_ = changes.history_ts.value_or(saved_history_ts_);
    saved_gc_limits = changes.gc_limits.value_or(saved_gc_limits);
    for (BatchedRecords* const records : batched) records->NoteSavedLocked(changes);
    last_saved_batch_ = batches_begun_;
  } else {
    dirty_regions.insert(regions.begin(), regions.end());
    dirty_stores.merge(saving_stores_);
    dirty_gc_holds.merge(saving_gc_holds_);
    unsaved_plans.Restore(changes);
  }
  saving_stores_.clear();
  saving_gc_holds_.clear();
  saved_.SignalAll();
  return status;
}

// Waits until all changes made before the call are durable.
absl::Status SharedState::SaveNow() {
  MutexLock lock(mutex);
  for (;;) {
    while (is_saving) saved_.Wait(mutex);
    if (!HasDirtyLocked()) return absl::OkStatus();
    RETURN_IF_ERROR(SaveBatchLocked());
  }
}

// Waits until all changes made before the call are durable, except those of regions.
absl::Status SharedState::SaveNextBatch() {
  {
    MutexLock lock(mutex);
    const uint64_t next = batches_begun_ + 1;
    while (last_saved_batch_ < next) {
      if (is_saving) {
        saved_.Wait(mutex);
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
absl::Status SharedState::SaveStore(StoreId id) {
  {
    MutexLock lock(mutex);
    const uint32_t version = cluster.version();
    while (dirty_stores.contains(id) || saving_stores_.contains(id) || saved_version < version) {
      if (is_saving) {
        saved_.Wait(mutex);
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
absl::Status SharedState::SaveGc(const std::string& hold_name) {
  {
    MutexLock lock(mutex);
    const GcLimits limits = gc.limits();
    while (dirty_gc_holds.contains(hold_name) || saving_gc_holds_.contains(hold_name) ||
           saved_gc_limits.limit_ts < limits.limit_ts) {
      if (is_saving) {
        saved_.Wait(mutex);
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
void SharedState::RequestSaveOfRest() {
  bool has_more = false;
  {
    MutexLock lock(mutex);
    has_more = HasDirtyLocked() && !is_saving;
  }
  if (has_more) RequestSave();
}

// Saves one batch, and requests another task if there are more changes. Does nothing if another
// save is running, or if the writer is busy. Then the next heartbeat requests a save again.
void SharedState::SaveInBackground() {
  if (storage->IsBusy()) return;
  bool has_more = false;
  {
    MutexLock lock(mutex);
    if (is_saving || !HasDirtyLocked()) return;
    has_more = SaveBatchLocked().ok() && HasDirtyLocked();
  }
  if (has_more) RequestSave();
}

}  // namespace nokv::pd
