// Writes the files of a bulk load: tables, and value files for large values.
//
// The files get their final names at once. No manifest lists them before the load is committed, so
// recovery removes them after a crash. The versions in the tables get their sequence at the commit.
//
// Thread-safety: none.
#pragma once

#include "engine/db/jobs/background_job.h"
#include "engine/db/jobs/own_value_files.h"
#include "engine/lsm/compaction_job.h"
#include "engine/lsm/version_edit.h"
#include "engine/write_batch.h"

#include <cstdint>
#include <map>
#include <string>

namespace nokv {

class LoadFiles {
 public:
  explicit LoadFiles(const JobContext& context) : context_(context), values_(context) {}

  // Whether there were changes of this column family.
  bool Has(uint16_t column_family) const { return families_.contains(column_family); }

  // InvalidArgument if the change is out of order. Otherwise it is a valid one for Add().
  absl::Status CheckOrder(const Change& change) const;

  absl::Status Add(const Change& change);

  // Completes all files. After OK their bytes are durable, but their names are not.
  absl::Status Finish();

  // After Finish(): an edit that adds the files. It lacks the levels and the sequence of the
  // tables.
  lsm::VersionEdit MakeEdit() const;

  // Removes all files. Not if a manifest may list them.
  void Discard();

  uint64_t changes() const { return changes_; }

  uint64_t user_bytes() const { return user_bytes_; }

  uint64_t file_bytes() const;

 private:
  struct Family {
    explicit Family(const lsm::OutputOptions& options) : tables(options, {}) {}

    lsm::TableOutputs tables;
    std::string last_key;  // Of the last change of a single key. Empty if there was none.
    std::string range_start;
    std::string range_end;  // Of the last deleted range. Empty if there was none.
    uint32_t ranges = 0;
  };

  Family& FamilyOf(ColumnFamilyHandle column_family);

  const JobContext context_;
  std::map<uint16_t, Family> families_;
  OwnValueFiles values_;
  uint64_t changes_ = 0;
  uint64_t user_bytes_ = 0;
};

}  // namespace nokv
