// Divides the rows of a source into parts and pages, and stores them.
//
// Several scanners take spans in turn. Each skips to the first boundary in its span. If there is
// one, it reads on to the first boundary after the span. So the parts don't depend on the spans or
// on the scanners. Other tasks compress and sync the files meanwhile.
//
// Thread-safety: none. The call blocks.
#pragma once

#include "engine/base/executor.h"
#include "ops/backup/archive/archive_format.h"
#include "ops/backup/archive/part_files.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"

#include <cstdint>
#include <vector>

namespace nokv::backup {

struct DivisionPlan {
  std::vector<Span> spans = {};
  uint64_t part_bytes = 0;
  int scanners = 1;
};

// Returns the pages in order. The source must visit all rows in the order of their keys.
absl::StatusOr<std::vector<PartRef>> DivideRows(RowSource& source, const DivisionPlan& plan,
                                                PartWriter& writer, Executor& executor,
                                                Progress& progress);

}  // namespace nokv::backup
