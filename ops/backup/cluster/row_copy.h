// Copies the rows of a source into a cluster in restore mode, and saves in PD which ranges are
// written.
//
// One thread reads the lanes in turns of about 1 MiB. The commits of many turns are in flight at a
// time, so the stores of all lanes work, and they fill at the same rate.
//
// Thread-safety: none. Calls block.
#pragma once

#include "ops/backup/cluster/batch_writer.h"
#include "ops/backup/cluster/cluster_calls.h"
#include "ops/backup/cluster/region_plan.h"
#include "ops/backup/cluster/restore_fence.h"
#include "ops/backup/cluster/restore_state.h"
#include "ops/backup/rows/row.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace nokv::backup {

class RowCopy {
 public:
  // All must outlive the copy.
  struct Dependencies {
    const ClusterCalls& calls;
    const RestoreFence& fence;
    RowSource& source;
    const std::vector<Span>& spans;
    const RegionPlan& plan;
    RestoreState& state;
  };

  RowCopy(const Dependencies& dependencies, size_t stores);

  // Writes the rows that `state.written` lacks. Also saves the state after a failure, if it can.
  absl::Status Run();

 private:
  // The range is written when the batches below this number are.
  struct Mark {
    uint64_t batches = 0;
    KeyRange range = {};
  };

  absl::Status MayRetry() const;
  void BeginStep() const;
  absl::Status CopyLanes(std::deque<KeyRange> lanes);
  // Copies the first rows of the lane. Returns the key at which its next turn begins, if any.
  absl::StatusOr<std::optional<std::string>> CopyTurn(const KeyRange& lane);
  std::string TurnEnd(const KeyRange& lane) const;
  // Submits the batches, which have the last rows of `range`.
  absl::Status Submit(KeyRange range);
  absl::Status Save();

  const Dependencies dependencies_;
  BatchWriter writer_;
  Stopwatch since_save_;
  uint64_t now_ms_ = 0;  // By PD's clock, at the start.
  Batch rows_;
  Batch owners_;  // Rows that came out of order. They belong to another region.
  uint64_t unreported_bytes_ = 0;
  std::deque<Mark> marks_;
};

}  // namespace nokv::backup
