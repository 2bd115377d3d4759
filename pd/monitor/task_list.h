// Lists the work on regions for people: repairs, moves, copies, splits and merges.
//
// An operator is only one step of such a task. So the list follows from the moves, the peers that
// regions report, the running operators, and the copies that stores report.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: none.
#pragma once

#include "pd/model/cluster.h"
#include "pd/schedule/operator.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::pd {

inline constexpr size_t kTasksShownMax = 100;

enum class TaskKind : uint8_t { kRepair = 1, kMove, kCopy, kSplit, kMerge };

// See Task in proto/pd.proto.
struct RegionTask {
  TaskKind kind = TaskKind::kRepair;
  RegionId region{};
  StoreId from{};
  StoreId to{};
  uint64_t done_bytes = 0;
  uint64_t total_bytes = 0;
  std::string_view step = {};  // A literal.
};

struct RegionTasks {
  std::vector<RegionTask> running = {};  // At most kTasksShownMax, the oldest first.
  uint64_t count = 0;
};

class TaskList {
 public:
  // Call this about once a second. Examines a limited number of regions, however many there are.
  void Observe(const Cluster& cluster, const OperatorBook& operators, uint64_t now_ms);

  const RegionTasks& latest() const { return tasks_; }

 private:
  // When each task was first seen, by its region and the store that it copies to.
  std::map<std::pair<RegionId, StoreId>, uint64_t> since_ms_;
  RegionTasks tasks_;
};

}  // namespace nokv::pd
