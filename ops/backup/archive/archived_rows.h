// The rows of a stored backup. A scan holds one page and one part, and reads ahead in a bucket.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/executor.h"
#include "ops/backup/archive/archive_format.h"
#include "ops/backup/archive/part_files.h"
#include "ops/backup/archive/read_ahead.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"

#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace nokv::backup {

struct DamagedRange {
  KeyRange range = {};
  absl::Status cause = {};  // DataLoss, with the name of the file.
};

class ArchivedRows final : public RowSource {
 public:
  ArchivedRows(PartFiles parts, ArchiveList list)
      : parts_(std::move(parts)),
        list_(std::move(list)),
        ahead_(parts_.is_in_bucket() ? std::make_unique<ReadAhead>(parts_) : nullptr) {}

  const ArchiveList& list() const { return list_; }

  // A hash of all rows, as text.
  std::string Fingerprint() const;

  // Returns the parts of one of list().pages.
  absl::StatusOr<std::vector<PartRef>> ReadPage(const PartRef& page) const;

  // Reads the pages and parts that are not in `checked` yet, and adds them to it.
  absl::Status Verify(HashSet& checked, Executor& executor, Progress& progress) const;

  // Reads the files that have keys of `ranges`, and returns the ranges of the damaged ones in
  // order. From then on, Spans() and Scan() leave these out, and Spans() reads only pages for
  // `ranges`. No other call may run meanwhile.
  absl::StatusOr<std::vector<DamagedRange>> FindDamage(const std::vector<KeyRange>& ranges,
                                                       Executor& executor, Progress& progress);

  // A span is one part, or several if the backup is large.
  absl::StatusOr<std::vector<Span>> Spans() override;

  absl::Status Scan(const KeyRange& range, RowVisitor visit) override;

 private:
  absl::StatusOr<std::string> Read(const PartRef& ref) const;
  void StartReading(std::span<const PartRef> parts, const PartRef& page,
                    const KeyRange& range) const;

  const PartFiles parts_;
  const ArchiveList list_;
  const std::unique_ptr<ReadAhead> ahead_;  // Null for a directory.
  HashSet damaged_;
  HashSet pages_without_spans_;
};

}  // namespace nokv::backup
