// Reports for a store whose loop can't: it has ended after an error of the disk, or it is blocked
// in a write. PD then gets the last heartbeat again, with the cause.
//
// Thread-safety: safe. No function waits for the loop.
#pragma once

#include "engine/base/health.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "proto/pd.pb.h"

#include <optional>

namespace nokv::store {

class FailureReporter {
 public:
  // --- Called by the loop.

  void NoteAlive();  // About once a second.
  void NoteHeartbeat(const pd::v1::StoreHeartbeatRequest& request);
  void NoteFailure(const absl::Status& why);

  // --- Called by the process.

  // Call once a second, and before the process ends after a failure. Returns the heartbeat to send,
  // if any.
  std::optional<pd::v1::StoreHeartbeatRequest> Look();

  // Returns nullopt while the loop works.
  std::optional<HealthFault> fault() const;

 private:
  mutable Mutex mutex_;
  pd::v1::StoreHeartbeatRequest heartbeat_ ABSL_GUARDED_BY(mutex_);
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
  // Counts looks and not time, so that a pause of the whole process doesn't count.
  int silent_looks_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace nokv::store
