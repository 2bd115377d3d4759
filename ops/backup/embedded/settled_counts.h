// Reads the records of a sorted set as if its journal had been replaced by counts. A cluster
// ignores journals (gateway/types/rank_journal.h), so it would compute wrong ranks from the stored
// counts.
//
// Thread-safety: safe. The database is only read.
#pragma once

#include "engine/db.h"
#include "gateway/backend/keyspace.h"

namespace nokv::backup {

// `range` must be for the collection of `sorted_set`.
absl::Status VisitSettledRecords(DB& db, const Snapshot& snapshot,
                                 const backend::Object& sorted_set,
                                 const backend::RecordRange& range, backend::RecordVisitor visit);

}  // namespace nokv::backup
