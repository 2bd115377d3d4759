// Faults that a test injects into the cluster backend, to prove that the test finds them.
//
// Code under `if (Injected(Fault::kName))` breaks a rule on purpose. In production builds
// Injected() is constant false, so the compiler removes the fault. The test compiles the files with
// faults a second time, with NOKV_INJECTED_FAULTS. Headers must not include this one.
//
// Thread-safety: `injected_fault` is set before any thread starts, and then only read.
#pragma once

#include <cstdint>

namespace nokv::cluster {

enum class Fault : uint8_t {
  kNone = 0,
  kCacheOutlivesVersion,   // The cache of a collection is used after another gateway's change.
  kReadJoinsSentRequest,   // A single read gets the answer of a request that was sent before it.
  kWriteJoinsOldSnapshot,  // A late write joins a transaction without a new timestamp.
  kVersionIsNotChecked,    // A write without a snapshot doesn't check the version that it has read.
  kReplyIsNotConfirmed,    // A command without a write replies from a version that may be stale.
  kRecordsAreNotGuarded,   // Records may belong to another version than their object.
  kTimeIsEstimated,        // A command without a snapshot uses the gateway's estimate of the time.
};

#ifdef NOKV_INJECTED_FAULTS

inline Fault injected_fault = Fault::kNone;

inline bool Injected(Fault fault) { return injected_fault == fault; }

#else

constexpr bool Injected(Fault) { return false; }

#endif

}  // namespace nokv::cluster
