// Injected faults. Tests turn them on to check that the tests would detect such bugs.
//
// `if (Injected(Fault::kName))` marks code that implements a rule, and breaks this rule while the
// fault is on. In released builds, Injected() is always false, and the compiler removes the fault.
// The tests build the store a second time with NOKV_INJECTED_FAULTS. They turn on one fault at a
// time, and require that a scenario fails.
//
// Thread-safety: set the fault before a store is opened. After that it is only read.
#pragma once

#include <cstdint>

namespace nokv::store {

enum class Fault : uint8_t {
  kNone = 0,

  // Evaluation.
  kEvaluateBeforeOwnTerm,    // A leader evaluates before it has applied an entry of its own term.
  kStaleEvaluationAccepted,  // A write evaluated in an older term is proposed in the current one.
  kNoWithoutReadIndex,       // A write that changes nothing is answered without a read index.
  kReadWithoutReadIndex,     // A read is answered without a read index.

  // Confirmations of reads.
  kMarkOutlivesTerm,            // A store keeps its mark when one of its peers begins a newer term.
  kConfirmedByEarlierQuestion,  // A question that was sent before a read arrived confirms it.
  kLeaseWithoutPromise,         // A lease relies on a follower whose store keeps no leases.

  // Reads outside the loop.
  kWorkerReadsLaterState,  // A worker reads a newer state than the one whose locks it was given.

  // Outcomes of proposals.
  kProposalKnownByIndexOnly,  // Another leader's entry at the same index counts as the proposal.
  kUnknownIsRefused,          // A deposed leader refuses writes that may still be committed.
  kDeadlineIgnored,           // A write commits after its deadline.
  kAnswerBeforeApply,         // A write is answered as soon as it is proposed.

  // Apply.
  kApplyWithoutEpochCheck,  // A command evaluated for another range is applied.
  kMarkWithoutData,         // The applied index is durable before the data, so a crash loses data.

  // Region checks.
  // Peers work together although their regions with the same ID are different.
  kRegionsNotCompared,

  // Admission.
  kVoteWithoutAskingPd,  // A store votes before PD had time to refuse it as an old copy.

  // Copies of regions, and changes of their peers.
  kCopyKeepsOldRows,  // A copy leaves rows that the region no longer has.
  kRemovedPeersVote,  // Messages of peers that left the region are accepted.
  kCopyDoneTooEarly,  // A copy is used before its rows are durable.

  // Splits.
  kReadWithOldBounds,        // A read that was admitted before a split is served after it.
  kEntryJudgedTooEarly,      // An entry is checked before the split ahead of it has taken effect.
  kCopyOverwritesNeighbour,  // A copy replaces rows that another region of the store owns.

  // Merges.
  kSealedAcceptsWrites,  // The right region of a merge accepts writes after its seal.

  // Sleep.
  kSleepsWithoutLeader,  // Only its leader can wake a follower, so no new leader is elected.

  // Latches.
  kReadIgnoresLatches,  // A snapshot read ignores a write that may commit below its timestamp.
  kNewestReadsAtOnce,   // A read of the newest version ignores a write in progress.
  kWritesShareKeys,     // Two writes of a key are evaluated at the same time.

  // Conditions of one-phase writes.
  kCheckIgnoresLatches,  // A check ignores a write in progress that commits below it.
  kCheckAtStart,         // Versions and their expiry are checked at the start timestamp.
  kGuardIgnored,         // An unconfirmed read is served although its guard has another version.

  // Durability.
  kSendBeforeSync,  // Votes and acknowledgements are sent before they are durable.

  kCount,
};

#ifdef NOKV_INJECTED_FAULTS

inline Fault injected_fault = Fault::kNone;

inline bool Injected(Fault fault) { return injected_fault == fault; }

#else

constexpr bool Injected(Fault) { return false; }

#endif

}  // namespace nokv::store
