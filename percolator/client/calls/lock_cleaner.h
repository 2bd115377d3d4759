// Commits or removes the locks of transactions whose outcome is known, in the background.
//
// Correctness does not depend on it, because readers and writers resolve the locks that block them.
// So the cleaner drops work that fails or exceeds its limits.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/mvcc/record.h"
#include "percolator/mvcc/timestamp.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

namespace nokv::client {

struct Core;
struct MetLock;

// Locks of one transaction.
struct Cleaning {
  mvcc::TransactionName transaction = {};
  mvcc::Timestamp commit = {};         // 0: the transaction was rolled back.
  uint64_t turn_owner = 0;             // Owner whose turns on the keys end; 0: none.
  std::vector<std::string> keys = {};  // Sorted.
};

class LockCleaner {
 public:
  explicit LockCleaner(Core& core) : core_(core) {}

  void Clean(Cleaning cleaning);

  // For regions that may not answer. They leave half of the calls to others.
  void CleanIfIdle(Cleaning cleaning) {
    if (calls_ < kCallsMax / 2) Clean(std::move(cleaning));
  }

  // Cleans all locks of the lock's transaction in its region.
  void CleanRegion(const MetLock& lock, mvcc::Timestamp commit);

 private:
  class Call;

  static constexpr size_t kCallsMax = 128;       // Clean() calls at once.
  static constexpr size_t kBytesMax = 64 << 20;  // Memory of waiting Clean() calls.
  static constexpr size_t kRegionsMax = 64;      // CleanRegion() calls at once.

  void Begin(Cleaning cleaning);
  void EndOne();
  void SendRegion(const MetLock& lock, mvcc::Timestamp commit, uint64_t deadline_nanos);

  Core& core_;
  std::deque<Cleaning> waiting_;
  size_t waiting_bytes_ = 0;
  size_t calls_ = 0;
  std::unordered_set<uint64_t> in_regions_;  // Starts of transactions that CleanRegion() works on.
};

}  // namespace nokv::client
