// The slots of Redis data, whose keys begin with FF 'r' database slot:u16
// (gateway/backend/key_encoding.h).
//
// A slot has its objects first, and then the records of their collections. A boundary inside a slot
// is correct, but writes to these collections then need two phases.
//
// Thread-safety: pure functions.
#pragma once

#include "raftstore/store/storage/region_ranges.h"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::store {

// Returns all keys of the slot that has `key`, or nullopt if this is not a key of Redis data.
inline std::optional<KeySpan> RedisSlotOf(std::string_view key) {
  constexpr size_t kPrefixBytes = 5;
  if (key.size() < kPrefixBytes || key[0] != '\xff' || key[1] != 'r') return std::nullopt;
  const std::string prefix(key.substr(0, kPrefixBytes));
  std::string end = prefix;
  while (end.back() == '\xff') end.pop_back();
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return KeySpan{.start = prefix, .end = end};
}

// Whether the key is that of a collection's record, and not of an object.
inline bool IsRedisRecord(std::string_view key) {
  return key.size() > 5 && key.starts_with("\xffr") && key[5] == '\x80';
}

}  // namespace nokv::store
