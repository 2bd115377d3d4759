// The records that an unfinished copy keeps in a column family of its database. Numbers are
// varints, and texts have their length before them, unless they are last.
//
//   'p'                       -> 01 is_for_cluster offset database id     the position
//   'c'                       -> source previous_source                   the cluster's restore
//   's' database:u64 key      -> what                                     skipped_keys.h
//   'k' database:u64 what key -> what                                     a key that lacks a part
//   'u' what                  -> nothing                                  content without a key
//   'o' number:u64            -> offset (key | "" start end)...           outbox.h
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

namespace nokv::backup {

inline constexpr std::string_view kFollowFamily = "import";
inline constexpr std::string_view kPositionKey = "p";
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
  std::string id = {};    // The replication ID.
  uint64_t offset = 0;    // The number of bytes before this place.
  uint64_t database = 0;  // The last SELECT.
};

std::string EncodePosition(const CopyDatabase& copy, const Position& position);

// Returns nullopt if there is none, or if it is of another version or another kind of target.
absl::StatusOr<std::optional<Position>> ReadPosition(const CopyDatabase& copy);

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
