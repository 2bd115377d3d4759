// Checks whether a directory belongs to a cluster. The database of a store or of PD may be changed
// only by the cluster. So programs for a user's own databases check this before they open a
// database for writing.
//
// Thread-safety: a pure function that reads files.
#pragma once

#include "engine/base/status.h"
#include "engine/db.h"
#include "engine/options.h"

namespace nokv {

bool BelongsToCluster(DB& db);

// Returns FailedPrecondition if the directory in `options` belongs to a store or to PD. Changes
// nothing in the directory. Returns OK if the directory can't be opened. The caller then gets the
// reason when it opens the directory itself.
absl::Status CheckIsNoClusters(Options options);

}  // namespace nokv
