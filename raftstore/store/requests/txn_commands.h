// Evaluates the transaction commands that change locks and records. percolator/mvcc has the rules;
// these functions translate between the rules and kv.proto.
//
// Thread-safety: pure functions and values.
#pragma once

#include "percolator/mvcc/change.h"
#include "percolator/mvcc/snapshot.h"
#include "raftstore/store/requests/answers.h"
#include "raftstore/store/requests/request.h"
#include "raftstore/store/runtime/options.h"
#include "raftstore/store/storage/region_meta.h"

#include <string>
#include <variant>
#include <vector>

namespace nokv::store {

// Whether the functions below serve the command. They don't serve one-phase prewrites, which need a
// commit timestamp first.
bool IsTxnCommand(const Command& command);

// Latches that the command needs from its evaluation until it is applied.
struct KeysToHold {
  std::vector<std::string> keys;
  // Reads at this timestamp or later wait for the command. Max(): no read waits, because the
  // command makes nothing visible.
  mvcc::Timestamp visible_from = mvcc::Timestamp::Max();
};

// Checks the command, and returns the keys that it needs. If a ResolveLock request has no keys,
// adds up to 512 keys that the transaction has locked.
absl::StatusOr<std::variant<KeysToHold, RegionError>> PrepareTxnCommand(
    Command& command, const RegionMeta& region, const StoreOptions& options,
    const mvcc::Snapshot& snapshot);

struct Evaluated {
  std::vector<mvcc::Change> changes;  // Empty: nothing has to be written.
  CommandResult answer;               // Valid once the changes are applied.
};

// New locks can't commit below `floor`. InvalidArgument if the command is invalid whatever the
// state of its keys.
absl::StatusOr<Evaluated> EvaluateTxnCommand(const Command& command, const mvcc::Snapshot& snapshot,
                                             mvcc::Timestamp floor);

// Decides which author the records of a prewrite get. Leaves other commands as they are.
void ChooseAuthor(Command& command, uint32_t cluster_version);

}  // namespace nokv::store
