#include "raftstore/store/commit_watch.h"

#include "percolator/mvcc/resolve.h"
#include "raftstore/store/requests/txn_reads.h"

#include <algorithm>
#include <utility>

namespace nokv::store {

mvcc::Timestamp CommitWatch::Continue(const mvcc::Snapshot& snapshot, mvcc::Timestamp now) {
  const absl::StatusOr<mvcc::LockPage> page =
      mvcc::ScanLocks(snapshot, {.start = next_,
                                 .start_max = mvcc::Timestamp::Max(),
                                 .locks_max = kLocksReadMax,
                                 .records_max = kLocksReadMax});
  if (!page.ok()) {  // Reads will report the damage.
    *this = {};
    return result_;
  }
  lowest_ = std::min(lowest_, now);
  for (const mvcc::FoundLock& found : page->locks) {
    if (!found.lock.HasRunOut(now)) lowest_ = std::min(lowest_, found.lock.start);
  }
  next_ = page->resume.value_or("");
  if (next_.empty()) result_ = std::exchange(lowest_, mvcc::Timestamp::Max());
  return result_;
}

}  // namespace nokv::store
