// Copies a running Redis into a new directory or an empty cluster, and follows its changes.
//
// Thread-safety: none.
#pragma once

#include "ops/backup/rows/progress.h"
#include "ops/import/follow/follow_options.h"
#include "ops/import/rdb/unsupported.h"

namespace nokv::backup {

// Returns OK only if the target is finished. Otherwise it stays closed, and a second call continues
// where the source allows it. Errors tell the user what to do next.
//
// With `follows`, this runs until `progress` returns Cancelled. If the target has caught up before,
// it then gets all changes up to the source's present offset, and is finished.
//
// `unsupported` gets the content that has failed the import, or that the finished target lacks.
absl::StatusOr<FollowResult> CopyServer(const FollowOptions& options, Unsupported* unsupported,
                                        Progress& progress);

}  // namespace nokv::backup
