// The keys of the records in rank_index.h.
//
// Thread-safety: functions without state.
#pragma once

#include "engine/base/codec.h"
#include "engine/base/key_buffer.h"
#include "gateway/backend/big_endian.h"
#include "gateway/backend/collection.h"
#include "gateway/types/members.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::types {

// The records of a level have keys in [LevelKey(level), LevelKey(level + 1)). The record at
// LevelKey(level) counts the elements before the first boundary.
inline std::string LevelKey(unsigned level) {
  return std::string(1, static_cast<char>('0' + level));
}

inline std::string KeyOn(unsigned level, uint64_t score, std::string_view member) {
  std::string key(kMemberPrefixBytes, static_cast<char>('0' + level));
  backend::PutBigEndian(key.data() + 1, score, sizeof(score));
  key.append(member);
  return key;
}

// Like KeyOn(), but uses the memory of `key` again. The result is valid until `key` changes.
inline std::string_view SetKeyOn(unsigned level, uint64_t score, std::string_view member,
                                 KeyBuffer* key) {
  char prefix[kMemberPrefixBytes] = {static_cast<char>('0' + level)};
  backend::PutBigEndian(prefix + 1, score, sizeof(score));
  key->Assign({prefix, sizeof(prefix)});
  key->ReplaceAfter(sizeof(prefix), member);
  return key->view();
}

// Returns the key of the same boundary on another level.
inline std::string MoveTo(unsigned level, std::string_view key) {
  return LevelKey(level).append(key.substr(1));
}

inline unsigned LevelOf(std::string_view key) { return static_cast<unsigned>(key[0] - '0'); }

// Returns the smallest key after this one.
inline std::string Behind(std::string_view key) { return std::string(key) + '\0'; }

inline uint64_t ScoreIn(std::string_view key) {
  return backend::LoadBigEndian(key.substr(1, sizeof(uint64_t)));
}

inline uint64_t ElementsIn(const backend::Record& record) {
  uint64_t elements = 1;
  if (LevelOf(record.key) > 0) Decoder(record.value).Fixed(&elements);
  return elements;
}

}  // namespace nokv::types
