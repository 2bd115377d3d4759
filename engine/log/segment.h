// One file of the log. While it is active, records are appended to it. Then it is sealed and never
// changes again.
//
// Only the writer appends to the active segment. Readers may read a record as soon as the write
// path has published its position.
//
// Thread-safety: Append, AddOrdinal and WriteFooter may only be called by the writer, under the
// write path's lock. FinishSeal and Sync may be called by any owner of the segment. Reading is
// safe.
#pragma once

#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "engine/log/record.h"
#include "engine/log/value_log_reader.h"
#include "engine/log/value_offsets.h"
#include "engine/vfs/file_system.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::log {

std::string SegmentFileName(uint32_t number);  // "000012.log"

// No value has this ordinal. A table refers to it if a record was damaged before its flush.
inline constexpr uint32_t kLostOrdinal = uint32_t{1} << 30;

// True if the kTrailerBytes of `bytes` are a trailer that was written for `position`.
bool IsTrailer(std::string_view bytes, Position position);

struct SegmentIdentity {
  uint32_t number = 0;
  uint64_t boot_id = 0;
  uint64_t database_id = 0;
  Position durable = 0;  // The durable position of the log when the segment was started.
  uint32_t version = kFormatWithoutGroups;
};

class Segment final : public ValueLogReader {
 public:
  // Starts a segment: writes the header for `identity` to `file`, which is new or recycled.
  // `was_prepared` says that the file's pages are already in memory.
  static absl::StatusOr<std::shared_ptr<Segment>> Start(std::unique_ptr<vfs::SegmentFile> file,
                                                        std::string name,
                                                        const SegmentIdentity& identity,
                                                        bool was_prepared);

  struct OpenOptions {
    uint64_t database_id = 0;
    bool read_only = false;
    bool map = true;
    // For recovery. If a crash came before the header was written, Open() succeeds and
    // header_found() is false.
    bool allow_missing_header = false;
  };

  // Opens an existing file. If it is sealed, its ordinals are read from the footer on first use. If
  // not, replay collects them.
  static absl::StatusOr<std::shared_ptr<Segment>> Open(vfs::FileSystem& files,
                                                       const std::string& directory,
                                                       uint32_t number, const OpenOptions& options);

  // The size of the footer and trailer of a segment with this many ordinals.
  static uint64_t FooterBytes(uint64_t ordinals) {
    return AlignRecord(kRecordHeaderBytes + 4 * ordinals) + kTrailerBytes;
  }

  // --- Writer.

  // True if records with a total size of `record_bytes`, of which at most `members` get an ordinal,
  // fit before the footer.
  bool HasRoom(uint64_t record_bytes, uint64_t members) const {
    return size_ + record_bytes + FooterBytes(ordinals_.size() + members) <= capacity_;
  }

  // Writes one record. Before the call, finish `draft` for NextPosition() and check HasRoom().
  absl::Status Append(const RecordDraft& draft, std::string_view key, std::string_view value);

  // Between Hold() and WriteHeld(), small records are collected in memory, so that one system call
  // can write many of them. These records must not be read before WriteHeld().
  void Hold() { is_holding_ = true; }

  absl::Status WriteHeld();

  // Call if a write has found the disk full. Takes back the records from `offset` on. The bytes
  // that they have left are erased before the next write, which fails as long as that is
  // impossible.
  void TakeBack(uint32_t offset);

  bool has_leftover() const { return leftover_end_ != 0; }

  Position NextPosition() const { return MakePosition(number(), static_cast<uint32_t>(size_)); }

  // Gives the value of the record that was just appended at `offset` the next ordinal, and returns
  // it.
  uint32_t AddOrdinal(uint32_t offset) {
    ordinals_.push_back(offset);
    return static_cast<uint32_t>(ordinals_.size() - 1);
  }

  // Loads the next pages into memory, so that appends cause no page faults. Each call loads a few.
  void PrepareAhead();

  // If little room is left, fills it, so that FinishSeal() has nothing to truncate. A truncation
  // would split the last huge page into small ones. Call this right before WriteFooter().
  absl::Status Pad(Position durable);

  // Appends the footer and the trailer, without a sync. Nothing may be appended afterwards.
  absl::Status WriteFooter(Position durable);

  // Truncates the file to its final size and syncs it. If this returns OK, the whole segment is
  // durable.
  absl::Status FinishSeal();

  absl::Status Sync();

  // A hint that FinishSeal() will follow. Leaves out the prepared pages after the footer, which it
  // will truncate.
  void StartSync() {
    if (sealed()) file_->StartSync(size_);
  }

  // Makes this an unsealed segment again. `ordinals` are the offsets of its values. Recovery needs
  // this if the footer reached the disk, but some records before it did not.
  void ForgetSeal(std::vector<uint32_t> ordinals);

  // For recovery. Sets the end of the valid records to `offset`. The footer will overwrite the
  // bytes after it, and the rest is truncated. Extends the file if the footer doesn't fit.
  absl::Status EndAt(uint32_t offset, vfs::FileSystem& files, bool map);

  // For recovery. Calls vfs::WriteAgain() for the bytes from `offset` on.
  absl::Status WriteAgain(uint32_t offset);

  // --- Readers.

  absl::StatusOr<Record> ReadValue(uint32_t ordinal, uint32_t record_bytes, ReadChecks checks,
                                   std::string* scratch) const override;
  absl::StatusOr<std::string_view> ReadRaw(uint32_t ordinal, uint32_t record_bytes,
                                           Position* position, std::string* scratch) const override;
  uint64_t OffsetOf(uint32_t ordinal) const override;
  bool StartRead(uint32_t ordinal, uint32_t begin, uint32_t size) const override;

  Position PositionAt(uint64_t offset) const override {
    return MakePosition(number(), static_cast<uint32_t>(offset));
  }

  std::string_view mapped() const override {
    return data_ == nullptr ? std::string_view() : std::string_view(data_, capacity_);
  }

  const vfs::SegmentFile& file() const override { return *file_; }

  const std::string& file_name() const override { return name_; }

  uint32_t format_version() const override { return identity_.version; }

  // Reads the record at `offset`, to which a memtable or a group refers. This process wrote the
  // bytes or has already checked them, so ReadAt() verifies them only if Doubts() is true.
  absl::StatusOr<Record> ReadAt(uint32_t offset, uint32_t record_bytes, std::string* scratch,
                                ReadChecks checks = {.verify = false}) const;
  absl::StatusOr<Record> ReadCheckedAt(uint32_t offset, uint32_t record_bytes,
                                       std::string* scratch) const;

  // The address of the record at `offset`. Null if the file is not mapped.
  const char* LocateAt(uint32_t offset) const {
    return data_ == nullptr ? nullptr : data_ + offset;
  }

  bool StartReadAt(uint64_t offset, uint32_t size) const override {
    return file_->StartRead(offset, size);
  }

  absl::StatusOr<std::string_view> CopyAt(uint64_t offset, uint32_t size,
                                          std::string* scratch) const override {
    return file_->ReadCopy(offset, size, scratch);
  }

  // Asks the system to read the whole file. Call this before reading all records.
  void ReadAhead() const { file_->ReadAhead(); }

  // Returns the ordinal of the value in the record at `offset`. DataLoss if there is none. The
  // segment must be sealed.
  absl::StatusOr<uint32_t> FindOrdinal(uint32_t offset) const;

  // If the footer can't be read, finds the values by reading all records instead. That works unless
  // some of them are damaged too.
  void RecoverOrdinals() const;

  // Decodes the record at `offset`, for recovery. Returns false if there is no valid record.
  absl::StatusOr<bool> Decode(uint32_t offset, Record* record, std::string* scratch) const;

  // Like Decode(), for a record that Decode() has already found valid. Skips the checksum.
  absl::StatusOr<Record> DecodeAgain(uint32_t offset, std::string* scratch) const;

  // For recovery: quickly checks whether the bytes at `offset` could be a record of this segment.
  // Returns false for old records of a recycled file, because their durable positions are too low.
  absl::StatusOr<bool> LooksLikeRecord(uint32_t offset, std::string* scratch) const;

  // Returns the first place at which LooksLikeRecord() is true. Searches in aligned steps from
  // `offset` on.
  absl::StatusOr<std::optional<uint32_t>> FindPlausibleRecord(uint64_t offset,
                                                              std::string* scratch) const;

  // Returns the size of the incomplete record at `offset`, as its header says. 0 if there is no
  // header.
  absl::StatusOr<uint64_t> UnfinishedBytes(uint32_t offset) const;

  uint32_t number() const { return identity_.number; }

  uint64_t boot_id() const { return identity_.boot_id; }

  Position durable() const { return identity_.durable; }  // See SegmentIdentity.

  bool sealed() const { return sealed_.load(std::memory_order_acquire); }

  uint64_t size_bytes() const { return size_; }  // Includes the header and, if sealed, the footer.

  uint64_t capacity_bytes() const { return capacity_; }

  uint32_t footer_offset() const { return footer_offset_; }  // Requires sealed().

  bool header_found() const { return header_found_; }

  // True if the file's name survives a power cut. Set after a sync of the directory.
  bool name_durable() const { return name_durable_.load(std::memory_order_acquire); }

  void set_name_durable() { name_durable_.store(true, std::memory_order_release); }

  uint32_t ordinal_count() const {
    return sealed() ? sealed_ordinals_ : static_cast<uint32_t>(ordinals_.size());
  }

 private:
  Segment(std::unique_ptr<vfs::SegmentFile> file, std::string name,
          const SegmentIdentity& identity);

  absl::Status WriteGathered();
  absl::Status WriteAt(uint64_t offset, uint64_t size, std::span<const std::string_view> pieces);
  absl::Status EraseLeftover(uint64_t offset);
  absl::Status SpoilMembers(uint32_t batch_offset);

  // Offsets of the values, by ordinal. Null until the segment is sealed. If it was already sealed
  // when it was opened, null until the footer has been read.
  const ValueOffset* sealed_offsets() const { return loaded_data_.load(std::memory_order_acquire); }

  // Lets readers use the offsets in `footer`, the value of the footer record.
  void PublishOffsets(std::string_view footer) const;

  // Reads the trailer. Returns false if the file doesn't end with a valid one.
  absl::StatusOr<bool> FindSeal();
  absl::StatusOr<std::span<const ValueOffset>> Ordinals() const;
  absl::StatusOr<uint32_t> OffsetOfOrdinal(uint32_t ordinal) const;

  std::unique_ptr<vfs::SegmentFile> file_;  // Replaced only by EndAt(), before anyone reads.
  const std::string name_;
  const SegmentIdentity identity_;
  const char* data_;
  uint64_t capacity_;
  uint64_t size_ = kFileHeaderBytes;
  uint64_t prepared_ = 0;
  uint64_t written_end_ = 0;   // The end of the last write, even if it has failed.
  uint64_t leftover_end_ = 0;  // If above `size_`, the bytes up to here must be erased.
  bool is_holding_ = false;
  std::string held_;  // The last records before size_, which are not yet in the file.
  uint32_t footer_offset_ = 0;
  std::vector<uint32_t> ordinals_;  // Offsets of the values, until the segment is sealed.
  std::atomic<bool> sealed_{false};
  std::atomic<bool> name_durable_{false};
  bool header_found_ = true;

  // A segment that was already sealed when it was opened loads its offsets on first use.
  mutable Mutex load_mutex_;
  mutable ValueOffsets loaded_;  // Set before `loaded_data_`.
  mutable std::atomic<const ValueOffset*> loaded_data_{nullptr};
  uint32_t sealed_ordinals_ = 0;
};

}  // namespace nokv::log
