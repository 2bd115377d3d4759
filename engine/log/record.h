// Encodes, decodes and checks log records and file headers. Format and invariants: README.md.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/codec.h"
#include "engine/base/crc32c.h"
#include "engine/base/status.h"

#include <cstdint>
#include <string_view>

namespace nokv::log {

// The place of a byte in the log: segment << 32 | offset.
using Position = uint64_t;

constexpr Position MakePosition(uint32_t segment, uint32_t offset) {
  return static_cast<uint64_t>(segment) << 32 | offset;
}

constexpr uint32_t SegmentOf(Position position) { return static_cast<uint32_t>(position >> 32); }

constexpr uint32_t OffsetOf(Position position) { return static_cast<uint32_t>(position); }

enum class RecordKind : uint8_t {
  kSet = 1,
  kDelete = 2,
  kDeleteRange = 3,
  kBatch = 4,
  kFiller = 5,
  kFooter = 6,
  // Records of groups, in segments of format version 2: see ../groups/README.md.
  kGroupEntry = 7,
  kGroupMoved = 8,
  kGroupState = 9,
  kGroupRestart = 10,
  kGroupEnd = 11,
  kGroupMark = 12,
  kSetPart = 13,  // A set whose value is part of a group's entry. Contains a PartReference.
  // A set whose value is compressed as ../table/block_compression.h says. Only in value files.
  kSetCompressed = 14,
};

constexpr bool IsGroupRecord(RecordKind kind) {
  return kind >= RecordKind::kGroupEntry && kind <= RecordKind::kGroupMark;
}

// True for the records that the log can have.
constexpr bool IsKnown(RecordKind kind) {
  return kind >= RecordKind::kSet && kind <= RecordKind::kSetPart;
}

// True for records that change a key or a range of keys.
constexpr bool IsChange(RecordKind kind) {
  return (kind >= RecordKind::kSet && kind <= RecordKind::kDeleteRange) ||
         kind == RecordKind::kSetPart;
}

enum RecordFlags : uint8_t {
  kHasExpiry = 1,
  kInBatch = 2,
  kHasOrdinal = 4,
};

inline constexpr uint32_t kFormatVersion = 3;        // The newest version that can be read.
inline constexpr uint32_t kFormatWithoutGroups = 1;  // Supports only kinds 1 to 6.
inline constexpr uint32_t kFormatWithGroups = 2;     // Supports only kinds 1 to 13.
inline constexpr uint32_t kFormatCompressed = 3;     // Only for value files.
inline constexpr uint32_t kFileHeaderBytes = 64;
inline constexpr uint32_t kRecordHeaderBytes = 24;
inline constexpr uint32_t kTrailerBytes = 24;
inline constexpr uint32_t kRecordAlignment = 8;

constexpr uint64_t AlignRecord(uint64_t bytes) {
  return (bytes + kRecordAlignment - 1) & ~uint64_t{kRecordAlignment - 1};
}

// A decoded record. Views point into the bytes from which it was decoded.
struct Record {
  RecordKind kind = RecordKind::kFiller;
  uint8_t flags = 0;
  uint16_t column_family = 0;
  uint32_t key_size = 0;  // In a batch header: the number of members.
  uint32_t length = 0;    // Size of the record without padding.
  Position durable = 0;
  uint64_t expiry_ms = 0;
  std::string_view key;
  std::string_view value;

  bool has_ordinal() const { return (flags & kHasOrdinal) != 0; }

  bool in_batch() const { return (flags & kInBatch) != 0; }
};

// A record whose position isn't known yet. The constructor encodes the header and computes most of
// the checksum, so this can be done without a lock. Finish() adds the parts that depend on the
// position.
class RecordDraft {
 public:
  struct Fields {
    RecordKind kind;
    uint8_t flags;
    uint16_t column_family;
    uint64_t expiry_ms;  // Used if flags has kHasExpiry.
    uint32_t count;      // Number of members, for kBatch only.
    std::string_view key;
    std::string_view value;
  };

  explicit RecordDraft(const Fields& fields);

  uint32_t length() const { return length_; }

  uint64_t aligned_bytes() const { return AlignRecord(length_); }

  uint8_t flags() const { return flags_; }

  RecordKind kind() const { return kind_; }

  uint16_t column_family() const { return column_family_; }

  // Completes the header for `position`. Then write header(), the key and the value, in this order.
  void Finish(Position position, Position durable);

  std::string_view header() const { return {header_, header_bytes_}; }

 private:
  char header_[kRecordHeaderBytes + 8];
  uint32_t header_bytes_;
  uint32_t length_;
  uint32_t body_crc_;
  uint8_t flags_;
  RecordKind kind_;
  uint16_t column_family_;
};

// Returns the draft of the record that begins a batch of `members` other records. `total` is the
// value of this record: eight bytes with the size of all members in the log.
RecordDraft BatchDraft(size_t members, std::string_view total);

// Decodes and checks the record at the start of `bytes`, which must have been written for
// `position`. Returns false if the bytes are incomplete or malformed, or have a wrong checksum.
bool DecodeRecord(std::string_view bytes, Position position, Record* record);

// Like DecodeRecord(), for a record that must be valid and as long as `bytes`. Otherwise returns
// DataLoss with `file` and `offset`, where the bytes were found.
absl::Status CheckRecord(std::string_view bytes, Position position, std::string_view file,
                         uint64_t offset, Record* record);

// True if `bytes` begin with a complete record that has one
// flipped bit. See flipped_bit.h.
bool IsRecordWithFlippedBit(std::string_view bytes, Position position);

// Returns the length in a record's header, without checking it.
inline uint32_t RecordLength(std::string_view header) {
  return LoadFixed<uint32_t>(header.data() + 4);
}

// True if `header` could be the header of a record at `position`. Checks sizes, kind, flags and
// durable position, but no checksum.
bool IsPlausibleHeader(std::string_view header, Position position, Position durable_min,
                       uint64_t bytes_max);

// Like CheckRecord(), but skips the checksum, for bytes that this process wrote or has checked
// before. Still checks the sizes, because the bytes may have been read from disk again in the
// meantime.
absl::StatusOr<Record> PeekRecord(std::string_view bytes, std::string_view file, uint64_t offset);

// The header of a segment or a value file.
struct FileHeader {
  uint64_t magic = 0;
  uint32_t number = 0;
  uint64_t boot_id = 0;
  uint64_t database_id = 0;
  // In a segment: the durable position of the log when the segment was started. Each record in the
  // segment has at least this durable position. In a value file: 0.
  Position durable = 0;
  uint32_t version = kFormatWithoutGroups;
};

inline constexpr uint64_t kSegmentMagic = 0x0a474f4c564b4f4e;  // "NOKVLOG\n"
inline constexpr uint64_t kValuesMagic = 0x0a4c4156564b4f4e;   // "NOKVVAL\n"
inline constexpr uint64_t kSealMagic = 0x4c414553564b4f4e;     // "NOKVSEAL"
inline constexpr uint64_t kIndexMagic = 0x58444956564b4f4e;    // "NOKVVIDX"

// Writes a header of kFileHeaderBytes to `to`.
void EncodeFileHeader(const FileHeader& header, char* to);

// Returns DataLoss if there is no valid header, and Unimplemented if a newer version wrote it.
// Doesn't check that magic, number and database are the expected ones: call CheckFileHeader() for
// that.
absl::StatusOr<FileHeader> DecodeFileHeader(std::string_view bytes, std::string_view file);

absl::Status CheckFileHeader(const FileHeader& found, uint64_t magic, uint32_t number,
                             uint64_t database_id, std::string_view file);

}  // namespace nokv::log
