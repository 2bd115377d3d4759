// Closes the database: seals the log and records its end in the manifest.
//
// 1. Stop background work.
// 2. Seal the active segment and make the whole log durable.
// 3. Record in the manifest that the log is complete up to this point. If the end of the log is
//    missing or damaged at the next open, the engine then reports damage. Without step 3 it would
//    assume an interrupted write.
//
// If a step fails or is interrupted, the next open recovers the database as after a crash.
#include "engine/base/injected_fault.h"
#include "engine/db/db_impl.h"
#include "engine/db/groups_impl.h"
#include "engine/db/integrity_impl.h"

#include <utility>

namespace nokv {

DBImpl::~DBImpl() {
  if (!CheckNotForked().ok()) {
    LeaveToParent();
    return;
  }
  upkeep_.reset();
  if (background_ != nullptr) background_->Close();
  periodic_sync_.reset();
  if (log_ != nullptr) {
    log_->WaitForSyncs();
    log_->spares().Drop();
    if (background_ != nullptr) CloseLog().IgnoreError();
  }
  buffer_.Clear();
  state_.Clear();
  points_->Clear();
  // Readers in other threads may still use old read states, which refer to tables and the block
  // cache. Wait for them.
  while (!EpochCollect()) clock_.SleepFor(absl::Microseconds(50));
  if (live_files_ == nullptr) return;
  ChargeMemory();  // Now charges 0 bytes, because nothing is left.
  if (!options_.read_only) live_files_->Purge(nullptr, 0);
}

// Call in a forked child. Leaks the members whose destructors would wait for threads or change
// files, because threads and files belong to the parent.
void DBImpl::LeaveToParent() ABSL_NO_THREAD_SAFETY_ANALYSIS {
  const auto leave = [](auto member) { new auto(std::move(member)); };
  leave(std::move(upkeep_));
  leave(std::move(periodic_sync_));
  leave(std::move(background_));
  leave(std::move(groups_));
  leave(std::move(manifest_));
  leave(std::move(log_));
  leave(std::move(points_));
  buffer_.LeaveToParent();
  state_.LeaveToParent();
  leave(std::move(live_files_));
  leave(std::move(lock_));
}

absl::Status DBImpl::CloseLog() {
  MutexLock install(install_mutex_);
  MutexLock lock(buffer_.mutex());
  // After a failure it is unknown which part of the log is durable, so don't record its end.
  if (failures_.has_fatal() || !manifest_->is_whole()) return absl::OkStatus();
  // This is the last chance to write a damaged manifest again from memory.
  if (options_.repair_damage && absl::IsDataLoss(manifest_->Check())) {
    RETURN_IF_ERROR(manifest_->Start(*state_.version()));
  }
  lsm::VersionEdit edit;
  if (Injected(Fault::kClosedBeforeLogSync)) {
    edit.closed_log_end = log_->active()->number() + 1;
    RETURN_IF_ERROR(manifest_->AppendLast(edit));
  }
  ASSIGN_OR_RETURN(edit.closed_log_end, log_->Close());
  return manifest_->AppendLast(edit);
}

}  // namespace nokv
