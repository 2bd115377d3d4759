// Faults that tests inject into the watch, to prove that the tests find them. They span the store,
// the client library and the service, and work like those of injected_fault.h. Headers must not
// include this one.
//
// Thread-safety: `injected_watch_fault` is set before any thread starts, and then only read.
#pragma once

#include <cstdint>

namespace nokv::mvcc {

enum class WatchFault : uint8_t {
  kNone = 0,

  // Resolving ranges.
  kConfirmedBeforeTimestamp,  // Leadership is confirmed before the timestamp is taken.
  kLatchesIgnored,            // A range is resolved without waiting for writes in progress.
  kSecondaryLockIgnored,      // Only primary locks hold a range back.
  kFloorTakenAtApply,         // A lock's floor is the store's newest timestamp at its apply.
  kCommitBelowFloor,          // A key is committed below the floor of its lock.
  kSleeperTrustsBeats,        // A sleeping leader resolves without asking other stores.
  kSignalGapIgnored,          // A follower counts as asleep although a signal is missing.
  kSealedRegionResolves,      // The right region of a merge resolves after its seal.

  // Reading changes.
  kIndexCompleteAfterCopy,      // The index of commits claims the commits that a copy brought.
  kIndexCompleteAfterEviction,  // The index claims the commits that it has evicted.
  kGcLimitCheckedOnce,          // Only the start of a watch is compared with the GC limit.

  // Merging and delivering.
  kProgressByRegion,           // A region's progress also counts for keys that it has lost.
  kProgressInsideTransaction,  // Progress passes a transaction whose last part is not sent.
  kPermissionCheckedOnce,      // A stream checks permissions only at its start.

  kCount,
};

#ifdef NOKV_INJECTED_FAULTS

inline WatchFault injected_watch_fault = WatchFault::kNone;

inline bool Injected(WatchFault fault) { return injected_watch_fault == fault; }

#else

constexpr bool Injected(WatchFault) { return false; }

#endif

}  // namespace nokv::mvcc
