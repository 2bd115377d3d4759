// The restore that has closed the cluster, and the stores that have confirmed it. ../README.md,
// "Restore mode", has the design.
//
// The caller saves the restore. Confirmations are not saved, because each heartbeat repeats them.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "lib/region/restore_stage.h"
#include "pd/model/cluster.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace nokv::pd {

inline constexpr size_t kRestoreSourceBytesMax = 256;
inline constexpr size_t kRestoreDescriptionBytesMax = 1024;
inline constexpr size_t kRestoreProgressBytesMax = 64 << 10;

// PD doesn't wait for the confirmation of a store that has been silent for this long. Such a store
// relies on the other stores by then (raftstore/store/requests/restore_fence.h).
inline constexpr uint64_t kConfirmationAwaitedMs = 5'000;

// proto/pd.proto explains the fields of these three.
struct Restore {
  uint64_t id = 0;
  std::string source = {};
  std::string description = {};
  std::string progress = {};
  uint64_t began_ms = 0;
  uint64_t stage_ts = RestoreStage::kUnordered;

  friend bool operator==(const Restore&, const Restore&) = default;
};

struct RestoreChange {
  enum class Kind : uint8_t { kNone, kBegin, kStartOver, kUpdate, kEnd };

  Kind kind = Kind::kNone;
  Restore restore = {};  // kUpdate uses only the ID and the progress, and kEnd only the ID.
  bool begins_writing = false;
  // A new timestamp, if the change begins a stage. Without one, a new restore is unordered.
  uint64_t stage_ts = RestoreStage::kUnordered;
};

struct BackupNote {
  uint64_t snapshot_ts = 0;
  uint64_t size_bytes = 0;
  uint64_t duration_ms = 0;

  friend bool operator==(const BackupNote&, const BackupNote&) = default;
};

// The part of a store's heartbeat that is about restores.
struct RestoreReport {
  bool is_supported = false;
  uint64_t id = 0;
  uint64_t stage_ts = RestoreStage::kUnordered;
};

// Returns InvalidArgument for the ID 0, and for fields that are too long.
absl::Status CheckRestore(const Restore& restore);

class RestoreState {
 public:
  explicit RestoreState(std::optional<Restore> saved);

  // Nullopt while the cluster is open.
  const std::optional<Restore>& running() const { return running_; }

  uint64_t id() const { return running_.has_value() ? running_->id : 0; }

  RestoreStage stage() const {
    return {.id = id(), .ts = running_.has_value() ? running_->stage_ts : opened_ts_};
  }

  // Takes over the stage of a store if it is later than PD's. Returns true if it was.
  // `stage_ms` is the time of the report's timestamp.
  bool Adopt(const RestoreReport& report, uint64_t stage_ms);

  // False if a store that is alive runs a program that would forget the end of a restore.
  bool DoStoresKeepStages(const Cluster& cluster, uint64_t now_ms) const;

  // Returns true if the restore has changed. The errors are those of SetRestore in pd.proto.
  // `wall_ms` is PD's time.
  absl::StatusOr<bool> Apply(const RestoreChange& change, uint64_t wall_ms);

  // Call this for each accepted heartbeat. The reply tells the store `told_id`.
  void NoteReport(StoreId store, const RestoreReport& report, uint64_t told_id);

  // Returns FailedPrecondition if a store that is alive runs a program that can't be closed.
  absl::Status CheckStores(const Cluster& cluster, uint64_t now_ms) const;

  // Returns the stores that may not know the present state, in the order of their IDs. A silent
  // store is left out if most voters of each of its regions have confirmed. It can't lead without
  // one of them.
  std::vector<StoreId> Unconfirmed(const Cluster& cluster, uint64_t now_ms) const;

 private:
  struct Heard {
    RestoreReport report = {};
    uint64_t told_id = 0;
  };

  absl::Status Begin(const RestoreChange& change, uint64_t wall_ms);
  absl::Status CheckRuns(uint64_t id) const;
  bool HasConfirmed(StoreId store) const;
  bool HasConfirmed(const Region& region) const;

  std::optional<Restore> running_;
  uint64_t opened_ts_ = RestoreStage::kFirst;  // Only the stores save it.
  std::map<StoreId, Heard> heard_;
};

}  // namespace nokv::pd
