// Finds the lowest floor among the locks of a span. Each lock is read once, and the lock index then
// keeps its floor.
//
// A span may have too many locks for one round. A *sweep* then passes all locks of the region, over
// several rounds. Locks that appear behind it have floors above the timestamp at which it began.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/resolve/slow_transactions.h"
#include "raftstore/store/storage/region_ranges.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::store {

class LockFloors {
 public:
  // The state of one region, for one term and one range.
  struct Sweep {
    uint64_t finished_ts = 0;
    uint64_t running_ts = 0;
    std::optional<std::string> next = {};  // An encoded key. Set while the sweep runs.
    uint64_t steps = 0;
    uint64_t round = 0;  // The round of the last step.
    uint64_t resume_nanos = 0;
  };

  struct Question {
    const Peer& peer;
    const KeySpan& span;
    uint64_t ts = 0;  // The result if there are no locks.
    uint64_t wanted_ts = 0;
  };

  struct Limit {
    uint64_t ts = 0;
    std::string_view key = {};  // A lock that has lowered `ts`, encoded. Valid during this round.
    uint64_t start_ts = 0;
  };

  LockFloors(Shared& shared, SlowTransactions& slow) : shared_(shared), slow_(slow) {}

  void BeginRound();

  // Returns a timestamp below the floors of all locks of the span in the peer's region.
  Limit Find(const Question& question, Sweep& sweep);

  // True if a sweep of this round is not finished.
  bool has_work() const { return has_work_; }

 private:
  void Continue(const Question& question, Sweep& sweep);
  const std::string* Pass(const Question& question, const RowRange& rows, Limit& limit);
  LockIndex::Floor Read(std::string_view key) const;

  Shared& shared_;
  SlowTransactions& slow_;
  bool has_read_ = false;  // In this round.
  bool has_work_ = false;
};

}  // namespace nokv::store
