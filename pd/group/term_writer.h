// Saves the state of a leader's `PlacementDriver` by proposing log entries in one term.
//
// A save returns at once. Instead, the answers that depend on it wait until its entry is committed.
// If the term ends first, they are never sent, and the driver is destroyed with all that it
// assumed.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "pd/group/group.h"
#include "pd/storage/state_writer.h"

#include <atomic>
#include <cstdint>
#include <map>

namespace nokv::pd {

class TermWriter final : public StateWriter {
 public:
  // `group` must outlive the writer.
  TermWriter(Group& group, raft::Term term) : group_(group), term_(term) {}

  // These return Cancelled if the term has ended, or is about to end.
  absl::Status Write(const WriteBatch& batch) override;
  absl::Status SaveTimeMark(uint64_t high_water_ms) override;

  bool IsBusy() override;

  absl::Status health() override { return group_.Read(&Replica::health); }

  // True from a failed save of changes until they are saved after all. Saves fail while the
  // leadership is passed on, and the driver then keeps its changes.
  bool has_unsaved_changes() const { return has_unsaved_changes_; }

  // The entry of the latest save.
  raft::Index last_index();

  // An entry whose time mark is above `timestamp`, which the driver has issued.
  raft::Index IndexCovering(uint64_t timestamp);

  void Hold(raft::Index index, Release release);

  // Only for injected faults.
  void set_term(raft::Term term) { term_ = term; }

 private:
  Group& group_;
  std::atomic<raft::Term> term_;
  std::atomic<bool> has_unsaved_changes_{false};

  Mutex mutex_;
  raft::Index last_index_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, raft::Index> time_marks_ ABSL_GUARDED_BY(mutex_);  // The latest ones.
};

}  // namespace nokv::pd
