// The form of rows while they are sorted, in memory and in scratch files.
//
//   row = key_bytes:varint value_bytes:varint expiry_ms:varint key value
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/codec.h"
#include "ops/backup/rows/row.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace nokv::backup {

inline constexpr size_t kRowHeaderBytesMax = 3 * kVarintMaxBytes;

struct RowHeader {
  uint64_t key_bytes = 0;
  uint64_t value_bytes = 0;
  uint64_t expiry_ms = 0;
};

// Returns the end of the header.
inline char* EncodeRowHeader(const Row& row, char* to) {
  return EncodeVarint(EncodeVarint(EncodeVarint(to, row.key.size()), row.value.size()),
                      row.expiry_ms);
}

// Returns the end of the header, or null if it is incomplete.
inline const char* DecodeRowHeader(const char* from, const char* end, RowHeader* header) {
  from = DecodeVarint(from, end, &header->key_bytes);
  if (from != nullptr) from = DecodeVarint(from, end, &header->value_bytes);
  return from == nullptr ? nullptr : DecodeVarint(from, end, &header->expiry_ms);
}

// Removes the first row from `rows`. It must be complete.
inline Row TakePackedRow(std::string_view* rows) {
  RowHeader header;
  const char* const key = DecodeRowHeader(rows->data(), rows->data() + rows->size(), &header);
  const char* const value = key + header.key_bytes;
  rows->remove_prefix(static_cast<size_t>(value + header.value_bytes - rows->data()));
  return {.key = {key, header.key_bytes},
          .value = {value, header.value_bytes},
          .expiry_ms = header.expiry_ms};
}

// Returns 8 bytes of the key as a number that sorts like them. Bytes after the key's end are zeros.
inline uint64_t KeyWordAt(std::string_view key, size_t offset) {
  if (offset + sizeof(uint64_t) <= key.size()) {
    return __builtin_bswap64(LoadFixed<uint64_t>(key.data() + offset));
  }
  char padded[sizeof(uint64_t)] = {};
  if (offset < key.size()) std::ranges::copy(key.substr(offset), padded);
  return __builtin_bswap64(LoadFixed<uint64_t>(padded));
}

}  // namespace nokv::backup
