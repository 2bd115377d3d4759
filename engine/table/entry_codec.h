// Encodes and decodes the entries of a data block (grammar: table_format.h).
//
// An entry begins with its lengths, mostly in three bytes, so a search skips entries quickly.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/codec.h"
#include "engine/table/entry.h"

#include <bit>
#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::table {

struct EntryHead {
  uint32_t shared = 0;      // Length of the prefix shared with the previous key.
  uint32_t unshared = 0;    // Length of the rest of the key, which follows the head.
  uint32_t body_bytes = 0;  // Length of the body, which follows the key.
};

// Appends `entry`, whose key shares its first `shared` bytes with the previous key.
void EncodeEntry(const Entry& entry, size_t shared, std::string& out);

// Maximum size of an entry without its unshared key bytes and its value or head. An entry of kind
// kPart may take kPartOverheadMax more. These sizes decide where blocks end, so changing them
// changes the files written.
inline constexpr size_t kEntryOverheadMax = 3 * 5 + 1 + 8 + 10 + 3 * 5;
inline constexpr size_t kPartOverheadMax = 2 * 5 + 4;

// DecodeEntryHead() for heads that take more than three bytes.
const char* DecodeLongEntryHead(const char* from, const char* end, EntryHead* head);

// Returns the start of the key's suffix, or null if [from, end) does not hold the whole entry.
inline const char* DecodeEntryHead(const char* from, const char* end, EntryHead* head) {
  if (end - from < 3) return nullptr;
  const auto shared = static_cast<uint8_t>(from[0]);
  const auto unshared = static_cast<uint8_t>(from[1]);
  const auto body_bytes = static_cast<uint8_t>(from[2]);
  if ((shared | unshared | body_bytes) >= 0x80) return DecodeLongEntryHead(from, end, head);
  *head = {.shared = shared, .unshared = unshared, .body_bytes = body_bytes};
  return end - from >= 3 + unshared + body_bytes ? from + 3 : nullptr;
}

// Sets all fields of `entry` except the key. False if the body breaks the grammar. Eight bytes
// after the end of the body must be readable; their values don't matter.
bool DecodeEntryBody(std::string_view body, Entry* entry);

// The length of the prefix that `a` and `b` share.
inline size_t CommonPrefix(std::string_view a, std::string_view b) {
  const size_t limit = a.size() < b.size() ? a.size() : b.size();
  size_t at = 0;
  for (; at + 8 <= limit; at += 8) {
    const uint64_t differ = LoadFixed<uint64_t>(a.data() + at) ^ LoadFixed<uint64_t>(b.data() + at);
    if (differ != 0) return at + static_cast<size_t>(std::countr_zero(differ)) / 8;
  }
  while (at < limit && a[at] == b[at]) ++at;
  return at;
}

// The first eight bytes of `key`, padded with zeros, as a big-endian number. If the heads of two
// keys differ, the keys have the same order as the heads. If the heads are equal, compare the whole
// keys.
inline uint64_t KeyHead(std::string_view key) {
  uint64_t head = 0;
  if (key.size() >= sizeof(head)) {
    head = LoadFixed<uint64_t>(key.data());
  } else {
    for (size_t at = 0; at < key.size(); ++at) {
      head |= uint64_t{static_cast<uint8_t>(key[at])} << (8 * at);
    }
  }
  return __builtin_bswap64(head);
}

// The index of the first of the ascending `heads` that is not below `head`. Has no branches that
// depend on the data, because a mispredicted branch costs more than a step of the search.
inline size_t LowerBound(const uint64_t* heads, size_t count, uint64_t head) {
  const uint64_t* base = heads;
  while (count > 1) {
    const size_t half = count / 2;
    base += half * static_cast<size_t>(base[half - 1] < head);  // GCC makes a branch of `?:`.
    count -= half;
  }
  return static_cast<size_t>(base - heads) + (count == 1 && *base < head ? 1 : 0);
}

}  // namespace nokv::table
