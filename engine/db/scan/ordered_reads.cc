#include "engine/db/scan/ordered_reads.h"

#include "engine/log/part.h"
#include "engine/log/value_file.h"

#include <algorithm>

namespace nokv {
namespace {

constexpr uint64_t kRequestBytesMin = 16 << 10;
constexpr uint64_t kRequestBytesMax = 128 << 10;

}  // namespace

std::optional<uint32_t> OrderedReads::BytesInOrder(const log::ValueLogReader& reader,
                                                   const table::ValueHandle& handle) {
  const uint64_t begin = reader.OffsetOf(handle.ordinal);
  const Record record{.reader = &reader, .begin = begin, .end = begin + handle.record_bytes};
  const bool is_predictable = expected_rows_ > 0 && handle.segment >= log::kFirstOwnSegment;
  if (!ordered_.IsFollowedBy(record)) {
    // Only the first such file is trusted at once: a scan may alternate between several.
    const bool is_trusted = is_predictable && ordered_.reader == nullptr;
    if (!is_trusted && !single_.IsFollowedBy(record)) {
      single_ = record;
      return std::nullopt;
    }
    ordered_bytes_ = requested_end_ = 0;
  }
  ordered_ = record;
  ++followers_;
  if (record.end <= requested_end_) {
    ++included_;
    return 0;
  }
  uint64_t wanted = is_predictable ? expected_rows_ * log::AlignRecord(handle.record_bytes) : 0;
  // If the first estimate was too small, the file probably has gaps.
  if (wanted == 0 || ordered_bytes_ > 0)
    wanted = std::max({wanted, ordered_bytes_ / 2, kRequestBytesMin});
  const uint32_t bytes =
      std::max(static_cast<uint32_t>(std::min(wanted, kRequestBytesMax)), handle.record_bytes);
  ordered_bytes_ += bytes;
  requested_end_ = begin + bytes;
  return bytes;
}

bool OrderedReads::Start(const log::ValueLogReader& reader, const StoredValue& stored) {
  const table::ValueHandle& handle = stored.handle;
  // Only parts of such a record are read.
  if (stored.is_part && handle.record_bytes > log::kWholeBytesMax) {
    return StartReadStored(reader, stored);
  }
  const std::optional<uint32_t> bytes = BytesInOrder(reader, handle);
  if (!bytes) return StartReadStored(reader, stored);
  if (*bytes > 0) was_on_disk_ = reader.StartRead(handle.ordinal, 0, *bytes);
  return was_on_disk_;
}

bool OrderedReads::IsOnDisk(const log::ValueLogReader& reader, const table::ValueHandle& handle) {
  const std::optional<uint32_t> bytes = BytesInOrder(reader, handle);
  if (bytes == 0) return was_on_disk_;
  const bool is_on_disk = !reader.file().IsInMemory(reader.OffsetOf(handle.ordinal),
                                                    bytes.value_or(handle.record_bytes));
  if (bytes) was_on_disk_ = is_on_disk;
  return is_on_disk;
}

}  // namespace nokv
