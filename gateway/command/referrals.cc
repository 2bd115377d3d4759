#include "gateway/command/referrals.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/command/host.h"
#include "gateway/script/sha1.h"
#include "lib/net/socket/address.h"

#include <algorithm>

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

// Returns the smallest range that contains both.
SlotRange SpanOfSlots(SlotRange a, SlotRange b) {
  if (a.start == a.end) return b;
  if (b.start == b.end) return a;
  return {.start = std::min(a.start, b.start), .end = std::max(a.end, b.end)};
}

// The result is stored, and is sent as a positive integer.
uint64_t LayoutOf(const GatewayMembership& membership) {
  std::string addresses;
  for (const Shard& shard : membership.shards()) {
    addresses += fmt::format("{} {} ", shard.gateway.host, shard.gateway.port);
  }
  return std::stoull("1" + script::Sha1Hex(addresses).substr(0, 15), nullptr, 16);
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

SlotRange SlotsToCount(const Call& call) {
  SlotRange slots = call.host.membership.OwnSlots();
  for (const Shard& shard : call.host.membership.shards()) {
    const Referral* const referral = FindReferral(call.session, shard);
    const bool may_be_unknown = referral != nullptr
                                    ? referral->slot < 0
                                    : shard.since_version > call.session.membership_version;
    if (may_be_unknown) slots = SpanOfSlots(slots, shard.slots);
  }
  return slots;
}

void NoteLayoutIsShown(Host& host) { host.peers.NoteShownLayout(LayoutOf(host.membership)); }

SlotRange SlotsToList(const Host& host) {
  const SlotRange own = host.membership.OwnSlots();
  const bool is_known_to_all = host.peers.shown_layout == LayoutOf(host.membership);
  return is_known_to_all && own != SlotRange() ? own : SlotRange{0, backend::kSlots};
}

}  // namespace nokv::command
