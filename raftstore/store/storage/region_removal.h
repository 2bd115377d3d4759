// Deletes everything that a store has of a region, except for its log.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/write_batch.h"
#include "lib/region/region.h"
#include "raftstore/store/storage/engine_snapshot.h"
#include "raftstore/store/storage/region_ranges.h"

#include <string>

namespace nokv::store {

// The range of the rows of some keys, in each family.
struct RowBounds {
  std::string start;
  std::string end;
};

RowBounds BoundsOf(const KeySpan& span);

// Adds the deletion of all rows of `span` to `batch`.
void AddDeletion(const KeySpan& span, const Families& families, WriteBatch& batch);

// Adds the removal of the region to `batch`: its rows, its records, and a record so that `peer`
// never returns to this store. With this record, a start of the store also removes the log.
void AddRemoval(const Region& region, PeerId peer, const Families& families, WriteBatch& batch);

// The same, but the rows stay: another region takes them over.
void AddRemovalOfRecords(RegionId region, PeerId peer, const Families& families, WriteBatch& batch);

}  // namespace nokv::store
