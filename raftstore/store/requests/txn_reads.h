// Special reads: whether the earlier reads of a transaction still hold, which locks exist, and the
// history of a key.
//
// Thread-safety: pure functions.
#pragma once

#include "percolator/mvcc/empty_range.h"
#include "percolator/mvcc/snapshot.h"
#include "raftstore/store/requests/answers.h"
#include "raftstore/store/requests/request.h"
#include "raftstore/store/runtime/options.h"
#include "raftstore/store/storage/region_meta.h"

#include <cstddef>
#include <span>

namespace nokv::store {

// Maximum number of locks that one search for locks reads, or one check of reads in all its ranges.
// The answer then says where to continue. It may contain no lock: a search passes over the locks of
// later transactions, and a check over those of its own transaction.
inline constexpr size_t kLocksReadMax = 4'096;

Refusal CheckTxnRead(const Command& command, const RegionMeta& region, const StoreOptions& options);

// Only for commands that CheckTxnRead() accepted. `empty` is for mvcc::ReadCheck.
absl::StatusOr<CommandResult> ServeTxnRead(const Command& command, const RegionMeta& region,
                                           const mvcc::Snapshot& snapshot,
                                           std::span<const mvcc::EmptyRange> empty);

}  // namespace nokv::store
