// The records that an unfinished copy keeps in a column family of its database. Numbers are
// varints, and texts have their length before them, unless they are last.
//
//   'p'                       -> 01 is_for_cluster offset database id     the position
//                              | 02 is_for_cluster shard...               those of a Redis Cluster
//   'c'                       -> source previous_source                   the cluster's restore
//   'f'                       -> ("\n" name ":" checksum...)...           loaded libraries
//   's' database:u64 key      -> what                                     skipped_keys.h
//   'k' database:u64 what key -> what                                     a key that lacks a part
//   'u' what                  -> nothing                                  content without a key
//   'o' number:u64            -> offset (key | "" start end)...           outbox.h
//
//   shard = offset database slots_checksum id, always with the length of `id`
//   checksum = 16 characters for one shard's code: hex digits, '-' if absent, '?' if from its file
//
// The position exists only after the whole RDB file is stored. In a key of 'k', `what` has no
// length before it, because the value tells it.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/db.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backup {

inline constexpr std::string_view kFollowFamily = "import";
inline constexpr std::string_view kPositionKey = "p";
inline constexpr std::string_view kScanId = "scan";  // The ID of a copy by SCAN and DUMP.
inline constexpr char kSkippedKeySpace = 's';
inline constexpr char kKeptKeySpace = 'k';
inline constexpr char kSkippedContentSpace = 'u';
inline constexpr char kOutboxSpace = 'o';

struct CopyDatabase {
  DB& db;
  ColumnFamilyHandle family;  // Has the records.
  bool is_for_cluster = false;
};

// A place in the source's commands. It is never inside a MULTI block.
struct Position {
  std::string id = {};          // The replication ID.
  uint64_t offset = 0;          // The number of bytes before this place.
  uint64_t database = 0;        // The last SELECT.
  uint64_t slots_checksum = 0;  // Identifies a shard of a Redis Cluster. 0 for a single server.
};

using Positions = std::vector<Position>;  // One for each master.

// The sum grows with each command of any master.
uint64_t SumOfOffsets(const Positions& positions);

std::string EncodePositions(const CopyDatabase& copy, const Positions& positions);

// Returns none if the record is absent, or of another version or another kind of target.
absl::StatusOr<Positions> ReadPositions(const CopyDatabase& copy);

// The values of RestoreOptions::source with which this import may have closed the cluster.
struct RestoreRecord {
  std::string source = {};           // For the present full copy. Empty until it is chosen.
  std::string previous_source = {};  // For an earlier one.
};

absl::StatusOr<RestoreRecord> ReadRestoreRecord(const CopyDatabase& copy);

// Makes the record and all earlier writes survive a power cut.
absl::Status WriteRestoreRecord(const CopyDatabase& copy, const RestoreRecord& record);

// Returns `space` and the number, in big-endian order.
std::string NumberedKey(char space, uint64_t number);

// Returns the number in a key that begins with a result of NumberedKey().
uint64_t NumberOfKey(std::string_view key);

}  // namespace nokv::backup
