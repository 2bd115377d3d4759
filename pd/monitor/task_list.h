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
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::pd {

inline constexpr size_t kTasksShownMax = 100;
inline constexpr uint64_t kTaskStalledMs = 10'000;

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
  uint64_t stalled_ms = 0;
  std::string waits_for = {};  // Set after kTaskStalledMs.
};

struct RegionTasks {
  std::vector<RegionTask> running = {};  // At most kTasksShownMax, the oldest first.
  uint64_t count = 0;
  bool do_repairs_wait = false;  // Regions need a repair, but none has run for kTaskStalledMs.
};

class TaskList {
 public:
  // Call this about once a second. Examines a limited number of regions, however many there are.
  void Observe(const Cluster& cluster, const OperatorBook& operators, uint64_t now_ms);

  const RegionTasks& latest() const { return tasks_; }

 private:
  struct Progress {
    uint64_t since_ms = 0;  // When the task was first seen.
    uint64_t changed_ms = 0;
    std::string_view step = {};
    uint64_t bytes = 0;
  };

  // The key has the task's region, and the store that it copies to.
  std::map<std::pair<RegionId, StoreId>, Progress> progress_;
  std::optional<uint64_t> repairs_idle_since_ms_;
  RegionTasks tasks_;
};

}  // namespace nokv::pd
