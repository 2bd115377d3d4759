// Why an operation failed, for callers that must tell apart failures with the same status code.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <optional>
#include <string>

namespace nokv::client {

enum class Cause : uint8_t {
  kOther = 0,             // See the status code and its message.
  kPdUnavailable = 1,     // PD gave no timestamp in time.
  kSnapshotTooOld = 2,    // The read's timestamp is below the GC limit.
  kOutcomeForgotten = 3,  // The transaction started below the GC limit. It may have committed.
  kOtherMutations = 4,    // Another transaction with this start timestamp has other mutations.
  kDiskFull = 5,          // A store refuses writes until there is room on its disk.
  kTooLarge = 6,          // The request or its response exceeds a size limit.
  kFromFuture = 7,        // PD has not given out the timestamp yet.
  kKeyTooHot = 8,         // A key gets more writes than its store allows: see TooHotKeyOf().
  kBeingRestored = 9,     // The cluster is closed, because a restore or an import is not complete.
  kRefusedByStore = 10,   // A store has found a command invalid. The message has its words.
  kRolledBack =
      11,  // An earlier attempt of the write has failed. Nothing was written: use a new ID.
  kOtherHistory = 12,  // A restore or a recovery has replaced the history that a watch follows.
};

// Attaches the cause to a failure.
absl::Status WithCause(Cause cause, absl::Status status);

Cause CauseOf(const absl::Status& status);

struct TooHotKey {
  std::string key = {};
  uint64_t writes_per_second_max = 0;
};

// Attaches the key and Cause::kKeyTooHot to a failure.
absl::Status WithTooHotKey(const TooHotKey& refused, absl::Status status);

// Returns nullopt unless the cause is kKeyTooHot.
std::optional<TooHotKey> TooHotKeyOf(const absl::Status& status);

}  // namespace nokv::client
