// Big-endian numbers in keys, so that byte order is numeric order.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/codec.h"

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace nokv::backend {

// Writes the lowest `bytes` bytes of the value; returns the end.
inline char* PutBigEndian(char* to, uint64_t value, size_t bytes) {
  if (bytes == sizeof(value)) {
    StoreFixed(to, __builtin_bswap64(value));
    return to + bytes;
  }
  for (size_t i = bytes; i-- > 0; value >>= 8) to[i] = static_cast<char>(value);
  return to + bytes;
}

// Reads all of `from`, which has at most 8 bytes.
inline uint64_t LoadBigEndian(std::string_view from) {
  if (from.size() == sizeof(uint64_t)) return __builtin_bswap64(LoadFixed<uint64_t>(from.data()));
  uint64_t value = 0;
  for (const char c : from) value = value << 8 | static_cast<unsigned char>(c);
  return value;
}

}  // namespace nokv::backend
