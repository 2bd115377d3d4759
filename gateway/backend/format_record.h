// The versions of the format of Redis data, and the record with the version in an embedded
// database.
//
//   version 1: 01
//   version 2: 02 next_collection:u64, little-endian
//   version 3: 03 next_collection:u64
//   version 4: 04 next_collection:u64
//   version 5: 05 next_collection:u64
//
// Version 2 allows large collections (collection.h), version 3 also journals of sorted sets
// (gateway/types/rank_journal.h), and version 4 also objects with chunks (string_chunks.h,
// gateway/types/long_records.h) and users (embedded_user_store.h). The version becomes 3 with the
// first change of a large collection, and 4 with the first user or object that has chunks. It
// becomes 5 with the first expiry of a hash's field. So older programs refuse the database instead
// of misreading it.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::backend {

inline constexpr int kFormatWithJournals = 3;
inline constexpr int kFormatWithChunks = 4;
inline constexpr int kFormatWithExpiringFields = 5;
inline constexpr int kNewestFormat = kFormatWithExpiringFields;

// Ends the message of a refusal that Keyspace::format_max() has caused.
inline constexpr std::string_view kUpgradeAdvice =
    "upgrade all gateways of the cluster to lift this limit";

struct FormatRecord {
  uint64_t next_collection = 1;      // The ID of the next new collection; 1 if there has been none.
  bool has_chunks_or_users = false;  // Stays true when they are gone.
  bool has_expiring_fields = false;  // This too. Its version includes chunks and users.

  friend bool operator==(const FormatRecord&, const FormatRecord&) = default;
};

std::string EncodeFormat(const FormatRecord& format);

// Unimplemented if a newer version wrote the record.
absl::StatusOr<FormatRecord> DecodeFormat(std::string_view record);

}  // namespace nokv::backend
