// Encodes the record with the format version of the Redis data in an embedded database.
//
//   version 1: 01
//   version 2: 02 next_collection:u64, little-endian
//   version 3: 03 next_collection:u64
//
// Version 2 allows large collections (collection.h), and version 3 also journals of sorted sets
// (gateway/types/rank_journal.h). The version becomes 3 with the first change of a large
// collection, so that older programs refuse the database instead of misreading it.
// `next_collection` is the ID that the next new collection will get.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::backend {

// `next_collection` is 1 if there has been no large collection yet.
std::string EncodeFormat(uint64_t next_collection);

// Returns `next_collection`. Unimplemented if a newer version wrote the record.
absl::StatusOr<uint64_t> DecodeFormat(std::string_view record);

}  // namespace nokv::backend
