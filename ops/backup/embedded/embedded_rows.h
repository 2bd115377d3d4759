// Reads an embedded database as the rows that a cluster would have.
//
// Thread-safety: safe.
#pragma once

#include "engine/db.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace nokv::backup {

// Returns the state of the default column family at this call. `db` must outlive the result. The
// first use of the result reads all rows (cluster_plan.h). Objects that have expired less than a
// minute ago by the database's clock, or that have records, are included with their expiries.
absl::StatusOr<std::unique_ptr<RowSource>> RowsOf(DB& db);

// Reads the whole database. FailedPrecondition names the content that a cluster can't hold.
absl::Status CheckFitsCluster(DB& db, Progress& progress);

// Does CheckFitsCluster() and RowsOf() together, and so reads the database once less.
absl::StatusOr<std::unique_ptr<RowSource>> CheckedRowsOf(DB& db, Progress& progress);

// Returns a timestamp for RestoreOptions: no collection of the database has a higher ID.
absl::StatusOr<uint64_t> HighestCollectionId(DB& db);

// Appends the changes that give a cluster the present state of one key of the default column
// family. A key that only an embedded database needs has none, but the note of a dropped collection
// changes its owner row. The database must have been written with the limits of a cluster
// (ImportOptions::is_for_cluster, EmbeddedBackend::set_payload_bytes_max()).
absl::Status AppendRowChanges(DB& db, std::string_view key, std::vector<RowChange>* changes);

}  // namespace nokv::backup
