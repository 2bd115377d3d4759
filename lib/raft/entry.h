// An entry of the replicated log, and the hard state that a peer persists together with its log.
//
// Index and term together identify an entry: no leader creates two entries with the same index in
// its term (Raft section 5.3).
//
// Thread-safety: plain value types.
#pragma once

#include "lib/raft/payload.h"

#include <cstdint>

namespace nokv::raft {

using Term = uint64_t;    // 0: before the first election.
using Index = uint64_t;   // 0: before the first entry.
using PeerId = uint64_t;  // 0: no peer. An ID is never reused.

inline constexpr PeerId kNobody = 0;

// Upper bound of terms, indexes and IDs. No real cluster reaches it, so messages with larger
// numbers are rejected. This prevents integer overflow in later additions.
inline constexpr uint64_t kCountMax = uint64_t{1} << 62;

enum class EntryKind : uint8_t {
  kData = 0,          // A command for the state machine. Empty in a new leader's first entry.
  kConfigChange = 1,  // An encoded ConfigChange.
};

struct Entry {
  Index index = 0;
  Term term = 0;
  EntryKind kind = EntryKind::kData;
  Payload data = {};

  friend bool operator==(const Entry&, const Entry&) = default;
};

// Limits in bytes count an entry as its payload plus this overhead. Only `entry_bytes_max` counts
// the payload alone.
inline constexpr uint64_t kEntryOverheadBytes = 24;

inline uint64_t SizeBytes(const Entry& entry) { return entry.data.size() + kEntryOverheadBytes; }

// The hard state must be durable before any message that depends on it is sent. `commit` only
// speeds up a restart, so a crash may lose its latest value.
struct HardState {
  Term term = 0;
  PeerId vote = kNobody;
  Index commit = 0;

  friend bool operator==(const HardState&, const HardState&) = default;
};

}  // namespace nokv::raft
