// Decides whether PD accepts a store's report.
//
// PD accepts one process of each store at a time. If a second process has the same identity, it
// uses a copy of the directory, unless the first process has ended:
//
// - If the first process still reports, the second one must wait. The first one soon raises its
//   incarnation, and then PD permanently refuses the second one.
// - If the first process has been silent for kTakeoverMs, PD accepts the second one. If the first
//   one reports again, PD accepts it and refuses the second one, because the first one was running
//   all the time.
// - At another address, the second one must also wait while other stores hear the first one, and
//   for kTakeoverMs after PD's own start.
//
// A PD that replaces one whose directory was lost knows some stores only as hosts of regions'
// peers. It recognises a new directory by its incarnation, and refuses it: the peers on it would
// have forgotten their votes.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "pd/model/store.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::pd {

// Maximum number of leaderless regions in a store's report.
inline constexpr size_t kLeaderlessMax = 4'096;

// If a process was silent for this long, another process may use its store's directory or address.
// Stores report once a second.
inline constexpr uint64_t kTakeoverMs = 3'000;

// A new directory has this incarnation until PD has accepted it.
inline constexpr uint64_t kIncarnationFirst = 1;

struct StoreReport {
  StoreId id{};
  uint64_t identity = 0;
  std::string address = {};
  StoreStats stats = {};
  uint32_t cluster_version_max = 0;       // 0 for an old program without cluster versions.
  std::vector<RegionId> leaderless = {};  // See Store::leaderless.
  StoreLocation location = {};
  uint64_t incarnation = 0;      // 0 for an old program that doesn't report it.
  uint64_t process = 0;          // Random number of the process. 0 for an old program.
  uint64_t accepted_for_ms = 0;  // Time since PD first accepted the process. 0 if not yet.
  bool is_leaving = false;       // The process is about to end.
  bool has_regions = false;      // See Store::has_regions.
  std::vector<HotKey> hot_keys = {};
  std::vector<StoreId> heard = {};  // Have sent messages to this store since its last report.
  std::map<StoreId, HealthFaults> relayed = {};  // See RelayedHealth in proto/pd.proto.
};

// Why PD has refused a store's report. The report had no effect.
struct StoreRefused {
  // The store was permanently removed.
  struct Tombstone {};

  // The store ID belongs to another directory.
  struct OtherIdentity {
    uint64_t known_identity = 0;  // 0 if PD knows no directory of the store.
  };

  // The directory is an old copy: PD knows a later state of it.
  struct OldDirectory {
    uint64_t known_incarnation = 0;
  };

  // Another process with this directory, or with a copy of it, has just reported.
  struct AlreadyRuns {};

  // While this process was silent, PD has accepted a process with a copy of its directory. PD
  // accepts this process again when it reports an incarnation above `known_incarnation`.
  struct DirectoryCopied {
    uint64_t known_incarnation = 0;
  };

  // Another store with the same address is alive.
  struct AddressTaken {
    StoreId by{};
  };

  // The store's program doesn't support the cluster's version.
  struct ProgramTooOld {};

  std::variant<Tombstone, OtherIdentity, OldDirectory, AlreadyRuns, DirectoryCopied, AddressTaken,
               ProgramTooOld>
      reason = {};
  std::string message = {};  // A text for administrators.
};

// Returns InvalidArgument for a malformed report.
absl::Status CheckReport(const StoreReport& report);

// Returns InvalidArgument for a malformed address. The message begins with `owner`.
absl::Status CheckAddress(std::string_view owner, std::string_view address);

// True if no other store may take `address` because of this one.
bool HasAddress(const Store& store, std::string_view address, uint64_t now_ms);

// The highest cluster version that the store's program supports.
uint32_t SupportedBy(const StoreReport& report);

// Returns nullopt if PD accepts the report. `version` is the cluster version.
std::optional<StoreRefused> RefusalOf(const StoreReport& report,
                                      const std::map<StoreId, Store>& stores, uint32_t version,
                                      uint64_t now_ms);

// Returns the process that sent an accepted report. `last` is the process that PD accepted before.
StoreProcess ProcessOf(const StoreReport& report, const StoreProcess& last, uint64_t now_ms);

}  // namespace nokv::pd
