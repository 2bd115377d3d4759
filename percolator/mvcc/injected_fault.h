// Faults that a test injects into the transaction rules, to prove that the tests find them.
//
// Code under `if (Injected(Fault::kName))` breaks a rule on purpose. In production builds
// Injected() is constant false, so the compiler removes the fault. Tests compile the files with
// faults a second time, with NOKV_INJECTED_FAULTS. Headers must not include this one, because they
// would then differ between the two builds.
//
// Thread-safety: `injected_fault` is set before any thread starts, and then only read.
#pragma once

#include <cstdint>

namespace nokv::mvcc {

enum class Fault : uint8_t {
  kNone = 0,

  // In the client library.
  kEarlyCommitTimestamp,      // The commit timestamp is taken before the last prewrite is answered.
  kRetryAfterUnknownOutcome,  // A transaction of unknown outcome is run again.
  kEveryRefusalLasts,  // A commit that has only given way frees its locks, and leaves no record.
  kDeleteRangeMissesInsert,  // A commit does not check its deleted ranges for new keys.

  // In the transaction rules.
  kReadsIgnoreLocks,     // Reads ignore locks that must block them.
  kSecondaryLockPushed,  // Readers raise min_commit_ts of the blocking lock, not of the primary.
  kLockLifeCountsTimestamps,  // A lock lives for a number of timestamps, not for a time.
  kNoRollbackRecord,          // A rollback leaves no record.
  kAdditionAppliedTwice,      // A repeated addition doesn't find its own commit.
  kOnePhaseSkipsCheck,        // A serializable commit in one phase doesn't check its reads.

  // In garbage collection.
  kOldLocksStay,          // Old versions are deleted although older transactions still have locks.
  kGcLimitNotReplicated,  // Only the leader knows the GC limit.

  kCount,
};

#ifdef NOKV_INJECTED_FAULTS

inline Fault injected_fault = Fault::kNone;

inline bool Injected(Fault fault) { return injected_fault == fault; }

#else

constexpr bool Injected(Fault) { return false; }

#endif

}  // namespace nokv::mvcc
