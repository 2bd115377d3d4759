#include "gateway/command/referrals.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/command/host.h"
#include "lib/net/socket/address.h"

namespace nokv::command {
namespace {

// MOVED is repeated for the slot during this time. Otherwise commands that the client has already
// sent would overtake the redirected one.
constexpr uint64_t kReferralMs = 1000;

const Referral* FindReferral(const Session& session, const Shard& shard) {
  for (const Referral& referral : session.referrals) {
    if (referral.shard == shard.since_version) return &referral;
  }
  return nullptr;
}

// Notes that the client has sent a key of another gateway. Returns true if it must get MOVED.
bool Refer(Call& call, const Shard& shard, int slot) {
  Session& session = call.session;
  if (call.is_in_block || call.is_executed || call.has_waited || !session.watched.empty()) {
    return false;
  }
  if (const Referral* const known = FindReferral(session, shard)) {
    return known->slot == slot && call.host.now_ms() < known->moved_ms + kReferralMs;
  }
  if (call.is_repeated) return false;
  const bool is_news = shard.since_version > session.membership_version;
  session.referrals.push_back(
      {.shard = shard.since_version, .slot = is_news ? slot : -1, .moved_ms = call.host.now_ms()});
  return is_news;
}

// True if the pattern has a hash tag without wildcards.
bool HasFixedTag(std::string_view pattern) {
  const size_t open = pattern.find('{');
  if (open == std::string_view::npos) return false;
  const size_t end = pattern.find_first_of("}*?[\\", open);
  return end != std::string_view::npos && pattern[end] == '}' && end > open + 1;
}

}  // namespace

std::string HostFor(const Call& call, const GatewayCard& gateway) {
  if (!gateway.host.empty() && !gateway.has_any_host) return gateway.host;
  return std::string(net::SplitAddress(call.session.local_address).host);
}

std::string RedirectionOf(Call& call, const Command& command) {
  const KeyPlaces places = PlacesOfKeys(command, call.arguments);
  if (places.first >= places.end) return {};
  const GatewayMembership& membership = call.host.membership;
  const int slot = backend::SlotOf(call.arguments[places.first]);
  const Shard& shard = membership.ShardOf(slot);
  if (shard.gateway.HasAddressOf(membership.own())) return {};
  // A command that has begun at a leaving gateway also ends there.
  if (membership.own().is_leaving ? call.is_repeated : !Refer(call, shard, slot)) return {};
  return fmt::format("MOVED {} {}:{}", slot, HostFor(call, shard.gateway), shard.gateway.port);
}

Seniority::Addresses AddressesWithSlots(const GatewayMembership& membership) {
  Seniority::Addresses addresses;
  for (const Shard& shard : membership.shards()) {
    addresses.push_back(fmt::format("{}:{}", shard.gateway.host, shard.gateway.port));
  }
  return addresses;
}

void NoteLayoutIsShown(Host& host) {
  host.peers.seniority.NoteShown(AddressesWithSlots(host.membership));
}

bool ListsKeys(const Call& call, std::string_view pattern) {
  const Host& host = call.host;
  if (!host.is_in_cluster_mode() || call.is_executed) return true;
  const GatewayMembership& membership = host.membership;
  if (HasFixedTag(pattern)) {
    return membership.ShardOf(backend::SlotOf(pattern)).gateway.HasAddressOf(membership.own());
  }
  const size_t senior = host.peers.seniority.FindSenior(AddressesWithSlots(membership));
  return membership.shards()[senior].gateway.HasAddressOf(membership.own());
}

}  // namespace nokv::command
