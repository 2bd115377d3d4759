// Reads the value that a table entry refers to.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/memory_reads.h"
#include "engine/log/part.h"
#include "engine/log/value_log_reader.h"
#include "engine/table/block_compression.h"
#include "engine/table/entry.h"
#include "engine/vfs/direct_reads.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace nokv {

struct StoredValue {
  std::string_view key;
  bool is_part = false;
  table::ValueHandle handle;
  ValuePart part;

  // `entry` must have a handle.
  static StoredValue Of(const table::Entry& entry) {
    return {entry.key, entry.kind == table::EntryKind::kPart, entry.handle, entry.part};
  }
};

// If the value is not in memory, starts to read it from the disk and returns true.
inline bool StartReadStored(const log::ValueLogReader& reader, const StoredValue& stored) {
  const auto& handle = stored.handle;
  if (!stored.is_part) return reader.StartRead(handle.ordinal, 0, handle.record_bytes);
  return log::StartReadPart(handle.record_bytes, stored.part, [&](uint32_t begin, uint32_t size) {
    return reader.StartRead(handle.ordinal, begin, size);
  });
}

// Whether the value can be read with vfs::DirectReads. A part shares its record with other values,
// and stores count on the page cache to keep it.
inline bool FitsDirectRead(const StoredValue& stored) {
  const uint32_t bytes = stored.handle.record_bytes;
  return !stored.is_part && bytes > 0 && bytes <= vfs::kDirectReadBytesMax;
}

inline vfs::DirectRead DirectReadOf(const log::ValueLogReader& reader,
                                    const table::ValueHandle& handle, std::string* bytes) {
  return {&reader.file(), reader.OffsetOf(handle.ordinal), handle.record_bytes, bytes};
}

// Returns the value, either in place or in `scratch`. `reader` must be the reader for the segment
// of the handle. DataLoss if the record doesn't contain the value of this key. Unavailable if
// MemoryReads forbids the read.
inline absl::StatusOr<std::string_view> ReadStored(const log::ValueLogReader& reader,
                                                   const StoredValue& stored,
                                                   log::ReadChecks checks, std::string* scratch) {
  RETURN_IF_ERROR(MemoryReads::CheckLogValue());
  const auto& [segment, ordinal, record_bytes] = stored.handle;
  // A part has its own checksum, so the rest of a large entry isn't read.
  const log::ReadChecks record_checks =
      stored.is_part ? log::ReadChecks{.verify = false,
                                       .copy = checks.copy && record_bytes <= log::kWholeBytesMax}
                     : checks;
  ASSIGN_OR_RETURN(const log::Record record,
                   reader.ReadValue(ordinal, record_bytes, record_checks, scratch));
  if (stored.is_part) {
    if (log::IsGroupRecord(record.kind)) {
      const auto part = CutPart(record.value, stored.part, checks.verify);
      if (part.has_value()) return *part;
    }
    reader.NoteDamage();
    return DataLossError(
        "{}: value {} of segment {} does not contain the part that a key refers to, at offset {}",
        reader.file_name(), ordinal, segment, reader.OffsetOf(ordinal));
  }
  if (record.key != stored.key) {
    return DataLossError("{}: value {} of segment {} belongs to another key", reader.file_name(),
                         ordinal, segment);
  }
  if (record.kind != log::RecordKind::kSetCompressed) return record.value;
  std::optional<std::string> value = table::DecompressBlock(record.value);
  if (!value) {
    return DataLossError("{}: value {} of segment {} can't be decompressed", reader.file_name(),
                         ordinal, segment);
  }
  *scratch = *std::move(value);
  return *scratch;
}

}  // namespace nokv
