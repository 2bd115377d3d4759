// Deletes rows that no region of this store owns.
//
// A store that has missed a split copies the narrowed parent, and is left with old rows of the
// child. They are kept for `ownerless_rows_wait`, because a copy of the child then needs only the
// differences. Nothing reads them meanwhile. A record makes sure that they go after a restart too.
//
// Thread-safety: used only by the loop.
#pragma once

#include "engine/base/status.h"
#include "engine/write_batch.h"
#include "raftstore/store/peer/shared.h"
#include "raftstore/store/storage/engine_snapshot.h"
#include "raftstore/store/storage/region_ranges.h"

#include <cstdint>
#include <map>
#include <string>

namespace nokv::store {

class OwnerlessRows {
 public:
  OwnerlessRows(const Families& families, Shared& shared) : families_(families), shared_(shared) {}

  // Reads the records. Their waiting time begins again.
  absl::Status Load();

  // Adds a record of `span` to the write that takes these keys from their owner. Call Note() when
  // this write has succeeded.
  void AddRecord(const KeySpan& span, WriteBatch& batch) const;
  void Note(const KeySpan& span);

  // Deletes the rows of a few spans whose time has come, except those that have an owner again.
  // After a shortage (runtime/shortage.h), call it again later.
  absl::Status DeleteDue(const RegionRanges& ranges);

  bool empty() const { return by_start_.empty(); }

 private:
  struct Waiting {
    std::string end = {};
    uint64_t due_nanos = 0;
  };

  // Returns the end of `span`, or that of a longer one with the same start, which has the same
  // record.
  std::string EndOf(const KeySpan& span) const;

  const Families families_;
  Shared& shared_;
  std::map<std::string, Waiting> by_start_;
};

}  // namespace nokv::store
