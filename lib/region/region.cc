#include "lib/region/region.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

constexpr size_t kKeyBytesShown = 16;

std::string ShowKey(std::string_view key) {
  std::string text;
  for (const char byte : key.substr(0, kKeyBytesShown)) {
    text += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  }
  if (key.size() > kKeyBytesShown) text += "...";
  return text;
}

bool IsValid(uint64_t id) { return id != 0 && id <= kIdMax; }

absl::Status CheckPeers(const Region& region) {
  if (region.peers.empty() || region.peers.size() > kPeersMax) {
    return InvalidArgumentError("{}: it has {} peers, but must have 1 to {}", ToString(region),
                                region.peers.size(), kPeersMax);
  }
  bool has_incoming = false;  // The new half of a joint configuration has a voter.
  bool has_outgoing = false;  // The old half has a voter.
  PeerId last = 0;
  for (const Peer& peer : region.peers) {
    if (!IsValid(peer.id) || !IsValid(peer.store)) {
      return InvalidArgumentError("{}: peer {} on store {}: IDs must be 1 to 2^62",
                                  ToString(region), peer.id, peer.store);
    }
    if (peer.id <= last) {
      return InvalidArgumentError("{}: peer {} comes after peer {}", ToString(region), peer.id,
                                  last);
    }
    if (region.PeerOn(peer.store) != &peer) {
      return InvalidArgumentError("{}: two peers are on store {}", ToString(region), peer.store);
    }
    if (peer.role < PeerRole::kVoter || peer.role > PeerRole::kDemotingVoter) {
      return InvalidArgumentError("{}: peer {} has the unknown role {}", ToString(region), peer.id,
                                  static_cast<int>(peer.role));
    }
    has_incoming |= peer.role == PeerRole::kVoter || peer.role == PeerRole::kIncomingVoter;
    has_outgoing |= peer.role == PeerRole::kVoter || peer.role == PeerRole::kDemotingVoter;
    last = peer.id;
  }
  if (has_incoming && has_outgoing) return absl::OkStatus();
  return InvalidArgumentError("{}: no peer has a vote", ToString(region));
}

}  // namespace

const Peer* Region::FindPeer(PeerId peer) const {
  const auto at = std::find_if(peers.begin(), peers.end(),
                               [peer](const Peer& candidate) { return candidate.id == peer; });
  return at == peers.end() ? nullptr : &*at;
}

const Peer* Region::PeerOn(StoreId store) const {
  const auto at = std::find_if(peers.begin(), peers.end(),
                               [store](const Peer& candidate) { return candidate.store == store; });
  return at == peers.end() ? nullptr : &*at;
}

bool Overlap(const Region& a, const Region& b) {
  return (a.end_key.empty() || b.start_key < a.end_key) &&
         (b.end_key.empty() || a.start_key < b.end_key);
}

Region WithSortedPeers(Region region) {
  std::sort(region.peers.begin(), region.peers.end(),
            [](const Peer& a, const Peer& b) { return a.id < b.id; });
  return region;
}

absl::Status CheckRegion(const Region& region) {
  if (!IsValid(region.id)) {
    return InvalidArgumentError("a region has the ID {}; IDs must be 1 to 2^62", region.id);
  }
  if (std::max(region.start_key.size(), region.end_key.size()) > kRegionKeyBytesMax) {
    return InvalidArgumentError("{}: its bounds have {} and {} bytes; at most {} are allowed",
                                ToString(region), region.start_key.size(), region.end_key.size(),
                                kRegionKeyBytesMax);
  }
  if (!region.end_key.empty() && region.start_key >= region.end_key) {
    return InvalidArgumentError("{}: its end is not greater than its start", ToString(region));
  }
  if (region.epoch.version == 0 || region.epoch.conf_version == 0) {
    return InvalidArgumentError("{}: both numbers of an epoch start at 1", ToString(region));
  }
  return CheckPeers(region);
}

std::string_view ToString(PeerRole role) {
  switch (role) {
    case PeerRole::kVoter:
      return "voter";
    case PeerRole::kLearner:
      return "learner";
    case PeerRole::kIncomingVoter:
      return "incoming voter";
    case PeerRole::kDemotingVoter:
      return "demoting voter";
  }
  return "unknown";
}

std::string ToString(const Region& region) {
  return fmt::format("region {} [{}, {}) epoch {}/{}", region.id, ShowKey(region.start_key),
                     ShowKey(region.end_key), region.epoch.version, region.epoch.conf_version);
}

std::string Describe(const Region& region) {
  std::string text = ToString(region);
  std::string_view separator = ", peers ";
  for (const Peer& peer : region.peers) {
    const std::string role =
        peer.role == PeerRole::kVoter ? "" : fmt::format("{} ", ToString(peer.role));
    text += fmt::format("{}{}{} on store {}", separator, role, peer.id, peer.store);
    separator = ", ";
  }
  return text;
}

}  // namespace nokv
