#include "engine/log/record.h"

#include "engine/log/flipped_bit.h"
#include "engine/log/record_view.h"

namespace nokv::log {
namespace {

uint32_t FinishCrc(uint32_t body_crc, uint32_t length, Position durable, Position position) {
  const uint32_t crc = ExtendCrc32cWith32(body_crc, length);
  return ExtendCrc32cWith64(ExtendCrc32cWith64(crc, durable), position);
}

// Checks that the record has the length of `bytes`.
absl::Status CheckLength(std::string_view bytes, std::string_view file, uint64_t offset) {
  if (bytes.size() < kRecordHeaderBytes) {
    return DataLossError("{} at {}: a record of {} bytes is shorter than its header", file, offset,
                         bytes.size());
  }
  const auto length = LoadFixed<uint32_t>(bytes.data() + kLengthAt);
  if (length != bytes.size()) {
    return DataLossError("{} at {}: the record has {} bytes, but the handle of its key says {}",
                         file, offset, length, bytes.size());
  }
  return absl::OkStatus();
}

absl::Status ContradictionError(std::string_view file, uint64_t offset) {
  return DataLossError("{} at {}: record sizes contradict each other", file, offset);
}

// Computes the checksum that the record should have.
uint32_t ExpectedCrc(std::string_view bytes, uint32_t length, Position position) {
  const uint32_t body = Crc32c(bytes.substr(kBodyAt, length - kBodyAt));
  return FinishCrc(body, length, LoadFixed<uint64_t>(bytes.data() + kDurableAt), position);
}

}  // namespace

RecordDraft::RecordDraft(const Fields& fields)
    : flags_(fields.flags), kind_(fields.kind), column_family_(fields.column_family) {
  const bool has_expiry = (fields.flags & kHasExpiry) != 0;
  header_bytes_ = kRecordHeaderBytes + (has_expiry ? 8 : 0);
  length_ = static_cast<uint32_t>(header_bytes_ + fields.key.size() + fields.value.size());
  StoreFixed(header_ + kLengthAt, length_);
  const uint64_t key_size = fields.kind == RecordKind::kBatch ? fields.count : fields.key.size();
  const uint64_t body = uint64_t{fields.column_family} << 8 * (kFamilyAt - kBodyAt) |
                        uint64_t{static_cast<uint8_t>(fields.kind)} << 8 * (kKindAt - kBodyAt) |
                        uint64_t{fields.flags} << 8 * (kFlagsAt - kBodyAt) |
                        key_size << 8 * (kKeySizeAt - kBodyAt);
  StoreFixed(header_ + kBodyAt, body);
  uint32_t crc = ExtendCrc32cWith64(0, body);
  if (has_expiry) {
    StoreFixed(header_ + kRecordHeaderBytes, fields.expiry_ms);
    crc = ExtendCrc32cWith64(crc, fields.expiry_ms);
  }
  crc = ExtendCrc32c(crc, fields.key);
  body_crc_ = ExtendCrc32c(crc, fields.value);
}

void RecordDraft::Finish(Position position, Position durable) {
  StoreFixed(header_ + kDurableAt, durable);
  StoreFixed(header_ + kCrcAt, FinishCrc(body_crc_, length_, durable, position));
}

RecordDraft BatchDraft(size_t members, std::string_view total) {
  return RecordDraft({.kind = RecordKind::kBatch,
                      .flags = 0,
                      .column_family = 0,
                      .expiry_ms = 0,
                      .count = static_cast<uint32_t>(members),
                      .key = {},
                      .value = total});
}

bool HasRightChecksum(std::string_view bytes, Position position) {
  return LoadFixed<uint32_t>(bytes.data() + kCrcAt) ==
         ExpectedCrc(bytes, static_cast<uint32_t>(bytes.size()), position);
}

bool DecodeRecord(std::string_view bytes, Position position, Record* record) {
  if (bytes.size() < kRecordHeaderBytes) return false;
  const auto length = LoadFixed<uint32_t>(bytes.data() + kLengthAt);
  if (length < kRecordHeaderBytes || length > bytes.size()) return false;
  return HasRightChecksum(bytes.substr(0, length), position) && ParseRecord(bytes, record);
}

absl::Status CheckRecord(std::string_view bytes, Position position, std::string_view file,
                         uint64_t offset, Record* record) {
  RETURN_IF_ERROR(CheckLength(bytes, file, offset));
  const auto found = LoadFixed<uint32_t>(bytes.data() + kCrcAt);
  const uint32_t expected = ExpectedCrc(bytes, static_cast<uint32_t>(bytes.size()), position);
  if (found != expected) {
    return DataLossError("{} at {}: record checksum is {:#010x}, but {:#010x} is expected", file,
                         offset, found, expected);
  }
  if (!ParseRecord(bytes, record)) return ContradictionError(file, offset);
  return absl::OkStatus();
}

bool IsRecordWithFlippedBit(std::string_view bytes, Position position) {
  if (bytes.size() < kRecordHeaderBytes) return false;
  const auto fits = [&](uint32_t length) {
    return length >= kRecordHeaderBytes && length <= bytes.size();
  };
  const auto crc = LoadFixed<uint32_t>(bytes.data() + kCrcAt);
  const uint32_t length = RecordLength(bytes);
  for (uint32_t bit = 1; bit != 0; bit <<= 1) {
    if (fits(length ^ bit) && ExpectedCrc(bytes, length ^ bit, position) == crc) return true;
  }
  if (!fits(length)) return false;
  // The position is not stored, so it has no flipped bit. An old record of a recycled file may
  // differ only in one bit of it.
  return HasFlippedBit({.crc_difference = crc ^ ExpectedCrc(bytes, length, position),
                        .body = bytes.substr(kBodyAt, length - kBodyAt),
                        .body_offset = OffsetOf(position) + kBodyAt,
                        .bytes_after = kBodyAt - kLengthAt,
                        .unstored_bytes = sizeof(position)});
}

absl::StatusOr<Record> PeekRecord(std::string_view bytes, std::string_view file, uint64_t offset) {
  RETURN_IF_ERROR(CheckLength(bytes, file, offset));
  Record record;
  if (!ParseRecord(bytes, &record)) return ContradictionError(file, offset);
  return record;
}

bool IsPlausibleHeader(std::string_view header, Position position, Position durable_min,
                       uint64_t bytes_max) {
  const char* p = header.data();
  const auto length = LoadFixed<uint32_t>(p + kLengthAt);
  const auto durable = LoadFixed<uint64_t>(p + kDurableAt);
  const auto kind = static_cast<uint8_t>(p[kKindAt]);
  const auto flags = static_cast<uint8_t>(p[kFlagsAt]);
  const bool is_batch = kind == static_cast<uint8_t>(RecordKind::kBatch);
  return length >= kRecordHeaderBytes && length <= bytes_max && durable <= position &&
         durable >= durable_min && IsKnown(static_cast<RecordKind>(kind)) &&
         flags <= (kHasExpiry | kInBatch | kHasOrdinal) &&
         (is_batch || LoadFixed<uint32_t>(p + kKeySizeAt) <= length - kRecordHeaderBytes);
}

void EncodeFileHeader(const FileHeader& header, char* to) {
  std::memset(to, 0, kFileHeaderBytes);
  StoreFixed(to, header.magic);
  StoreFixed(to + 8, header.version);
  StoreFixed(to + 12, header.number);
  StoreFixed(to + 16, header.boot_id);
  StoreFixed(to + 24, header.database_id);
  StoreFixed(to + 32, header.durable);
  StoreFixed(to + 60, Crc32c({to, 60}));
}

absl::StatusOr<FileHeader> DecodeFileHeader(std::string_view bytes, std::string_view file) {
  if (bytes.size() < kFileHeaderBytes) {
    return DataLossError("{}: {} bytes are too few; the header alone has {}", file, bytes.size(),
                         kFileHeaderBytes);
  }
  FileHeader header;
  header.magic = LoadFixed<uint64_t>(bytes.data());
  if (header.magic != kSegmentMagic && header.magic != kValuesMagic) {
    return DataLossError("{} at 0: magic {:#018x} is not that of a log file", file, header.magic);
  }
  const auto version = LoadFixed<uint32_t>(bytes.data() + 8);
  const auto found = LoadFixed<uint32_t>(bytes.data() + 60);
  const uint32_t expected = Crc32c(bytes.substr(0, 60));
  if (found != expected) {
    return DataLossError("{} at 0: header checksum is {:#010x}, but {:#010x} is expected", file,
                         found, expected);
  }
  if (version > kFormatVersion) {
    return UnimplementedError(
        "{}: format version {} is newer than {}, the newest that this program can read", file,
        version, kFormatVersion);
  }
  header.version = version;
  header.number = LoadFixed<uint32_t>(bytes.data() + 12);
  header.boot_id = LoadFixed<uint64_t>(bytes.data() + 16);
  header.database_id = LoadFixed<uint64_t>(bytes.data() + 24);
  header.durable = LoadFixed<uint64_t>(bytes.data() + 32);
  return header;
}

absl::Status CheckFileHeader(const FileHeader& found, uint64_t magic, uint32_t number,
                             uint64_t database_id, std::string_view file) {
  if (found.magic != magic) {
    return DataLossError("{} at 0: magic is {:#018x}, but {:#018x} is expected", file, found.magic,
                         magic);
  }
  if (found.number != number) {
    return DataLossError("{}: its header has number {}, but its name has {}", file, found.number,
                         number);
  }
  if (found.database_id != database_id) {
    return DataLossError("{}: belongs to database {:016x}, not to {:016x}", file, found.database_id,
                         database_id);
  }
  return absl::OkStatus();
}

}  // namespace nokv::log
