// Stores the rows of a cluster in an embedded database.
//
// Thread-safety: none.
#pragma once

#include "engine/db.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"

namespace nokv::backup {

// Reads all rows. FailedPrecondition names the content that an embedded database can't hold.
absl::Status CheckFitsEmbedded(RowSource& source, Progress& progress);

// `db` must be empty. The rows are durable when this returns OK.
absl::Status StoreRows(RowSource& source, DB& db, Progress& progress);

}  // namespace nokv::backup
