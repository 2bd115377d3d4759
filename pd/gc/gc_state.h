// Decides which old versions of keys may be deleted. For this, PD has two timestamps, which never
// decrease: the GC limit (`limit_ts`) and the delete limit (`delete_ts`).
//
//   1. PD raises the GC limit to its own time minus a lag. A hold protects a snapshot that is still
//      in use: the GC limit stays at or below the start timestamp of the hold.
//   2. The leader of each region refuses reads below the GC limit, and resolves the locks of
//      transactions that started below it. When no such lock is left, the leader reports the GC
//      limit to PD.
//   3. PD raises the delete limit to the smallest reported limit, if the reporting regions hold all
//      keys. Stores delete old versions below the delete limit.
//
// A sleeping region skips step 2. It has no locks, and its leader learns the GC limit from PD
// before it accepts one.
//
// A snapshot that is older than the lag needs a hold. Without one, its reads fail.
//
// Holds expire by the monotonic clock, so a jump of the wall clock doesn't end them early.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "pd/model/cluster.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::pd {

inline constexpr size_t kGcHoldsMax = 1024;
inline constexpr size_t kGcHoldNameBytesMax = 128;
inline constexpr uint64_t kGcHoldTtlMsMin = 1000;
inline constexpr uint64_t kGcHoldTtlMsMax = 24 * 3600 * 1000;

// The holds of ordinary users are named "nokv-user/OWNER/NAME". They have limits of their own, and
// don't count against kGcHoldsMax. Other callers choose any names, so the prefix is an unusual one.
inline constexpr std::string_view kUserHoldPrefix = "nokv-user/";
inline constexpr size_t kUserHoldsMax = 4096;
inline constexpr size_t kHoldsOfOneUserMax = 256;
inline constexpr uint64_t kUserHoldTtlMsMax = 10 * 60 * 1000;
inline constexpr uint64_t kUserHoldAgeMsMax = 24 * 3600 * 1000;

inline constexpr uint64_t kGcLagMsMin = 1000;
inline constexpr uint64_t kGcLagMsMax = uint64_t{30} * 24 * 3600 * 1000;

struct GcOptions {
  uint64_t lag_ms = 10 * 60 * 1000;
  // The lag while a disk is full, if it is shorter. Deletes free no space before the lag is over.
  uint64_t full_disk_lag_ms = 5'000;
};

// Both are timestamps, or 0 if there is none yet.
struct GcLimits {
  uint64_t limit_ts = 0;   // Regions refuse reads below it and resolve older locks.
  uint64_t delete_ts = 0;  // Stores delete old versions below it. Never above limit_ts.

  friend bool operator==(const GcLimits&, const GcLimits&) = default;
};

// Protects every version that a read at `start_ts` or later needs, for `ttl_ms`.
struct GcHold {
  std::string name = {};  // Printable ASCII.
  uint64_t start_ts = 0;
  uint64_t ttl_ms = 0;

  friend bool operator==(const GcHold&, const GcHold&) = default;
};

// Returns InvalidArgument if the name or the time to live is invalid.
absl::Status CheckGcHold(const GcHold& hold);

// Up to which timestamp all regions together have resolved their locks.
struct GcProgress {
  uint64_t done_ts = 0;   // Older locks are resolved. 0 if some keys are in no known region.
  bool has_hole = false;  // True if some keys are in no known region.
  // The region with the smallest limit, or 0 if that region sleeps. If has_hole is true, the region
  // before the hole, or 0 if the first keys are missing.
  RegionId region{};
};

// Visits no region. `told_limit_ts` is the GC limit that a region gets when it wakes, now or later.
GcProgress GcProgressOf(const Cluster& cluster, uint64_t told_limit_ts);

// The limits, and what prevents them from rising.
struct GcStatus {
  GcLimits limits = {};
  uint64_t lag_ms = 0;
  uint64_t limit_behind_ms = 0;  // How far `limit_ts` is behind PD's time. 0 without a limit.
  uint64_t delete_behind_ms = 0;
  size_t holds = 0;
  std::optional<GcHold> held_by = {};        // The oldest hold, if it limits `limit_ts`.
  std::optional<GcProgress> waits_for = {};  // Set if regions limit `delete_ts`.
  uint64_t short_lag_ms = 0;                 // The lag that applies because a disk is full, or 0.
  std::vector<GcHold> continuous_backups = {};  // The holds of pd/follow_hold.h, by name.

  // Returns an empty hold if there is no continuous backup.
  GcHold SlowestContinuousBackup() const;

  // True if the delete limit is so far behind that an administrator should find the reason.
  bool is_stalled() const;

  // Returns one line for administrators: "old versions are deleted after 640 s, ...".
  std::string Explain() const;
};

class GcState {
 public:
  explicit GcState(const GcOptions& options) : options_(options) {}

  // Loads the saved state. Each hold gets its whole ttl_ms again, because its owner could not renew
  // it while PD was down.
  void Load(const GcLimits& limits, const std::vector<GcHold>& holds, uint64_t monotonic_ms);

  const GcLimits& limits() const { return limits_; }

  // Adds, renews or replaces a hold. Releases it if start_ts is 0. Returns true if the change must
  // be saved. A hold below the limit comes too late and has no effect. Returns the errors of
  // CheckGcHold(), and ResourceExhausted for too many holds.
  absl::StatusOr<bool> Hold(const GcHold& hold, uint64_t monotonic_ms);

  // Returns nullopt if there is no such hold.
  std::optional<GcHold> FindHold(const std::string& name) const;

  // Extends all holds by `missed_ms`. Call this if PD was paused for this time, because their
  // owners could not renew them.
  void ExtendHolds(uint64_t missed_ms);

  // Removes expired holds and returns their names.
  std::vector<std::string> Expire(uint64_t monotonic_ms);

  // While a disk is full, the GC limit follows the short lag, but it stays at or below
  // `oldest_commit_ts`.
  void SetFullDisk(bool is_full, uint64_t oldest_commit_ts) {
    is_disk_full_ = is_full;
    is_lag_short_ = is_full && options_.full_disk_lag_ms < options_.lag_ms;
    oldest_commit_ts_ = oldest_commit_ts;
  }

  bool is_lag_short() const { return is_lag_short_; }

  // Raises both limits as far as possible. `pd_ms` is PD's time in milliseconds since 1970.
  void Advance(uint64_t pd_ms, const GcProgress& progress);

  GcStatus StatusAt(uint64_t pd_ms) const;

  std::vector<GcHold> holds() const;  // Ordered by name.

 private:
  struct Held {
    GcHold hold = {};
    uint64_t expires_ms = 0;  // By the monotonic clock.
  };

  size_t CountHolds(std::string_view prefix) const;
  absl::Status CheckRoomFor(const std::string& name) const;
  uint64_t WantedLimit(uint64_t pd_ms) const;
  const GcHold* OldestHold(uint64_t pd_ms) const;
  void RaiseLimit(uint64_t pd_ms);

  const GcOptions options_;
  GcLimits limits_;
  // The first GC limit since PD was started. While there is no delete limit, StatusAt() measures
  // the delay of deletions from here.
  uint64_t first_limit_ts_ = 0;
  bool is_disk_full_ = false;
  bool is_lag_short_ = false;
  uint64_t oldest_commit_ts_ = 0;
  std::optional<GcProgress> waits_for_;
  std::map<std::string, Held> holds_;
};

}  // namespace nokv::pd
