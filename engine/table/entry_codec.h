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
#include <string_view>

namespace nokv::table {

struct EntryHead {
  uint32_t shared = 0;      // Length of the prefix shared with the previous key.
  uint32_t unshared = 0;    // Length of the rest of the key, which follows the head.
  uint32_t body_bytes = 0;  // Length of the body, which follows the key.
};

// Maximum size of an entry without its unshared key bytes and its value or head. An entry of kind
// kPart may take kPartOverheadMax more. These sizes decide where blocks end, so changing them
// changes the files written.
inline constexpr size_t kEntryOverheadMax = 3 * 5 + 1 + 8 + 10 + 3 * 5;
inline constexpr size_t kPartOverheadMax = 2 * 5 + 4;

// The room that EncodeEntry() needs.
inline size_t EntryBytesMax(const Entry& entry) {
  return kEntryOverheadMax + kPartOverheadMax + entry.key.size() + entry.value.size();
}

// Writes `entry`, whose key shares its first `shared` bytes with the previous key. Returns its end.
char* EncodeEntry(const Entry& entry, size_t shared, char* to);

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

// The bits of the first byte of a body.
inline constexpr uint8_t kEntryKindMask = 0x03;
inline constexpr uint8_t kEntryExpiryBit = 0x04;
inline constexpr int kEntrySequenceShift = 3;  // Of the size of the sequence, less one.
inline constexpr uint8_t kEntrySequenceMask = 0x07;

// The segment of a handle. An entry stores it relative to the segment of its sequence, as a zigzag
// number. The arithmetic is unsigned, so that a forged `delta` wraps instead of overflowing.
inline uint64_t HandleSegment(Sequence sequence, uint64_t delta) {
  return (sequence >> 32) - ((delta >> 1) ^ (0 - (delta & 1)));
}

// Like DecodeShortVarint(), and faster for one or two bytes. The same field mostly has the same
// length in all entries, so the processor predicts where the next field begins.
inline const char* DecodeSmallVarint(const char* from, uint64_t* value) {
  const uint64_t first = static_cast<uint8_t>(from[0]);
  *value = first;
  if (first < 0x80) return from + 1;
  const uint64_t second = static_cast<uint8_t>(from[1]);
  *value = (first & 0x7f) | second << 7;
  return second < 0x80 ? from + 2 : DecodeShortVarint(from, value);
}

// Like DecodeEntryBody(), for a body that it has accepted before. Values and handles without an
// expiry, which scans and merges mostly meet, need no checks and no call.
[[gnu::always_inline]] inline void DecodeCheckedEntryBody(std::string_view body, Entry* entry) {
  const auto tag = static_cast<uint8_t>(body[0]);
  const auto kind = static_cast<EntryKind>(tag & (kEntryKindMask | kEntryExpiryBit));
  const size_t sequence_bytes = ((tag >> kEntrySequenceShift) & kEntrySequenceMask) + 1u;
  const Sequence sequence =
      LoadFixed<uint64_t>(body.data() + 1) & (UINT64_MAX >> (64 - 8 * sequence_bytes));
  const char* rest = body.data() + 1 + sequence_bytes;
  entry->kind = kind;
  entry->sequence = sequence;
  entry->expiry_ms = 0;
  entry->part = {};
  if (kind == EntryKind::kInline) {
    entry->value = {rest, body.size() - 1 - sequence_bytes};
    entry->handle = {};
    return;
  }
  uint64_t delta = 0;
  uint64_t ordinal = 0;
  uint64_t record_bytes = 0;
  if (kind != EntryKind::kHandle || (rest = DecodeSmallVarint(rest, &delta)) == nullptr ||
      (rest = DecodeSmallVarint(rest, &ordinal)) == nullptr ||
      DecodeSmallVarint(rest, &record_bytes) == nullptr) {
    DecodeEntryBody(body, entry);
    return;
  }
  entry->value = {};
  entry->handle = {.segment = static_cast<uint32_t>(HandleSegment(sequence, delta)),
                   .ordinal = static_cast<uint32_t>(ordinal),
                   .record_bytes = static_cast<uint32_t>(record_bytes)};
}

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
