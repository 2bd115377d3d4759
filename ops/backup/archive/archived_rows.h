// The rows of a stored backup of a cluster. A scan holds one page and one part in memory.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/executor.h"
#include "ops/backup/archive/archive_format.h"
#include "ops/backup/archive/part_files.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"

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
      : parts_(std::move(parts)), list_(std::move(list)) {}

  const ArchiveList& list() const { return list_; }

  // A hash of all rows, as text.
  std::string Fingerprint() const;

  // Reads the pages and parts that are not in `checked` yet, and adds them to it.
  absl::Status Verify(HashSet& checked, Executor& executor, Progress& progress) const;

  // Reads the files that have keys of `ranges`, and returns the ranges of the damaged ones in order.
  // From then on, Spans() and Scan() leave these out, and Spans() reads only pages for `ranges`.
  // No other call may run meanwhile.
  absl::StatusOr<std::vector<DamagedRange>> FindDamage(const std::vector<KeyRange>& ranges,
                                                       Executor& executor, Progress& progress);

  // A span is one part, or several if the backup is large.
  absl::StatusOr<std::vector<Span>> Spans() override;

  absl::Status Scan(const KeyRange& range, RowVisitor visit) override;

 private:
  const PartFiles parts_;
  const ArchiveList list_;
};

}  // namespace nokv::backup
