// The format of the records in PD's database.
//
//   "c"                 cluster   magic "nokv-pd\0", version, cluster id
//   "i"                 ids       version, high-water mark
//   "t"                 time      version, high-water mark in milliseconds
//   "v"                 cluster version   version, number; not there while the number is 1
//   "g"                 GC limits   version, limit, delete limit
//   "h" name            GC hold     version, start timestamp, time to live in milliseconds
//   "f"                 founder     version, the store that creates the first region
//   "p"                 scheduling  version, 1 if paused or else 0, copy rate in bytes, copies;
//                                   in version 2 also the number of replicas, which is not 0
//   "x"                 restore     version, id, begin in milliseconds, source, description,
//                                   progress; only while the cluster is closed. The description
//                                   may end with " @stage " and a decimal timestamp.
//   "n"                 last backup   version, timestamp, size in bytes, duration in milliseconds
//   "y"                 history     version, timestamp of its start; from cluster version 5 on
//   "k"                 commit marks   version, timestamp of their start; from cluster version 6 on
//   "b" key             kept border   version
//   "m" id (8 bytes, big-endian)  version, the store that a region's replica leaves, its new store
//   "r" id (8 bytes, big-endian)  version, region
//   "s" id (8 bytes, big-endian)  version, store
//   "u" name            user        version, version of the users at its last change, the user as
//                                   in lib/auth/users/user.h, but with the name "-"
//   "w"                 users' settings   version, version of the users, version of the last
//                                   removal, 1 if checking or else 0, count { version checksum }
//
//   version  := one byte: 1, or 2 for a store with an incarnation or a region with `wanted`
//   region   := version conf_version start end count { peer store role } [ wanted ]
//   store    := identity intent address [ incarnation ]      (identity 0: unknown)
//
// "g" and "h" exist only from cluster version 2 on, and "f", "p", "x", "n", "b", "m", "u" and "w"
// from version 4 on. Only a PD that replaces a lost directory and requires TLS has "w" earlier.
// `wanted` is the number of voters that PD wants.
// Cluster IDs, identities and the IDs of restores have 8 bytes, little-endian. All other numbers
// are varints. A varint length precedes each string.
//
// The engine verifies checksums, and decoding checks the values. A record of a newer version
// returns Unimplemented. Any other invalid record returns DataLoss.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/region/region.h"
#include "pd/gc/gc_state.h"
#include "pd/model/restore.h"
#include "pd/model/scheduling.h"
#include "pd/model/store.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::pd {

// All these records are in this range. A member of a group keeps its Raft log behind it.
inline constexpr std::string_view kRecordsBegin = "!";
inline constexpr std::string_view kRecordsEnd = "~";

inline constexpr std::string_view kClusterKey = "c";
inline constexpr std::string_view kIdMarkKey = "i";
inline constexpr std::string_view kTimeMarkKey = "t";
inline constexpr std::string_view kClusterVersionKey = "v";
inline constexpr std::string_view kGcLimitsKey = "g";
inline constexpr std::string_view kFounderKey = "f";
inline constexpr std::string_view kSchedulingKey = "p";
inline constexpr std::string_view kRestoreKey = "x";
inline constexpr std::string_view kLastBackupKey = "n";
inline constexpr std::string_view kHistoryKey = "y";
inline constexpr std::string_view kCommitMarksKey = "k";
inline constexpr char kBoundaryPrefix = 'b';
inline constexpr char kGcHoldPrefix = 'h';
inline constexpr char kMovePrefix = 'm';
inline constexpr char kRegionPrefix = 'r';
inline constexpr char kStorePrefix = 's';

std::string KeyOf(RegionId id);
std::string KeyOf(StoreId id);
std::string KeyOfGcHold(std::string_view name);
std::string KeyOfBoundary(std::string_view boundary);
std::string KeyOfMove(RegionId id);

std::string EncodeClusterId(uint64_t cluster_id);
std::string EncodeMark(uint64_t high_water_mark);
std::string EncodeClusterVersion(uint32_t version);
// Writes version 1 if `replicas_wanted` is 0.
std::string EncodeRegion(const Region& region, uint64_t replicas_wanted = 0);
// Writes version 1 if the store has no incarnation.
std::string EncodeStore(const StoreRecord& store);
std::string EncodeGcLimits(const GcLimits& limits);
std::string EncodeGcHold(const GcHold& hold);
std::string EncodeFounder(StoreId founder);
std::string EncodeScheduling(const SchedulingSettings& settings);
std::string EncodeBoundary();
std::string EncodeMove(const ReplicaMove& move);
std::string EncodeRestore(const Restore& restore);
std::string EncodeBackupNote(const BackupNote& backup);

absl::StatusOr<uint64_t> DecodeClusterId(std::string_view value);
absl::StatusOr<uint64_t> DecodeMark(std::string_view key, std::string_view value);
// Returns Unimplemented for a version that this program doesn't support.
absl::StatusOr<uint32_t> DecodeClusterVersion(std::string_view value);
// `replicas_wanted` may be null.
absl::StatusOr<Region> DecodeRegion(std::string_view key, std::string_view value,
                                    uint64_t* replicas_wanted = nullptr);
absl::StatusOr<StoreRecord> DecodeStore(std::string_view key, std::string_view value);
absl::StatusOr<GcLimits> DecodeGcLimits(std::string_view value);
absl::StatusOr<GcHold> DecodeGcHold(std::string_view key, std::string_view value);
absl::StatusOr<StoreId> DecodeFounder(std::string_view value);
absl::StatusOr<SchedulingSettings> DecodeScheduling(std::string_view value);
absl::StatusOr<std::string> DecodeBoundary(std::string_view key, std::string_view value);
absl::StatusOr<ReplicaMove> DecodeMove(std::string_view key, std::string_view value,
                                       RegionId* region);
absl::StatusOr<Restore> DecodeRestore(std::string_view value);
absl::StatusOr<BackupNote> DecodeBackupNote(std::string_view value);

}  // namespace nokv::pd
