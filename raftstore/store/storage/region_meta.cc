#include "raftstore/store/storage/region_meta.h"

#include "engine/base/cluster_version.h"
#include "engine/base/codec.h"

#include <algorithm>
#include <set>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint8_t kVersion = 5;

bool IsJoint(const Region& region) {
  return std::any_of(region.peers.begin(), region.peers.end(), [](const nokv::Peer& peer) {
    return peer.role == PeerRole::kIncomingVoter || peer.role == PeerRole::kDemotingVoter;
  });
}

absl::Status CheckHistory(const RegionMeta& region) {
  if (region.removed_peers.size() > kRemovedPeersMax) {
    return InvalidArgumentError("region {}: {} removed peers; at most {} are remembered", region.id,
                                region.removed_peers.size(), kRemovedPeersMax);
  }
  PeerId last = 0;
  for (const RemovedPeer& removed : region.removed_peers) {
    if (removed.id <= last || removed.id > region.highest_peer_id || removed.store == 0 ||
        region.FindPeer(removed.id) != nullptr) {
      return InvalidArgumentError("region {}: removed peer {} on store {} is invalid", region.id,
                                  removed.id, removed.store);
    }
    last = removed.id;
  }
  if (region.highest_peer_id != 0 && region.highest_peer_id < region.peers.back().id) {
    return InvalidArgumentError("region {}: peer {} is above {}, the highest ID so far", region.id,
                                region.peers.back().id, region.highest_peer_id);
  }
  if (region.leaves_joint && !IsJoint(region)) {
    return InvalidArgumentError("region {}: there is no joint configuration to leave", region.id);
  }
  if (region.gc_delete_ts > region.gc_limit_ts) {
    return InvalidArgumentError(
        "region {}: versions may be deleted below {}, but reads are allowed from {} on", region.id,
        region.gc_delete_ts, region.gc_limit_ts);
  }
  return absl::OkStatus();
}

// True if a record of version 1 can store the region.
bool FitsVersion1(const RegionMeta& region) {
  RegionMeta plain = region;
  plain.highest_peer_id = 0;
  plain.removed_peers.clear();
  plain.gc_limit_ts = plain.gc_delete_ts = 0;
  return plain == region && !IsJoint(region);
}

int RecordVersionOf(const RegionMeta& region, uint32_t cluster_version) {
  if (region.merge.has_value()) return 5;
  if (region.identity.has_value()) return 4;
  if (region.origin != 0) return 3;
  return cluster_version >= kRegionRecord2Version || !FitsVersion1(region) ? 2 : 1;
}

absl::Status MalformedRegion() { return DataLossError("a region's record is malformed"); }

bool DecodePeers(Decoder& decoder, Region& region) {
  uint64_t count = 0;
  if (!decoder.Varint(&count) || count > kPeersMax) return false;
  region.peers.resize(count);
  for (nokv::Peer& peer : region.peers) {
    uint8_t role = 0;
    if (!decoder.Varint(&peer.id.number) || !decoder.Varint(&peer.store.number) ||
        !decoder.Fixed(&role)) {
      return false;
    }
    peer.role = static_cast<PeerRole>(role);
  }
  return true;
}

void EncodeRegionFields(std::string& out, const Region& region) {
  PutVarint(out, region.id);
  PutVarint(out, region.epoch.version);
  PutVarint(out, region.epoch.conf_version);
  PutLengthPrefixed(out, region.start_key);
  PutLengthPrefixed(out, region.end_key);
  PutVarint(out, region.peers.size());
  for (const nokv::Peer& peer : region.peers) {
    PutVarint(out, peer.id);
    PutVarint(out, peer.store);
    out.push_back(static_cast<char>(peer.role));
  }
}

bool DecodeRegionFields(Decoder& decoder, Region& region) {
  std::string_view start;
  std::string_view end;
  if (!decoder.Varint(&region.id.number) || !decoder.Varint(&region.epoch.version) ||
      !decoder.Varint(&region.epoch.conf_version) || !decoder.LengthPrefixed(&start) ||
      !decoder.LengthPrefixed(&end)) {
    return false;
  }
  region.start_key = start;
  region.end_key = end;
  return DecodePeers(decoder, region);
}

bool DecodeMergeState(Decoder& decoder, RegionMeta& region) {
  uint8_t stage = 0;
  MergeState merge;
  if (!decoder.Fixed(&stage) || !DecodeRegionFields(decoder, merge.other)) return false;
  merge.stage = static_cast<MergeStage>(stage);
  region.merge = std::move(merge);
  return true;
}

absl::Status CheckMergeState(const RegionMeta& region) {
  const Region& own = region;
  const Region& other = region.merge->other;
  RETURN_IF_ERROR(CheckRegion(other));
  const Region& left = region.is_sealed() ? other : own;
  const Region& right = region.is_sealed() ? own : other;
  const MergeStage stage = region.merge->stage;
  if (stage < MergeStage::kExpecting || stage > MergeStage::kSealed || left.id == right.id ||
      left.end_key.empty() || left.end_key != right.start_key || !region.identity.has_value()) {
    return InvalidArgumentError("{} can't be at stage {} of a merge with {}", ToString(region),
                                static_cast<int>(stage), ToString(other));
  }
  return absl::OkStatus();
}

absl::Status RefuseInMerge(const RegionMeta& region) {
  return FailedPreconditionError("{} takes part in a merge", ToString(region));
}

// Decodes the fields that version 2 of the record adds.
bool DecodeHistory(Decoder& decoder, RegionMeta& region) {
  uint8_t leaves_joint = 0;
  uint64_t count = 0;
  if (!decoder.Varint(&region.highest_peer_id.number) || !decoder.Fixed(&leaves_joint) ||
      leaves_joint > 1 || !decoder.Varint(&count) || count > kRemovedPeersMax) {
    return false;
  }
  region.leaves_joint = leaves_joint == 1;
  region.removed_peers.resize(count);
  for (RemovedPeer& removed : region.removed_peers) {
    if (!decoder.Varint(&removed.id.number) || !decoder.Varint(&removed.store.number)) return false;
  }
  return decoder.Fixed(&region.gc_limit_ts) && decoder.Fixed(&region.gc_delete_ts);
}

void AppendRange(std::string& bytes, const Region& region) {
  for (const std::string* bound : {&region.start_key, &region.end_key}) {
    PutFixed(bytes, static_cast<uint64_t>(bound->size()));
    bytes += *bound;
  }
}

void AppendPeers(std::string& bytes, const Region& region) {
  PutFixed(bytes, static_cast<uint64_t>(region.peers.size()));
  for (const nokv::Peer& peer : region.peers) {
    PutFixed(bytes, peer.id.number);
    PutFixed(bytes, peer.store.number);
    PutFixed(bytes, static_cast<uint64_t>(peer.role));
  }
}

uint64_t Fnv1a(std::string_view bytes) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : bytes) {
    hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  }
  return hash;
}

// Returns a hash that is never 0.
uint32_t HashOfPeers(const Region& region) {
  std::string peers;
  PutFixed(peers, region.epoch.conf_version);
  AppendPeers(peers, region);
  return static_cast<uint32_t>(Fnv1a(peers) >> 32) | 1;
}

// Decodes the context of a configuration change. It is empty if the change has no new peers, for
// example for the change that leaves a joint configuration.
absl::StatusOr<std::vector<nokv::Peer>> DecodeNewPeers(std::string_view bytes) {
  std::vector<nokv::Peer> peers;
  if (bytes.empty()) return peers;
  Decoder decoder(bytes);
  uint64_t count = 0;
  if (!decoder.Varint(&count) || count > kPeersMax) {
    return InvalidArgumentError("the stores of new peers are malformed");
  }
  peers.resize(count);
  for (nokv::Peer& peer : peers) {
    decoder.Varint(&peer.id.number);
    decoder.Varint(&peer.store.number);
  }
  if (!decoder.done()) return InvalidArgumentError("the stores of new peers are malformed");
  return peers;
}

// Returns the role of a peer. This is the inverse of ConfigurationOf().
absl::StatusOr<PeerRole> RoleOf(const raft::Configuration& configuration, PeerId id) {
  const auto has = [id](const std::vector<raft::PeerId>& set) {
    return std::binary_search(set.begin(), set.end(), id.number);
  };
  if (has(configuration.learners)) return PeerRole::kLearner;
  if (has(configuration.learners_next)) return PeerRole::kDemotingVoter;
  if (!has(configuration.voters)) {
    return InvalidArgumentError("peer {} would leave the region and still vote", id);
  }
  const bool is_new = configuration.is_joint() && !has(configuration.voters_outgoing);
  return is_new ? PeerRole::kIncomingVoter : PeerRole::kVoter;
}

void AddRemoved(RegionMeta& region, const RemovedPeer& removed) {
  std::vector<RemovedPeer>& all = region.removed_peers;
  const auto at = std::find_if(all.begin(), all.end(), [&removed](const RemovedPeer& other) {
    return other.id.number > removed.id.number;
  });
  all.insert(at, removed);
  if (all.size() > kRemovedPeersMax) all.erase(all.begin());
}

}  // namespace

absl::Status Validate(const RegionMeta& region) {
  RETURN_IF_ERROR(CheckRegion(region));
  if (region.merge.has_value()) RETURN_IF_ERROR(CheckMergeState(region));
  return CheckHistory(region);
}

raft::Configuration ConfigurationOf(const RegionMeta& region) {
  const bool is_joint = IsJoint(region);
  raft::Configuration made{.auto_leave = region.leaves_joint};
  // The peers are ordered by ID, so the lists are sorted.
  for (const nokv::Peer& peer : region.peers) {
    const bool is_demoting = peer.role == PeerRole::kDemotingVoter;
    if (peer.role == PeerRole::kLearner) {
      made.learners.push_back(peer.id);
    } else if (is_demoting) {
      made.learners_next.push_back(peer.id);
    } else {
      made.voters.push_back(peer.id);
    }
    if (is_joint && (is_demoting || peer.role == PeerRole::kVoter)) {
      made.voters_outgoing.push_back(peer.id);
    }
    made.highest_id = std::max(region.highest_peer_id, peer.id);
  }
  return made;
}

std::string Encode(const RegionMeta& region, uint32_t cluster_version) {
  const int version = RecordVersionOf(region, cluster_version);
  std::string out(1, static_cast<char>(version));
  EncodeRegionFields(out, region);
  if (version == 1) return out;
  PutVarint(out, region.highest_peer_id);
  out.push_back(static_cast<char>(region.leaves_joint));
  PutVarint(out, region.removed_peers.size());
  for (const RemovedPeer& removed : region.removed_peers) {
    PutVarint(out, removed.id);
    PutVarint(out, removed.store);
  }
  PutFixed(out, region.gc_limit_ts);
  PutFixed(out, region.gc_delete_ts);
  if (version == 2) return out;
  PutFixed(out, region.origin);
  PutVarint(out, region.leaving_peer);
  if (version == 3) return out;
  PutFixed(out, *region.identity);
  if (version == 4) return out;
  out.push_back(static_cast<char>(region.merge->stage));
  EncodeRegionFields(out, region.merge->other);
  return out;
}

absl::StatusOr<RegionMeta> DecodeRegionMeta(std::string_view bytes) {
  Decoder decoder(bytes);
  uint8_t version = 0;
  if (!decoder.Fixed(&version) || version == 0) return MalformedRegion();
  if (version > kVersion) {
    return UnimplementedError("a region's record has version {}; this program reads up to {}",
                              version, kVersion);
  }
  RegionMeta region;
  if (!DecodeRegionFields(decoder, region) || (version == 1 && IsJoint(region)) ||
      (version >= 2 && !DecodeHistory(decoder, region)) ||
      (version >= 3 && (!decoder.Fixed(&region.origin) || (version == 3 && region.origin == 0) ||
                        !decoder.Varint(&region.leaving_peer.number))) ||
      (version >= 4 && !decoder.Fixed(&region.identity.emplace(0))) ||
      (version >= 5 && !DecodeMergeState(decoder, region)) || !decoder.done()) {
    return MalformedRegion();
  }
  if (const absl::Status status = Validate(region); !status.ok()) {
    return DataLossError("a region's record is invalid: {}", StdView(status.message()));
  }
  return region;
}

uint64_t HashOf(const Region& region) {
  std::string bytes;
  for (const uint64_t number :
       {region.id.number, region.epoch.version, region.epoch.conf_version}) {
    PutFixed(bytes, number);
  }
  AppendRange(bytes, region);
  AppendPeers(bytes, region);
  return Fnv1a(bytes);
}

uint64_t PartedHashOf(const RegionMeta& region) {
  const uint32_t peers = HashOfPeers(region);
  if (region.identity.has_value()) return uint64_t{*region.identity} << 32 | peers;
  std::string origin;
  PutFixed(origin, region.id.number);
  PutFixed(origin, region.epoch.version);
  PutFixed(origin, region.origin != 0 ? region.origin : peers);
  AppendRange(origin, region);
  return Fnv1a(origin) >> 32 << 32 | peers;
}

absl::StatusOr<RegionMeta> WithChange(const RegionMeta& region, const raft::ConfigChange& change) {
  if (region.merge.has_value()) return RefuseInMerge(region);
  ASSIGN_OR_RETURN(const raft::Configuration after, raft::Apply(ConfigurationOf(region), change));
  ASSIGN_OR_RETURN(const std::vector<nokv::Peer> new_peers, DecodeNewPeers(change.context));
  std::set<PeerId> ids;
  for (const auto* set :
       {&after.voters, &after.voters_outgoing, &after.learners, &after.learners_next}) {
    ids.insert(set->begin(), set->end());
  }
  RegionMeta changed = region;
  changed.peers.clear();
  for (const PeerId id : ids) {
    const nokv::Peer* known = region.FindPeer(id);
    for (const nokv::Peer& peer : new_peers) {
      if (known == nullptr && peer.id == id) known = &peer;
    }
    if (known == nullptr) return InvalidArgumentError("the store of peer {} is not known", id);
    ASSIGN_OR_RETURN(const PeerRole role, RoleOf(after, id));
    changed.peers.push_back({id, known->store, role});
  }
  ++changed.epoch.conf_version;
  if (changed.origin == 0) changed.origin = HashOfPeers(region);
  changed.highest_peer_id = after.highest_id;
  changed.leaves_joint = after.auto_leave;
  for (const nokv::Peer& peer : region.peers) {
    const nokv::Peer* const now = changed.FindPeer(peer.id);
    if (now == nullptr) {
      AddRemoved(changed, {peer.id, peer.store});
      if (changed.leaving_peer == peer.id) changed.leaving_peer = 0;
    } else if (peer.role == PeerRole::kVoter && now->role != PeerRole::kVoter) {
      changed.leaving_peer = peer.id;
    }
  }
  RETURN_IF_ERROR(Validate(changed));
  return changed;
}

absl::StatusOr<Halves> WithSplit(const RegionMeta& region, std::string_view key, RegionId child) {
  if (!region.Contains(key) || key == region.start_key) {
    return InvalidArgumentError("{}: the boundary of a split must be inside it", ToString(region));
  }
  if (child == region.id) {
    return InvalidArgumentError("{}: the new region needs another ID", ToString(region));
  }
  if (IsJoint(region)) {
    return FailedPreconditionError("{}: its peers are being changed", ToString(region));
  }
  if (region.merge.has_value()) return RefuseInMerge(region);
  RegionMeta next = region;
  ++next.epoch.version;
  next.identity = static_cast<uint32_t>(PartedHashOf(region) >> 32);
  Halves halves{.parent = next, .child = next};
  halves.parent.end_key = key;
  halves.child.start_key = key;
  halves.child.id = child;
  std::string descent;
  PutFixed(descent, *next.identity);
  PutFixed(descent, child.number);
  halves.child.identity = static_cast<uint32_t>(Fnv1a(descent) >> 32);
  RETURN_IF_ERROR(Validate(halves.child));
  return halves;
}

RegionMeta WithOnlyVoter(const RegionMeta& region, PeerId survivor, PeerId highest_peer) {
  constexpr uint64_t kStep = 1'000;
  RegionMeta alone = region;
  alone.epoch.conf_version = (region.epoch.conf_version / kStep + 2) * kStep;
  if (alone.origin == 0) alone.origin = HashOfPeers(region);
  alone.leaves_joint = false;
  alone.leaving_peer = 0;
  alone.highest_peer_id = std::max(region.highest_peer_id, highest_peer);
  alone.peers.clear();
  for (const nokv::Peer& peer : region.peers) {
    alone.highest_peer_id = std::max(alone.highest_peer_id, peer.id);
    if (peer.id == survivor) {
      alone.peers.push_back({peer.id, peer.store, PeerRole::kVoter});
    } else {
      AddRemoved(alone, {peer.id, peer.store});
    }
  }
  return alone;
}

std::string EncodeNewPeers(const std::vector<nokv::Peer>& peers) {
  std::string bytes;
  PutVarint(bytes, peers.size());
  for (const nokv::Peer& peer : peers) {
    PutVarint(bytes, peer.id);
    PutVarint(bytes, peer.store);
  }
  return bytes;
}

}  // namespace nokv::store
