// The segments in a place of backups. Segment 1,234,567 is the object changes/00000123/4567.
//
// Thread-safety: safe. Calls block.
#pragma once

#include "engine/base/executor.h"
#include "ops/backup/changes/segment.h"
#include "ops/backup/objects/object_store.h"
#include "ops/backup/rows/progress.h"

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::backup {

// Consecutive segments of one watch. They have all changes in (after_ts, complete_ts].
struct Chain {
  uint64_t first = 0;
  uint64_t last = 0;
  uint64_t cluster_id = 0;
  uint64_t after_ts = 0;
  uint64_t complete_ts = 0;
  bool is_cut = false;  // The watch began with an earlier segment, which is gone or damaged.
};

struct SegmentIndex {
  std::vector<Chain> chains = {};  // Oldest first.
  uint64_t last = 0;               // The highest number, also if that segment is damaged.
  uint64_t size_bytes = 0;
};

class SegmentFiles {
 public:
  explicit SegmentFiles(ObjectStore& store) : store_(store) {}

  static std::string NameOf(uint64_t number);

  std::string PathOf(uint64_t number) const { return store_.PathOf(NameOf(number)); }

  // DataLoss names a missing or damaged file.
  absl::StatusOr<Segment> Read(uint64_t number) const;

  // Returns the highest number, or 0. Needs a few dozen requests, however many segments there are.
  absl::StatusOr<uint64_t> Last() const;

  // Lists all names, but reads only the ends of each chain.
  absl::StatusOr<SegmentIndex> Index() const;

  // Returns the shortest end of `chain` that has all changes above `ts`.
  absl::StatusOr<Chain> After(Chain chain, uint64_t ts) const;

  // Visits the changes in (after_ts, complete_ts] of the chain. Some may come twice, but the last
  // visit of a key is its newest change. DataLoss if a needed segment is damaged or foreign.
  absl::Status Replay(const Chain& chain, Executor& executor, Progress& progress,
                      ChangeVisitor visit) const;

  absl::Status DeleteBefore(uint64_t number, Executor& executor, Progress& progress) const;

 private:
  // Returns the header of the first undamaged segment on the way from `from` to `to`, in either
  // direction. Its number is 0 if there is none.
  absl::StatusOr<SegmentHeader> FirstIntact(uint64_t from, uint64_t to) const;

  ObjectStore& store_;
};

}  // namespace nokv::backup
