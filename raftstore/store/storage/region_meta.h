// The record of a region in a store: the region itself, the history of its peers, and the limits of
// garbage collection.
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/raft/config_change.h"
#include "lib/region/region.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::store {

// Maximum number of removed peers in a record. The ones with the lowest IDs are forgotten first.
inline constexpr size_t kRemovedPeersMax = 32;

// A peer that was removed from the region. Its store may still have its data.
struct RemovedPeer {
  PeerId id = 0;
  StoreId store = 0;

  friend bool operator==(const RemovedPeer&, const RemovedPeer&) = default;
};

// The numbers are stored. merge_steps.h has the transitions.
enum class MergeStage : uint8_t {
  kExpecting = 1,  // The left region may absorb the right one.
  kCancelled = 2,  // The left region won't, and waits until the right one knows this.
  kSealed = 3,     // The right region serves nothing.
};

struct MergeState {
  MergeStage stage = MergeStage::kExpecting;
  Region other = {};  // The neighbour, as it was when the merge began.

  friend bool operator==(const MergeState&, const MergeState&) = default;
};

// A region with the additional fields of its record. Records of version 1 don't contain them.
struct RegionMeta : Region {
  // The highest ID that any peer of the region ever had. New peers get higher IDs. 0 means the
  // highest ID in `peers`.
  PeerId highest_peer_id = 0;
  std::vector<RemovedPeer> removed_peers = {};  // Ascending by id.
  bool leaves_joint = false;  // The leader ends the joint configuration automatically.

  // Reads below `gc_limit_ts` are refused. Versions that no read at or above `gc_delete_ts` can see
  // may be deleted. `gc_delete_ts` never exceeds `gc_limit_ts`.
  uint64_t gc_limit_ts = 0;
  uint64_t gc_delete_ts = 0;

  // Hash of the peers with which the region began. 0 while it still has them. Stored from version 3
  // of the record on.
  uint32_t origin = 0;

  // A voter that has become a learner and is about to leave the region. Stored with `origin`.
  PeerId leaving_peer = 0;

  // The upper half of PartedHashOf(), which must stay the same when the range changes. Set from the
  // first change of the range on, and for regions that a split has created. Stored from version
  // 4 of the record on.
  std::optional<uint32_t> identity = {};

  // Set while the region takes part in a merge. It then neither splits nor changes its peers.
  std::optional<MergeState> merge = {};

  bool IsAt(MergeStage stage) const { return merge.has_value() && merge->stage == stage; }

  bool is_sealed() const { return IsAt(MergeStage::kSealed); }

  friend bool operator==(const RegionMeta&, const RegionMeta&) = default;
};

// The two regions after a split.
struct Halves {
  RegionMeta parent;
  RegionMeta child;
};

// Checks the invariants of a region. Returns InvalidArgument with the region's ID and the broken
// invariant.
absl::Status Validate(const RegionMeta& region);

raft::Configuration ConfigurationOf(const RegionMeta& region);

// Encodes the record of a region. Uses version 2 if `cluster_version` is at least 2
// (kRegionRecord2Version), or if version 1 can't store the region. The second case is safe: such a
// region results from a log entry that was proposed only because all stores can read version 2.
//
//   record 1 := version u8 (1) | region
//   record 2 := version u8 (2) | region | highest peer varint | leaves_joint u8 (0 or 1)
//             | count varint, (removed peer varint | store varint)*
//             | gc_limit_ts u64 | gc_delete_ts u64
//   record 3 := version u8 (3) | as record 2 | origin u32 | leaving peer varint
//               Only for regions whose peers have changed.
//   record 4 := version u8 (4) | as record 3, but origin may be 0 | identity u32
//               Only for regions with an identity.
//   record 5 := version u8 (5) | as record 4 | stage u8 | the other region
//               Only during a merge.
//   region   := id varint | version varint | conf_version varint
//             | start size varint, start | end size varint, end
//             | count varint, (peer varint | store varint | role u8)*
//   role     := 1 voter, 2 learner, 3 incoming voter, 4 demoting voter; 3 and 4 from record 2 on
std::string Encode(const RegionMeta& region, uint32_t cluster_version);

// Returns DataLoss if the bytes are not a valid region, and Unimplemented for a newer version.
absl::StatusOr<RegionMeta> DecodeRegionMeta(std::string_view bytes);

// Returns a hash of a region. Two stores compare it to find out whether they have the same state of
// the region. Stores send it to each other, so this format must never change:
//
//   FNV-1a of 64 bits over: id | version | conf_version | start size, start | end size, end
//                           | count, (peer | store | role)*     (numbers u64, little-endian)
uint64_t HashOf(const Region& region);

// Replaces HashOf() in messages from cluster version kPeerChangesVersion on, because the peers of a
// region may change from then on. The upper half never changes: it covers the region's ID, and its
// first version, range and peers. For a region that a split has created, it covers its ID and the
// upper half of its parent. The lower half covers the present peers and the conf version. This
// format must never change either.
uint64_t PartedHashOf(const RegionMeta& region);

// True if two values of PartedHashOf() are from states of the same region.
constexpr bool HaveSameOrigin(uint64_t hash_a, uint64_t hash_b) {
  return hash_a >> 32 == hash_b >> 32;
}

// Returns the region after a change of its peers. Returns InvalidArgument or FailedPrecondition if
// the change is impossible. The result depends only on the arguments, so all replicas get the same
// one.
absl::StatusOr<RegionMeta> WithChange(const RegionMeta& region, const raft::ConfigChange& change);

// Returns the regions after a split. The parent keeps the keys before `key`. The child gets the
// others, with the same peers and GC limits. Both get the next version. Returns InvalidArgument
// unless `key` is strictly inside the region and `child` is another valid ID, and
// FailedPrecondition in a joint configuration or a merge. The result depends only on the arguments.
absl::StatusOr<Halves> WithSplit(const RegionMeta& region, std::string_view key, RegionId child);

// Returns the region after the loss of a majority, with `survivor` as its only peer and voter.
// `highest_peer` is the highest peer ID in changes that are not applied yet. These changes will
// fail.
//
// The conf version rises by 1,001 to 2,000, to a multiple of 1,000. So the region is newer than any
// state that a lost peer knows. If two survivors are recovered by mistake, both get the same epoch
// but different peers, so PD refuses the second one. This works even if one of them has missed the
// last changes, unless there is a multiple of 1,000 between their conf versions.
RegionMeta WithOnlyVoter(const RegionMeta& region, PeerId survivor, PeerId highest_peer);

// The context of a raft::ConfigChange: the stores of its new peers.
//   count varint, (peer varint | store varint)*
std::string EncodeNewPeers(const std::vector<nokv::Peer>& peers);

}  // namespace nokv::store
