// Majorities and joint majorities: the index, tick or round that a quorum of voters has reached.
//
// A normal configuration has one set of voters. A joint configuration has two sets, and every
// decision needs a majority of each (Raft thesis, section 4.3). An empty set agrees to everything,
// so callers pass an empty second set for a normal configuration. At least one set must have
// voters.
//
// Thread-safety: pure functions.
#pragma once

#include "lib/raft/entry.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <limits>
#include <span>

namespace nokv::raft {

using PeerSet = std::span<const PeerId>;  // Ascending, without duplicates.

inline constexpr uint64_t kAnything = std::numeric_limits<uint64_t>::max();

// The highest value that a majority of `voters` has reached; kAnything if `voters` is empty.
uint64_t ReachedByMajority(PeerSet voters, absl::FunctionRef<uint64_t(PeerId)> reached);

// The highest value that both a majority of `incoming` and a majority of `outgoing` has reached.
uint64_t ReachedByJoint(PeerSet incoming, PeerSet outgoing,
                        absl::FunctionRef<uint64_t(PeerId)> reached);

enum class Ballot : uint8_t { kMissing, kGranted, kRefused };
enum class VoteResult : uint8_t { kPending, kWon, kLost };

VoteResult CountVotes(PeerSet incoming, PeerSet outgoing,
                      absl::FunctionRef<Ballot(PeerId)> ballot_of);

}  // namespace nokv::raft
