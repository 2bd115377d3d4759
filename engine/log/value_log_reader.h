// Reads the values of one segment from the file in which they are now: the segment itself, or a
// value file. Tables always refer to the original segment, so they don't change when garbage
// collection moves values to a value file.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/prefetch.h"
#include "engine/base/status.h"
#include "engine/log/record.h"
#include "engine/log/value_offsets.h"
#include "engine/vfs/file_system.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace nokv::log {

struct ReadChecks {
  bool verify = true;          // Check the record's checksum.
  bool again = true;           // Verify it even if an earlier read has already done so.
  bool copy = false;           // Read with SegmentFile::ReadCopy(), better for values on disk.
  bool is_in_scratch = false;  // The caller has already read the record into `scratch`.
};

inline absl::StatusOr<std::string_view> ReadBytes(const vfs::SegmentFile& file, uint64_t offset,
                                                  size_t size, ReadChecks checks,
                                                  std::string* scratch) {
  if (checks.is_in_scratch) return std::string_view(*scratch);
  return checks.copy ? file.ReadCopy(offset, size, scratch) : file.Read(offset, size, scratch);
}

struct MappedRecord {
  const char* bytes = nullptr;  // Null if the record is not mapped.
  bool is_checked = false;      // An earlier read has checked it, so PeekPlainValue() can use it.
};

class alignas(kCacheLineBytes) ValueLogReader {
 public:
  virtual ~ValueLogReader() = default;

  // Reads the record of the value with this ordinal. `record_bytes` is its length. Views point into
  // `scratch`, or into the mapping, which lives as long as this object. Returns DataLoss with file
  // and offset if the record is damaged or missing.
  virtual absl::StatusOr<Record> ReadValue(uint32_t ordinal, uint32_t record_bytes,
                                           ReadChecks checks, std::string* scratch) const = 0;

  // Returns the record's bytes without checking them, and sets `*position` to the position for
  // which they were written.
  virtual absl::StatusOr<std::string_view> ReadRaw(uint32_t ordinal, uint32_t record_bytes,
                                                   Position* position,
                                                   std::string* scratch) const = 0;

  // The offset of the record in the file that has it now. 0 if it isn't there.
  virtual uint64_t OffsetOf(uint32_t ordinal) const = 0;

  // The position for which the record at this offset of the file was written. Its checksum covers
  // that position. The result means nothing if no value of the segment starts there.
  virtual Position PositionAt(uint64_t offset) const = 0;

  // If some of the `size` bytes from `begin` of the record are not in memory, starts to read them
  // from disk and returns true. See vfs::SegmentFile::StartRead().
  virtual bool StartRead(uint32_t ordinal, uint32_t begin, uint32_t size) const = 0;

  // The same for bytes at an offset of the file.
  virtual bool StartReadAt(uint64_t offset, uint32_t size) const = 0;

  // Reads bytes at an offset of the file with vfs::SegmentFile::ReadCopy(), without checking them.
  virtual absl::StatusOr<std::string_view> CopyAt(uint64_t offset, uint32_t size,
                                                  std::string* scratch) const = 0;

  // Finds the record in the mapping, without touching it.
  MappedRecord Locate(uint32_t ordinal, uint32_t record_bytes) const {
    return RecordAt(FindPlace(ordinal), record_bytes);
  }

  // The two halves of Locate(). Each may miss the cache, so a scan does the first for many rows,
  // and then the second. They are not virtual, because consecutive rows are in different kinds of
  // files. FindPlace() returns null if it doesn't know the value.
  const ValueOffset* FindPlace(uint32_t ordinal) const {
    if (ordinal >= ordinals_.load(std::memory_order_acquire)) return nullptr;
    return index_.Find(ordinal);
  }

  MappedRecord RecordAt(const ValueOffset* place, uint32_t record_bytes) const {
    const uint64_t offset = place == nullptr ? 0 : place->offset();
    if (offset == 0 || offset + record_bytes > records_.size()) return {};
    return {.bytes = records_.data() + offset, .is_checked = place->is_checked() && !is_damaged()};
  }

  // Starts loading the index entry that Locate() needs first. This is only a hint.
  void PrefetchPlace(uint32_t ordinal) const {
    if (ordinal < ordinals_.load(std::memory_order_acquire)) index_.Prefetch(ordinal);
  }

  // Verifies and parses the record at `offset` of the file, which was written for `position`.
  absl::StatusOr<Record> Check(std::string_view bytes, Position position, uint64_t offset) const {
    Record record;
    const absl::Status status = CheckRecord(bytes, position, file_name(), offset, &record);
    if (status.ok()) return record;
    NoteDamage();
    return status;
  }

  // Call when a record, or a copy of it, has a wrong checksum. Then no earlier check counts.
  void NoteDamage() const { is_damaged_.store(true, std::memory_order_relaxed); }

  bool is_damaged() const { return is_damaged_.load(std::memory_order_relaxed); }

  // True if a read must verify even bytes that were right before. A copy probably comes from the
  // disk, which may have changed them.
  bool Doubts(ReadChecks checks) const {
    return checks.verify && (checks.again || checks.copy || checks.is_in_scratch || is_damaged());
  }

  // The mapping of the whole file. Empty if the file is not mapped.
  virtual std::string_view mapped() const = 0;

  virtual const vfs::SegmentFile& file() const = 0;

  virtual const std::string& file_name() const = 0;

  // The version of the file's format.
  virtual uint32_t format_version() const = 0;

 protected:
  // Parses the record at `place`, and verifies it if `checks` ask for that. Only then does it call
  // `position`, which returns the position for which the record was written.
  template <typename GetPosition>
  absl::StatusOr<Record> Parse(std::string_view bytes, const ValueOffset& place, ReadChecks checks,
                               GetPosition position) const {
    if (!checks.verify || (place.is_checked() && !Doubts(checks))) {
      return PeekRecord(bytes, file_name(), place.offset());
    }
    ASSIGN_OR_RETURN(const Record record, Check(bytes, position(), place.offset()));
    if (!checks.again && !place.is_checked()) place.MarkChecked();
    return record;
  }

  // Lets Locate() find the values with lower ordinals than `ordinals`. `records` is empty if the
  // file is not mapped. Once there are readers, call this at most once.
  void PublishPlaces(uint32_t ordinals, const OffsetIndex& index, std::string_view records) const {
    index_ = index;
    records_ = records;
    ordinals_.store(ordinals, std::memory_order_release);
  }

 private:
  // Mutable, because a segment loads its places when it is first read.
  // These fields are in one cache line.
  mutable std::atomic<uint32_t> ordinals_{0};
  mutable std::atomic<bool> is_damaged_{false};
  mutable OffsetIndex index_;
  mutable std::string_view records_;
};

}  // namespace nokv::log
