// Finds the start of the oldest commit in progress. PD needs it while it shortens the GC lag,
// because a transaction that began below the GC safe point is ended.
//
// A commit in progress keeps the lock of its primary key alive. Each call reads a bounded number of
// locks, so a pass through all of them may take several calls.
//
// Thread-safety: used only by the loop.
#pragma once

#include "percolator/mvcc/snapshot.h"
#include "percolator/mvcc/timestamp.h"

#include <string>

namespace nokv::store {

class CommitWatch {
 public:
  // `now` is the newest timestamp from PD. Returns the result of the last complete pass: the lowest
  // start of a live lock, or `now` of that pass. 0 before the first pass has ended.
  mvcc::Timestamp Continue(const mvcc::Snapshot& snapshot, mvcc::Timestamp now);

 private:
  std::string next_;  // The user key at which the pass continues.
  mvcc::Timestamp lowest_ = mvcc::Timestamp::Max();
  mvcc::Timestamp result_;
};

}  // namespace nokv::store
