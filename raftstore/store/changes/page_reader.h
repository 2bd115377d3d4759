// Reads one page of changes: picks the next references, and loads their values.
//
// Thread-safety: any thread. It may wait for the disk.
#pragma once

#include "percolator/mvcc/snapshot.h"
#include "proto/kv.pb.h"
#include "raftstore/store/changes/backlog.h"
#include "raftstore/store/changes/recent_commits.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace nokv::store {

// Together, `recent` and `backlogs` have all changes of `rows` between the positions.
struct PagePlan {
  std::shared_ptr<const RowSet> rows;
  std::string after;
  std::string through;
  uint64_t bytes_max = 0;
  bool key_only = false;
  bool with_previous = false;
  std::vector<RecentBlock> recent = {};
  std::vector<std::shared_ptr<const Backlog>> backlogs = {};
};

// Adds changes to `page`, and returns the position up to which it is complete. The page also ends
// when `must_end` returns true.
absl::StatusOr<std::string> ReadChanges(const mvcc::Snapshot& snapshot, const PagePlan& plan,
                                        const std::function<bool()>& must_end,
                                        kv::v1::ChangesPage& page);

}  // namespace nokv::store
