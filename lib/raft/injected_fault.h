// Faults that tests inject into the core, to prove that the tests would detect them.
//
// Wherever the code enforces a rule that a fault breaks, it calls `Injected(Fault::kName)`, which
// disables the rule. In normal builds this call is a constant false, so the compiler removes the
// fault. The tests build the core a second time with NOKV_INJECTED_FAULTS. They enable one fault at
// a time and require that the explorer or the simulation reports a violation.
//
// Thread-safety: tests set `injected_fault` before they create a core. After that it is only read.
#pragma once

#include <cstdint>

namespace nokv::raft {

enum class Fault : uint8_t {
  kNone = 0,

  // Votes and acknowledgements that are sent before they are durable.
  kVoteBeforeSync,         // A granted vote is sent before it is persisted.
  kVoteRequestBeforeSync,  // A candidate asks for votes before its log is persisted.
  kAckBeforeSync,          // A follower acknowledges entries before they are persisted.
  kOwnAckBeforeSync,       // A leader counts its own copy before it is persisted.
  kHardStateAfterEntries,  // The hard state is handed out one Ready after its entries.
  kReplacedWriteCounts,    // An entry counts as durable once the entry it replaced is written.

  // Terms and votes.
  kStaleProposalAccepted,  // A proposal evaluated in an older term is accepted.
  kCommitOlderTerm,        // An older term's entry is committed by counting copies.
  kSecondVote,             // A peer votes for two candidates in the same term.
  kVoteIgnoresLog,         // A vote goes to a candidate whose log lacks committed entries.
  kCommitPastMatch,        // A heartbeat commits entries that may differ from the leader's.

  // Reads.
  kReadWithoutConfirmation,     // A leader serves a read without checking that it still leads.
  kReadBeforeOwnTerm,           // A new leader serves reads before it commits an entry of its term.
  kLeaseWithoutCheckQuorum,     // Leases are valid although followers may vote for a new leader.
  kLeaseKeptInTransfer,         // The lease stays valid after another peer was told to campaign.
  kLeaseForgottenByRestart,     // A restarted peer votes although a lease may still be valid.
  kLeaseEndedByLostConnection,  // A peer votes at once when its leader's connection closes.

  // Membership.
  kTwoChangesAtOnce,  // A change is proposed while another is not applied.
  kJointIsUnion,      // A joint quorum is one majority of all voters together.

  kCount,
};

#ifdef NOKV_INJECTED_FAULTS

inline Fault injected_fault = Fault::kNone;

inline bool Injected(Fault fault) { return injected_fault == fault; }

#else

constexpr bool Injected(Fault) { return false; }

#endif

}  // namespace nokv::raft
