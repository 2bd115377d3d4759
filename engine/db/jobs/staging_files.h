// Temporary files that take records in any order, and return them bucket by bucket.
//
// Records are collected in a buffer. A full buffer is a *run*: it is written in the order of the
// buckets, so each bucket has one piece in each run. Neighbouring buckets share a file, which is
// removed when a bucket of a later file is read. The files are never synced, and Open() removes
// those that a crash has left. The checksums of the records protect them.
//
// Thread-safety: none.
#pragma once

#include "engine/db/jobs/background_job.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace nokv {

class StagingFiles {
 public:
  // `context` must outlive this object.
  StagingFiles(const JobContext& context, uint32_t buckets, uint64_t run_bytes);
  ~StagingFiles();  // Removes the files.

  StagingFiles(const StagingFiles&) = delete;
  StagingFiles& operator=(const StagingFiles&) = delete;

  // Estimates the memory of an object whose buckets are as large as its runs.
  static uint64_t MemoryBytesFor(uint32_t buckets, uint64_t run_bytes);

  absl::Status Add(uint32_t bucket, const table::ValueHandle& handle, std::string_view record);

  // Call this after the last Add().
  absl::Status FinishWriting();

  // False if the bucket's file is gone.
  bool Has(uint32_t bucket) const { return FileOf(bucket) >= removed_; }

  // Returns the unchecked record, valid until the next call. Empty if it wasn't added or can't be
  // read. Each change of the bucket reads the whole bucket.
  std::string_view Find(uint32_t bucket, const table::ValueHandle& handle);

  // Like Find(), in the bucket that was read last.
  std::string_view FindLoaded(const table::ValueHandle& handle) const;

 private:
  struct File {
    std::string path;
    uint64_t size_bytes = 0;
    std::unique_ptr<vfs::WritableFile> writer = nullptr;
    std::unique_ptr<vfs::SegmentFile> reader = nullptr;
  };

  struct Piece {
    uint64_t offset;
    uint32_t size;
  };

  struct Buffered {
    uint32_t bucket;
    uint32_t offset;
    uint32_t size;
  };

  size_t FileOf(uint32_t bucket) const { return bucket * files_.size() / pieces_.size(); }

  absl::Status WriteRun();
  absl::Status Append(File& file, std::string_view bytes);
  void RemoveFilesBefore(size_t end);
  void Load(uint32_t bucket);
  void LoadPieces(const File& file, std::span<const Piece> pieces);

  const JobContext& context_;
  const uint64_t run_bytes_;
  std::vector<File> files_;
  size_t removed_ = 0;                      // The number of files that were removed.
  std::vector<std::vector<Piece>> pieces_;  // By bucket.
  std::string buffer_;                      // The next run, and later the loaded bucket.
  std::vector<Buffered> run_;
  std::optional<uint32_t> loaded_;
  // The records of the loaded bucket, by segment and ordinal.
  std::unordered_map<uint64_t, std::string_view> records_;
};

}  // namespace nokv
