// A read that runs on a reader thread, with everything that it needs: the command, a pinned state
// of the database, and the keys that are locked in this state.
//
// A job has no pointer to its peer, which may be destroyed before the job ends.
//
// Thread-safety: none; a job has one owner at a time.
#pragma once

#include "engine/base/clock.h"
#include "engine/db.h"
#include "lib/raft/entry.h"
#include "percolator/mvcc/reader.h"
#include "raftstore/store/requests/answers.h"
#include "raftstore/store/requests/empty_ranges.h"
#include "raftstore/store/requests/latches.h"
#include "raftstore/store/runtime/options.h"
#include "raftstore/store/runtime/pending.h"
#include "raftstore/store/storage/engine_snapshot.h"
#include "raftstore/store/storage/lock_index.h"
#include "raftstore/store/storage/region_meta.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace nokv::store {

struct ReadJob {
  std::unique_ptr<Pending> pending;
  Moment came = 0;
  RegionMeta region;    // As it was when the job was created.
  raft::Term term = 0;  // The term in which this store led the region.
  mvcc::ReadView view;  // Points into the command.
  std::shared_ptr<const nokv::Snapshot> state = {};
  Ticket place = {};  // Counts the job in the limits for reads on reader threads.

  // Set by PrepareRead().
  LockIndex locks = {};
  mvcc::ScanRequest scan = {};  // For a scan.
  std::string cut = {};         // If `scan` was shortened: the key at which the next page starts.

  std::vector<mvcc::EmptyRange> empty = {};  // From FindEmptyRanges().
  EmptyRanges::Moment begun = 0;
};

// The empty ranges that a read has found, and the number of records that it has visited.
struct ReadFindings {
  std::vector<mvcc::EmptyRange> empty = {};  // See mvcc::Page.
  uint64_t records = 0;
};

// The empty ranges that a scan or a check of reads can skip. None for other commands.
std::vector<mvcc::EmptyRange> FindEmptyRanges(const EmptyRanges& known, const Command& command,
                                              const mvcc::ReadView& view, const Region& region,
                                              const StoreOptions& options);

// Copies to the job the locks in the range of the read. If there are too many, shortens the range
// of a scan.
absl::Status PrepareRead(const LockIndex& locks, const StoreOptions& options, ReadJob& job);

// Returns the approximate size of the response, for limits.
uint64_t LikelyAnswerBytes(const Command& command, const StoreOptions& options);

// Serves the read. The page of a scan ends after `options.page_time`. Returns Unavailable after the
// command's deadline.
absl::StatusOr<CommandResult> ServeJob(const ReadJob& job, const EngineSnapshot& snapshot,
                                       const StoreOptions& options, Clock& clock,
                                       ReadFindings& findings);

}  // namespace nokv::store
