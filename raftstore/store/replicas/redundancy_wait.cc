#include "raftstore/store/replicas/redundancy_wait.h"

#include "raftstore/store/runtime/shortage.h"
#include "raftstore/store/storage/records.h"

namespace nokv::store {

absl::Status RedundancyWait::Load() {
  std::string version;
  ASSIGN_OR_RETURN(has_record_, parts_.dependencies.db.Get({.column_family = parts_.families.meta},
                                                           RedundancyWaitKey(), &version));
  if (has_record_) missing_ = "this store is new, and waits until PD confirms the redundancy";
  return absl::OkStatus();
}

// The record needs no sync, because it precedes the store's admission and replicas in the log.
void RedundancyWait::Take(const std::string& missing) {
  missing_ = missing;
  const bool waits = !missing.empty();
  if (waits == has_record_) return;
  WriteBatch batch;
  if (waits) {
    batch.Set(RedundancyWaitKey(), "\1", parts_.families.meta);
  } else {
    batch.Delete(RedundancyWaitKey(), parts_.families.meta);
  }
  const absl::Status status = parts_.dependencies.db.Write(batch, {.never_wait = true});
  if (IsShortage(status)) return;  // The next answer tries again.
  if (!status.ok()) return parts_.fail(status);
  has_record_ = waits;
}

}  // namespace nokv::store
