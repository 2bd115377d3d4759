// Writes values directly to value files, in key order: those of a bulk load, and those that a merge
// puts in order.
//
// In the version, the values of each file belong to a segment that has only this file
// (log::OwnSegmentOf). So reads, garbage collection and the accounting of disk space treat them
// like values that collection has moved. No manifest lists the files before the edit of their owner
// is installed, so recovery removes them after a crash.
//
// Thread-safety: none.
#pragma once

#include "engine/db/jobs/background_job.h"
#include "engine/log/value_file.h"
#include "engine/lsm/version_edit.h"
#include "engine/table/entry.h"

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace nokv {

// Creates the value file with this number and this version of the format. `*file` must outlive the
// builder.
absl::StatusOr<std::unique_ptr<log::ValueFileBuilder>> StartValueFile(
    const JobContext& context, uint32_t number, uint32_t version,
    std::unique_ptr<vfs::WritableFile>* file);

class OwnValueFiles {
 public:
  struct Value {
    log::RecordKind kind = log::RecordKind::kSet;
    uint16_t column_family = 0;
    uint64_t expiry_ms = 0;  // 0: never.
    std::string_view key = {};
    std::string_view bytes = {};
  };

  explicit OwnValueFiles(const JobContext& context) : context_(context) {}

  // Compresses the value if the options say so and if that saves space.
  absl::StatusOr<table::ValueHandle> Add(Value value);

  // Adds a copy of the value of `entry`. A part then begins at offset 0, which is set in `entry`.
  absl::StatusOr<table::ValueHandle> AddValueOf(table::Entry& entry, uint16_t column_family,
                                                std::string_view bytes);

  // Completes all files. After OK their bytes are durable, but their names are not.
  absl::Status Finish();

  // After Finish().
  void AddTo(lsm::VersionEdit* edit) const;

  // Removes all files. Not if a manifest may list them.
  void Discard();

  uint64_t size_bytes() const;  // Of finished files.

 private:
  bool compresses() const { return context_.options.compression != Compression::kNone; }

  absl::Status Start();

  const JobContext context_;

  // The open file, or null.
  uint32_t number_ = 0;
  uint32_t values_ = 0;
  std::unique_ptr<vfs::WritableFile> file_;
  std::unique_ptr<log::ValueFileBuilder> builder_;
  std::vector<lsm::NewValueFile> finished_;
};

}  // namespace nokv
