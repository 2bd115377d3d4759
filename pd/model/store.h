// The known state of a store: a process with a directory and an address that hosts peers.
//
// Store IDs are never reused. The record of a removed store is kept, so that its ID stays known. A
// store that returns with another directory (another `identity`) is refused. It has lost its Raft
// votes, and could vote twice in a term. The same is true for an old copy of its directory (a lower
// `incarnation`).
//
// Thread-safety: values.
#pragma once

#include "engine/base/health.h"
#include "engine/base/scrub_status.h"
#include "lib/region/region.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::pd {

inline constexpr size_t kAddressBytesMax = 256;
inline constexpr size_t kLocationBytesMax = 128;  // For the name of a zone, rack or host.

// An administrator's decision about a store. It is saved.
enum class StoreIntent : uint8_t {
  kServing = 1,
  kDraining = 2,   // Its leaders and peers should move to other stores. Can be undone.
  kTombstone = 3,  // Permanently removed.
};

// The state of a store, which follows from its intent and the time since its last report.
enum class StoreState : uint8_t {
  kUp,
  kDisconnected,  // Silent for a short time. It gets no new leaders.
  kDown,          // Silent for a long time. Its peers should be replaced.
  kDraining,
  kTombstone,
};

std::string_view ToString(StoreState state);

// The part of a store's state that is saved.
struct StoreRecord {
  StoreId id{};
  uint64_t identity = 0;     // Random number of the store's directory. 0 if PD knows none.
  std::string address = {};  // host:port, as others reach it. Empty before its first report.
  StoreIntent intent = StoreIntent::kServing;
  uint64_t incarnation = 0;  // The highest one that the store has reported, or 0.

  friend bool operator==(const StoreRecord&, const StoreRecord&) = default;
};

// Where a store runs, as it reports. Not saved. An empty name means unknown.
struct StoreLocation {
  std::string zone = {};
  std::string rack = {};
  std::string host = {};

  friend bool operator==(const StoreLocation&, const StoreLocation&) = default;
};

// How a store protects its port, as in proto/meta.proto.
struct StoreSecurity {
  enum class Tls : uint8_t { kOff, kAccept, kPrefer, kRequire };

  Tls tls = Tls::kOff;
  bool listens_beyond_loopback = false;
  uint64_t certificate_expiry_ms = 0;
  uint64_t users_version = 0;
  uint64_t certificate_start_ms = 0;
};

inline constexpr size_t kDurationLimitsMax = 64;

// These three are as in proto/pd.proto. PD only passes them on.
struct Durations {
  std::vector<uint64_t> limits_us = {};
  std::vector<uint64_t> counts = {};  // Empty if the histogram is not known.
};

struct StoreTraffic {
  uint64_t process = 0;
  uint64_t reads = 0;
  uint64_t writes = 0;
  uint64_t conflicts = 0;
  Durations read_durations = {};
  Durations write_durations = {};
};

struct CopyProgress {
  RegionId region{};
  uint64_t received_bytes = 0;
};

// The health of a store or a gateway, as in proto/meta.proto. Empty for an old program.
struct ReportedHealth {
  HealthFaults faults = {};
  std::vector<StoreId> unreachable = {};  // Sorted.
};

// See ProbeReport in proto/pd.proto.
struct StoreProbe {
  bool has_worked = false;
  uint64_t age_ms = 0;
  std::string failure = {};
  std::vector<RegionId> failing_regions = {};
  std::string region_failure = {};
};

// See WatchReport in proto/pd.proto.
struct StoreWatches {
  uint64_t count = 0;
  uint64_t lag_ms = 0;
  uint64_t stuck_ms = 0;
  std::string obstacle = {};
};

struct StoreStats {
  uint64_t capacity_bytes = 0;
  uint64_t available_bytes = 0;
  uint64_t disk_bytes = 0;  // As `df` counts it. 0 for an old program. PD only passes it on.
  uint32_t txn_service_version = 0;  // PD only passes it on.
  bool is_busy = false;              // Too slow at the moment to get more work.
  bool is_disk_full = false;
  uint64_t disk_reserve_bytes = 0;  // If less space is available, the disk counts as full.
  uint64_t sync_ms = 0;             // How long syncs have taken lately.
  bool is_disk_slow = false;        // The store has given up its leaderships.
  uint64_t clock_ms = 0;            // Its wall clock at the report. 0 for an old program.
  uint64_t oldest_commit_ts = 0;    // No commit in progress has an older start. 0: not known.
  uint64_t copied_bytes = 0;        // What its process has received in copies of regions.
  std::optional<StoreSecurity> security = {};        // An old program reports none.
  std::optional<ScrubStatus> scrub = {};             // An old program reports none.
  std::shared_ptr<const StoreTraffic> traffic = {};  // Null for an old program.
  std::vector<CopyProgress> copies = {};             // The copies that the store receives now.
  // Replicas that can't stand in for another one yet. An old program doesn't report them.
  std::optional<uint64_t> replicas_behind = {};
  bool awaits_redundancy = false;  // See replacement.h.
  ReportedHealth health = {};
  std::optional<StoreProbe> probe = {};  // An old program reports none.
  std::optional<StoreWatches> watches = {};
};

inline constexpr size_t kHotKeysMax = 64;  // In one report.
inline constexpr size_t kHotKeyBytesMax = 256;

// One of the keys that a store reads or writes most.
struct HotKey {
  std::string key = {};
  double reads_per_second = 0;
  double writes_per_second = 0;
  RegionId region{};
  StoreId store{};
};

// The process of a store that PD accepted last.
struct StoreProcess {
  uint64_t id = 0;               // Random number. 0 if there is none yet, or for an old program.
  uint64_t accepted_ms = 0;      // When PD first accepted it, by the monotonic clock.
  bool is_leaving = false;       // It has reported that it is about to end.
  uint64_t newest_age_ms = 0;    // The highest `accepted_for_ms` of its reports.
  uint64_t newest_heard_ms = 0;  // When that report arrived.
  uint64_t ran_ms = 0;           // It is known to have run after this time. 0 if that is not known.
};

struct Store {
  StoreRecord record = {};
  StoreProcess process = {};
  StoreStats stats = {};
  uint64_t last_report_ms = 0;            // Monotonic. Before the first report: time of loading.
  uint32_t cluster_version_max = 0;       // Highest supported version. 0 until it reports.
  std::vector<RegionId> leaderless = {};  // Regions that this store reports as leaderless.
  StoreLocation location = {};
  // Only if IsOnlyHost(): a store with this ID may have voted already. So the record is saved, and
  // a new directory can't take the ID.
  bool may_have_voted = false;
  bool has_regions = false;  // Its directory has a region, or has had one.
  std::vector<HotKey> hot_keys = {};
  uint64_t heard_ms = 0;  // Like `last_report_ms`, but a pause of PD doesn't excuse the silence.
  StoreId replaced_by{};  // The store that has taken its place since its last report, or 0.
  uint64_t witnessed_ms = 0;  // When another store last reported messages from this one.
};

// The regions of a store. Known even if the store itself has not reported yet. The sets are
// ordered, so that runs can be reproduced.
struct StoreLoad {
  std::set<RegionId> regions = {};  // Regions with a peer on the store.
  std::set<RegionId> leaders = {};  // Regions that the store leads.
  uint64_t bytes = 0;               // The sizes of `regions`.
  uint64_t requests = 0;            // Of `leaders`, in a second.
  uint64_t peers_catching_up = 0;
  uint64_t peers_left_behind = 0;
};

struct LivenessOptions {
  uint64_t disconnected_after_ms = 20'000;
  uint64_t down_after_ms = 30 * 60'000;
  // If a draining store was silent for this long, the cluster version may rise without it. Restarts
  // take less time.
  uint64_t gone_after_ms = 5 * 60'000;
};

// Whether PD knows the store only because regions have peers on it. The store may be about to start
// for the first time, or it was lost together with the directory of an earlier PD.
bool IsOnlyHost(const Store& store);

// Whether the store has got its ID from PD, but has never reported. It has no data.
bool IsJoining(const Store& store);

// A replaced store counts as silent and down, however short its silence is. See replacement.h.
bool IsReplaced(const Store& store);

StoreState StateOf(const Store& store, const LivenessOptions& options, uint64_t now_ms);

// True if the store has reported since PD started.
bool HasReported(const Store& store);

// True if the store has reported in the last 3 s. Its callers need longer to miss a dead store.
bool IsReporting(const Store& store, uint64_t now_ms);

// True if the store refuses work because of a fault. It gets no replicas, not even for repairs.
bool IsUnhealthy(const Store& store);

// The address to which PD may send clients and other stores. It is empty until the store has
// reported, or another store has heard it: if PD runs on a copy of its directory, the saved address
// leads into the real cluster.
std::string_view ConfirmedAddress(const Store& store);

// True if the store has reported since PD started, and within the last `disconnected_after_ms`. It
// may be draining.
bool IsAlive(const Store& store, const LivenessOptions& options, uint64_t now_ms);

// True if the store was silent for `disconnected_after_ms`. After its own start, PD first waits for
// this time. Until then, a store that has not reported is neither alive nor silent.
bool IsSilent(const Store& store, const LivenessOptions& options, uint64_t now_ms);

// True if the store was silent for `down_after_ms`. It may be draining.
bool IsDown(const Store& store, const LivenessOptions& options, uint64_t now_ms);

}  // namespace nokv::pd
