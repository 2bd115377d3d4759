// Injected faults. Tests use them to check that the crash test would detect such bugs.
//
// `if (Injected(Fault::kName))` makes the code next to it break a rule. In released builds,
// Injected() is always false, and the compiler removes the fault. A test builds PD a second time
// with NOKV_INJECTED_FAULTS. It injects one fault at a time, and requires that the crash test
// fails.
//
// Thread-safety: set the fault before PD is opened. After that it is only read.
#pragma once

#include <cstdint>

namespace nokv::pd {

enum class Fault : uint8_t {
  kNone = 0,

  kTimestampWindowNotSaved,   // Timestamps are issued before their window is saved.
  kIdWindowNotSaved,          // IDs are allocated before their window is saved.
  kWindowSavedWithoutSync,    // A saved window survives the process, but not a power cut.
  kClockFollowedBackwards,    // Timestamps go back with the clock.
  kRestartTrustsClock,        // A restarted PD starts at its clock and ignores the saved window.
  kSeenIdGivenAgain,          // An ID that was reported in a heartbeat is allocated again.
  kClusterIdToldBeforeSaved,  // The cluster ID is returned before it is durable.

  // Faults of a group. The group's simulation must detect these.
  kDeposedLeaderAnswers,  // A leader answers without a read index.
  kLeaderTrustsLease,     // A leader answers without a read index while its lease lasts.
  kWindowNotReplicated,   // A timestamp is returned before its window is committed.
  kOldMemoryUsed,         // A member that leads again keeps the driver of its earlier term.
  kSaveFromEarlierTerm,   // The last save of an old driver gets into the log of a later term.
  kJoinerInventsCluster,  // A joiner that reaches no member founds a cluster.

  kCount,
};

#ifdef NOKV_INJECTED_FAULTS

inline Fault injected_fault = Fault::kNone;

inline bool Injected(Fault fault) { return injected_fault == fault; }

#else

constexpr bool Injected(Fault) { return false; }

#endif

}  // namespace nokv::pd
