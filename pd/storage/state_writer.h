// The interface through which `PlacementDriver` saves its state.
//
// Every save is one atomic batch of records, and saves take effect in their order. A single PD
// writes them to its disk (`PdStorage`). The leader of a group appends them to the Raft log.
//
// Thread-safety: implementations are safe.
#pragma once

#include "engine/base/status.h"
#include "engine/write_batch.h"
#include "lib/region/region.h"
#include "pd/gc/gc_state.h"
#include "pd/model/restore.h"
#include "pd/model/scheduling.h"
#include "pd/model/store.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace nokv::pd {

// Changes that are written as one batch.
struct StateChanges {
  std::vector<Region> regions = {};
  // Contains those of `regions` whose wanted number of voters differs from the present one. Only
  // from cluster version 3 on, because older programs can't read it.
  std::map<RegionId, uint64_t> replicas_wanted = {};
  std::vector<RegionId> removed_regions = {};
  std::vector<StoreRecord> stores = {};  // Contain an incarnation only from cluster version 3 on.
  std::optional<uint32_t> cluster_version = {};
  // Only from cluster version 2 on, because older programs refuse a directory with these records.
  std::optional<GcLimits> gc_limits = {};
  std::vector<GcHold> gc_holds = {};
  std::vector<std::string> removed_gc_holds = {};  // Names.
  // All others only from cluster version 4 on.
  std::optional<StoreId> founder = {};
  std::optional<SchedulingSettings> scheduling = {};
  std::vector<std::string> kept_boundaries = {};
  std::vector<std::string> released_boundaries = {};
  std::map<RegionId, ReplicaMove> moves = {};
  std::vector<RegionId> ended_moves = {};
  std::optional<Restore> restore = {};
  bool ends_restore = false;
  std::optional<BackupNote> last_backup = {};
  std::optional<uint64_t> history_ts = {};       // Only from cluster version 5 on.
  std::optional<uint64_t> commit_marks_ts = {};  // Only from cluster version 6 on.
};

class StateWriter {
 public:
  virtual ~StateWriter() = default;

  absl::Status SaveIdMark(uint64_t high_water_mark);

  virtual absl::Status SaveTimeMark(uint64_t high_water_ms);

  absl::Status Save(const StateChanges& changes);

  // After this has returned OK, no client gets an answer before `batch` is durable.
  virtual absl::Status Write(const WriteBatch& batch) = 0;

  // True while saves for which nobody waits should be put off.
  virtual bool IsBusy() { return false; }

  // Returns the first error after which no write can succeed.
  virtual absl::Status health() = 0;
};

}  // namespace nokv::pd
