// The value of CountKey(): keys:u64 expiring:u64, little-endian.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/codec.h"
#include "gateway/backend/keyspace.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::backend {

inline std::string EncodeCounts(const KeyCounts& counts) {
  std::string encoded;
  PutFixed<uint64_t>(encoded, counts.keys);
  PutFixed<uint64_t>(encoded, counts.expiring);
  return encoded;
}

inline absl::Status DecodeCounts(std::string_view encoded, KeyCounts* counts) {
  Decoder decoder(encoded);
  if (decoder.Fixed(&counts->keys) && decoder.Fixed(&counts->expiring) && decoder.done()) {
    return absl::OkStatus();
  }
  return DataLossError("the key counts of a database have {} bytes instead of 16", encoded.size());
}

}  // namespace nokv::backend
