// A region: a half-open range of keys, and the peers that replicate it.
//
// Invariants (CheckRegion): IDs are 1 to 2^62, epoch numbers at least 1, bounds at most 64 KiB. The
// range is not empty. There are 1 to 16 peers in ascending order of ID, each on a different store.
// At least one peer is a voter. In a joint configuration, each half has a voter.
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

namespace nokv {

// Plain numbers convert to IDs and back, but a StoreId, for example, does not convert to a PeerId.
// 0 means none.
template <typename Kind>
struct StrongId {
  constexpr StrongId() = default;

  constexpr StrongId(uint64_t from) : number(from) {}

  constexpr operator uint64_t() const { return number; }

  constexpr StrongId& operator++() {
    ++number;
    return *this;
  }

  uint64_t number = 0;
};

template <typename A, typename B>
requires(!std::is_same_v<A, B>) bool operator==(StrongId<A>, StrongId<B>) = delete;

using StoreId = StrongId<struct StoreKind>;
using RegionId = StrongId<struct RegionKind>;
using PeerId = StrongId<struct PeerKind>;

// The largest valid ID. It leaves room, so that allocating IDs above a known one never overflows.
inline constexpr uint64_t kIdMax = uint64_t{1} << 62;

inline constexpr size_t kRegionKeyBytesMax = 64 << 10;
inline constexpr size_t kPeersMax = 16;

// Identifies a state of a region. Neither number ever falls. If two regions hold the same key, the
// one with the larger `version` is newer.
struct Epoch {
  uint64_t version = 0;       // Rises when the range changes: split, merge.
  uint64_t conf_version = 0;  // Rises when the peers change.

  friend bool operator==(const Epoch&, const Epoch&) = default;
};

// Whether `left` is older than `right`. It is enough that one number is smaller.
constexpr bool IsOlder(const Epoch& left, const Epoch& right) {
  return left.version < right.version || left.conf_version < right.conf_version;
}

enum class PeerRole : uint8_t {
  kVoter = 1,
  kLearner = 2,
  kIncomingVoter = 3,  // Votes only in the new half of a joint configuration.
  kDemotingVoter = 4,  // Votes only in the old half, then becomes a learner.
};

struct Peer {
  PeerId id = 0;
  StoreId store = 0;
  PeerRole role = PeerRole::kVoter;

  friend bool operator==(const Peer&, const Peer&) = default;
};

struct Region {
  RegionId id = 0;
  std::string start_key = {};  // Included.
  std::string end_key = {};    // Not included; empty for no end.
  Epoch epoch = {.version = 1, .conf_version = 1};
  std::vector<Peer> peers = {};

  bool Contains(std::string_view key) const {
    return key >= start_key && (end_key.empty() || key < end_key);
  }

  // Null if there is no such peer.
  const Peer* FindPeer(PeerId id) const;
  const Peer* PeerOn(StoreId store) const;

  friend bool operator==(const Region&, const Region&) = default;
};

// True if the ranges share a key.
bool Overlap(const Region& a, const Region& b);

// The region with its peers in ascending order of ID.
Region WithSortedPeers(Region region);

// InvalidArgument with the region's ID and the broken invariant.
absl::Status CheckRegion(const Region& region);

std::string_view ToString(PeerRole role);

// "region 7 [6b31, 6b39) epoch 1/3": the version, then the conf version.
std::string ToString(const Region& region);

// Like ToString(), and also lists the peers: "..., peers 71 on store 1, 72 on store 2, learner 73
// on store 3".
std::string Describe(const Region& region);

}  // namespace nokv

template <typename Kind>
struct std::hash<nokv::StrongId<Kind>> : std::hash<uint64_t> {};

template <typename Kind>
struct fmt::formatter<nokv::StrongId<Kind>> : fmt::formatter<uint64_t> {};
