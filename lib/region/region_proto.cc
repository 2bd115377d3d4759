#include "lib/region/region_proto.h"

#include <utility>

namespace nokv {
namespace {

static_assert(static_cast<int>(PeerRole::kVoter) == meta::v1::PEER_ROLE_VOTER);
static_assert(static_cast<int>(PeerRole::kLearner) == meta::v1::PEER_ROLE_LEARNER);
static_assert(static_cast<int>(PeerRole::kIncomingVoter) == meta::v1::PEER_ROLE_INCOMING_VOTER);
static_assert(static_cast<int>(PeerRole::kDemotingVoter) == meta::v1::PEER_ROLE_DEMOTING_VOTER);

// Returns 0, which is no role, for unknown numbers: a cast of 257 would give kVoter.
PeerRole RoleFrom(int number) {
  return static_cast<PeerRole>(meta::v1::PeerRole_IsValid(number) ? number : 0);
}

}  // namespace

meta::v1::RegionEpoch ToProto(const Epoch& epoch) {
  meta::v1::RegionEpoch proto;
  proto.set_version(epoch.version);
  proto.set_conf_version(epoch.conf_version);
  return proto;
}

meta::v1::Peer ToProto(const Peer& peer) {
  meta::v1::Peer proto;
  proto.set_id(peer.id);
  proto.set_store_id(peer.store);
  proto.set_role(static_cast<meta::v1::PeerRole>(peer.role));
  return proto;
}

meta::v1::Region ToProto(const Region& region) {
  meta::v1::Region proto;
  proto.set_id(region.id);
  proto.set_start_key(region.start_key);
  proto.set_end_key(region.end_key);
  *proto.mutable_epoch() = ToProto(region.epoch);
  for (const Peer& peer : region.peers) *proto.add_peers() = ToProto(peer);
  return proto;
}

Epoch FromProto(const meta::v1::RegionEpoch& proto) {
  return {.version = proto.version(), .conf_version = proto.conf_version()};
}

Region FromProto(const meta::v1::Region& proto) {
  Region region{.id = proto.id(),
                .start_key = proto.start_key(),
                .end_key = proto.end_key(),
                .epoch = FromProto(proto.epoch())};
  region.peers.reserve(static_cast<size_t>(proto.peers_size()));
  for (const meta::v1::Peer& peer : proto.peers()) {
    region.peers.push_back(
        {.id = peer.id(), .store = peer.store_id(), .role = RoleFrom(peer.role())});
  }
  return WithSortedPeers(std::move(region));
}

}  // namespace nokv
