// Refuses commands that need data below a region's GC limits. Snapshots below these limits are
// incomplete, and records of transactions that started below them may be deleted.
//
// Thread-safety: pure functions.
#pragma once

#include "raftstore/store/requests/answers.h"
#include "raftstore/store/requests/txn_commands.h"
#include "raftstore/store/storage/region_meta.h"

#include <optional>

namespace nokv::store {

// Returns an error for a read below `gc_limit_ts`, and for a prewrite of a transaction that started
// below it. So no transaction that old can create new locks.
std::optional<KeyError> RefuseForgotten(const Command& command, const RegionMeta& region);

// Returns the same errors for another limit.
std::optional<KeyError> RefuseBelow(const Command& command, uint64_t limit_ts);

// Returns the same error for a prewrite of a transaction that started below `limit_ts`.
std::optional<KeyError> RefuseOldStart(const kv::v1::PrewriteRequest& request, uint64_t limit_ts);

// Call after the evaluation of a command. If a command finds no records of a transaction, it
// assumes that the transaction never committed. But if the transaction started below the GC limits,
// its records may have been deleted. In this case, replaces the answer by an error and drops the
// changes.
void TakeBackForgotten(const Command& command, const RegionMeta& region, Evaluated& evaluated);

}  // namespace nokv::store
