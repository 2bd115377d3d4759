// Writes that commit in one phase. The functions find conflicts and return the changes for the
// leader to propose. They do not write anything themselves.
//
//   1. The caller latches the keys, so that other readers and writers of them wait. Then it calls
//      CheckOnePhase().
//   2. The caller gets the commit timestamp.
//   3. The caller calls WriteOnePhase(), and applies all the changes as one batch.
//
// Nobody else may write the keys between steps 1 and 3. So an add replaces exactly the value that
// it has read, and no update is lost.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/change.h"
#include "percolator/mvcc/integer_text.h"
#include "percolator/mvcc/key_past.h"
#include "percolator/mvcc/mutation.h"
#include "percolator/mvcc/reader.h"
#include "percolator/mvcc/record.h"
#include "percolator/mvcc/snapshot.h"
#include "percolator/mvcc/timestamp.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::mvcc {

struct OnePhase {
  Timestamp start = {};  // Identifies the transaction. Also its snapshot, unless `is_blind`.
  // The write has read nothing, so it may overwrite versions committed after `start`.
  bool is_blind = false;
  std::vector<Mutation> mutations = {};
  // Identifies the transaction together with `start`. 0 if `start` alone identifies it. The
  // primary's commit record stores the hash.
  uint64_t mutations_hash = 0;
  std::string_view primary = {};
  uint64_t author = 0;  // Stored with the hash.
};

// InvalidArgument if the start is not a timestamp from PD, or if CheckMutations() fails. Also if a
// blind write requires an absent key, because it has no snapshot at which to check that.
absl::Status CheckRequest(const OnePhase& write, KeyOwner owner);

// A rollback record on a key of the write, above the start of the write.
struct MarkAbove {
  size_t mutation;  // Index of the mutation of this key.
  Timestamp at;
};

// The value that an add reads: the newest version, even if it was committed after the start. The
// commit timestamp, which is not known yet, decides whether the value has expired.
struct AddBase {
  std::optional<std::string> value;  // Unset: never written, or deleted.
  uint64_t expiry_ms = 0;            // When the value expires, in Unix milliseconds; 0: never.
};

struct NoConflict {
  Timestamp newest_commit;  // The newest commit above the start on any key; 0: none.
  // If the write commits at the timestamp of a mark, its record gets the flag `overlaps_rollback`.
  std::vector<MarkAbove> marks;
  std::vector<AddBase> bases;  // One base for each add, in request order.
};

using OnePhaseAnswer =
    std::variant<NoConflict, Blocked, Conflict, Committed, RolledBack, Exists, OtherMutations>;

// Does the job of LookBack() for a key of a blind write.
using BlindLookBack =
    std::function<absl::StatusOr<KeyPast>(std::string_view key, uint64_t& records)>;

// Checks a write that has passed CheckRequest(). The first key whose answer is not NoConflict
// decides, and then nothing is written. InvalidArgument if another write with this start has
// committed and did not add to the same keys. FailedPrecondition if too many records were committed
// after the start to search them all: then it is unknown whether the transaction has committed.
absl::StatusOr<OnePhaseAnswer> CheckOnePhase(const Snapshot& snapshot, const OnePhase& write,
                                             const BlindLookBack& look_back = {});

struct Written {
  std::vector<Change> changes;
  std::vector<int64_t> sums;  // One sum for each add, in request order.
};

// The add to `key` failed. No mutation is written.
struct CannotAdd {
  std::string key;
  CannotAddReason reason;
};

using WriteAnswer = std::variant<Written, CannotAdd>;

// FailedPrecondition unless `commit` is above the start and above all commits on the keys, because
// a new version must never be older than one that readers have seen. An add treats a value that has
// expired at `commit` as absent.
absl::StatusOr<WriteAnswer> WriteOnePhase(const OnePhase& write, const NoConflict& clear,
                                          Timestamp commit);

// The write never commits. `changes` has its rollback record, or nothing if that was written
// before.
struct Marked {
  std::vector<Change> changes;
};

using RollBackAnswer = std::variant<Marked, Blocked, Committed>;

// Finds the outcome of the one-phase write that started at `start` and wrote `key`. If the write
// has not committed, it gets a rollback record, so that it can never commit. Blocked if the key has
// a lock of the same transaction, which then commits in two phases. Locks of other transactions are
// ignored. FailedPrecondition as in CheckOnePhase().
absl::StatusOr<RollBackAnswer> RollBackMissing(const Snapshot& snapshot, std::string_view key,
                                               Timestamp start);

}  // namespace nokv::mvcc
