// A file of values that garbage collection has moved out of log segments. Records are copied byte
// for byte, so their checksums still include their original positions. An index maps each segment's
// ordinals to the new offsets. A bulk load, and a compaction that sorts values, write directly to
// such a file. Format: README.md.
//
// Thread-safety: the builder has one owner; an open file is safe.
#pragma once

#include "engine/base/status.h"
#include "engine/log/record.h"
#include "engine/log/value_log_reader.h"
#include "engine/vfs/file_system.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace nokv::log {

std::string ValueFileName(uint32_t number);  // "000007.val"

// Segment numbers from here on are used for values that a bulk load, or a compaction that sorts
// values, wrote directly to a value file. The log itself never reaches these numbers: it would have
// to write petabytes.
inline constexpr uint32_t kFirstOwnSegment = uint32_t{1} << 31;

constexpr uint32_t OwnSegmentOf(uint32_t value_file) { return kFirstOwnSegment + value_file; }

class ValueFileBuilder {
 public:
  // `file` must be empty, and must outlive the builder.
  static absl::StatusOr<std::unique_ptr<ValueFileBuilder>> Start(vfs::WritableFile& file,
                                                                 const FileHeader& header);

  // Appends an existing record, which was written for the position `original`. Segments must be
  // added in ascending order, and so must the ordinals of each segment.
  absl::Status Add(uint32_t segment, uint32_t ordinal, Position original, std::string_view record);

  // Appends a new record with `key` and `value`. `draft` contains its header. The record's position
  // is its offset in this file. Calls must follow the same order as for Add().
  absl::Status AddNew(uint32_t segment, uint32_t ordinal, RecordDraft& draft, std::string_view key,
                      std::string_view value);

  // Writes the index and syncs the file. Doesn't sync the directory, so the file's name may not be
  // durable yet.
  absl::Status Finish();

  uint64_t size_bytes() const { return size_ + buffer_.size(); }

 private:
  struct Place {
    uint32_t ordinal;
    uint32_t offset;
    uint32_t original_offset;
  };

  struct Section {
    uint32_t segment;
    std::vector<Place> places;
  };

  explicit ValueFileBuilder(vfs::WritableFile& file) : file_(file) {}

  // Called before and after the bytes of each record.
  absl::Status BeginRecord(uint32_t segment, uint32_t ordinal, uint32_t original_offset,
                           uint64_t record_bytes);
  absl::Status EndRecord();
  absl::Status Drain();

  vfs::WritableFile& file_;
  std::string buffer_;
  uint64_t size_ = 0;
  std::vector<Section> sections_;
};

// An open value file. Each segment in it has a ValueLogReader, which keeps the file open.
class ValueFile {
 public:
  // Returns DataLoss if the header, index or trailer is damaged, and Unimplemented if a newer
  // version wrote the file.
  static absl::StatusOr<std::shared_ptr<const ValueFile>> Open(vfs::FileSystem& files,
                                                               const std::string& directory,
                                                               uint32_t number,
                                                               uint64_t database_id, bool map);

  // Returns a reader for the values of `segment`, or null if the file contains none of them. The
  // reader keeps the file open.
  static std::shared_ptr<const ValueLogReader> ReaderOf(
      const std::shared_ptr<const ValueFile>& file, uint32_t segment);

  struct RecordPlace {
    uint64_t offset = 0;
    Position position = 0;  // For which the record was written.
  };

  // Checks the index and the trailer of a value file, and returns its records in file order.
  static absl::StatusOr<std::vector<RecordPlace>> ListRecords(const vfs::ReadableFile& file,
                                                              const std::string& name);

  std::vector<uint32_t> Segments() const;

  uint64_t size_bytes() const;

  uint32_t number() const;

  ~ValueFile();

 private:
  class SegmentReader;
  struct State;
  explicit ValueFile(std::unique_ptr<State> state);

  const std::unique_ptr<State> state_;
};

}  // namespace nokv::log
