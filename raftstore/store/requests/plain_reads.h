// Serves gets, batch gets and scans, on the loop or on a reader thread.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/reader.h"
#include "raftstore/store/requests/answers.h"

#include <cstdint>
#include <functional>
#include <vector>

namespace nokv::store {

struct BatchLimits {
  uint64_t answer_bytes_max = 0;
  // Returns true once the command's deadline has passed. Then the batch fails with Unavailable. May
  // be empty.
  std::function<bool()> is_late = {};
};

absl::StatusOr<CommandResult> ServeGet(const Command& command, const mvcc::ReadView& view,
                                       mvcc::MvccReader& reader);

absl::StatusOr<CommandResult> ServeBatchGet(const Command& command, const mvcc::ReadView& view,
                                            const BatchLimits& limits, mvcc::MvccReader& reader);

// `scan` is the command's scan, as returned by ScanWithin(). Sets `empty` to Page::empty.
absl::StatusOr<CommandResult> ServeScan(const Command& command, const mvcc::ReadView& view,
                                        const mvcc::ScanRequest& scan, mvcc::MvccReader& reader,
                                        std::vector<mvcc::EmptyRange>& empty);

// Returns the lock that stopped a get, a batch get or a scan, or null.
const KeyError* LockIn(const CommandResult& answer);

}  // namespace nokv::store
