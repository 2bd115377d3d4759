// Reads the fields of a record where it is, apart from its checksum. Most functions are inline, so
// that a reader pays only for the fields that it uses. Format: README.md.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/codec.h"
#include "engine/base/key_compare.h"
#include "engine/log/record.h"

#include <cstdint>
#include <string_view>

namespace nokv::log {

// Field offsets in the header.
inline constexpr size_t kCrcAt = 0;
inline constexpr size_t kLengthAt = 4;
inline constexpr size_t kDurableAt = 8;
inline constexpr size_t kBodyAt = 16;  // From here on, the checksum doesn't depend on the position.
inline constexpr size_t kFamilyAt = 16;
inline constexpr size_t kKindAt = 18;
inline constexpr size_t kFlagsAt = 19;
inline constexpr size_t kKeySizeAt = 20;

// Parses the fields and sets the views. Returns false if the sizes contradict each other. `bytes`
// must be as long as the header says.
[[gnu::always_inline]] inline bool ParseRecord(std::string_view bytes, Record* record) {
  const char* p = bytes.data();
  record->length = LoadFixed<uint32_t>(p + kLengthAt);
  record->durable = LoadFixed<uint64_t>(p + kDurableAt);
  record->column_family = LoadFixed<uint16_t>(p + kFamilyAt);
  record->kind = static_cast<RecordKind>(p[kKindAt]);
  record->flags = static_cast<uint8_t>(p[kFlagsAt]);
  record->key_size = LoadFixed<uint32_t>(p + kKeySizeAt);

  size_t offset = kRecordHeaderBytes;
  record->expiry_ms = 0;
  if ((record->flags & kHasExpiry) != 0) {
    if (record->length < offset + 8) return false;
    record->expiry_ms = LoadFixed<uint64_t>(p + offset);
    offset += 8;
  }
  const size_t key_size = record->kind == RecordKind::kBatch ? 0 : record->key_size;
  if (record->length < offset + key_size) return false;
  record->key = {p + offset, key_size};
  offset += key_size;
  record->value = {p + offset, record->length - offset};
  return true;
}

// Parses the record at the start of `bytes`, without its checksum. False if its sizes contradict
// each other or exceed `bytes`.
[[gnu::always_inline]] inline bool PeekRecordIn(std::string_view bytes, Record* record) {
  if (bytes.size() < kRecordHeaderBytes) return false;
  const auto length = LoadFixed<uint32_t>(bytes.data() + kLengthAt);
  return length >= kRecordHeaderBytes && length <= bytes.size() && ParseRecord(bytes, record);
}

// Checks a whole record that was written for `position`. `bytes` must be as long as its header
// says.
bool HasRightChecksum(std::string_view bytes, Position position);

// Reads the value of a record that is mapped, faster than PeekRecord().
// False if it isn't a plain value of `key` without an expiry, or if its sizes contradict each
// other.
inline bool PeekPlainValue(const char* record, uint32_t record_bytes, std::string_view key,
                           std::string_view* value) {
  const size_t key_end = kRecordHeaderBytes + key.size();
  if (record_bytes < key_end || LoadFixed<uint32_t>(record + kLengthAt) != record_bytes ||
      static_cast<RecordKind>(record[kKindAt]) != RecordKind::kSet ||
      (record[kFlagsAt] & kHasExpiry) != 0 ||
      LoadFixed<uint32_t>(record + kKeySizeAt) != key.size() ||
      !AreEqualKeys({record + kRecordHeaderBytes, key.size()}, key)) {
    return false;
  }
  *value = {record + key_end, record_bytes - key_end};
  return true;
}

}  // namespace nokv::log
